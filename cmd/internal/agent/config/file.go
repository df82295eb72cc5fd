package config

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"unicode"

	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/discover"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text/yaml"
	"github.com/orrery-scheduler/orrery/internal/schedule"
)

// folders are searched for a configuration file in this order.
var folders = []string{"/etc/orrery", "$HOME/.orrery", "./config"}

// dkronFolders are searched for a Dkron configuration if there is none of ours.
var dkronFolders = []string{"/etc/dkron", "$HOME/.dkron", "/etc/orrery", "$HOME/.orrery", "./config"}

// findFile returns the configuration file to use and the other files that it takes precedence over.
func (s Source) findFile() (path string, hidden []string) {
	var found []string
	search := func(folders []string, names ...string) {
		for _, folder := range folders {
			folder = os.Expand(folder, s.lookup)
			for _, name := range append(names, misnamed(folder, names)...) {
				path := filepath.Join(folder, name)
				if info, err := os.Stat(path); err == nil && !info.IsDir() {
					found = append(found, path)
				}
			}
		}
	}
	search(s.folders(folders), "orrery.yml", "orrery.yaml", "orrery.json")
	if len(found) == 0 {
		search(s.folders(dkronFolders), "dkron.yml", "dkron.yaml", "dkron.json")
	}
	if len(found) == 0 {
		return "", nil
	}
	return found[0], found[1:]
}

// misnamed lists files whose names differ only in case or by an extra .txt, which editors on Windows add and
// hide.
func misnamed(folder string, names []string) (others []string) {
	entries, _ := os.ReadDir(folder) // a missing directory has none
	for _, entry := range entries {
		name := strings.TrimSuffix(strings.ToLower(entry.Name()), ".txt")
		if slices.Contains(names, name) && !slices.Contains(names, entry.Name()) {
			others = append(others, entry.Name())
		}
	}
	return others
}

func (s Source) folders(usual []string) []string {
	if s.Folders != nil {
		return s.Folders
	}
	return usual
}

// maxFile is the maximum size of a configuration file in bytes, fifty times that of all keys with comments.
const maxFile = 1 << 20

// readFile reads a YAML or JSON file.
func (l *loader) readFile(path string) {
	data, err := text.ReadFile(path, maxFile)
	if err != nil {
		l.problem("config", "", fmt.Sprintf("cannot be read: %v", ExplainDenied(err)))
		return
	}
	documents, err := yaml.Parse(data)
	if wrong, ok := errors.AsType[*text.Error](err); ok {
		l.problem("", wrong.In(path), wrong.Text)
		return
	}
	values := map[string]any{}
	for i, document := range documents {
		switch {
		case i > 0:
			l.problem("", document.In(path), "a second document: expected only one")
		case document.Kind != yaml.Map:
			l.problem("", document.In(path), "expected lines such as `server: true`")
		default:
			for name, value := range document.Pairs() {
				l.readPair(path, name, value, values)
			}
		}
	}
	if slices.ContainsFunc(keys, func(k key) bool {
		return values[k.name] != nil && values[k.name] != "" && k.revealsSecret(values[k.name])
	}) {
		l.noticeReaders(path)
	}
	l.merge(values)
}

func (l *loader) readPair(path string, name, value *yaml.Value, values map[string]any) {
	if strings.HasPrefix(name.Text, "x-") { // only for references
		return
	}
	k, ok := lookup(name.Text)
	if !ok {
		l.unknown(name.Text, name.In(path))
		return
	}
	if value.None() { // like a missing line
		return
	}
	texts, err := k.texts(value)
	if err != nil {
		l.problem(name.Text, value.In(path), err.Error())
		return
	}
	l.set(values, k, texts, value.In(path))
}

// texts returns the value of a key as strings, exactly as written: 007 stays 007.
func (k key) texts(value *yaml.Value) (texts []string, err error) {
	switch {
	case value.Kind == yaml.Scalar:
		return k.parts(value.Text), nil
	case value.Kind == yaml.Map:
		return k.pairs(value)
	case !k.isList():
		return nil, fmt.Errorf("a list: expected %s", k.expected())
	}
	for _, item := range value.Items() {
		more := []string{item.Text}
		if item.Kind != yaml.Scalar {
			if more, err = k.pairs(item); err != nil {
				return nil, fmt.Errorf("a list with nested items: expected %s", k.expected())
			}
		}
		texts = append(texts, more...)
	}
	return texts, nil
}

// pairs converts a map to texts of the form key=value.
func (k key) pairs(value *yaml.Value) (texts []string, err error) {
	separator := map[kind]string{kindTags: "=", kindLines: ": "}[k.kind]
	if value.Kind != yaml.Map || separator == "" {
		return nil, fmt.Errorf("a map: expected %s", k.expected())
	}
	for name, value := range value.Pairs() {
		if value.Kind != yaml.Scalar {
			return nil, fmt.Errorf("%s: expected a single value", name.Text)
		}
		texts = append(texts, name.Text+separator+value.Text)
	}
	return texts, nil
}

func (k key) expected() string {
	switch k.kind {
	case kindTags:
		return "a map or a list of key=value"
	case kindList, kindLines:
		return "a string or a list of strings"
	}
	return "one value"
}

// maxTokens is the maximum size of a token file in bytes, enough for ten thousand tokens.
const maxTokens = 1 << 20

// readTokens reads a file with one token per line, optionally formatted as a YAML list. Lines that begin
// with # are comments.
func readTokens(path string) (tokens []string, err error) {
	data, err := text.ReadFile(path, maxTokens)
	if err != nil {
		return nil, err
	}
	for line := range strings.Lines(string(data)) {
		line = text.Unquoted(strings.TrimPrefix(strings.TrimSpace(line), "- "))
		if line != "" && line != "api-token:" && !strings.HasPrefix(line, "#") {
			tokens = append(tokens, line)
		}
	}
	return tokens, nil
}

// parse parses the value of a key from one or, depending on its kind, several texts.
func (k key) parse(texts []string) (any, error) {
	switch k.kind {
	case kindList, kindLines:
		return texts, nil
	case kindTags:
		return parseTags(texts)
	}
	text := texts[0] // the only one
	switch k.kind {
	case kindBool:
		on, ok := yaml.Bool(text)
		if !ok {
			return nil, fmt.Errorf("%q: expected true or false", text)
		}
		return on, nil
	case kindInt:
		n, ok := yaml.Int(text)
		if !ok {
			return nil, fmt.Errorf("%q: expected a whole number", text)
		}
		return int(n), nil
	case kindBandwidth:
		return parseBandwidth(text)
	case kindBytes:
		return parseBytes(text)
	case kindDuration:
		return schedule.ParseDuration(text)
	}
	return text, nil
}

// isList reports whether the key accepts several texts.
func (k key) isList() bool {
	return k.kind == kindList || k.kind == kindLines || k.kind == kindTags
}

// split splits the value of a variable or a flag. It removes quotes and Windows line ends left over from
// environment files.
func (k key) split(value string) []string {
	if strings.HasSuffix(k.name, "-payload") { // may be a quoted JSON text
		return []string{strings.TrimSuffix(value, "\r")}
	}
	parts := k.parts(text.Unquoted(value))
	for i, part := range parts {
		if name, value, ok := strings.Cut(part, "="); ok && k.kind == kindTags {
			part = name + "=" + text.Unquoted(value)
		}
		parts[i] = text.Unquoted(part)
	}
	return parts
}

// parts splits a text into its values.
func (k key) parts(text string) []string {
	if k.name == "retry-join" {
		return discover.Split(text)
	}
	switch k.kind {
	case kindList, kindTags:
		return strings.FieldsFunc(text, func(r rune) bool { return r == ',' || unicode.IsSpace(r) })
	case kindLines:
		return strings.FieldsFunc(text, func(r rune) bool { return r == '\n' })
	}
	return []string{text}
}

// parseTags returns a map, so that koanf merges the tags of several sources.
func parseTags(texts []string) (any, error) {
	tags := map[string]any{}
	for _, text := range texts {
		name, value, ok := strings.Cut(text, "=")
		if !ok || name == "" {
			return nil, fmt.Errorf("%q: expected key=value", text)
		}
		tags[name] = value
	}
	return tags, nil
}

var units = []struct {
	suffix string
	bytes  int64
}{
	{"KiB", 1 << 10}, {"MiB", 1 << 20}, {"GiB", 1 << 30}, {"TiB", 1 << 40},
	{"KB", 1e3}, {"MB", 1e6}, {"GB", 1e9}, {"TB", 1e12},
}

var errBytes = errors.New("expected a number of bytes, such as 1048576, 64KiB or 10GB")

func parseBytes(text string) (int64, error) {
	number, unit := text, int64(1)
	for _, u := range units {
		if rest, ok := strings.CutSuffix(text, u.suffix); ok {
			number, unit = strings.TrimSpace(rest), u.bytes
		}
	}
	n, ok := yaml.Int(number)
	if !ok || n < 0 || n > (1<<62)/unit {
		return 0, fmt.Errorf("%q: %w", text, errBytes)
	}
	return n * unit, nil
}
