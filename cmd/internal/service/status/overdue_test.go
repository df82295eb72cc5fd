package status

import (
	"cmp"
	"context"
	"math"
	"testing"
	"testing/synctest"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/pause"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// lateServer is the server s1, whose state has one job.
type lateServer struct {
	Member
	leader         string        // "": s1
	late, gain     time.Duration // how late the job is by the server's clock, and how much less after each read
	clockAhead     time.Duration
	index, commits uint64 // the log index, and its growth with each read
	paused         bool
	heldUntil      int64
}

func (*lateServer) Self() gateway.Self { return gateway.Self{Name: "s1"} }

func (m *lateServer) Standing() gateway.Standing {
	return gateway.Standing{CaughtUp: true, ClockAhead: m.clockAhead}
}

func (m *lateServer) Ask(_ context.Context, r *orrerypb.Request) (*orrerypb.Response, error) {
	m.index += m.commits
	job := &orrerypb.JobState{Name: "backup", NextNs: time.Now().Add(-m.late).UnixNano(), PausedUntilNs: m.heldUntil}
	if r.GetListJobs() != nil {
		m.late -= m.gain
	}
	return &orrerypb.Response{Index: m.index, Paused: m.paused, Jobs: []*orrerypb.JobView{{State: job}}}, nil
}

func TestAnOverdueScheduleIsAProblem(t *testing.T) {
	for name, c := range map[string]struct {
		server  lateServer
		overdue bool
	}{
		"the leader hangs":          {lateServer{late: stalledAfter}, true},
		"a follower sees it hang":   {lateServer{late: stalledAfter, leader: "s2"}, true},
		"with a clock that is slow": {lateServer{late: time.Minute - time.Hour, clockAhead: -time.Hour}, true},
		"one job is never fired":    {lateServer{late: behindAfter, commits: 1}, true},
		"an election":               {lateServer{late: 5 * time.Second}, false},
		"a burst":                   {lateServer{late: 40 * time.Second, commits: 1}, false},
		"the schedule is paused":    {lateServer{late: time.Hour, paused: true}, false},
		"it was just resumed":       {lateServer{late: time.Hour, gain: time.Minute, commits: 1}, false},
		"a pause holds the job":     {lateServer{late: time.Hour, heldUntil: math.MaxInt64}, false},
		"a follower catches up":     {lateServer{late: time.Hour, commits: 1, leader: "s2"}, false},
		"a clock is ahead":          {lateServer{late: time.Hour, clockAhead: time.Hour}, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := api.Status{Member: "s1", Leader: cmp.Or(c.server.leader, "s1")}
			client := gateway.New(&c.server, gateway.Options{}).AsMember(t.Context())
			err := New(&c.server, nil, nil).addNext(client, &s)
			if err != nil || (len(s.Findings) > 0) != c.overdue {
				t.Errorf("%s: %+v, %v", name, s.Findings, err)
			}
		})
	}
}

func TestTimeInAPauseIsNotLateness(t *testing.T) {
	now := time.Unix(1e9, 0)
	for name, c := range map[string]struct {
		pause pause.Pause
		want  time.Duration
	}{
		"all jobs are paused":  {pause.Pause{}, 0},
		"it has just ended":    {pause.Pause{Until: now.Add(-time.Second)}, time.Second},
		"it has not begun":     {pause.Pause{From: now.Add(time.Second)}, time.Hour},
		"the leader missed it": {pause.Pause{Jobs: []string{"backup"}}, time.Hour},
	} {
		if got := lateDespite(&pause.Plan{Pause: c.pause}, time.Hour, now); got != c.want {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}
