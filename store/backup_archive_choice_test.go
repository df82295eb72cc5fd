package store

import (
	"testing"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func TestDeletingTheArchiveGivesUpOnAnUnreadOne(t *testing.T) {
	deleteArchive := &orrerypb.Command{Body: &orrerypb.Command_SetArchive{SetArchive: &orrerypb.SetArchive{}}}
	for _, lines := range [][]string{nil, {"set-archive file:///mnt/orrery"}} {
		s := scripted(t, lines...)
		s.state.data.Meta.Restored = &orrerypb.Restored{AtNs: 1, Unread: &orrerypb.UnreadArchive{}}
		begins(t, s.send(nil, deleteArchive), "done")
		if m := s.state.Meta(); m.Restored.Unread != nil || m.Archive.GetLocation() != nil {
			t.Errorf("after %q, the restore is %v and the archive %v", lines, m.Restored, m.Archive)
		}
	}
}
