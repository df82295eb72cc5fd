package option

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"regexp"
	"regexp/syntax"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/schedule"
)

// Kind says how the text of an option is parsed.
type Kind uint8

const (
	KindText Kind = iota
	KindSwitch
	KindShell
	KindDuration
	KindSize
	KindNumber
	KindWord
	KindMethod
	KindURL
	KindCodes
	KindHeaders
	KindVariables
	KindBase64
	KindRegexp
	KindPath
	KindServers
	KindJSON
	KindCommand
	KindStatuses
	KindMounts
	KindDecimal
	KindArguments
	KindExitCodes
)

// optionForms describe the accepted values, by kind.
var optionForms = [...]string{
	KindText:      "text",
	KindSwitch:    "true or false, yes or no, on or off, 1 or 0",
	KindShell:     "true, false, or the path of a shell",
	KindDuration:  "duration such as 90s or 1h30m; a number alone is seconds",
	KindSize:      "bytes, with a unit such as MB",
	KindNumber:    "whole number",
	KindWord:      "one word",
	KindMethod:    "method such as GET",
	KindURL:       "http or https URL",
	KindCodes:     "comma-separated codes: 200, 2xx, 200-299",
	KindHeaders:   "JSON list of `Name: value`, object, or lines",
	KindVariables: "K=V,K=V, lines of K=V, or object",
	KindBase64:    "base64, in one line or several",
	KindRegexp:    "regular expression (RE2)",
	KindPath:      "path on the member",
	KindServers:   "comma-separated addresses, or a list",
	KindJSON:      "JSON",
	KindCommand:   "command line, or a list of arguments",
	KindStatuses:  "comma-separated gRPC statuses, by name or number: OK, 5",
	KindMounts:    "comma-separated SOURCE:TARGET[:OPTIONS], or a list",
	KindDecimal:   "number such as 0.5",
	KindArguments: "list of arguments, or a line of them",
	KindExitCodes: "comma-separated exit codes, or a list: 24, 1-2",
}

// Form briefly describes the values that the option accepts.
func (o Option) Form() string {
	if o.Kind == KindURL && o.Schemes != nil {
		return strings.Join(o.Schemes, " or ") + " URL"
	}
	return o.Kind.form()
}

func (k Kind) form() string { return optionForms[k] }

// mayHoldPassword reports whether values may contain a password. Errors do not show them.
func (k Kind) mayHoldPassword() bool {
	switch k {
	case KindText, KindURL, KindHeaders, KindVariables, KindBase64, KindServers, KindJSON, KindCommand, KindArguments:
		return true
	}
	return false
}

// check rejects an invalid value.
func (o *Option) check(text string) error {
	text, err := o.checkSecrets(text)
	if err != nil || text == "" {
		return err
	}
	switch o.Kind {
	case KindSwitch:
		_, err = ParseSwitch(text)
	case KindShell:
		_, err = parseShell(text)
	case KindDuration:
		_, err = parseSeconds(text)
	case KindSize:
		var size int64
		if size, err = o.parseSize(text); err == nil && size < int64(o.Min) {
			err = check.Invalidf("%d bytes: expected at least %d", size, o.Min)
		}
	case KindNumber:
		_, err = o.parseNumber(text)
	case KindWord:
		_, err = o.parseWord(text)
	case KindMethod:
		_, err = parseMethod(text)
	case KindURL:
		err = o.checkURL(text)
	case KindServers:
		_, err = o.parseServers(text)
	case KindCodes:
		_, err = parseCodes(text)
	case KindExitCodes:
		_, err = parseExitCodes(text)
	case KindStatuses:
		_, err = parseStatuses(text)
	case KindMounts:
		_, err = parseMounts(text)
	case KindDecimal:
		_, err = parseDecimal(text)
	case KindArguments:
		_, err = parseArguments(text)
	case KindHeaders:
		_, err = parseHeaders(text)
	case KindVariables:
		_, err = parseVariables(text)
	case KindBase64:
		_, err = parseBase64(text)
	case KindRegexp:
		err = checkRegexp(text)
	case KindJSON:
		err = checkJSON(text)
	default:
		err = checkNUL(text)
	}
	if err != nil {
		return o.explain(text, err)
	}
	return nil
}

// explain adds the name to a parser's error, and the value unless it may be secret.
func (o *Option) explain(text string, err error) error {
	if o.Kind.mayHoldPassword() {
		return check.Within(o.Name, err)
	}
	return check.Valuef(o.Name, "%s: %v", check.Quote(text), err)
}

// ParseSwitch parses the usual words for true and false.
func ParseSwitch(text string) (bool, error) {
	switch strings.ToLower(strings.TrimSpace(text)) {
	case "true", "yes", "on", "y", "t", "1":
		return true, nil
	case "false", "no", "off", "n", "f", "0":
		return false, nil
	}
	return false, check.Invalidf("expected true or false")
}

// DefaultShell runs commands that need a shell but do not name one.
const DefaultShell = "/bin/sh"

// shells may be named without a path.
var shells = []string{"sh", "bash", "dash", "ash", "ksh", "mksh", "zsh", "fish"}

func parseShell(text string) (string, error) {
	text = strings.TrimSpace(text)
	switch on, err := ParseSwitch(text); {
	case err == nil && on:
		return DefaultShell, nil
	case err == nil:
		return "", nil
	case text == ShellScript, slices.Contains(shells, text), strings.HasPrefix(text, "/") && !strings.ContainsAny(text, " \t\r\n\x00"):
		return text, nil
	}
	return "", check.Invalidf("expected true, false or the path of a shell without arguments, such as /bin/bash")
}

func parseSeconds(text string) (time.Duration, error) {
	text = strings.TrimSpace(text)
	if _, err := strconv.ParseFloat(text, 64); err == nil {
		text += "s"
	}
	d, err := schedule.ParseDuration(text)
	if err != nil || d < 0 {
		return 0, check.Invalidf("expected a duration such as 90s or 1h30m, or a number of seconds")
	}
	return d, nil
}

// sizeUnits are the accepted units, longer names first. All are powers of 1024, as usual for
// memory limits.
var sizeUnits = []struct {
	names string
	bytes float64
}{
	{"BYTES B", 1},
	{"KIB KB KI K", 1 << 10},
	{"MIB MB MI M", 1 << 20},
	{"GIB GB GI G", 1 << 30},
	{"TIB TB TI T", 1 << 40},
}

// ParseSize parses a positive size such as 512MB into bytes. The error has code Invalid.
func ParseSize(text string) (int64, error) {
	upper := strings.ToUpper(strings.TrimSpace(text))
	digits := strings.TrimRight(upper, "BEGIKMSTY ")
	factor := 1.0
	if name := strings.TrimSpace(upper[len(digits):]); name != "" {
		factor = 0
		for _, unit := range sizeUnits {
			if slices.Contains(strings.Fields(unit.names), name) {
				factor = unit.bytes
			}
		}
	}
	n, err := strconv.ParseFloat(digits, 64)
	if bytes := n * factor; err == nil && bytes >= 1 && bytes < 1<<62 {
		return int64(bytes), nil
	}
	return 0, check.Invalidf("expected a positive size in B, KB, MB, GB or TB, such as 512MB")
}

// parseSize also accepts 0, if the option has no minimum.
func (o *Option) parseSize(text string) (int64, error) {
	if o.Min == 0 && strings.TrimSpace(text) == "0" {
		return 0, nil
	}
	return ParseSize(text)
}

func (o *Option) parseNumber(text string) (int, error) {
	n, err := strconv.Atoi(strings.TrimSpace(text))
	if err != nil || n < o.Min || n > o.Max {
		return 0, check.Invalidf("expected a whole number from %d to %d", o.Min, o.Max)
	}
	return n, nil
}

func (o *Option) parseWord(text string) (string, error) {
	text = strings.TrimSpace(text)
	if word := o.synonyms[text]; word != "" {
		return word, nil
	}
	if !slices.Contains(o.Words, text) {
		return "", check.Invalidf("expected %s", strings.Join(o.Words, " or "))
	}
	return text, nil
}

func parseMethod(text string) (string, error) {
	text = strings.ToUpper(strings.TrimSpace(text))
	if !isToken(text) {
		return "", check.Invalidf("expected a method such as GET or POST")
	}
	return text, nil
}

// isToken reports whether a text is a token in HTTP, such as a method or header name.
func isToken(text string) bool {
	for i := range len(text) {
		if b := text[i]; !check.IsNameByte(b) && !strings.ContainsRune("!#$%&'*+^`|~", rune(b)) {
			return false
		}
	}
	return text != ""
}

// parseBase64 is strict about padding: most plain text is valid base64 without it.
func parseBase64(text string) ([]byte, error) {
	data, err := base64.StdEncoding.DecodeString(strings.TrimSpace(text)) // ignores line breaks
	if err != nil {
		return nil, check.Invalidf("expected base64: %v", err)
	}
	return data, nil
}

func parseRegexp(text string) (*regexp.Regexp, error) {
	r, err := regexp.Compile(text)
	if wrong, ok := errors.AsType[*syntax.Error](err); ok { // omits the text, which the caller adds
		return nil, check.Invalidf("expected a regular expression: %s", wrong.Code)
	}
	return r, err
}

// Limits of a regular expression in a new definition. Every part takes memory and time: x{1000}
// counts as a thousand.
const (
	maxRegexpBytes = 4 << 10
	maxRegexpParts = 10_000
)

func checkRegexp(text string) error {
	if len(text) > maxRegexpBytes {
		return check.Invalidf("%d bytes: expected at most %d", len(text), maxRegexpBytes)
	}
	if parsed, err := syntax.Parse(text, syntax.Perl); err == nil && partsOf(parsed) > maxRegexpParts {
		return check.Invalidf("repetitions expand to more than %d parts; use smaller counts in {}", maxRegexpParts)
	}
	_, err := parseRegexp(text)
	return err
}

func partsOf(r *syntax.Regexp) int {
	parts := 1
	if r.Op == syntax.OpLiteral {
		parts = len(r.Rune)
	}
	for _, part := range r.Sub {
		parts += partsOf(part)
	}
	if r.Op == syntax.OpRepeat {
		parts *= max(1, r.Min, r.Max)
	}
	return parts
}

func checkNUL(text string) error {
	if at := strings.IndexByte(text, 0); at >= 0 {
		return check.Invalidf("NUL byte at offset %d: expected text", at)
	}
	return nil
}

// Codes are the codes that count as success.
type Codes []CodeRange

// CodeRange includes both ends.
type CodeRange struct{ From, To int }

// Has reports whether a code is in one of the ranges.
func (c Codes) Has(code int) bool {
	return slices.ContainsFunc(c, func(r CodeRange) bool { return r.From <= code && code <= r.To })
}

var codesForm = regexp.MustCompile(`^([1-5])(?:xx|XX)$|^([1-5]\d\d)(?:\s*-\s*([1-5]\d\d))?$`)

func parseCodes(text string) (all Codes, err error) {
	for part := range strings.SplitSeq(text, ",") {
		if part = strings.TrimSpace(part); part == "" {
			continue
		}
		found := codesForm.FindStringSubmatch(part)
		if found == nil {
			return nil, check.Invalidf("expected codes such as 200, 200,201, 2xx or 200-299")
		}
		r := CodeRange{check.Number(found[2]), check.Number(found[3])}
		switch {
		case found[1] != "":
			r = CodeRange{100 * check.Number(found[1]), 100*check.Number(found[1]) + 99}
		case found[3] == "":
			r.To = r.From
		}
		if r.To < r.From {
			return nil, check.Invalidf("%d comes after %d: expected the lower code first", r.From, r.To)
		}
		all = append(all, r)
	}
	if all == nil { // only commas
		return Codes{{200, 299}}, nil
	}
	return all, nil
}

func checkJSON(text string) error {
	if !json.Valid([]byte(text)) {
		return check.Invalidf("expected JSON")
	}
	return nil
}
