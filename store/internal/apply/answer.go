package apply

import (
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Changed answers a command that has taken effect.
func Changed() *orrerypb.Answer { return &orrerypb.Answer{Changed: true} }

// Unchanged answers a late or duplicate command.
func Unchanged() *orrerypb.Answer { return &orrerypb.Answer{} }

// Refuse answers a command that has no effect. Unless the code is Unavailable, the answer is stored for retries and so
// enters the state's hash: its text must not change once the command's version is released.
func Refuse(code check.Code, format string, args ...any) *orrerypb.Answer {
	return &orrerypb.Answer{Code: string(code), Text: check.Errorf(code, format, args...).Text}
}

// Refusal is [Refuse] for an error. It returns nil for nil.
func Refusal(err error) *orrerypb.Answer {
	if err == nil {
		return nil
	}
	return Refuse(check.CodeOf(err), "%v", err)
}

// Outdated answers a command that was computed from an old state. It had no effect, and only matters to the leader's
// actors, which compute it again.
func Outdated(format string, args ...any) *orrerypb.Answer {
	return Refuse(check.Unavailable, format, args...)
}

// NameTaken returns the error, with code Conflict, for writing over something that the author may not see.
func NameTaken(kind, name string) error {
	return check.Errorf(check.Conflict, "%s %q: the name is taken, by one of another scope; choose another",
		kind, name)
}

// namesListed is how many names a refusal lists.
const namesListed = 20

// JoinNames lists the first names, for a refusal.
func JoinNames(names []string) string {
	if len(names) > namesListed {
		names = append(slices.Clone(names[:namesListed]), "and others")
	}
	return strings.Join(names, ", ")
}
