package output

import (
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func TestASpoolWithEarlierOutputIsNotRead(t *testing.T) {
	later := time.Now().Add(time.Hour).UnixNano()
	result := &orrerypb.Result{StartedNs: later, FinishedNs: later, Output: []byte("own"), Truncated: true}
	for name, s := range map[string]situation{
		"this member":      {member: "self", spooled: true, result: result},
		"a remote worker":  {member: "edge", admission: 7, result: result},
		"before the start": {member: "self", spooled: true, runs: true},
	} {
		reader, client, part, to := s.open(t)
		part.mayShareID = !s.runs
		part.Execution.Slots[0].Attempts[0].AssignedNs = later
		if err := reader.Read(client, part, Query{}, to); err != nil || to.text != string(s.result.GetOutput()) {
			t.Errorf("%s: got %q, %v", name, to.text, err)
		}
	}
}

// Nothing has shown the cluster a rollback, and the times of the outputs fit.
func TestTheOutputOfAnotherExecutionAtTheSameTimeIsNotRead(t *testing.T) {
	long := &orrerypb.Result{Output: []byte("end"), Truncated: true}
	for name, s := range map[string]situation{
		"the spool":        {member: "self", spooled: true, result: long},
		"before the start": {member: "self", spooled: true, runs: true},
		"the archive":      {member: "far", archive: bucketWith(t, "archive's end"), result: long},
	} {
		for stamp, isOwn := range map[int64]bool{theStamp: true, theStamp + 1: false} {
			reader, client, part, to := s.open(t)
			part.Execution.CreatedNs = stamp
			part.Execution.Slots[0].Attempts[0].AssignedNs = stamp
			if err := reader.Read(client, part, Query{}, to); err != nil || strings.Contains(to.text, "'s") != isOwn {
				t.Errorf("%s, own %t: got %q, %v", name, isOwn, to.text, err)
			}
			if s.runs {
				continue
			}
			to = &caller{}
			err := reader.Follow(client, part, Query{}, Position{}, to)
			if err != nil || strings.Contains(to.text, "'s") != isOwn {
				t.Errorf("%s, own %t: followed %q, %v", name, isOwn, to.text, err)
			}
			all := []api.Execution{{
				ID: "7", Group: 7, Attempt: 1, NodeName: "self", Success: true, Output: "end", OutputTruncated: true,
				CreatedAt: time.Unix(0, stamp),
			}}
			reader.FillList(client, all, 100)
			if s.spooled && strings.Contains(all[0].Output, "'s") != isOwn {
				t.Errorf("%s, own %t: listed %q", name, isOwn, all[0].Output)
			}
		}
	}
}
