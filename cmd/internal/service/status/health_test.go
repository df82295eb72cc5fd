package status

import (
	"context"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/health"
)

// answeringPeers answers each request for a member's liveness with the same health.
type answeringPeers struct {
	Peers
	health api.Health
}

func (p answeringPeers) Liveness(context.Context, string) (api.Health, error) { return p.health, nil }

func troubleOfPeer(t *testing.T, answer api.Health) string {
	t.Helper()
	r := &Reporter{peers: answeringPeers{health: answer}}
	h, err := r.livenessOf(t.Context(), "s1")
	if err != nil {
		t.Fatal(err)
	}
	return h.Trouble
}

func TestTheFieldDecidesATrouble(t *testing.T) {
	answer := api.Health{Trouble: api.TroubleLog, Reason: "s1 needs a new certificate: why"}
	if got := troubleOfPeer(t, answer); got != api.TroubleLog {
		t.Errorf("the trouble is %q", got)
	}
}

// sickMember is a member that could serve, but for its health.
type sickMember struct {
	Member
	state health.State
}

func (sickMember) Leader() string               { return "s1" }
func (sickMember) Ready() error                 { return nil }
func (m sickMember) Standing() gateway.Standing { return gateway.Standing{Health: m.state} }

func TestASickMemberIsNotReady(t *testing.T) {
	for state, want := range map[health.State]string{
		{Trouble: health.DiskHangs}:                   "w1 cannot write to its disk: a write does not return",
		{Trouble: health.DiskFails, Cause: "why"}:     "w1 cannot write to its disk: why",
		{Trouble: health.TempFails, Cause: "is full"}: "w1 cannot write to its disk: its temporary directory is full",
		{Trouble: health.StartsHang}:                  "w1 cannot start jobs: its supervisor does not answer",
		{Trouble: health.StartsFail, Cause: "why"}:    "w1 cannot start jobs: why",

		{Trouble: health.EarlierHangs, Cause: "process 7"}: "w1 cannot manage some of its jobs: their supervisor, process 7, does not answer",
	} {
		r := &Reporter{member: sickMember{state: state}, self: "w1"}
		if h := r.Health(); h.Status != "unhealthy" || h.Reason != want || !needsOperator(h) {
			t.Errorf("%s: %+v, want the reason %q", state.Trouble, h, want)
		}
	}
}
