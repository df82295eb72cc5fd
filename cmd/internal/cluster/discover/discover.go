// Package discover finds the members that an entry of retry-join describes instead of naming them: pods, with Dkron's
// provider=k8s, or what a program prints, with Nomad's exec=.
//
// A query can run any program, so it must come from the agent's configuration, never from a request. It may contain
// credentials: errors repeat neither a program's arguments nor another provider's options.
package discover

import (
	"context"
	"net/netip"
	"regexp"
	"strings"
	"time"
)

// timeout bounds a query. A cloud's command line can take ten seconds on a small machine.
const timeout = 30 * time.Second

// Query finds members. It keeps nothing between calls.
type Query interface {
	// Find takes at most 30 s. port is for addresses that have none. It is an error to find no address, and Skipped
	// may then say why.
	Find(ctx context.Context, port uint16) (Found, error)

	// String names the query without its arguments.
	String() string
}

// Found is the result of a query.
type Found struct {
	Addresses []netip.AddrPort
	Skipped   []error // what should have been an address, and is not
}

var queryPattern = regexp.MustCompile(`(^|[\s,"'])(provider|exec) *=`)

// IsQuery reports whether an entry is meant as a query, valid or not. No address is.
func IsQuery(entry string) bool { return queryPattern.MatchString(entry) }

// Parse reads an entry for which [IsQuery] holds. It opens no file.
func Parse(entry string) (Query, error) {
	key, command, _ := strings.Cut(entry, "=")
	if strings.TrimSpace(key) == "exec" {
		return parseExec(command)
	}
	options, err := parseOptions(entry)
	if err != nil {
		return nil, err
	}
	return parseProvider(options)
}

// Name returns any entry of retry-join as a log may show it.
func Name(entry string) string {
	if !IsQuery(entry) {
		return entry
	}
	query, err := Parse(entry)
	if err != nil {
		return "an invalid query"
	}
	return query.String()
}
