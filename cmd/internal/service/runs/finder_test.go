package runs

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// oneRun is a member whose state has one execution. It counts how often the whole record is read.
type oneRun struct {
	gateway.Member
	record *orrerypb.ExecutionRecord
	reads  int
}

func (*oneRun) Self() gateway.Self         { return gateway.Self{Name: "self"} }
func (*oneRun) Standing() gateway.Standing { return gateway.Standing{Leader: "self", CaughtUp: true} }

func (m *oneRun) Ask(_ context.Context, r *orrerypb.Request) (*orrerypb.Response, error) {
	if r.GetGetExecution() != nil {
		m.reads++
	}
	return &orrerypb.Response{Executions: []*orrerypb.ExecutionRecord{m.record}}, nil
}

func TestARecordIsReadOnceForAllItsItems(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := &oneRun{record: &orrerypb.ExecutionRecord{Id: 7, JobName: "shards"}}
		for range 100 {
			listed := []*orrerypb.AttemptRecord{{N: 2, EndedNs: 1}, {N: 3}}
			m.record.Slots = append(m.record.Slots, &orrerypb.SlotRecord{N: 3, Attempts: listed})
		}
		var f Finder
		wantReads := func(when, scope string, attempt, want int) {
			t.Helper()
			who := gateway.Caller{Rights: access.Rights{scope: access.RoleRead}}
			c := gateway.New(m, gateway.Options{}).Client(t.Context(), gateway.Request{Caller: who})
			m.reads = 0
			for i := range m.record.Slots {
				if _, part, err := f.Find(c, "shards", fmt.Sprint("7.", i), attempt); part != i || err != nil {
					t.Fatalf("%s: part %d, want %d: %v", when, part, i, err)
				}
			}
			if m.reads != want {
				t.Errorf("%s: %d reads, want %d", when, m.reads, want)
			}
		}
		wantReads("ended attempts", "shop", 2, 1)
		wantReads("attempts that are no longer listed", "shop", 1, 0)
		wantReads("running attempts", "shop", 3, 100)
		wantReads("the latest attempts", "shop", 0, 100)
		wantReads("with other rights", "billing", 2, 1)
		m.record.ClosedIndex++
		wantReads("after a change in the state", "shop", 2, 1)
		time.Sleep(2 * reusedFor)
		wantReads("later", "shop", 2, 1)
	})
}
