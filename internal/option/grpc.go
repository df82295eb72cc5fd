package option

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/check"
)

var grpcSet = &Set{
	Name:     ExecutorGRPC,
	Call:     true,
	About:    "calls a gRPC method; the output is the response as JSON",
	together: checkCall,
	Options: slices.Concat([]Option{
		{
			Name:     "url",
			Required: true,
			About:    "method to call: host:port/package.Service/Method",
			Also:     []string{"uri", "address", "endpoint", "target", "method"},
		},
		{
			Name:  "body",
			Kind:  KindJSON,
			About: "request message as JSON",
			Also:  []string{"data", "payload", "message", "request"},
		},
		{
			Name:  "headers",
			Kind:  KindHeaders,
			About: `request metadata; values of names that end in -bin are base64`,
			Also:  []string{"metadata"},
		},
		{
			Name:    "timeout",
			Kind:    KindDuration,
			Default: "30s",
			About:   "time limit of the call; 0 is none",
			Also:    []string{"time_limit", "max_time", "deadline"},
		},
		{
			Name:    "expectCode",
			Kind:    KindStatuses,
			Default: "OK",
			About:   "statuses that count as a success",
			Also:    []string{"status", "code", "expect_status", "expected_status"},
		},
		{
			Name:  "protoset",
			Kind:  KindPath,
			About: "file on the member, written by protoc --include_imports --descriptor_set_out, for servers without reflection",
			Also:  []string{"descriptor_set", "descriptors", "proto"},
		},
		{
			Name:    "tlsEnable",
			Kind:    KindSwitch,
			Default: "false",
			About:   "connect with TLS; implied by the other tls options",
			Also:    []string{"tls", "ssl", "secure"},
		},
	}, tlsOptions("tlsNoVerifyPeer")),
}

// callForm matches host:port/package.Service/Method. The last slash may be a dot.
var callForm = regexp.MustCompile(`^([^/\s@]+:\d+)/((?:\w+\.)*\w+)[/.](\w+)$`)

// Call is the parsed url of a gRPC job.
type Call struct {
	Address string // host:port
	Service string // including its package
	Method  string
}

// ParseCall parses host:port/package.Service/Method. The error has code Invalid and omits the
// text.
func ParseCall(text string) (Call, error) {
	found := callForm.FindStringSubmatch(strings.TrimSpace(text))
	if found == nil {
		return Call{}, check.Invalidf(
			"expected host:port/package.Service/Method, such as 127.0.0.1:9000/shop.Orders/Close",
		)
	}
	return Call{Address: found[1], Service: found[2], Method: found[3]}, nil
}

func checkCall(v *Values) error {
	text := v.Text("url")
	if refersToSecret(text) {
		return nil
	}
	if _, err := ParseCall(text); err != nil {
		return check.Within("url", err)
	}
	return nil
}

// statuses are the gRPC status names, by number.
var statuses = []string{
	"OK", "CANCELLED", "UNKNOWN", "INVALID_ARGUMENT", "DEADLINE_EXCEEDED",
	"NOT_FOUND", "ALREADY_EXISTS", "PERMISSION_DENIED",
	"RESOURCE_EXHAUSTED", "FAILED_PRECONDITION", "ABORTED", "OUT_OF_RANGE",
	"UNIMPLEMENTED", "INTERNAL", "UNAVAILABLE", "DATA_LOSS", "UNAUTHENTICATED",
}

// StatusName returns the name of a gRPC status, such as NOT_FOUND for 5, or the number if it
// has none.
func StatusName(code int) string {
	if code < 0 || code >= len(statuses) {
		return strconv.Itoa(code)
	}
	return statuses[code]
}

// parseStatuses parses numbers and names. Underscores in names are optional, as libraries
// differ.
func parseStatuses(text string) (all Codes, err error) {
	plain := func(name string) string { return strings.ToUpper(strings.ReplaceAll(name, "_", "")) }
	for part := range strings.SplitSeq(text, ",") {
		if part = strings.TrimSpace(part); part == "" {
			continue
		}
		code, err := strconv.Atoi(part)
		if err != nil {
			code = slices.IndexFunc(statuses, func(name string) bool { return plain(name) == plain(part) })
		}
		if code < 0 || code >= len(statuses) {
			return nil, check.Invalidf("expected numbers from 0 to %d or names such as OK and NOT_FOUND",
				len(statuses)-1)
		}
		all = append(all, CodeRange{code, code})
	}
	if all == nil { // only commas
		return Codes{{}}, nil
	}
	return all, nil
}
