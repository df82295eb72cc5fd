package task

import (
	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Program is what a container runs. A nil list leaves the choice to the image.
type Program struct {
	Entrypoint, Args []string
	Script           string // for the shell, if Args begin with a builtin such as exit; "": they do not
}

// ReadProgram reads the options entrypoint, args, command and shell. value returns a variable for an argument.
func ReadProgram(run *orrerypb.RunAttempt, o *orrery.OptionValues, value func(name string) string) (Program, error) {
	p := Program{Entrypoint: o.Arguments("entrypoint", value), Args: o.Arguments("args", value)}
	if !o.Has("command") {
		return p, nil
	}
	if words, script := o.Words("command"); len(words) > 0 && !o.Has("shell") {
		p.Args = words
		p.Script = script
		return p, nil
	}
	command, err := ReadCommand(run, o)
	p.Args = command.Args
	if command.Shell {
		p.Entrypoint = command.Args[:1]
		p.Args = command.Args[1:]
	}
	return p, err
}
