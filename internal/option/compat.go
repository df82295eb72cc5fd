package option

import (
	"strings"

	"github.com/orrery-scheduler/orrery/internal/check"
)

// DkronVariables returns the option env as an object with the values that Dkron passes on: it
// keeps their quotes. differs is false if the text means the same here, or is in a form that
// Dkron does not have.
func DkronVariables(text string) (object string, differs bool) {
	_, isJSON, _ := parseJSONPairs(text, cutEntry)
	if isJSON || !strings.ContainsAny(text, `"'`) || strings.Contains(text, "\n") {
		return "", false
	}
	values := map[string]string{}
	for _, p := range variablesByCommas(text) {
		for _, quote := range []string{`"`, "'"} {
			if inQuotes := quote + p.Value + quote; strings.Contains(text, p.Name+"="+inQuotes) {
				p.Value = inQuotes
				differs = true
			}
		}
		values[p.Name] = p.Value
	}
	object, _ = CompactJSON(values) // cannot fail for strings
	return object, differs
}

// DkronSplit splits a command as Dkron does without a shell, whose rules are not a shell's: \t and \n
// are a tab and a line break, a substitution is one word, and everything from the first operator on is
// dropped. ok is false if Dkron fails to split it.
func DkronSplit(command string) (words []string, ok bool) {
	var word strings.Builder
	begun, escaped := false, false
	var quote rune // ' or ", ` in a substitution, ) in one that begins with $(
	end := func() {
		if begun {
			words = append(words, word.String())
		}
		word.Reset()
		begun = false
	}
	for _, r := range command {
		switch {
		case escaped:
			escaped, begun = false, true
			if quote == '`' || quote == ')' {
				word.WriteByte('\\')
			} else if r == 't' {
				r = '\t'
			} else if r == 'n' {
				r = '\n'
			}
			word.WriteRune(r)
			continue
		case r == '\\' && quote != '\'':
			escaped = true
			continue
		case quote == 0 && strings.ContainsRune(" \t\r\n", r):
			end()
			continue
		case quote == 0 && strings.ContainsRune(";&|<>", r):
			if r == '>' && check.IsNumber(word.String()) { // as in 2>
				begun = false
			}
			end()
			return words, true
		case quote == 0 && (r == '\'' || r == '"'):
			quote, begun = r, true
			continue
		case quote == r && (r == '\'' || r == '"'):
			quote = 0
			continue
		case quote == 0 && r == '`':
			quote = r
		case quote == 0 && r == '(' && strings.HasSuffix(word.String(), "$"):
			quote = ')'
		case quote == 0 && (r == '(' || r == ')'):
			return nil, false
		case quote == r: // of a substitution
			quote = 0
		}
		begun = true
		word.WriteRune(r)
	}
	end()
	return words, quote == 0 && !escaped
}
