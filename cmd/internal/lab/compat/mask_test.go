package compat

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"
)

// masks says what differs between two runs of one program.
type masks struct {
	paths    []string         // ends of paths, without the positions in lists: only the type of the value counts
	columns  []string         // of tables: only the digits and their units are hidden
	patterns []*regexp.Regexp // in text and in strings: the first group, or the whole match
	offsets  []time.Duration  // times that lie so long after the run
	only     []string         // of one step: all other keys of its body
}

func (m masks) clone() masks {
	return masks{slices.Clone(m.paths), slices.Clone(m.columns), slices.Clone(m.patterns), slices.Clone(m.offsets), nil}
}

// add reads what follows the word volatile.
func (m *masks) add(text string) error {
	if len(text) > 2 && text[0] == '/' && text[len(text)-1] == '/' {
		pattern, err := regexp.Compile(text[1 : len(text)-1])
		m.patterns = append(m.patterns, pattern)
		return err
	}
	for word := range strings.FieldsSeq(text) {
		switch offset, err := time.ParseDuration(word); {
		case word[0] == '.':
			m.paths = append(m.paths, word)
		case word[0] == '+' && err == nil:
			m.offsets = append(m.offsets, offset)
		case word == strings.ToUpper(word):
			m.columns = append(m.columns, word)
		default:
			return fmt.Errorf("volatile %s: want /a pattern/, a path such as .body[].id, a COLUMN, or +24h", word)
		}
	}
	return nil
}

// circumstances are those of one run of the script.
type circumstances struct {
	from, to time.Time
	names    []string // pairs of a random text, such as an address or a token, and its name
}

var (
	position = regexp.MustCompile(`\[\d+\]`)
	padding  = regexp.MustCompile(`  +`)
	quantity = regexp.MustCompile(`\d[\d.dhmsµ]*`)
	instant  = regexp.MustCompile(`\d{4}-\d\d-\d\d([T ]\d\d:\d\d(:\d\d(\.\d+)?)?(Z|[+-]\d\d:\d\d)?)?`)
)

// apply returns the result without what is volatile. The width of a column depends on such values, so it is too.
func (m masks) apply(r result, c circumstances) (masked result) {
	names := strings.NewReplacer(c.names...)
	maskText := func(text string) string {
		text = names.Replace(text)
		for _, offset := range append([]time.Duration{0}, m.offsets...) {
			text = instant.ReplaceAllStringFunc(text, func(at string) string { return c.maskInstant(at, offset) })
		}
		for _, pattern := range m.patterns {
			text = maskMatches(pattern, text)
		}
		return text
	}
	var header []string
	for _, line := range r.lines {
		cells := padding.Split(line, -1)
		if line == "\n" || tableHeader.MatchString(line) {
			header = cells
		}
		for i := range min(len(cells), len(header)) {
			if slices.Contains(m.columns, strings.TrimSpace(header[i])) {
				cells[i] = quantity.ReplaceAllString(cells[i], "…")
			}
		}
		masked.lines = append(masked.lines, maskText(strings.Join(cells, gap)))
	}
	masked.fields = rewrite("", r.fields, func(path string, value any) any {
		path = position.ReplaceAllString(path, "[]")
		if slices.ContainsFunc(m.paths, func(end string) bool { return strings.HasSuffix(path, end) }) {
			return fmt.Sprintf("<%T>", value)
		}
		if text, ok := value.(string); ok {
			return maskText(text)
		}
		if object, ok := value.(map[string]any); ok && path != "" && m.only != nil {
			object = maps.Clone(object)
			maps.DeleteFunc(object, func(key string, _ any) bool { return !slices.Contains(m.only, key) })
			return object
		}
		return value
	}).(map[string]any)
	return masked
}

func maskMatches(pattern *regexp.Regexp, text string) string {
	group := 2 * min(pattern.NumSubexp(), 1)
	for _, at := range slices.Backward(pattern.FindAllStringSubmatchIndex(text, -1)) {
		text = text[:at[group]] + "…" + text[at[group+1]:]
	}
	return text
}

// maskInstant hides a time or a date only if it lies within the run, moved by offset. It keeps the format.
func (c circumstances) maskInstant(text string, offset time.Duration) string {
	for _, format := range []struct {
		layout, name string
		precision    time.Duration
	}{
		{"2006-01-02T15:04:05Z", "<now>", time.Second},
		{time.RFC3339, "<now, in a zone>", time.Second},
		{"2006-01-02 15:04:05Z", "<today now>", time.Second},
		{"2006-01-02 15:04", "<today now, without seconds>", time.Minute},
		{time.DateOnly, "<today>", 24 * time.Hour},
	} {
		at, err := time.Parse(format.layout, text)
		if at = at.Add(-offset); err != nil || at.Before(c.from.Truncate(format.precision)) || at.After(c.to) {
			continue
		}
		if offset != 0 {
			return fmt.Sprint(format.name, "+", offset)
		}
		return format.name
	}
	return text
}
