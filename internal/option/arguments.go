package option

import (
	"encoding/json"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/kballard/go-shellquote"

	"github.com/orrery-scheduler/orrery/internal/check"
)

// argumentOptions are the options of a container that values are filled into.
var argumentOptions = []string{"entrypoint", "args"}

// parseArguments parses a JSON list, or words as a shell would split them.
func parseArguments(text string) (words []string, err error) {
	if !strings.HasPrefix(strings.TrimSpace(text), "[") && !StartsJSON(text) {
		if words, err = shellquote.Split(text); err != nil {
			return nil, check.Invalidf("cannot be split into arguments: %v", err)
		}
	} else if words, err = parseList(text); err != nil {
		return nil, err
	}
	if len(words) == 0 {
		return nil, check.Invalidf("expected at least one argument")
	}
	return words, checkNUL(strings.Join(words, ""))
}

func parseList(text string) (words []string, err error) {
	invalid := check.Invalidf(`expected a list of strings, such as ["--date", "$ORRERY_DATE"]`)
	var list []any
	d := json.NewDecoder(strings.NewReader(text))
	d.UseNumber()
	if !json.Valid([]byte(text)) || d.Decode(&list) != nil {
		return nil, invalid
	}
	for _, element := range list {
		word, err := scalarText(element)
		if err != nil {
			return nil, invalid
		}
		words = append(words, word)
	}
	return words, nil
}

var (
	argumentVariable = regexp.MustCompile(`\$(?:\$|[A-Za-z_]\w*|\{[^}]*\}?)`)
	runVariable      = regexp.MustCompile(`^(?:ENV_JOB_NAME|TRACEPARENT|ORRERY_(?:CLUSTER|JOB|EXECUTION|DUE|DATE|ATTEMPT|INDEX|TOTAL|ITEMS|FENCE|CAUSE|RESULTS|PARENTS|PARENT_\w+))$`)
)

// expand replaces $NAME and ${NAME} with a value, and $$ with $.
func expand(word string, value func(name string) string) string {
	return argumentVariable.ReplaceAllStringFunc(word, func(use string) string {
		switch {
		case use == "$$":
			return "$"
		case strings.HasSuffix(use, "}"):
			return value(use[2 : len(use)-1])
		}
		return value(use[1:])
	})
}

// Arguments reads a KindArguments, with the values of its variables filled in; nil if it was not given.
// A value never splits or removes an argument.
func (v *Values) Arguments(name string, value func(variable string) string) []string {
	words := readOption(v, name, KindArguments, parseArguments)
	for i, word := range words {
		words[i] = expand(word, value)
	}
	return words
}

// CheckFilledIn checks a container that [FillsArguments]. It rejects a command whose shell would replace the
// entrypoint, and a variable that is secret, or that runs do not have. isSecret has an entry for each parameter.
func CheckFilledIn(config map[string]string, isSecret map[string]bool) (err error) {
	v := dockerSet.Read(config)
	if words, _ := v.Words("command"); len(words) == 0 && v.Has("entrypoint") {
		if operator, ok := NeedsShellWith(v.Text("command"), slices.Collect(maps.Keys(isSecret))); ok {
			return check.Fieldf(
				"command", "%s needs a shell, which would replace entrypoint; write args instead of command",
				operator,
			)
		}
	}
	for _, name := range argumentOptions {
		v.Arguments(name, func(variable string) string {
			switch secret, declared := isSecret[variable]; {
			case secret:
				err = check.Fieldf(name, "every user of the machine could read the secret parameter %s in an argument; let the program read its environment", variable)
			case !declared && !runVariable.MatchString(variable):
				err = check.Fieldf(name, "%s has no value: expected a name from params, or a variable such as $ORRERY_DATE; write $$ for a plain $", check.Quote("$"+variable))
			}
			return ""
		})
	}
	return err
}

// WarnScriptArgument warns if a container's arguments make one of the parameters part of a script, as in sh -c $name.
func WarnScriptArgument(config map[string]string, params []string) []string {
	var words []string
	for _, name := range argumentOptions {
		some, _ := parseArguments(config[name])
		words = append(words, some...)
	}
	if config["entrypoint"] == "" { // a pod template may name the program
		var program []string
		for _, word := range readPod(config["pod"]).firstContainer().at("command").children() {
			program = append(program, strings.ReplaceAll(word.text(), "$", "$$")) // nothing is filled in there
		}
		words = append(program, words...)
	}
	_, variable := scriptWith(words, func(word string) string {
		return paramIn(strings.ReplaceAll(word, "$$", ""), params)
	})
	if variable == "" {
		return nil
	}
	return []string{
		"args: the value of " + variable +
			" becomes part of a script, and can run as code; pass it as an argument of its own",
	}
}

// scriptWith returns the first word of a command that is the script of an interpreter, and in which find finds
// something. found is "" if there is none.
func scriptWith(words []string, find func(word string) string) (at int, found string) {
	interpreted := false
	for i, word := range words {
		if found := find(word); found != "" && interpreted && scriptOption.MatchString(words[i-1]) {
			return i, found
		}
		interpreted = interpreted || slices.Contains(interpreters, strings.TrimRight(path.Base(word), "0123456789."))
	}
	return 0, ""
}

// isPlain reports whether a command has no shell syntax, even if its first word is a builtin or a keyword.
func isPlain(command string) bool {
	words := splitCommand(command)
	if len(words) == 0 || assignment.MatchString(words[0].bare) {
		return false
	}
	return !slices.ContainsFunc(words, func(w commandWord) bool {
		return w.line || strings.HasPrefix(w.bare, "#") || strings.HasPrefix(w.bare, "~") ||
			strings.ContainsAny(w.bare, "|&;<>()*?[") || strings.ContainsAny(w.expands, "$`")
	})
}

// CommandText returns a command without Windows line endings.
func CommandText(command string) string {
	return strings.TrimRight(strings.ReplaceAll(command, "\r\n", "\n"), "\r")
}

// Words returns the words of a KindCommand that has no shell syntax, or else nil. If only a shell can run
// them, as in exit 1, script is the text for it.
func (v *Values) Words(name string) (words []string, script string) {
	text := CommandText(v.Text(name))
	words, err := shellquote.Split(text)
	if err != nil || !isPlain(text) {
		return nil, ""
	}
	script = joinWords(words)
	if joined := splitCommand(script); len(joined) == 0 || firstOperator(joined[0]) == "" {
		script = ""
	}
	return words, script
}

// IsContainer reports whether an executor runs an image.
func IsContainer(executor string) bool {
	return executor == ExecutorDocker || executor == ExecutorKubernetes
}

// FillsArguments reports whether the options are those of a container with args or an entrypoint.
func FillsArguments(executor string, config map[string]string) bool {
	return IsContainer(executor) &&
		slices.ContainsFunc(argumentOptions, func(name string) bool { return config[name] != "" })
}

// formerGuard precedes the value of pull in the attempts of release 1.3.0, which a supervisor's journal may hold.
const formerGuard = "upgrade this member for args; "
