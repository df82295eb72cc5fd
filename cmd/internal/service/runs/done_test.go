package runs

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// noStandings is a member that cannot say where work stands. It counts the repairs that it is sent.
type noStandings struct {
	oneRun
	repairs int
}

func (m *noStandings) Ask(ctx context.Context, r *orrerypb.Request) (*orrerypb.Response, error) {
	if r.GetWork() != nil {
		return nil, check.Errorf(check.Unavailable, "the standing cannot be read")
	}
	if r.GetRepair() != nil {
		m.repairs++
	}
	return m.oneRun.Ask(ctx, r)
}

func TestNothingIsMarkedAsDoneWithoutItsStanding(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		failed := &orrerypb.ExecutionRecord{Id: 7, JobName: "load", Outcome: uint32(execution.OutcomeFailed)}
		m := &noStandings{oneRun: oneRun{record: failed}}
		who := gateway.Caller{Rights: access.Rights{access.AllScopes: access.RoleAdmin}}
		c := gateway.New(m, gateway.Options{}).Client(t.Context(), gateway.Request{Caller: who})
		_, _, err := MarkDone(c, Target{ID: "7"}, Mark{})
		if err == nil || !strings.Contains(err.Error(), "the standing cannot be read") || m.repairs > 0 {
			t.Errorf("%d marks were sent, and the error is %v; want none, and the error of the read", m.repairs, err)
		}
	})
}
