package watch

import (
	"testing"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func TestARenameKeepsTheGroup(t *testing.T) {
	before := subscription{trigger: &orrerypb.WatchedTrigger{Job: "old"}}
	after := subscription{trigger: &orrerypb.WatchedTrigger{Job: "new", FirstName: "old"}}
	if before.groupPrefix() != after.groupPrefix() {
		t.Errorf("%s became %s", before.groupPrefix(), after.groupPrefix())
	}
}
