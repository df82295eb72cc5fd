package option

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/kballard/go-shellquote"

	"github.com/orrery-scheduler/orrery/internal/check"
)

// TextOf returns the text of an option that was written as another type in JSON or YAML: a
// number, boolean, list or object. A json.Number keeps its spelling, and null is the empty
// text. Lists and objects are converted to the form that Dkron uses for options of this name,
// or else to JSON.
func TextOf(name string, value any) (string, error) {
	switch value.(type) {
	case map[string]any, []any:
	default:
		return scalarText(value)
	}
	switch kindNamed(name) {
	case KindHeaders:
		return headersText(value)
	case KindVariables:
		return variablesText(value)
	case KindCommand:
		return listText(value, joinWords)
	case KindCodes, KindExitCodes, KindServers, KindURL, KindMounts: // may be several
		return listText(value, func(words []string) string { return strings.Join(words, ",") })
	}
	return CompactJSON(value)
}

// joinWords returns a command that consists of exactly these words, with or without a shell.
func joinWords(words []string) string {
	quoted := make([]string, len(words))
	for i, word := range words {
		quoted[i] = shellquote.Join(word)
		if strings.HasPrefix(word, "#") || strings.Contains(word, "\r") {
			// A comment, and part of a Windows line ending.
			quoted[i] = "'" + strings.NewReplacer("'", `'\''`, "\r", "\r''").Replace(word) + "'"
		}
	}
	return strings.Join(quoted, " ")
}

// kindNamed returns the kind of options with this name, for any executor.
func kindNamed(name string) Kind { return kindsByName[name] }

var kindsByName = func() map[string]Kind {
	kinds := map[string]Kind{}
	for _, s := range slices.Concat(executorSets, processorSets) {
		if s == kubernetesSet { // plugins may have had its own names first, and docker has the others
			continue
		}
		for _, o := range s.Options {
			if kinds[o.Name] == KindText && o.Kind != KindArguments { // plugins have options of those names too
				kinds[o.Name] = o.Kind
			}
		}
	}
	return kinds
}()

// headersText returns a JSON list of "Name: value".
func headersText(value any) (string, error) {
	all, err := pairsOf(value, cutHeader)
	if err != nil {
		return "", err
	}
	lines := []string{}
	for _, p := range all {
		lines = append(lines, p.Name+": "+p.Value)
	}
	return CompactJSON(lines)
}

// variablesText returns K=V,K=V if that can be parsed back, or else an object.
func variablesText(value any) (string, error) {
	all, err := pairsOf(value, cutEntry)
	if err != nil {
		return "", err
	}
	var parts []string
	object := map[string]string{}
	for _, p := range all {
		parts = append(parts, p.Name+"="+p.Value)
		object[p.Name] = p.Value
	}
	text := strings.Join(parts, ",")
	if again, err := parseVariables(text); err == nil && slices.Equal(again, all) {
		return text, nil
	}
	return CompactJSON(object)
}

func listText(value any, join func([]string) string) (string, error) {
	list, ok := value.([]any)
	if !ok {
		return "", check.Invalidf("expected a string or a list of strings")
	}
	var words []string
	for _, inner := range list {
		word, err := scalarText(inner)
		if err != nil {
			return "", err
		}
		words = append(words, word)
	}
	return join(words), nil
}

// CompactJSON encodes a value in one line. It does not escape <, > and &: options are not embedded in HTML.
func CompactJSON(value any) (string, error) {
	var text strings.Builder
	e := json.NewEncoder(&text)
	e.SetEscapeHTML(false)
	err := e.Encode(value)
	return strings.TrimSuffix(text.String(), "\n"), err
}
