//go:build !unix

package platform

import (
	"os/exec"

	"github.com/orrery-scheduler/orrery/internal/check"
)

// User is the agent's own user, as there are no processes here.
type User struct{}

// UserFor returns the agent's own user.
func UserFor(_, _ string) (User, error) { return User{}, nil }

// Do calls f.
func (User) Do(f func() error) error { return f() }

// KillWithParent does nothing.
func KillWithParent(*exec.Cmd) {}

// CheckRunAs rejects any run-as setting.
func CheckRunAs(runAs string) error {
	if runAs != "" {
		return check.Invalidf("run-as %q: not supported on this system: remove it", runAs)
	}
	return nil
}

// CanRun reports whether a user may run a program. Without modes, that is assumed.
func CanRun(name, program string) bool { return true }

// OnlyUser returns "", as there are no processes here.
func OnlyUser() string { return "" }
