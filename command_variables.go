package orrery

import (
	"path"
	"regexp"
	"slices"
	"strings"
)

// OuterVariables returns the sorted names of the variables that a shell job expands without setting them:
// it expects them from the agent. Parameters, ORRERY_* and the shell's own variables do not count.
//
// This is an estimate from the job's text. It cannot see what programs and script files read, and it stops
// where the command sources a file or calls eval, which may set anything.
func (j Job) OuterVariables() []string {
	if j.Executor != ExecutorShell || !strings.Contains(j.ExecutorConfig["command"], "$") && !strings.Contains(j.ExecutorConfig["env"], "$") {
		return nil
	}
	j = j.Translated()
	s := variableScan{set: map[string]bool{}}
	for name := range j.Params {
		s.set[name] = true
	}
	options, _ := ExecutorOptions(ExecutorShell)
	o := options.Read(j.ExecutorConfig)
	for _, p := range o.Variables("env") {
		if paramIn(p.Value, []string{p.Name}) != "" { // only a reference to itself is expanded
			s.use(p.Name)
		}
		s.set[p.Name] = true
	}
	command, shell := o.Text("command"), o.Shell("shell")
	_, needs := NeedsShellWith(command, j.Params.Names())
	s.script(command, slices.Contains(shells, path.Base(shell)) || needs && !o.Has("shell"), 0)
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
	if !s.opaque && !s.set[name] && !ownVariable.MatchString(name) && !slices.Contains(s.outer, name) && len(s.outer) < maxOuterVariables {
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
		if shell && depth < maxScriptDepth && scriptOption.MatchString(words[i-1].text) && !strings.Contains(w.expands, "$") {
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
