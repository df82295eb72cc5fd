package option

import (
	"regexp"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/check"
)

func warnShell(v *Values) []string {
	return slices.DeleteFunc([]string{
		warnCommand(v.Text("command"), v.Text("shell")),
		warnVariables(v.Text("env")),
		warnEnvValues(v.Text("env")),
		warnUnexpanded(v.Text("env")),
		warnSecret(v.Text("command")),
	}, isNone)
}

func warnHTTP(v *Values) []string {
	all := []string{warnHeaders(v.Headers("headers"))}
	expect := v.Text("expectBody")
	if len(expect) > 2 && strings.HasPrefix(expect, "/") && strings.HasSuffix(expect, "/") {
		all = append(all,
			"expectBody: the slashes are part of the pattern; write "+
				strings.Trim(expect, "/")+" if they are only delimiters")
	}
	return slices.DeleteFunc(all, isNone)
}

func warnQueue(v *Values) []string {
	if v.Switch("queue.create") && v.Switch("queue.exclusive") && !v.Has("exchange") {
		return []string{"queue.exclusive: the queue and its message are deleted when the attempt ends; remove this option to keep them"}
	}
	return nil
}

func isNone(text string) bool { return text == "" }

// otherVariable matches what looks like a second variable within a value.
var otherVariable = regexp.MustCompile(`[;\s]\s*([A-Z][A-Z0-9_]*)=`)

// warnVariables warns of a comma that may belong to a value, as in LABELS=team=a,stage=b, and
// of a space or semicolon that was meant as a separator, as in A=1 B=2.
func warnVariables(text string) string {
	if _, isJSON, _ := parseJSONPairs(text, cutEntry); isJSON || variablesByLines(text) != nil {
		return ""
	}
	all := variablesByCommas(text)
	for i, p := range all {
		if i+1 < len(all) && strings.Contains(p.Value, "=") && !inQuotes(text, p) {
			return "env: the value of " + check.Quote(p.Name) + " ends at the comma before " +
				check.Quote(all[i+1].Name) + "; write env as an object to keep the comma in the value"
		}
		if found := otherVariable.FindStringSubmatch(p.Value); found != nil && !inQuotes(text, p) {
			return "env: " + check.Quote(found[1]) + " is part of the value of " +
				check.Quote(p.Name) + "; separate variables with commas"
		}
	}
	return ""
}

// inQuotes reports whether the text of a variable has quotes that delimit its value.
func inQuotes(text string, p Pair) bool {
	return (strings.Contains(text, `"`+p.Value+`"`) && !strings.HasPrefix(strings.TrimSpace(text), "[")) ||
		strings.Contains(text, "'"+p.Value+"'")
}

// keptQuotes matches values whose quotes are not dropped: they contain an escape, or are
// typographic.
var keptQuotes = regexp.MustCompile(`^"[^"]*\\.*"$|^[“„‘].*[”“’]$`)

// warnEnvValues warns of shell syntax that becomes part of a name or a value. An object is taken
// literally.
func warnEnvValues(text string) string {
	if strings.HasPrefix(strings.TrimSpace(text), "{") {
		return ""
	}
	all, _ := parseVariables(text)
	for _, p := range all {
		switch {
		case strings.ContainsAny(p.Name, " \t"):
			return "env: the name " + check.Quote(p.Name) + " contains a space; write NAME=value"
		case strings.Contains(p.Value, " # ") && !inQuotes(text, p):
			return "env: the value of " + check.Quote(p.Name) +
				" includes the # and the text after it; put comments on a separate line"
		case keptQuotes.MatchString(p.Value):
			return "env: the value of " + check.Quote(p.Name) +
				" includes its quotes; write env as an object to avoid them"
		}
	}
	return ""
}

// variableLike matches a reference to a variable that every job has, or to any variable at the start of a path. Other
// dollar signs are probably meant as text, as in a password.
var variableLike = regexp.MustCompile(`\$\{?(?:(HOME|PATH|USER|LOGNAME|PWD|ORRERY_[A-Z]+)\b|([A-Z][A-Z0-9_]+)\}?/)`)

// warnUnexpanded warns of a value that seems to refer to a variable, and is passed on as it is.
func warnUnexpanded(text string) string {
	all, _ := parseVariables(text)
	for _, p := range all {
		expanded := ExpandVariable(p, func(string) string { return "" })
		if found := variableLike.FindStringSubmatch(expanded); found != nil {
			return "env: $" + found[1] + found[2] + " in the value of " + check.Quote(p.Name) +
				" is plain text; write its value there, or set " + check.Shorten(p.Name) + " in the command"
		}
	}
	return ""
}

// secretLike matches references to secrets in spellings that have no effect.
var secretLike = regexp.MustCompile(
	`^\s*(?i:secrets://|secret:/?[\w.-]+\s*$)|\{\{-?\s*(?:(?:Secret|SECRET|(?i:secrets))\s+"|(?i:secrets?)\.\w)`,
)

// WarnReferences warns of options that look like references to secrets and are passed on as text.
func WarnReferences(s *Set, values map[string]string) (all []string) {
	for _, o := range s.Options {
		texts := []Pair{{Value: values[o.Name]}}
		switch {
		case o.Kind == KindVariables:
			texts, _ = parseVariables(values[o.Name])
		case o.Kind == KindHeaders:
			texts, _ = parseHeaders(values[o.Name])
		case !o.Kind.takesSecrets():
			continue
		}
		if slices.ContainsFunc(texts, func(p Pair) bool { return secretLike.MatchString(p.Value) }) {
			all = append(all, o.Name+`: looks like a secret reference but is passed as plain text; write secret://NAME, or {{secret "NAME"}} within a value`)
		}
	}
	return all
}

var headerWithin = regexp.MustCompile(`,\s*([A-Za-z]+(?:-[A-Za-z]+)*):\s`)

// warnHeaders warns of a second header within a value, as in Accept: a, Authorization: b.
func warnHeaders(all []Pair) string {
	for _, p := range all {
		if found := headerWithin.FindStringSubmatch(p.Value); found != nil {
			return "headers: " + check.Quote(found[1]) + " is part of the value of " +
				check.Quote(p.Name) + "; write each header on its own line"
		}
	}
	return ""
}
