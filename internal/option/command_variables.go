package option

import (
	"path"
	"regexp"
	"slices"
	"strings"
)

// OuterVariables returns the sorted names of the variables that the options of ExecutorShell expand without
// setting them. params are set for the command.
func OuterVariables(values map[string]string, params []string) []string {
	s := variableScan{set: map[string]bool{}}
	for _, name := range params {
		s.set[name] = true
	}
	options, _ := OfExecutor(ExecutorShell)
	o := options.Read(values)
	for _, p := range o.Variables("env") {
		if paramIn(p.Value, []string{p.Name}) != "" { // only a reference to itself is expanded
			s.use(p.Name)
		}
		s.set[p.Name] = true
	}
	command, shell := o.Text("command"), o.Shell("shell")
	if shell == ShellScript {
		shell, _ = interpreterOf(strings.Join(Interpreter(command), " "))
	}
	_, needs := NeedsShellWith(command, params)
	s.script(command, slices.Contains(shells, path.Base(shell)) || (needs && !o.Has("shell")), 0)
	slices.Sort(s.outer)
	return s.outer
}

const (
	// maxOuterVariables bounds the result for a generated script; a few are enough for a warning.
	maxOuterVariables = 64

	// maxScriptDepth is how deep scripts within scripts are read, as in su -c "sh -c '…'".
	maxScriptDepth = 3
)

var (
	variableUse      = regexp.MustCompile(`\$\$|\$(?:\{[#!]?)?([A-Za-z_]\w*)`)
	variableAssigned = regexp.MustCompile(`(?:^|[;&|(])([A-Za-z_]\w*)\+?=`)

	// ownVariable matches the variables that the shell or the supervisor sets.
	ownVariable = regexp.MustCompile(`^(?:_|ORRERY_\w*|ENV_JOB_NAME|TRACEPARENT|PWD|OLDPWD|IFS|PPID|E?UID|GROUPS|S?RANDOM|SECONDS|EPOCH\w+|LINENO|SHLVL|` +
		`OPTARG|OPTIND|REPLY|PIPESTATUS|FUNCNAME|BASH\w*|OSTYPE|HOSTTYPE|MACHTYPE|PS[1-4])$`)
)

// variableScan follows the variables of a command, in order.
type variableScan struct {
	set    map[string]bool
	outer  []string
	opaque bool // any variable may have been set
}

func (s *variableScan) use(name string) {
	if !s.opaque && !s.set[name] && !ownVariable.MatchString(name) &&
		!slices.Contains(s.outer, name) && len(s.outer) < maxOuterVariables {
		s.outer = append(s.outer, name)
	}
}

// script reads a command. Unless inShell, only the scripts that it passes to a shell expand variables.
func (s *variableScan) script(text string, inShell bool, depth int) {
	words := splitCommand(withoutComments(text))
	program, shell := "", false // of the current simple command; whether that starts a shell
	for i, w := range words {
		if w.line {
			program, shell = "", false
		}
		if inShell {
			s.word(w, program)
		}
		if shell && depth < maxScriptDepth && scriptOption.MatchString(words[i-1].text) &&
			!strings.Contains(w.expands, "$") {
			s.script(w.text, true, depth+1)
		}
		last := w.bare[strings.LastIndexAny(w.bare, ";&|(`")+1:]
		if last != w.bare {
			program, shell = "", false
		}
		if program == "" && !assignment.MatchString(last) && !slices.Contains(keywords, last) {
			program = last
		}
		shell = shell || slices.Contains(shells, path.Base(last))
	}
}

// keywords may precede a command.
var keywords = []string{"if", "then", "else", "elif", "while", "until", "do", "!", "{"}

// word reads one word that follows the name of program, or begins a command if that is "".
func (s *variableScan) word(w commandWord, program string) {
	for _, found := range variableUse.FindAllStringSubmatch(w.expands, -1) {
		if name := found[1]; name != "" {
			s.use(name)
		}
	}
	for _, found := range variableAssigned.FindAllStringSubmatch(w.bare, -1) {
		s.set[found[1]] = true
	}
	switch program {
	case "for", "select", "read", "getopts", "mapfile", "readarray", "local", "unset":
		s.set[strings.TrimRight(w.bare, ";")] = true
	case ".", "source", "eval":
		s.opaque = true
	}
}

// withoutComments removes the lines that are comments: an apostrophe in one would open a quote.
func withoutComments(script string) string {
	var rest strings.Builder
	for line := range strings.Lines(script) {
		if !strings.HasPrefix(strings.TrimSpace(line), "#") {
			rest.WriteString(strings.TrimLeft(line, " \t"))
		}
	}
	return rest.String()
}

// shellVariable matches the use of a variable.
var shellVariable = regexp.MustCompile(`\$\{?(\w+)`)

// paramIn returns the first use of one of the parameters as a variable, such as $customer, or "".
func paramIn(text string, params []string) string {
	for _, found := range shellVariable.FindAllStringSubmatch(text, -1) {
		if slices.Contains(params, found[1]) {
			return "$" + found[1]
		}
	}
	return ""
}

// NeedsShellWith is [NeedsShell] for a command that has parameters: it also needs a shell if it
// uses one of them outside single quotes.
func NeedsShellWith(command string, params []string) (operator string, ok bool) {
	for _, w := range splitCommand(command) {
		if variable := paramIn(w.expands, params); variable != "" {
			return variable, true
		}
	}
	return NeedsShell(command)
}

// WarnSecondShell warns if a command makes one of the parameters part of a script, as in sh -c "$name".
func WarnSecondShell(command string, params []string) []string {
	reader, interpreter := "", "" // of the rest of this command; of the word after a script option
	words := splitCommand(command)
	for i, w := range words {
		if w.line {
			reader, interpreter = "", ""
		}
		script := reader
		if interpreter != "" && scriptOption.MatchString(words[i-1].text) {
			script = interpreter + " " + words[i-1].text
		}
		if variable := paramIn(w.expands, params); variable != "" && script != "" {
			return []string{
				"command: " + script + " reads the value of " + variable +
					" as code; pass it as an argument or on standard input, or give the parameter a type or choices",
			}
		}
		switch program := w.bare[strings.LastIndexAny(w.bare, "/(;&|`")+1:]; {
		case program == "ssh" || program == "eval":
			reader = program
		case slices.Contains(interpreters, strings.TrimRight(program, "0123456789.")):
			interpreter = program
		case program == "": // the word ends a command
			reader, interpreter = "", ""
		}
	}
	return nil
}
