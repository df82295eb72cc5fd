package compat

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v4"
)

// result is what a program can see of a step.
type result struct {
	fields map[string]any // exit, or status and some headers; format; and body, if the output has a structure
	lines  []string       // the output, if it has none
}

var (
	beginsAsYAML   = regexp.MustCompile(`^(#.*\n)*(- )?[a-z_]+:[ \n]`)
	beginsAsEvents = regexp.MustCompile(`^(:.*\n+)*(event|id|retry): .*\n`)
)

// newResult adds the output to the fields. Several documents, or events, become a list.
func newResult(fields map[string]any, output string) result {
	format, documents := "text", []any(nil)
	switch {
	case !utf8.ValidString(output) || strings.Contains(output, "\x00"):
		fields["format"] = "binary" // the step that reads the file shows whether it is right
		return result{fields: fields}
	case strings.HasPrefix(output, "# HELP "):
		format, documents = "metrics", []any{decodeMetrics(output)}
	case beginsAsEvents.MatchString(output) && strings.HasSuffix(output, "\n\n"): // YAML can begin with id too
		format, documents = "events", decodeEvents(output)
	case strings.HasPrefix(output, "{"), strings.HasPrefix(output, "["), output == "null\n":
		format, documents = "json", decodeAll(json.NewDecoder(strings.NewReader(output)))
	case beginsAsYAML.MatchString(output):
		format, documents = "yaml", decodeYAML(output)
	}
	fields["format"] = format
	switch len(documents) {
	case 0:
		fields["format"] = "text"
		return result{fields, slices.Collect(strings.Lines(output))}
	case 1:
		fields["body"] = documents[0]
	default:
		fields["format"] = format + " documents"
		fields["body"] = documents
	}
	return result{fields: fields}
}

// decodeAll returns nil unless the whole input is valid.
func decodeAll(decoder interface{ Decode(any) error }) (documents []any) {
	for {
		var document any
		switch err := decoder.Decode(&document); {
		case errors.Is(err, io.EOF):
			return documents
		case err != nil:
			return nil
		}
		documents = append(documents, document)
	}
}

// decodeYAML returns the values that JSON would have. Sentences such as "job: created" look like YAML too, so it takes
// more than two lines to be a document.
func decodeYAML(output string) (documents []any) {
	text, err := json.Marshal(decodeAll(yaml.NewDecoder(strings.NewReader(output))))
	if err != nil || strings.Count(output, "\n") <= 2 || json.Unmarshal(text, &documents) != nil {
		return nil
	}
	return documents
}

func decodeEvents(output string) (events []any) {
	for block := range strings.SplitSeq(output, "\n\n") {
		event := map[string]any{}
		for line := range strings.SplitSeq(block, "\n") {
			name, text, _ := strings.Cut(line, ": ")
			var value any
			if json.Unmarshal([]byte(text), &value) != nil {
				value = text
			}
			if name != "" {
				event[name] = value
			}
		}
		if len(event) > 0 {
			events = append(events, event)
		}
	}
	return events
}

// decodeMetrics returns the type of each of Orrery's metrics, and the labels of its series. The
// values are measurements.
func decodeMetrics(output string) map[string]any {
	metrics := map[string]any{}
	for _, m := range regexp.MustCompile(
		`(?m)^# TYPE (orrery_\w+) (\w+)$|^(orrery_\w+\{.*\}) `,
	).FindAllStringSubmatch(output, -1) {
		metrics[m[1]+m[3]] = m[2]
	}
	return metrics
}

// rewrite returns a copy of a value in which f has replaced each part, the outer ones first. A path is like
// .body[2].name.
func rewrite(path string, value any, f func(path string, value any) any) any {
	switch value := f(path, value).(type) {
	case map[string]any:
		object := map[string]any{}
		for key, part := range value {
			object[key] = rewrite(path+"."+key, part, f)
		}
		return object
	case []any:
		list := []any{}
		for i, part := range value {
			list = append(list, rewrite(fmt.Sprintf("%s[%d]", path, i), part, f))
		}
		return list
	default:
		return value
	}
}

// find returns the value at a path, or the first line of text for the path "". It returns "" if there is none.
func (r result) find(path string) (found string) {
	if path == "" && len(r.lines) > 0 {
		return strings.TrimSpace(r.lines[0])
	}
	rewrite("", r.fields, func(at string, value any) any {
		if at == path {
			found = strings.Trim(show(value), `"`)
		}
		return value
	})
	return found
}

// compare returns one line for each thing that a program written against old would find changed in now.
func compare(old, now result) []string {
	return append(compareValues("", old.fields, now.fields),
		compareLines(old.lines, withoutNewColumns(old.lines, now.lines))...)
}

// gap separates the cells of a table, once it is masked.
const gap = "  "

var tableHeader = regexp.MustCompile(`^[A-Z][A-Z ]*  [A-Z ]*\n$`)

// withoutNewColumns removes the columns that were added at the right of a table: they are its new fields. A column that
// is inserted moves others, which a script finds by their position.
func withoutNewColumns(old, now []string) (lines []string) {
	keep := 0
	for _, line := range now {
		if line == "\n" || tableHeader.MatchString(line) {
			keep = 0
			for _, header := range old {
				if tableHeader.MatchString(header) && strings.HasPrefix(line, strings.TrimSpace(header)+gap) {
					keep = strings.Count(header, gap) + 1
				}
			}
		}
		if cells := strings.Split(line, gap); keep > 0 && len(cells) > keep {
			line = strings.Join(cells[:keep], gap) + "\n"
		}
		lines = append(lines, line)
	}
	return lines
}

// compareValues allows new fields, but no new elements of a list.
func compareValues(path string, old, now any) (differences []string) {
	switch old := old.(type) {
	case map[string]any:
		if now, ok := now.(map[string]any); ok {
			for _, key := range slices.Sorted(maps.Keys(old)) {
				if value, ok := now[key]; ok {
					differences = append(differences, compareValues(path+"."+key, old[key], value)...)
				} else {
					differences = append(differences, fmt.Sprintf("%s.%s: %s → nothing", path, key, show(old[key])))
				}
			}
			return differences
		}
	case []any:
		if now, ok := now.([]any); ok {
			return compareLists(path, old, now)
		}
	}
	if show(old) != show(now) {
		return []string{fmt.Sprintf("%s: %s → %s", path, show(old), show(now))}
	}
	return nil
}

func compareLists(path string, old, now []any) (differences []string) {
	for i := range max(len(old), len(now)) {
		at := fmt.Sprintf("%s[%d]", path, i)
		switch {
		case i >= len(now):
			differences = append(differences, fmt.Sprintf("%s: %s → nothing", at, show(old[i])))
		case i >= len(old):
			differences = append(differences, fmt.Sprintf("%s: nothing → %s", at, show(now[i])))
		default:
			differences = append(differences, compareValues(at, old[i], now[i])...)
		}
	}
	return differences
}

// compareLines returns the lines outside a longest common subsequence, marked with - and +.
func compareLines(old, now []string) (differences []string) {
	common := make([][]int, len(old)+1) // the length for old[i:] and now[j:]
	for i := len(old); i >= 0; i-- {
		common[i] = make([]int, len(now)+1)
		for j := len(now) - 1; j >= 0 && i < len(old); j-- {
			common[i][j] = max(common[i+1][j], common[i][j+1])
			if old[i] == now[j] {
				common[i][j] = common[i+1][j+1] + 1
			}
		}
	}
	for i, j := 0, 0; i < len(old) || j < len(now); {
		switch {
		case i < len(old) && j < len(now) && old[i] == now[j]:
			i, j = i+1, j+1
		case j == len(now) || (i < len(old) && common[i+1][j] >= common[i][j+1]):
			differences = append(differences, strings.TrimSpace("- "+old[i]))
			i++
		default:
			differences = append(differences, strings.TrimSpace("+ "+now[j]))
			j++
		}
	}
	return differences
}

// show returns a value in JSON, with sorted keys.
func show(value any) string {
	var text strings.Builder
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(value); err != nil {
		panic("compat: " + err.Error())
	}
	return strings.TrimSpace(text.String())
}
