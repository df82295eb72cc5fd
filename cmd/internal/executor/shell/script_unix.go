//go:build unix

package shell

import (
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/task"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/option"
)

// A shell gets its command in a variable, because every user of the machine can read arguments, and a command may have a
// password. A file would hide it too, but then no job could start while the temporary directory is full.
const (
	commandVariable = "ORRERY_COMMAND"

	// runVariable hides the variable from the command's programs. It is one line, so errors have the command's line numbers.
	runVariable = `set -- "$` + commandVariable + `"; unset ` + commandVariable + `; eval "shift; $1"`
)

// What a shell runs before a strict command.
const (
	strictBash = `set -e -o pipefail; shopt -s inherit_errexit 2>/dev/null || :; ` // macOS has bash 3, which lacks the latter
	strictSh   = `set -e; `

	strictShWithPipes = strictSh + `(set -o pipefail) 2>/dev/null || { echo "$0 would not notice a failure within a pipe: ` +
		`install bash on this member, or write shell: /bin/sh to accept that" >&2; exit 2; }; set -o pipefail; `
)

// shellArgs returns the arguments that start a command, and adds to env what they need. dir is the job's directory.
func shellArgs(c task.Command, dir string, env *task.Variables) ([]string, error) {
	if !c.Shell {
		return c.Args, nil
	}
	shell, text, prelude := c.Args[0], c.Args[2], ""
	if option.IsPlain(text) || !option.IsPOSIXShell(shell) { // the former has no step to stop at, and nothing to hide
		return c.Args, nil
	}
	if c.Strict {
		wrapped, hasPipes := wrapWriters(text)
		bash, err := findProgram("bash", dir, env.Get("PATH"))
		switch {
		case err == nil:
			shell, prelude = bash, strictBash
		case option.BashSyntaxIn(text) != "":
			return nil, check.Invalidf("command: %s needs bash: install it on this member, or write shell: /bin/sh",
				option.BashSyntaxIn(text))
		case hasPipes:
			prelude = strictShWithPipes
		default:
			prelude = strictSh
		}
		if hasPipes {
			prelude, text = prelude+defineWriter, wrapped
		}
	}
	env.Set(commandVariable, text)
	return []string{shell, "-c", prelude + runVariable}, nil
}
