package shell

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/task"
	"github.com/orrery-scheduler/orrery/internal/option"
)

// Whether /bin/sh has pipefail depends on the machine. Either way, no failure may pass.
func TestWithoutBashNoFailurePasses(t *testing.T) {
	t.Setenv("PATH", "")
	for text, succeeds := range map[string]bool{
		"false; true": false, "false | true": false, `x="$(false | true)"`: false, "true &>/dev/null": false,
		"false || true": true, "echo 'a|b'": true,
	} {
		env := &task.Variables{}
		args, err := shellArgs(task.Command{Args: []string{option.DefaultShell, "-c", text}, Shell: true, Strict: true}, "", env)
		if err == nil {
			cmd := exec.Command(args[0], args[1:]...)
			cmd.Env = env.Lines
			err = cmd.Run()
		}
		if (err == nil) != succeeds {
			t.Errorf("%s, as %s: %v", text, strings.Join(args, " "), err)
		}
	}
}
