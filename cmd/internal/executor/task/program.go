package task

import (
	"path"
	"slices"

	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Program is what a container runs. A nil list leaves the choice to the image.
type Program struct {
	Entrypoint, Args []string
	Script           string // for the shell, if Args begin with a builtin such as exit; "": they do not
}

// ReadProgram reads the options entrypoint, args, command and shell. value returns a variable for an argument.
func ReadProgram(run *orrerypb.RunAttempt, o *option.Values, value func(name string) string) (Program, error) {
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

// forwardTerm runs its arguments, and sends TERM to all their processes when it is told to stop. Some images name another
// signal for that.
const forwardTerm = `trap 'trap "" TERM; kill -TERM 0; wait $! 2>/dev/null; exit $?' TERM INT QUIT; "$@" & wait $! 2>/dev/null`

// InitFor returns the words to put before a container's program, so that it stops as a shell job does. Only process 1 is
// signalled, and the kernel drops a signal that it does not handle, so a script would continue. The result is nil unless the
// program is a shell, because nothing else shows that the image has one. The program gets no input.
func InitFor(program string) []string {
	if !slices.Contains([]string{"sh", "ash", "bash", "dash"}, path.Base(program)) {
		return nil
	}
	return []string{program, "-c", forwardTerm, "init"}
}
