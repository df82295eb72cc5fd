package option

import (
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/check"
)

// ShellScript is the value of the option shell that makes the command a script, and the default of the key command. The
// interpreter in its #! line runs it. Without that line, it stops at the first step or pipe that fails.
const ShellScript = "script"

// plainCommand matches a program and its arguments, in characters that no shell interprets.
var plainCommand = regexp.MustCompile(`^[\w./-]+( +[\w./:=,@%+-]+)*\s*$`)

// IsPlain reports whether a command is one step without any shell syntax, so that all shells do the same with it.
func IsPlain(command string) bool { return plainCommand.MatchString(command) }

// IsPOSIXShell reports whether a program, by name or path, reads the language of sh.
func IsPOSIXShell(program string) bool {
	name := path.Base(program)
	return name != "fish" && slices.Contains(shells, name)
}

// Interpreter returns the program in the #! line of a script, followed by its arguments. It returns nil if the script has no
// such line. Unlike Linux, it splits the arguments into words, so that `#!/bin/bash -eu -o pipefail` works.
func Interpreter(script string) []string {
	first, _, _ := strings.Cut(script, "\n")
	line, isScript := strings.CutPrefix(first, "#!")
	if words := strings.Fields(line); isScript && len(words) > 0 {
		return words
	}
	return nil
}

func checkScript(script string) error {
	if _, rest, _ := strings.Cut(script, "\n"); strings.HasPrefix(script, "#!") && strings.TrimSpace(rest) == "" {
		return check.Fieldf("command", "has only its #! line; in YAML, write | after the key to keep the line ends")
	}
	return nil
}

// maxExitCode is the greatest exit code that a process can have.
const maxExitCode = 255

var exitCodesForm = regexp.MustCompile(`^(\d{1,3})(?:\s*-\s*(\d{1,3}))?$`)

// parseExitCodes parses codes and ranges of them, such as 1,23-24.
func parseExitCodes(text string) (all Codes, err error) {
	for part := range strings.SplitSeq(text, ",") {
		found := exitCodesForm.FindStringSubmatch(strings.TrimSpace(part))
		if found == nil {
			return nil, check.Invalidf("expected exit codes such as 24, or 1,23-24")
		}
		var r CodeRange
		r.From, _ = strconv.Atoi(found[1]) // they are digits
		r.To = r.From
		if found[2] != "" {
			r.To, _ = strconv.Atoi(found[2])
		}
		if r.To < r.From || r.To > maxExitCode {
			return nil, check.Invalidf("%s: expected codes from 0 to %d, the lower one first", found[0], maxExitCode)
		}
		all = append(all, r)
	}
	return all, nil
}
