package option

import (
	"regexp"
	"strings"
)

// A password in a command can look like any other word. So clients that may not write jobs see
// only the parts of a command that are known to be harmless.

// ForReaders returns the value of an option of any executor as shown to clients that may not write its job.
func ForReaders(name, value string) string {
	return HideArguments(name, RedactValue(name, value))
}

// HideArguments returns a command without the words that are not known to be harmless, and the value of any
// other option unchanged.
func HideArguments(option, value string) string {
	if option == "args" || option == "entrypoint" {
		return Hide(value)
	}
	if isPodTemplate(option, value) {
		return hidePodArguments(value)
	}
	if kindNamed(option) != KindCommand {
		return value
	}
	var shown strings.Builder
	// Hidden: the previous word was hidden.
	program := true
	heredoc := false
	hidden := false
	for rest := value; rest != ""; {
		var space, word string
		space, word, rest = nextWord(rest)
		if strings.Contains(strings.ReplaceAll(space, "\\\n", ""), "\n") {
			program, hidden = true, false
			if heredoc && word != "" { // its lines are not commands
				return shown.String() + space + hideWord(word+rest)
			}
		}
		if strings.HasPrefix(word, "#") {
			comment, _, _ := strings.Cut(word+rest, "\n")
			word, rest = comment, (word + rest)[len(comment):]
		}
		heredoc = heredoc || strings.Contains(strings.ReplaceAll(word, "<<<", ""), "<<")
		word, ends := strings.CutSuffix(word, ";")
		safe := safeWord(word, program)
		if !hidden || safe != Redacted { // one marker covers several words
			shown.WriteString(space + safe)
		}
		hidden = safe == Redacted && !ends
		if ends {
			shown.WriteByte(';')
		}
		endsCommand := (ends && !strings.HasSuffix(word, `\`)) || separators[word]
		precedesProgram := program && (wrappers[word] || variableSet.MatchString(word))
		program = endsCommand || precedesProgram
	}
	return shown.String()
}

// nextWord splits off white space and the word after it. An unclosed quote or bracket reaches to
// the end.
func nextWord(text string) (space, word, rest string) {
	from := 0
	for from < len(text) && (strings.IndexByte(" \t\r\n", text[from]) >= 0 || strings.HasPrefix(text[from:], "\\\n")) {
		from++
	}
	quote, depth := byte(0), 0
	for i := from; i < len(text); i++ {
		switch c := text[i]; {
		case c == '\\' && quote != '\'':
			i++
		case quote != 0:
			if c == quote {
				quote = 0
			}
		case c == '\'' || c == '"' || c == '`':
			quote = c
		case c == '(':
			depth++
		case c == ')' && depth > 0:
			depth--
		case depth == 0 && strings.IndexByte(" \t\r\n", c) >= 0:
			return text[:from], text[from:i], text[i:]
		}
	}
	return text[:from], text[from:], ""
}

func setOf(words string) map[string]bool {
	set := map[string]bool{}
	for word := range strings.FieldsSeq(words) {
		set[word] = true
	}
	return set
}

var (
	// separators and wrappers are followed by the name of a program.
	separators = setOf(`| |& || && &`)
	wrappers   = setOf(`sudo env exec nice nohup time chronic if then elif else while until do ! {`)

	// commonWords are subcommands, options and shell syntax that are not plausible passwords.
	commonWords = setOf(`[ ] [[ ]] = != } . .. - -- * true false yes no on off in all
		add apply artisan backup build check clean cleanup compose copy create daily delete down dump exec export fetch forget
		get hourly image import install list login migrate monthly mtime mmin name now prune pull purge push refresh reload remove renew
		report restart restore rm rollout rotate run send start status stop sync system type up update upgrade vacuum verify weekly
		GET HEAD POST PUT PATCH DELETE`)

	programName = regexp.MustCompile(`^[\w./~+-]+$`)
	variableSet = regexp.MustCompile(`^[A-Za-z_]\w*=`)
	redirection = regexp.MustCompile(`^[0-9&]?(?:>>?|<{1,3})&?`)
	longOption  = regexp.MustCompile(`^--[a-z][a-z0-9-]*(?:=|$)`)
	shortOption = regexp.MustCompile(`^-[A-Za-z]{1,4}$`)
	origin      = regexp.MustCompile(
		`^[a-z][a-z0-9+.-]*://(?:` + regexp.QuoteMeta(Redacted) + `@)?[a-z0-9.-]+(?::\d{1,5})?(?:/|$)`,
	)

	// harmlessValue matches a variable, a letter, a small number with a unit, and a path or script of plain words.
	harmlessValue = regexp.MustCompile(`^(?:\$(?:[A-Z_][A-Z0-9_]*|\{\w+\}|[0-9@?])|[a-z]|[+-]?\d{1,3}[smhdkKMG%]?|` +
		`(?:~|\.\.?|\$[A-Z_]+)?(?:/[a-z_.*-]*(?:\d{1,2}[a-z_.*-]*)?)+|[a-z_/-]+\.(?:sh|py|rb|pl|php|js|jar|sql|ya?ml|json|conf|service))$`)
)

// safeWord returns the harmless part of a word, and the marker for the rest.
func safeWord(word string, program bool) string {
	if word == "" || separators[word] || commonWords[word] {
		return word
	}
	namesProgram := program && programName.MatchString(word) && word[0] != '-' && word != ProbeMarker
	if namesProgram || (program && wrappers[word]) {
		return word
	}
	head := redirection.FindString(word) + longOption.FindString(word)
	switch {
	case program && variableSet.MatchString(word):
		head = variableSet.FindString(word)
	case head != "" || len(word) < 2 || word[0] != '-' || harmlessValue.MatchString(word):
	case shortOption.MatchString(word) || commonWords[word[1:]]:
		return word
	case shortOption.MatchString(word[:2]): // its value may be attached
		return word[:2] + hideWord(word[2:])
	}
	return head + safeValue(word[len(head):])
}

func safeValue(value string) string {
	quote, inner := "", value
	if n := len(value); n >= 2 && (value[0] == '"' || value[0] == '\'') && value[n-1] == value[0] {
		quote, inner = value[:1], value[1:n-1]
	}
	if inner == "" || commonWords[inner] || harmlessValue.MatchString(inner) {
		return value
	}
	if host := origin.FindString(inner); host == inner {
		return value
	} else if host != "" {
		return quote + host + hideWord(inner[len(host):]) + quote
	}
	return hideWord(value)
}

// hideWord returns the marker. During CheckShown it keeps words that merely contain the marker.
func hideWord(word string) string {
	if word != ProbeMarker && strings.Contains(word, ProbeMarker) {
		return word
	}
	return Redacted
}
