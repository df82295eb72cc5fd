package store

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func TestOpenAsRejectsUnknownVersion(t *testing.T) {
	for _, version := range []uint32{0, Version + 1} {
		_, err := OpenAs(version)
		want := fmt.Sprintf("open the state: version %d of apply, want 1 to %d", version, Version)
		if check.CodeOf(err) != check.Invalid || err.Error() != want {
			t.Errorf("error %v; want %q", err, want)
		}
	}
	if s := newState(t); s.Offers() != Version || s.Meta().GetVersion() != 1 {
		t.Errorf("a new state offers %d and is at %d", s.Offers(), s.Meta().GetVersion())
	}
}

// A server of an earlier release stops with a message at an entry that it cannot apply. The entry
// has no effect.
func TestFormerReleaseStopsAtNewerEntry(t *testing.T) {
	clearing := &orrerypb.Command{Body: &orrerypb.Command_ClearHistory{ClearHistory: &orrerypb.ClearHistory{Job: "a"}}}
	for name, test := range map[string]struct {
		entry *orrerypb.Entry
		want  string
	}{
		"an entry that says so": {
			&orrerypb.Entry{NeedsVersion: 2}, "store: entry 2 needs version 2 of apply, this server offers 1",
		},
		"a raise over its head": {
			entryOf(raising(2)), "store: the cluster was raised to version 2 of apply, this server offers 1",
		},
		"a command that it never knew": {
			entryOf(putCommand(2), clearing),
			"store: command has no body, or one that this version should know but does not",
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := openAs(t, 1)
			defer func() { _ = s.Close() }()
			s.Apply(1, 1, entryOf(putCommand(1)))
			before := s.Hash()
			defer func() {
				if got := fmt.Sprint(recover()); got != test.want {
					t.Errorf("it panicked with %q, want %q", got, test.want)
				}
				if s.Hash() != before {
					t.Error("it left something behind")
				}
			}()
			s.Apply(2, 1, test.entry)
		})
	}
}

func raising(version uint32) *orrerypb.Command {
	return &orrerypb.Command{
		Body: &orrerypb.Command_RaiseVersion{RaiseVersion: &orrerypb.RaiseVersion{Version: version}},
	}
}

// randomHistory is a script whose state has records of all kinds, by a release.
func randomHistory(t *testing.T, release uint32) *script {
	s := newScriptAs(release)
	t.Cleanup(func() { _ = s.state.Close() })
	for line := range strings.SplitSeq("put a retries=1 next=1m\nput b needs=a\nrun a request=r\nassign 1 on=m1\ndone 1 ok output=x\nrun a\nassign 2 on=m1\ndone 2 fail", "\n") {
		s.run(line)
	}
	return s
}

// This release continues from an earlier one's snapshot, and only adds to its records once the
// state is raised.
func TestTheStateOfAFormerReleaseIsTakenOver(t *testing.T) {
	former, now := randomHistory(t, 1), randomHistory(t, 2)
	if former.state.Hash() != now.state.Hash() {
		t.Fatal("the two releases have two states before any of them was raised")
	}
	upgraded := newScript()
	defer func() { _ = upgraded.state.Close() }()
	if err := upgraded.state.Restore(bytes.NewReader(written(former.state, 64))); err != nil {
		t.Fatal(err)
	}
	upgraded.index = former.index
	upgraded.now = former.now
	for _, line := range []string{
		"clear a", "raise-version 2", "put c", "assign 2 slot=0 n=2 on=m2", "done 2 ok", "chain 1 b", "clear a", "jobs",
	} {
		if got, want := upgraded.run(line), now.run(line); got != want {
			t.Errorf("%s: the upgraded server printed\n%s\nwant\n%s", line, got, want)
		}
		if err := upgraded.state.CheckInvariants(); err != nil {
			t.Errorf("after %s: %v", line, err)
		}
	}
	if upgraded.state.Hash() != now.state.Hash() {
		t.Error("it has another state than the server that ran this release all the time")
	}
}

// A state that was raised is refused by a release that does not offer the version; that
// release's own state stays.
func TestARaisedStateIsRefusedByAFormerRelease(t *testing.T) {
	now, former := randomHistory(t, 2), randomHistory(t, 1)
	now.run("raise-version 2")
	before := former.state.Hash()
	err := former.state.Restore(bytes.NewReader(written(now.state, 1<<20)))
	if check.CodeOf(err) != check.Invalid ||
		!strings.HasSuffix(err.Error(), "the state needs version 2 of apply, this server offers 1") {
		t.Errorf("error %v, code %q", err, check.CodeOf(err))
	}
	if former.state.Hash() != before {
		t.Error("its state changed")
	}
}

// Behaviour that depends on the build, rather than on the state's version, makes states diverge
// during an upgrade.
func TestUngatedBehaviourDiverges(t *testing.T) {
	hash := func(release uint32) uint64 {
		s := newScriptAs(release)
		defer func() { _ = s.state.Close() }()
		s.state.Mutate("apply-new-early")
		s.run("put a")
		return s.state.Hash()
	}
	if hash(1) == hash(2) {
		t.Error("the states agree")
	}
}
