package discover

import (
	"encoding/csv"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"unicode"
)

var (
	// firstOption matches where a query begins, with its opening quote if it has one.
	firstOption = regexp.MustCompile(`"?\w+ *=`)

	// option matches key=value or key="value" at the start of a text, and the blanks after it.
	option = regexp.MustCompile(`^([\w-]+) *=(?: *("(?:[^"\\]|\\.)*")|([^\s"']*))(?:\s+|$)`)
)

// Split returns the entries in the text of a flag, a variable or a key. Commas and blanks separate addresses. A query
// takes the rest of its line, unless it is quoted as in CSV, which Dkron's flags demand.
func Split(text string) (entries []string) {
	for line := range strings.Lines(text) {
		addresses, rest := line, ""
		if IsQuery(line) {
			start := firstOption.FindStringIndex(line)[0]
			addresses, rest = line[:start], strings.TrimSpace(line[start:])
		}
		entries = append(entries, strings.FieldsFunc(addresses, isSeparator)...)
		entries = append(entries, unquote(rest)...)
	}
	return entries
}

func isSeparator(r rune) bool { return r == ',' || unicode.IsSpace(r) }

// unquote returns the entries of a text that is empty or begins with a query.
func unquote(text string) []string {
	if text == "" {
		return nil
	}
	if text[0] != '"' {
		return []string{text}
	}
	if query, err := strconv.Unquote(text); err == nil { // as docker --env-file leaves it
		return []string{query}
	}
	reader := csv.NewReader(strings.NewReader(strings.TrimRightFunc(text, isSeparator)))
	reader.TrimLeadingSpace = true
	entries, err := reader.Read()
	if err != nil {
		return []string{text} // Parse reports it
	}
	return entries
}

// parseOptions reads the syntax of hashicorp/go-discover. Unlike there, a value needs no quotes for an equals sign,
// but for a comma: what follows that might also be an address.
func parseOptions(text string) (map[string]string, error) {
	options := map[string]string{}
	for rest := strings.TrimSpace(text); rest != ""; {
		match := option.FindStringSubmatch(rest)
		if match == nil || strings.Contains(match[3], ",") {
			return nil, fmt.Errorf(`option %d: expected key=value, or key="value" if it has commas or spaces, `+
				`as in provider=k8s label_selector="app=orrery,role=server"; addresses come before provider=`,
				len(options)+1)
		}
		key, value := match[1], match[3]
		if quoted := match[2]; quoted != "" {
			unquoted, err := strconv.Unquote(quoted)
			if err != nil {
				return nil, fmt.Errorf(`%s: invalid text in quotes: expected one line, with \\ for a backslash`, key)
			}
			value = unquoted
		}
		if _, twice := options[key]; twice {
			return nil, fmt.Errorf("%s is set twice: expected it once in each entry", key)
		}
		options[key] = value
		rest = rest[len(match[0]):]
	}
	return options, nil
}
