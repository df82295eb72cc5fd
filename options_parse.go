package orrery

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"maps"
	"net/url"
	"regexp"
	"regexp/syntax"
	"slices"
	"strconv"
	"strings"
	"time"
)

// OptionKind says how the text of an option is parsed.
type OptionKind uint8

const (
	OptionText OptionKind = iota
	OptionSwitch
	OptionShell
	OptionDuration
	OptionSize
	OptionNumber
	OptionWord
	OptionMethod
	OptionURL
	OptionCodes
	OptionHeaders
	OptionVariables
	OptionBase64
	OptionRegexp
	OptionPath
	OptionServers
	OptionJSON
	OptionCommand
	OptionStatuses
	OptionMounts
	OptionDecimal
)

// optionForms describe the accepted values, by kind.
var optionForms = [...]string{
	OptionText:      "text",
	OptionSwitch:    "true or false, yes or no, on or off, 1 or 0",
	OptionShell:     "true, false, or the path of a shell",
	OptionDuration:  "duration such as 90s or 1h30m; a number alone is seconds",
	OptionSize:      "bytes, with a unit such as MB",
	OptionNumber:    "whole number",
	OptionWord:      "one word",
	OptionMethod:    "method such as GET",
	OptionURL:       "http or https URL",
	OptionCodes:     "comma-separated codes: 200, 2xx, 200-299",
	OptionHeaders:   "JSON list of `Name: value`, object, or lines",
	OptionVariables: "K=V,K=V, lines of K=V, or object",
	OptionBase64:    "base64, in one line or several",
	OptionRegexp:    "regular expression (RE2)",
	OptionPath:      "path on the member",
	OptionServers:   "comma-separated addresses, or a list",
	OptionJSON:      "JSON",
	OptionCommand:   "command line, or a list of arguments",
	OptionStatuses:  "comma-separated gRPC statuses, by name or number: OK, 5",
	OptionMounts:    "comma-separated SOURCE:TARGET[:OPTIONS], or a list",
	OptionDecimal:   "number such as 0.5",
}

// Form briefly describes the values that the option accepts.
func (o Option) Form() string {
	if o.Kind == OptionURL && o.Schemes != nil {
		return strings.Join(o.Schemes, " or ") + " URL"
	}
	return o.Kind.form()
}

func (k OptionKind) form() string { return optionForms[k] }

// secretive reports whether values may contain a password. Errors do not show them.
func (k OptionKind) secretive() bool {
	switch k {
	case OptionText, OptionURL, OptionHeaders, OptionVariables, OptionBase64, OptionServers, OptionJSON, OptionCommand:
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
	case OptionSwitch:
		_, err = ParseSwitch(text)
	case OptionShell:
		_, err = parseShell(text)
	case OptionDuration:
		_, err = parseSeconds(text)
	case OptionSize:
		var size int64
		if size, err = o.parseSize(text); err == nil && size < int64(o.Min) {
			err = Invalidf("%d bytes: expected at least %d", size, o.Min)
		}
	case OptionNumber:
		_, err = o.parseNumber(text)
	case OptionWord:
		_, err = o.parseWord(text)
	case OptionMethod:
		_, err = parseMethod(text)
	case OptionURL:
		err = o.checkURL(text)
	case OptionServers:
		_, err = o.parseServers(text)
	case OptionCodes:
		_, err = parseCodes(text)
	case OptionStatuses:
		_, err = parseStatuses(text)
	case OptionMounts:
		_, err = parseMounts(text)
	case OptionDecimal:
		_, err = parseDecimal(text)
	case OptionHeaders:
		_, err = parseHeaders(text)
	case OptionVariables:
		_, err = parseVariables(text)
	case OptionBase64:
		_, err = parseBase64(text)
	case OptionRegexp:
		err = checkRegexp(text)
	case OptionJSON:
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
	if o.Kind.secretive() {
		return Invalidf("%s: %v", o.Name, err)
	}
	return Invalidf("%s %s: %v", o.Name, quoted(text), err)
}

// ParseSwitch parses the usual words for true and false.
func ParseSwitch(text string) (bool, error) {
	switch strings.ToLower(strings.TrimSpace(text)) {
	case "true", "yes", "on", "y", "t", "1":
		return true, nil
	case "false", "no", "off", "n", "f", "0":
		return false, nil
	}
	return false, Invalidf("expected true or false")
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
	case slices.Contains(shells, text), strings.HasPrefix(text, "/") && !strings.ContainsAny(text, " \t\r\n\x00"):
		return text, nil
	}
	return "", Invalidf("expected true, false or the path of a shell without arguments, such as /bin/bash")
}

func parseSeconds(text string) (time.Duration, error) {
	text = strings.TrimSpace(text)
	if _, err := strconv.ParseFloat(text, 64); err == nil {
		text += "s"
	}
	d, err := ParseDuration(text)
	if err != nil || d < 0 {
		return 0, Invalidf("expected a duration such as 90s or 1h30m, or a number of seconds")
	}
	return d, nil
}

// sizeUnits are the accepted units, longer names first. All are powers of 1024, as usual for
// memory limits.
var sizeUnits = []struct {
	names string
	bytes float64
}{
	{"BYTES B", 1}, {"KIB KB KI K", 1 << 10}, {"MIB MB MI M", 1 << 20}, {"GIB GB GI G", 1 << 30}, {"TIB TB TI T", 1 << 40},
}

func parseSize(text string) (int64, error) {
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
	return 0, Invalidf("expected a positive size in B, KB, MB, GB or TB, such as 512MB")
}

// parseSize also accepts 0, if the option has no minimum.
func (o *Option) parseSize(text string) (int64, error) {
	if o.Min == 0 && strings.TrimSpace(text) == "0" {
		return 0, nil
	}
	return parseSize(text)
}

func (o *Option) parseNumber(text string) (int, error) {
	n, err := strconv.Atoi(strings.TrimSpace(text))
	if err != nil || n < o.Min || n > o.Max {
		return 0, Invalidf("expected a whole number from %d to %d", o.Min, o.Max)
	}
	return n, nil
}

func (o *Option) parseWord(text string) (string, error) {
	if text = strings.TrimSpace(text); !slices.Contains(o.Words, text) {
		return "", Invalidf("expected %s", strings.Join(o.Words, " or "))
	}
	return text, nil
}

func parseMethod(text string) (string, error) {
	text = strings.ToUpper(strings.TrimSpace(text))
	if !isToken(text) {
		return "", Invalidf("expected a method such as GET or POST")
	}
	return text, nil
}

// isToken reports whether a text is a token in HTTP, such as a method or header name.
func isToken(text string) bool {
	for i := range len(text) {
		if b := text[i]; !nameByte(b) && !strings.ContainsRune("!#$%&'*+^`|~", rune(b)) {
			return false
		}
	}
	return text != ""
}

// parseBase64 is strict about padding: most plain text is valid base64 without it.
func parseBase64(text string) ([]byte, error) {
	data, err := base64.StdEncoding.DecodeString(strings.TrimSpace(text)) // ignores line breaks
	if err != nil {
		return nil, Invalidf("expected base64: %v", err)
	}
	return data, nil
}

func parseRegexp(text string) (*regexp.Regexp, error) {
	r, err := regexp.Compile(text)
	var wrong *syntax.Error
	if errors.As(err, &wrong) { // omits the text, which the caller adds
		return nil, Invalidf("expected a regular expression: %s", wrong.Code)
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
		return Invalidf("%d bytes: expected at most %d", len(text), maxRegexpBytes)
	}
	if parsed, err := syntax.Parse(text, syntax.Perl); err == nil && partsOf(parsed) > maxRegexpParts {
		return Invalidf("repetitions expand to more than %d parts; use smaller counts in {}", maxRegexpParts)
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
		return Invalidf("NUL byte at offset %d: expected text", at)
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
			return nil, Invalidf("expected codes such as 200, 200,201, 2xx or 200-299")
		}
		r := CodeRange{number(found[2]), number(found[3])}
		switch {
		case found[1] != "":
			r = CodeRange{100 * number(found[1]), 100*number(found[1]) + 99}
		case found[3] == "":
			r.To = r.From
		}
		if r.To < r.From {
			return nil, Invalidf("%d comes after %d: expected the lower code first", r.From, r.To)
		}
		all = append(all, r)
	}
	if all == nil { // only commas
		return Codes{{200, 299}}, nil
	}
	return all, nil
}

// number parses digits, or returns 0 for none.
func number(digits string) int {
	n, _ := strconv.Atoi(digits)
	return n
}

// Pair is a header or an environment variable. Accepted forms are a JSON object, a JSON list of
// lines, plain lines, and for variables K=V,K=V.
type Pair struct{ Name, Value string }

// parseHeaders parses `["Name: value"]`, as Dkron does, {"Name": "value"}, or lines of "Name:
// value". Empty entries are ignored.
func parseHeaders(text string) ([]Pair, error) {
	all, isJSON, err := parseJSONPairs(text, cutHeader)
	if err == nil && !isJSON {
		for line := range strings.Lines(text) {
			all = append(all, cutHeader(line))
		}
	}
	if err != nil {
		return nil, Invalidf(`expected a JSON list such as ["Content-Type: application/json"], a JSON object, or lines such as Content-Type: application/json: %v`, err)
	}
	all = slices.DeleteFunc(all, func(p Pair) bool { return p == Pair{} })
	for i, p := range all {
		switch {
		case !isToken(p.Name):
			return nil, Invalidf(`entry %d has no valid header name: expected "Name: value"`, i+1)
		case !headerValue(p.Value):
			return nil, Invalidf("the value of %s contains a line break or another control character", quoted(p.Name))
		}
	}
	return all, nil
}

// variableSyntax is a way to read variables from text.
type variableSyntax struct {
	next      *regexp.Regexp // a comma that ends a value: one that precedes a name and an equals sign
	line      *regexp.Regexp // the start of a line with a variable
	likeShell bool           // export and quotes around a whole value are dropped
}

var (
	shellVariables = variableSyntax{
		next: regexp.MustCompile(`,[\s,]*(?:export\s+)?[A-Za-z_][\w.-]*\s*=`), line: regexp.MustCompile(`^\s*(?:export\s+)?[A-Za-z_][\w.-]*\s*=`), likeShell: true,
	}

	// literalVariables is the syntax of jobs with Legacy.
	literalVariables = variableSyntax{
		next: regexp.MustCompile(`,[\s,]*[A-Za-z_][\w.-]*\s*=`), line: regexp.MustCompile(`^\s*[A-Za-z_][\w.-]*\s*=`),
	}
)

func parseVariables(text string) ([]Pair, error) { return shellVariables.parse(text) }

// parse parses K=V,K=V, as Dkron does, lines of K=V, {"K": "V"} or ["K=V"]. Only the
// first form splits at commas, and only before another variable.
func (s variableSyntax) parse(text string) ([]Pair, error) {
	all, isJSON, err := parseJSONPairs(text, s.cutEntry)
	switch lines := s.lines(text); {
	case err != nil:
		return nil, Invalidf(`expected K=V,K=V, lines of K=V, or a JSON object such as {"K": "V"}: %v`, err)
	case isJSON:
	case lines != nil:
		all = lines
	default:
		all = s.commas(text)
	}
	for i, p := range all {
		switch {
		case strings.TrimSpace(p.Name) == "" || strings.ContainsAny(p.Name, "=\x00"):
			return nil, Invalidf("variable %d has no name: expected K=V,K=V, or an object", i+1)
		case strings.Contains(p.Value, "\x00"):
			return nil, Invalidf("the value of %s contains a NUL byte", quoted(p.Name))
		}
	}
	return all, nil
}

func (s variableSyntax) commas(text string) (all []Pair) {
	text = strings.Trim(text, ", ")
	for text != "" {
		rest := ""
		skip := 0
		if inQuotes := quotedVariable.FindStringSubmatch(text); inQuotes != nil && s.likeShell {
			skip = len(inQuotes[1])
		}
		if at := s.next.FindStringIndex(text[skip:]); at != nil {
			text, rest = text[:skip+at[0]], strings.TrimLeft(text[skip+at[0]:], ", \t\r\n")
		}
		all, text = append(all, s.cut(text)), rest
	}
	return all
}

// quotedVariable matches a first variable whose whole value is quoted, so its commas do not split.
var quotedVariable = regexp.MustCompile(`^([^=,]+=\s*(?:"[^"\\]*"|'[^']*'))\s*(?:,|$)`)

// lines parses one variable per line, or returns nil if the text has another form. If
// all lines end in a comma, the commas are dropped. Empty lines and lines that begin with # are
// ignored.
func (s variableSyntax) lines(text string) (all []Pair) {
	lines := slices.DeleteFunc(strings.Split(text, "\n"), func(line string) bool {
		line = strings.TrimSpace(line)
		return line == "" || line[0] == '#'
	})
	if len(lines) < 2 {
		return nil
	}
	commas := true
	for i, line := range lines {
		if !s.line.MatchString(line) {
			return nil
		}
		lines[i] = strings.TrimSuffix(strings.TrimLeft(line, " \t"), "\r")
		commas = commas && (i == len(lines)-1 || strings.HasSuffix(strings.TrimSpace(line), ","))
	}
	for _, line := range lines {
		if commas {
			line = strings.TrimSuffix(strings.TrimSpace(line), ",")
		}
		all = append(all, s.cut(line))
	}
	return all
}

// cutEntry is cut for an entry of a list, which may be blank.
func (s variableSyntax) cutEntry(text string) Pair {
	if strings.TrimSpace(text) == "" {
		return Pair{}
	}
	return s.cut(text)
}

// cut splits K=V exactly, and K = V without the spaces.
func (s variableSyntax) cut(text string) Pair {
	if s.likeShell {
		text = exported.ReplaceAllString(text, "")
	}
	name, value, ok := strings.Cut(text, "=")
	if !ok {
		return Pair{Value: text} // rejected later, as it has no name
	}
	if plain := strings.TrimSpace(name); plain != name {
		name, value = plain, strings.TrimSpace(value)
	}
	if inner := quotedWhole.FindStringSubmatch(value); inner != nil && s.likeShell {
		value = inner[1] + inner[2]
	}
	return Pair{name, value}
}

var (
	exported    = regexp.MustCompile(`^\s*export\s+`)
	quotedWhole = regexp.MustCompile(`^(?:"([^"\\]*)"|'([^']*)')\s*$`)
)

// parseJSONPairs parses an object, or a list of strings and objects; isJSON reports whether the
// text begins like one. cut splits a string.
func parseJSONPairs(text string, cut func(string) Pair) (all []Pair, isJSON bool, err error) {
	text = strings.TrimSpace(text)
	if !strings.HasPrefix(text, "{") && !strings.HasPrefix(text, "[") {
		return nil, false, nil
	}
	var value any
	d := json.NewDecoder(strings.NewReader(text))
	d.UseNumber()
	if err := d.Decode(&value); err != nil {
		return nil, true, err
	}
	if d.More() {
		return nil, true, Invalidf("unexpected text after the JSON value")
	}
	all, err = pairsOf(value, cut)
	return all, true, err
}

// pairsOf converts a decoded JSON or YAML value to pairs.
func pairsOf(value any, cut func(string) Pair) (all []Pair, err error) {
	switch value := value.(type) {
	case string:
		return []Pair{cut(value)}, nil
	case map[string]any:
		for _, name := range slices.Sorted(maps.Keys(value)) {
			text, err := scalarText(value[name])
			if err != nil {
				return nil, Invalidf("%s: %v", quoted(name), err)
			}
			all = append(all, Pair{name, text})
		}
		return all, nil
	case []any:
		for _, inner := range value {
			if _, isList := inner.([]any); isList {
				return nil, Invalidf("lists cannot be nested")
			}
			inner = fromNameValue(inner)
			more, err := pairsOf(inner, cut)
			if err != nil {
				return nil, err
			}
			all = append(all, more...)
		}
		return all, nil
	}
	return nil, Invalidf("an entry must be a string or an object")
}

// fromNameValue converts {"name": "A", "value": "1"}, as in a Kubernetes list, to {"A": "1"}.
func fromNameValue(value any) any {
	pair, ok := value.(map[string]any)
	text, hasValue := pair["value"]
	if name, isText := pair["name"].(string); ok && isText && hasValue && len(pair) == 2 {
		return map[string]any{name: text}
	}
	return value
}

func cutHeader(line string) Pair {
	name, value, ok := strings.Cut(line, ":")
	switch {
	case strings.TrimSpace(line) == "":
		return Pair{}
	case !ok:
		return Pair{Value: line} // rejected later, as it has no name
	}
	return Pair{strings.TrimSpace(name), strings.TrimSpace(value)}
}

// scalarText converts a string, number, boolean or null to text.
func scalarText(value any) (string, error) {
	switch value := value.(type) {
	case nil:
		return "", nil
	case string:
		return value, nil
	case map[string]any, []any:
		return "", Invalidf("expected a string, a number, true or false")
	}
	text, err := json.Marshal(value)
	return string(text), err
}

// parseObject parses only {"K": "V"}.
func parseObject(text string) ([]Pair, error) {
	if !strings.HasPrefix(strings.TrimSpace(text), "{") {
		return nil, Invalidf(`expected an object of strings, such as {"K": "V"}`)
	}
	all, _, err := parseJSONPairs(text, nil)
	if err != nil {
		return nil, Invalidf(`expected an object of strings, such as {"K": "V"}: %v`, err)
	}
	return all, nil
}

func checkJSON(text string) error {
	if !json.Valid([]byte(text)) {
		return Invalidf("expected JSON")
	}
	return nil
}

// An OptionURL is one address, with the scheme http or https unless the option has Schemes. An
// OptionServers is a list of addresses, each with one of the Schemes or none: host, or
// host:port.

func (o *Option) checkURL(text string) error {
	if o.Schemes != nil {
		return o.checkAddress(text)
	}
	if (Webhook{URL: text}).check("url") != nil {
		return Invalidf("expected an http:// or https:// URL with a host")
	}
	return nil
}

func (o *Option) parseServers(text string) (all []string, err error) {
	for address := range strings.SplitSeq(text, ",") {
		if address = strings.TrimSpace(address); address == "" {
			continue
		}
		if err := o.checkAddress(address); err != nil {
			return nil, err
		}
		all = append(all, address)
	}
	if all == nil {
		return nil, o.noAddress("")
	}
	return all, nil
}

func (o *Option) checkAddress(text string) error {
	scheme, _, hasScheme := strings.Cut(text, "://")
	if !hasScheme {
		text = "host://" + text
	}
	u, err := url.Parse(text)
	switch {
	case hasScheme && !slices.Contains(o.Schemes, strings.ToLower(scheme)), !hasScheme && o.Kind == OptionURL:
		return o.noAddress("")
	case err != nil && strings.Contains(text, "@"):
		return o.noAddress("; in a user or password, write %40 for @, %2F for / and so on")
	case err != nil || u.Hostname() == "" || strings.ContainsAny(text, " \t\r\n"):
		return o.noAddress("")
	case !hasScheme && u.User != nil:
		return o.noAddress("; an address with a user needs the scheme")
	}
	return nil
}

// noAddress returns the error for an invalid address. It omits the address, which may contain a
// password.
func (o *Option) noAddress(hint string) error {
	example := "host:port"
	if len(o.Schemes) > 0 {
		example = o.Schemes[0] + "://host:port"
	}
	if len(o.Schemes) > 1 {
		hint = " or " + strings.Join(o.Schemes[1:], ":// or ") + "://…" + hint
	}
	return Invalidf("expected %s%s", example, hint)
}
