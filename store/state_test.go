package store

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/attempts"
	"github.com/orrery-scheduler/orrery/store/internal/leader"
	"github.com/orrery-scheduler/orrery/store/internal/notices"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

func TestApplyPanicsOnUnusableEntry(t *testing.T) {
	put := &orrerypb.Command{Body: &orrerypb.Command_PutJob{PutJob: &orrerypb.PutJob{Job: &orrerypb.Job{Name: "a"}}}}
	tests := map[string]struct {
		index uint64
		entry *orrerypb.Entry
	}{
		"an entry that needs a later version": {2, &orrerypb.Entry{NeedsVersion: Version + 1}},
		"an index that was applied":           {1, &orrerypb.Entry{}},
		"a command without a body":            {2, &orrerypb.Entry{Commands: []*orrerypb.Command{put, {}}}},
		"a version that this server does not offer": {
			2,
			&orrerypb.Entry{
				Commands: []*orrerypb.Command{
					{Body: &orrerypb.Command_RaiseVersion{RaiseVersion: &orrerypb.RaiseVersion{Version: Version + 1}}},
				},
			},
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			s := openState(t)
			defer func() { _ = s.Close() }()
			s.Apply(1, 0, nil)
			before := s.Hash()
			defer func() {
				if got := fmt.Sprint(recover()); !strings.HasPrefix(got, "store: ") {
					t.Errorf("it panicked with %q", got)
				}
				if s.Hash() != before {
					t.Error("it left something behind")
				}
			}()
			s.Apply(test.index, 0, test.entry)
		})
	}
}

func TestAnEntryOfTheLogItselfMovesTheIndexOnly(t *testing.T) {
	s := openState(t)
	defer func() { _ = s.Close() }()
	answers, events := s.Apply(7, 3, nil)
	if len(answers)+len(events) != 0 || s.Index() != 7 || s.Hash() != 0 {
		t.Errorf("answers %v, events %v, index %d, hash %x", answers, events, s.Index(), s.Hash())
	}
}

// Apply must not modify the entry: several servers of a simulation may share it.
func TestApplyDoesNotChangeTheEntry(t *testing.T) {
	s := newScript()
	defer func() { _ = s.state.Close() }()
	for _, line := range []string{
		"put a retries=1",
		"run a",
		"assign 1 on=m1",
		"done 1 fail output=" + strings.Repeat("x", 2000),
	} {
		verb, o := parseLine(line)
		e := &orrerypb.Entry{Term: 1, Commands: []*orrerypb.Command{s.command(verb, o)}}
		before := proto.CloneOf(e)
		s.propose(e)
		if !proto.Equal(e, before) {
			t.Errorf("%s changed its entry", line)
		}
	}
}

// Output is cut to its tail, even if a member sends more.
func TestARecordKeepsTheTailOfTheOutput(t *testing.T) {
	s := newScript()
	defer func() { _ = s.state.Close() }()
	s.run("put a")
	s.run("run a")
	s.run("assign 1 on=m1")
	s.run("done 1 ok output=" + strings.Repeat("x", execution.MaxOutputTail) + "end")
	got := s.state.Executions([]execution.ID{1})[0].Execution.Slots[0].Attempts[0].Result
	if len(got.Output) != execution.MaxOutputTail || !got.Truncated || !strings.HasSuffix(string(got.Output), "xend") {
		t.Errorf("%d bytes, truncated %t", len(got.Output), got.Truncated)
	}
}

// A slot keeps only its newest attempts, or a job that retries for a year would grow for a year.
func TestARecordKeepsTheNewestAttempts(t *testing.T) {
	s := newScript()
	defer func() { _ = s.state.Close() }()
	s.run("put a retries=1000")
	s.run("run a")
	s.run("assign 1 on=m1")
	const more = 30
	for n := 2; n <= more; n++ {
		s.run("done 1 fail")
		s.run(fmt.Sprintf("assign 1 slot=0 n=%d on=m1", n))
	}
	tries := s.state.Executions([]execution.ID{1})[0].Execution.Slots[0].Attempts
	if len(tries) != attempts.AttemptsKept || tries[len(tries)-1].N != more {
		t.Errorf("%d attempts are kept, the last is %d", len(tries), tries[len(tries)-1].N)
	}
	if err := s.state.CheckInvariants(); err != nil {
		t.Error(err)
	}
}

// If nothing drains the outbox, it keeps the newest notifications.
func TestTheOutboxOfNotificationsIsBounded(t *testing.T) {
	s := newScript()
	defer func() { _ = s.state.Close() }()
	s.run("put a history=1 after=http://h/a")
	const more = 5
	dropped := ""
	for id := range notices.MaxRows + more {
		s.run("run a")
		dropped = s.run(fmt.Sprintf("cancel %d", id+1))
	}
	want := fmt.Sprintf("  notification_dropped a %d notification %d\n", more, more)
	if !strings.HasSuffix(dropped, want) {
		t.Errorf("got %q, want at its end %q", dropped, want)
	}
	oldest := s.state.Notifications(0, 1)[0].Id
	if oldest != more+1 || s.state.Meta().Notifications != notices.MaxRows {
		t.Errorf("the oldest is %d of %d", oldest, s.state.Meta().Notifications)
	}
}

func TestARowKeepsWhoIsDoneWithIt(t *testing.T) {
	s := newScript()
	defer func() { _ = s.state.Close() }()
	s.runAll("put a after=http://h/a", "run a", "cancel 1")
	s.runAll("drained slack:1 slack:2", "drained slack:1 mail:1")
	if got := s.state.Notifications(0, 2); len(got) != 1 || fmt.Sprint(got[0].Settled) != "[slack mail]" {
		t.Errorf("the outbox has %v", got)
	}
}

// A year of days is counted, and the newest are kept, also under a clock that jumps.
func TestTheDaysAreBounded(t *testing.T) {
	s := newScript()
	defer func() { _ = s.state.Close() }()
	for _, line := range []string{"put a history=1"} {
		s.run(line)
	}
	end := func(day int) {
		s.run(fmt.Sprintf("at %dh", 24*day))
		s.run("run a")
		id := s.state.Meta().LastExecution
		s.run(fmt.Sprintf("assign %d on=m1", id))
		s.run(fmt.Sprintf("done %d ok", id))
	}
	for day := range txn.DaysKept + 5 {
		end(day)
	}
	end(2) // older than all that is kept
	if err := s.state.CheckInvariants(); err != nil {
		t.Error(err)
	}
	days := s.state.Answer(&orrerypb.Request{Body: &orrerypb.Request_Stats{Stats: &orrerypb.StatsRequest{}}}).Days
	if oldest := days[0].DayNs; len(days) != txn.DaysKept || oldest != ns(5*24*time.Hour) {
		t.Errorf("%d days are kept, the oldest is %s", len(days), since(oldest))
	}
	r := s.state.Answer(&orrerypb.Request{
		Body: &orrerypb.Request_Stats{Stats: &orrerypb.StatsRequest{Days: txn.DaysKept + 1}},
	})
	if r.Answer.Code != string(check.Invalid) {
		t.Errorf("more than a year was asked for: %v", r.Answer)
	}
}

// The parsed schedule is shared until the cluster's zone changes.
func TestParsedScheduleIsShared(t *testing.T) {
	s := newScript()
	defer s.state.Close()
	s.run("put a")
	first, _ := s.state.InForce("a")
	if again, _ := s.state.InForce("a"); first.Schedule == nil || again != first {
		t.Errorf("%p and %p, with the schedule %p; want one with a schedule", first, again, first.Schedule)
	}
	s.state.data.Meta.Config = &orrerypb.ClusterConfig{Zone: "Asia/Tokyo"}
	moved, _ := s.state.InForce("a")
	if moved.Schedule.Zone().String() != "Asia/Tokyo" || first.Schedule.Zone().String() != "UTC" {
		t.Errorf("in %s; before in %s", moved.Schedule.Zone(), first.Schedule.Zone())
	}
}

// This covers timers that the leader set itself, and those of earlier leaders whose clocks were
// ahead.
func TestTimersExpireInLeaderTime(t *testing.T) {
	gained := epoch.Add(time.Hour)
	clock := LeaderTime{Term: 7, Gained: gained, Ahead: 20 * time.Minute}
	set := func(term uint64, at, span time.Duration) Timer {
		return Timer{Term: term, Set: gained.Add(at), For: span, At: gained.Add(at + span)}
	}
	for name, tt := range map[string]struct {
		timer Timer
		want  time.Duration // after gained
	}{
		"its own, at its time": {set(7, time.Second, 5*time.Second), 6 * time.Second},
		"its own, however long it leads": {
			set(7, 10*time.Minute, 5*time.Second), 10*time.Minute + 5*time.Second,
		},
		"another's, by a clock that agreed":              {set(6, -2*time.Second, 5*time.Second), 3 * time.Second},
		"another's, by a clock that was ahead":           {set(6, 19*time.Minute, 5*time.Second), 5 * time.Second},
		"another's, by a clock that was ahead by little": {set(6, time.Second, time.Minute), time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			if got := leader.ExpiresAt(clock, tt.timer).Sub(gained); got != tt.want {
				t.Errorf("goes off %v after the gain, want %v", got, tt.want)
			}
		})
	}
}
