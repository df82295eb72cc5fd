package option

import (
	"encoding/json"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/check"
)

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
		return nil, check.Invalidf(`expected a JSON list such as ["Content-Type: application/json"], a JSON object, or lines such as Content-Type: application/json: %v`, err)
	}
	all = slices.DeleteFunc(all, func(p Pair) bool { return p == Pair{} })
	for i, p := range all {
		switch {
		case !isToken(p.Name):
			return nil, check.Invalidf(`entry %d has no valid header name: expected "Name: value"`, i+1)
		case !IsHeaderValue(p.Value):
			return nil, check.Invalidf("the value of %s contains a line break or another control character",
				check.Quote(p.Name))
		}
	}
	return all, nil
}

var (
	// nextVariable matches a comma that ends a value: one that precedes a name and an equals sign.
	nextVariable = regexp.MustCompile(`,[\s,]*(?:export\s+)?[A-Za-z_][\w.-]*\s*=`)

	// variableLine matches the start of a line with a variable.
	variableLine = regexp.MustCompile(`^\s*(?:export\s+)?[A-Za-z_][\w.-]*\s*=`)
)

// parseVariables parses K=V,K=V, as Dkron does, lines of K=V, {"K": "V"} or ["K=V"]. Only the
// first form splits at commas, and only before another variable.
func parseVariables(text string) ([]Pair, error) {
	all, isJSON, err := parseJSONPairs(text, cutEntry)
	switch lines := variablesByLines(text); {
	case err != nil:
		return nil, check.Invalidf(`expected K=V,K=V, lines of K=V, or a JSON object such as {"K": "V"}: %v`, err)
	case isJSON:
	case lines != nil:
		all = lines
	default:
		all = variablesByCommas(text)
	}
	for i, p := range all {
		switch {
		case strings.TrimSpace(p.Name) == "" || strings.ContainsAny(p.Name, "=\x00"):
			return nil, check.Invalidf("variable %d has no name: expected K=V,K=V, or an object", i+1)
		case strings.Contains(p.Value, "\x00"):
			return nil, check.Invalidf("the value of %s contains a NUL byte", check.Quote(p.Name))
		}
	}
	return all, nil
}

func variablesByCommas(text string) (all []Pair) {
	text = strings.Trim(text, ", ")
	for text != "" {
		rest := ""
		skip := 0
		if inQuotes := quotedVariable.FindStringSubmatch(text); inQuotes != nil {
			skip = len(inQuotes[1])
		}
		if at := nextVariable.FindStringIndex(text[skip:]); at != nil {
			text, rest = text[:skip+at[0]], strings.TrimLeft(text[skip+at[0]:], ", \t\r\n")
		}
		all, text = append(all, cutVariable(text)), rest
	}
	return all
}

// quotedVariable matches a first variable whose whole value is quoted, so its commas do not split.
var quotedVariable = regexp.MustCompile(`^([^=,]+=\s*(?:"[^"\\]*"|'[^']*'))\s*(?:,|$)`)

// variablesByLines parses one variable per line, or returns nil if the text has another form. If
// all lines end in a comma, the commas are dropped. Empty lines and lines that begin with # are
// ignored.
func variablesByLines(text string) (all []Pair) {
	lines := slices.DeleteFunc(strings.Split(text, "\n"), func(line string) bool {
		line = strings.TrimSpace(line)
		return line == "" || line[0] == '#'
	})
	if len(lines) < 2 {
		return nil
	}
	commas := true
	for i, line := range lines {
		if !variableLine.MatchString(line) {
			return nil
		}
		lines[i] = strings.TrimSuffix(strings.TrimLeft(line, " \t"), "\r")
		commas = commas && (i == len(lines)-1 || strings.HasSuffix(strings.TrimSpace(line), ","))
	}
	for _, line := range lines {
		if commas {
			line = strings.TrimSuffix(strings.TrimSpace(line), ",")
		}
		all = append(all, cutVariable(line))
	}
	return all
}

// cutEntry is cutVariable for an entry of a list, which may be blank.
func cutEntry(text string) Pair {
	if strings.TrimSpace(text) == "" {
		return Pair{}
	}
	return cutVariable(text)
}

// cutVariable splits K=V exactly, and K = V without the spaces. As a shell does, it drops export, and quotes around a
// whole value.
func cutVariable(text string) Pair {
	text = exported.ReplaceAllString(text, "")
	name, value, ok := strings.Cut(text, "=")
	if !ok {
		return Pair{Value: text} // rejected later, as it has no name
	}
	if plain := strings.TrimSpace(name); plain != name {
		name, value = plain, strings.TrimSpace(value)
	}
	if inner := quotedWhole.FindStringSubmatch(value); inner != nil {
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
		return nil, true, check.Invalidf("unexpected text after the JSON value")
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
				return nil, check.Invalidf("%s: %v", check.Quote(name), err)
			}
			all = append(all, Pair{name, text})
		}
		return all, nil
	case []any:
		for _, inner := range value {
			if _, isList := inner.([]any); isList {
				return nil, check.Invalidf("lists cannot be nested")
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
	return nil, check.Invalidf("an entry must be a string or an object")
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
		return "", check.Invalidf("expected a string, a number, true or false")
	}
	text, err := json.Marshal(value)
	return string(text), err
}

// parseObject parses only {"K": "V"}.
func parseObject(text string) ([]Pair, error) {
	if !strings.HasPrefix(strings.TrimSpace(text), "{") {
		return nil, check.Invalidf(`expected an object of strings, such as {"K": "V"}`)
	}
	all, _, err := parseJSONPairs(text, nil)
	if err != nil {
		return nil, check.Invalidf(`expected an object of strings, such as {"K": "V"}: %v`, err)
	}
	return all, nil
}

// IsHeaderValue reports whether a header value is free of control characters.
func IsHeaderValue(value string) bool {
	for i := range len(value) {
		if b := value[i]; (b < ' ' && b != '\t') || b == 0x7f {
			return false
		}
	}
	return true
}

var variableReference = regexp.MustCompile(`\$(\w+|\{\w+\})`)

// ExpandVariable returns the value of a job's variable. A value that refers to its own variable extends it, as in
// PATH=$HOME/bin:$PATH: that reference and $HOME are replaced. Everything else is literal. current returns the value that a
// variable has so far.
func ExpandVariable(p Pair, current func(name string) string) string {
	nameIn := func(reference string) string { return strings.Trim(reference, "${}") }
	isOwn := func(reference string) bool { return nameIn(reference) == p.Name }
	if !slices.ContainsFunc(variableReference.FindAllString(p.Value, -1), isOwn) {
		return p.Value
	}
	return variableReference.ReplaceAllStringFunc(p.Value, func(reference string) string {
		if isOwn(reference) || nameIn(reference) == "HOME" {
			return current(nameIn(reference))
		}
		return reference
	})
}
