package agent

import (
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/nosync"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/witness"
)

// A member that is draining or has left still is after a power loss.
func TestMemberFileIsDurable(t *testing.T) {
	nosync.Test(t, func(t *testing.T, fail func()) {
		m, err := openMemberFile(t.TempDir())
		if err != nil {
			t.Fatal(err)
		}
		if err := m.update(func(n *memberState) { n.Name = "a" }); err != nil {
			t.Fatal(err)
		}
		fail()
		if err := m.update(func(n *memberState) { n.Drains = true }); err == nil {
			t.Error("a member notes that it drains on a disk that syncs nothing")
		}
		if again, err := openMemberFile(m.path[:len(m.path)-len(memberFileName)]); err != nil ||
			again.get() != (memberState{Name: "a"}) {
			t.Errorf("the file has %+v, %v", again, err)
		}
	})
}

func TestMemberFileIsClosed(t *testing.T) {
	dir := t.TempDir()
	witness.ClosesFiles(t, dir)
	m, err := openMemberFile(dir)
	if err != nil {
		t.Fatal(err)
	}
	if err := m.update(func(n *memberState) { n.Name = "a" }); err != nil {
		t.Fatal(err)
	}
}
