package holidays

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
)

// readJSON finds the holidays of a document at any depth: objects with a date, dates that are keys, and lists of dates.
// If they are in several lists, as those of gov.uk are, the key of each list is its region.
func readJSON(data []byte) ([]row, error) {
	err, malformed := json.Unmarshal(data, new(json.RawMessage)), (*json.SyntaxError)(nil)
	if errors.As(err, &malformed) {
		return nil, errorAt(
			text.At(data, int(malformed.Offset)).Line,
			"expected one complete JSON list or object, and each year as a separate file: %v",
			err,
		)
	}
	d := document{Decoder: json.NewDecoder(bytes.NewReader(data)), data: data, line: 1}
	d.UseNumber()
	d.read(nil, "")
	for depth := 0; slices.ContainsFunc(d.paths, func(p []string) bool { return len(p) > depth }); depth++ {
		key := func(path []string) string { return append(path[min(depth, len(path)):len(path):len(path)], "other")[0] }
		if slices.ContainsFunc(d.paths, func(p []string) bool { return key(p) != key(d.paths[0]) }) {
			for i, w := range d.rows {
				w.fields[regionFields[0]] = []string{key(d.paths[i])}
			}
			break
		}
	}
	return d.rows, nil
}

// document is valid JSON that is being read.
type document struct {
	*json.Decoder
	data         []byte
	line, offset int // of the last token

	rows  []row
	paths [][]string // of each row: the keys that lead to its list, without years
}

// maxPath is deeper than any list of holidays.
const maxPath = 8

func (d *document) next() json.Token {
	token, _ := d.Token() // the document is valid
	end := int(d.InputOffset())
	d.line = d.line + bytes.Count(d.data[d.offset:end], []byte("\n"))
	d.offset = end
	return token
}

// read reads the value of a key, or an element of a list if key is "". It returns the texts in it that are no holidays.
func (d *document) read(path []string, key string) (texts []string) {
	token, before := d.next(), len(d.rows)
	w, inner := row{d.line, map[string][]string{}}, path
	if _, notYear := strconv.Atoi(key); key != "" && notYear != nil && len(path) < maxPath {
		inner = append(slices.Clip(path), key)
	}
	switch token {
	case nil:
	case json.Delim('['):
		for d.More() {
			texts = append(texts, d.read(inner, "")...)
		}
		d.next()
	case json.Delim('{'):
		for d.More() {
			name := fmt.Sprint(d.next())
			w.fields[fieldName(name)] = d.read(inner, name)
		}
		d.next()
		texts = w.fields["text"] // a title in one language
	default:
		texts = []string{fmt.Sprint(token)}
		w.add(titleFields[0], texts[0])
		if key == "" && looksLikeDate(texts[0]) {
			w.fields = map[string][]string{dateFields[0]: texts}
		}
	}
	switch {
	case w.list(dateFields) != nil:
		if w.title() == "" && !looksLikeDate(key) {
			w.add(titleFields[0], key)
		}
	case looksLikeDate(key):
		w.add(dateFields[0], key)
	default:
		return texts
	}
	if len(d.rows) == before { // otherwise the date is that of the list
		d.rows = append(d.rows, w)
		d.paths = append(d.paths, path)
	}
	return nil
}
