package members

import (
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/actors/internal/actortest"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/leadership"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func TestWaitingForTheQuorumCheckIsNoDelayOfTheLink(t *testing.T) {
	env := actortest.NewEnv("s1", nil)
	table, m := NewTable(leadership.New(env, nil)), &Member{}
	for i := range 10 {
		sent := time.Duration(i+1) * time.Second
		env.Uptime = sent + 2*slowTrip
		table.NoteGrant(m, int64(sent), actor.Uptime(sent))
		env.Uptime = sent + time.Second
		table.MeasureLink(m, &orrerypb.Heartbeat{
			Seq:         2,
			GrantedNs:   int64(sent),
			RoundTripNs: int64(2*slowTrip + time.Millisecond),
		}, 1)
	}
	if l := m.link; l.score != 0 || !l.proven {
		t.Errorf("the link is %+v, want it proven and with the score 0", l)
	}
}
