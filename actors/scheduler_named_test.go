package actors

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/orrery-scheduler/orrery/actors/internal/actortest"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/pause"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// A weekHarness is a harness without faults that lives through days. It starts on Monday 2 March 2026 at 12:00.
type weekHarness struct {
	*serverHarness
	t       testing.TB
	stepped time.Duration // the cluster's time minus that of the harness
	seen    int           // effects
}

func newWeekHarness(t testing.TB, knobs ...string) *weekHarness {
	w := &weekHarness{serverHarness: newServerHarness(seeded(1), knobs...), t: t}
	w.raise()
	w.log.lead()
	w.drain()
	t.Cleanup(func() {
		if err := w.state.CheckInvariants(); err != nil || (w.broken != nil && w.state.Meta().GetClockSet() == 0) {
			// The harness knows no steps.
			t.Error(err, w.broken)
		}
		_ = w.state.Close()
	})
	return w
}

// march parses a day of March 2026 and a time: "3 08:00".
func march(text string) time.Time {
	at, err := time.Parse("2006-01-2 15:04", "2026-03-"+text)
	if err != nil {
		panic(err)
	}
	return at
}

func (w *weekHarness) drain() {
	for w.step() || w.log.commit() {
	}
}

// until lets time pass from timer to timer.
func (w *weekHarness) until(text string) {
	for w.drain(); ; w.drain() {
		left := march(text).Sub(w.now()) - w.stepped
		if left <= 0 {
			return
		}
		for _, env := range w.actors {
			for _, timer := range env.Armed {
				left = min(left, timer.At-env.Uptime)
			}
		}
		w.elapse(left, func() bool { return true })
	}
}

// try makes a request, and returns its answer without letting time pass.
func (w *weekHarness) try(request *orrerypb.Request) *orrerypb.Answer {
	w.t.Helper()
	ref := w.ask("m1", request)
	w.drain()
	if w.answer(ref) == nil {
		w.t.Fatalf("%v was not answered at once", request)
	}
	return w.answer(ref)
}

func (w *weekHarness) do(requests ...*orrerypb.Request) {
	w.t.Helper()
	for _, request := range requests {
		if answer := w.try(request); answer.GetCode() != "" {
			w.t.Fatalf("%v: %v", request, answer)
		}
	}
}

// stepClock steps the cluster's time.
func (w *weekHarness) stepClock(by time.Duration) {
	w.post(Address{
		Member: "m1", Actor: ProposerName,
	}, Propose{ReplyTo: DispatcherName, Term: w.log.term, Command: &orrerypb.Command{
		AtNs: w.now().Add(w.stepped).UnixNano(),
		Body: &orrerypb.Command_SetClock{
			SetClock: &orrerypb.SetClock{ByNs: int64(by), ClockSet: w.state.Meta().GetClockSet()},
		},
	}})
	w.stepped += by
	w.drain()
}

// want compares what became of due times since the last call.
func (w *weekHarness) want(lines ...string) {
	w.t.Helper()
	var got []string
	day := func(ns int64) string { return wire.Time(ns).Format("2 15:04") }
	for _, e := range w.effects[w.seen:] {
		switch cause := execution.CauseKind(e.Cause); {
		case e.Kind == store.EventExecutionCreated && cause == execution.CauseScheduled:
			got = append(got, e.Job+" "+day(e.DueNs))
		case e.Kind == store.EventExecutionCreated && cause == execution.CauseCatchUp:
			got = append(got, e.Job+" "+day(e.DueNs)+" at "+day(e.AtNs))
		case e.Kind == store.EventSkipped:
			got = append(got,
				strings.TrimSpace(fmt.Sprintf("%s %s..%s %s %s",
					e.Job, day(e.DueNs), day(e.SkippedToNs), e.Reason, e.Name)))
		case e.Kind == store.EventMissed:
			got = append(got, e.Job+" missed")
		}
	}
	w.seen = len(w.effects)
	if !slices.Equal(got, lines) {
		w.t.Errorf("at %v:\n got %q\nwant %q", w.now().Add(w.stepped), got, lines)
	}
}

func (w *weekHarness) count(kind string) (n int) {
	for _, e := range w.effects {
		if e.Kind == kind {
			n++
		}
	}
	return n
}

func named(write *orrerypb.WriteNamed) *orrerypb.Request {
	return &orrerypb.Request{Body: &orrerypb.Request_WriteNamed{WriteNamed: write}}
}

// putHolidays writes the calendar "holidays" with days of March.
func putHolidays(days ...int) *orrerypb.Request {
	c := schedule.Calendar{Name: "holidays"}
	for _, day := range days {
		c.Dates = append(c.Dates, fmt.Sprintf("2026-03-%02d", day))
	}
	return named(&orrerypb.WriteNamed{Named: wire.FromCalendar(c)})
}

func putPause(p pause.Pause) *orrerypb.Request {
	return named(&orrerypb.WriteNamed{Named: wire.FromPause(p)})
}

func resumePause(name string, missed pause.Missed) *orrerypb.Request {
	return named(&orrerypb.WriteNamed{Named: wire.FromPause(pause.Pause{Name: name, Missed: missed}), Resume: true})
}

func deleteNamed(kind, name string) *orrerypb.Request {
	return named(&orrerypb.WriteNamed{Named: &orrerypb.Named{Kind: kind, Name: name}, Delete: true})
}

// workdays returns a job that is not due on holidays, and catches up all due times of a month.
func workdays(name, text string) *orrerypb.Job {
	job := shell(name, text)
	job.Days = &orrerypb.Days{Except: []string{"holidays"}}
	job.Misfire = uint32(schedule.MisfireAll)
	job.MisfireWindowNs = int64(30 * 24 * time.Hour)
	job.MisfireMax = schedule.MaxFires
	return job
}

func TestAnEditNeverFiresWhatItExcluded(t *testing.T) {
	w := newWeekHarness(t)
	w.do(putHolidays(4), putJob(workdays("a", "0 8 * * *")), putHolidays(3))
	w.until("5 12:00")
	w.want("a 4 08:00", "a 5 08:00")
}

func TestNothingPastRunsBecauseOfAnEdit(t *testing.T) {
	w := newWeekHarness(t)
	w.do(putHolidays(3, 4), putJob(workdays("a", "0 8,16 * * *")))
	w.until("4 12:00")
	w.do(putHolidays())
	w.until("4 18:00")
	w.want("a 2 16:00", "a 4 16:00")
}

// A job that is days behind gets each version of the calendar for the time in which that was current.
func TestDueTimesBeforeAnEditStay(t *testing.T) {
	w := newWeekHarness(t)
	w.do(putHolidays(4), putJob(workdays("a", "0 8 * * *")), pauseCluster(true))
	w.until("5 12:00")
	w.do(putHolidays(3, 5, 6))
	w.until("7 12:00")
	w.do(putHolidays(7), pauseCluster(false))
	w.want("a 3 08:00 at 7 12:00", "a 5 08:00 at 7 12:00", "a 7 08:00 at 7 12:00")
}

func TestAJobWithoutAFreeDayWakesWithAnEdit(t *testing.T) {
	w := newWeekHarness(t)
	job := workdays("a", "0 8 * * *")
	job.Days = &orrerypb.Days{Only: []string{"holidays"}}
	w.do(putHolidays(3), putJob(job))
	w.until("6 12:00")
	w.do(putHolidays(3, 5, 7))
	w.until("9 12:00")
	w.want("a 3 08:00", "a 7 08:00")
}

func TestEditsSurviveAStepBackOfTheClock(t *testing.T) {
	t.Run("made while it was ahead", func(t *testing.T) {
		w := newWeekHarness(t)
		w.do(putHolidays(), putJob(workdays("a", "0 8 * * *")))
		w.stepClock(48 * time.Hour)
		w.do(putHolidays(3))
		w.stepClock(-48 * time.Hour)
		w.seen = len(w.effects)
		w.until("5 12:00")
		w.want("a 5 08:00") // the third is a holiday, and the fourth has fired early
	})
	t.Run("of a job that was written while it was ahead", func(t *testing.T) {
		w := newWeekHarness(t)
		w.do(putHolidays())
		w.stepClock(10 * time.Hour)
		w.do(putJob(workdays("a", "0 8 * * *")))
		w.stepClock(-10 * time.Hour)
		w.do(putHolidays(3))
		w.until("4 12:00")
		w.want("a 4 08:00")
	})
}

// crowd writes more jobs on the calendar than three pages of a walk hold.
func (w *weekHarness) crowd(schedule string) { w.putMany("crowd", 3*walkPage+1, schedule) }

func (w *weekHarness) putMany(prefix string, n int, schedule string) {
	list := &orrerypb.WriteJobsRequest{}
	for i := range n {
		list.Puts = append(list.Puts, &orrerypb.PutJobRequest{Job: workdays(fmt.Sprint(prefix, i), schedule)})
	}
	w.do(&orrerypb.Request{Body: &orrerypb.Request_WriteJobs{WriteJobs: list}})
}

// begin makes a request, and stops once its entry is applied: no page of its walk is.
func (w *weekHarness) begin(request *orrerypb.Request) {
	w.ask("m1", request)
	for range 2 {
		for w.step() {
		}
		if w.state.Walk(1) == nil {
			w.log.commit()
		}
	}
}

func TestOthersFireDuringAWalk(t *testing.T) {
	w := newWeekHarness(t)
	w.do(putHolidays())
	w.crowd("0 8 * * *")
	w.do(putJob(shell("other", "1 12 * * *")), putJob(workdays("last", "1 12 * * *")))
	w.begin(putHolidays(2, 3))
	w.elapse(time.Minute, func() bool { return true })
	for w.count(store.EventDecided) == 0 && (w.step() || w.log.commit()) {
	}
	if moved := w.count(store.EventDueMoved); moved > 2*walkPage+1 {
		t.Errorf("a due time waited for %d moves", moved)
	}
	w.until("3 12:00")
	w.want("other 2 12:01")
}

func TestAWalkContinuesUnderANewLeader(t *testing.T) {
	w := newWeekHarness(t)
	w.do(putHolidays(3))
	w.crowd("0 8 * * *")
	w.begin(putHolidays())
	for w.count(store.EventDueMoved) == 0 && (w.step() || w.log.commit()) {
	}
	w.log.lose()
	w.until("3 09:00")
	w.log.lead()
	w.until("3 09:01")
	if w.count(store.EventExecutionCreated) != 3*walkPage+1 || w.state.Walk(1) != nil {
		t.Errorf("%d jobs were caught up, and the walk is at %v", w.count(store.EventExecutionCreated), w.state.Walk(1))
	}
}

func TestAWriteDoesNotWaitForTheWalk(t *testing.T) {
	w := newWeekHarness(t)
	w.do(putHolidays())
	w.crowd("0 8 9 * *")
	w.do(putJob(workdays("last", "1 12 * * *")))
	w.begin(putHolidays(2))
	w.elapse(time.Hour, func() bool { return false })
	w.do(putJob(workdays("last", "1 12 * * *")))
	w.until("3 13:00")
	w.want("last 3 12:01")
}

func TestACalendarMustExistWhileItIsUsed(t *testing.T) {
	w := newWeekHarness(t)
	days := schedule.Days{Except: []string{"holidays"}}
	list := writeJobs("fine")
	list.GetWriteJobs().Puts[1].Job = workdays("a", "@daily")
	refused := func(request *orrerypb.Request, code check.Code, text string) {
		t.Helper()
		if a := w.try(request); a.Code != string(code) || !strings.Contains(a.Text, text) {
			t.Errorf("%v: %v, want %s with %q", request, a, code, text)
		}
	}
	refused(putJob(workdays("a", "@daily")), check.Invalid, `no calendar "holidays"`)
	refused(list, check.Invalid, `job a: days: no calendar "holidays"`)
	refused(
		putPause(pause.Pause{Name: "p", Schedule: "@daily", For: time.Hour, Days: days}),
		check.Invalid,
		`no calendar "holidays"`,
	)
	refused(putHolidays(32), check.Invalid, "2026-03-32")
	refused(deleteNamed("holiday", "holidays"), check.Invalid, "expected calendar, pause, resource or scope")
	refused(resumePause("p", 9), check.Invalid, "skip, once, all")
	if def, _ := w.state.InForce("fine"); def != nil {
		t.Error("a part of the list was written")
	}
	w.do(putHolidays(), list, putPause(pause.Pause{Name: "p", Schedule: "@daily", For: time.Hour, Days: days}))
	refused(deleteNamed(wire.KindCalendar, "holidays"), check.Conflict, "used by a, pause p")
	w.do(putJob(shell("a", "@daily")), deleteNamed(wire.KindPause, "p"), deleteNamed(wire.KindCalendar, "holidays"))
}

// afternoon is a pause of the job a on the first day.
func afternoon(missed pause.Missed) pause.Pause {
	return pause.Pause{Name: "p", From: march("2 13:30"), Until: march("2 16:30"), Jobs: []string{"a"}, Missed: missed}
}

func TestDueTimesOfAPauseFollowMissed(t *testing.T) {
	for missed, want := range map[pause.Missed][]string{
		pause.MissedDefault: {"a 2 14:00..2 15:00 paused p", "a 2 16:00 at 2 16:30"},
		pause.MissedSkip:    {"a 2 14:00..2 16:00 paused p"},
		pause.MissedAll:     {"a 2 14:00 at 2 16:30", "a 2 15:00 at 2 16:30", "a 2 16:00 at 2 16:30"},
	} {
		for _, jobs := range [][]string{{"a"}, nil} {
			t.Run(fmt.Sprint(missed, jobs), func(t *testing.T) {
				w, p := newWeekHarness(t), afternoon(missed)
				p.Jobs = jobs
				w.do(putJob(shell("a", "@hourly")), putPause(p))
				w.until("2 16:29")
				w.want("a 2 13:00")
				if held := w.count(store.EventJobHeld); held != len(jobs) {
					t.Errorf("the job was held %d times; a pause of all jobs holds none, any other once", held)
				}
				w.until("2 17:00")
				w.want(append(want, "a 2 17:00")...)
			})
		}
	}
}

func TestAPauseAppliesWithoutALeader(t *testing.T) {
	w := newWeekHarness(t)
	w.do(putJob(shell("a", "0 15 * * *")), putJob(shell("b", "0 15 * * *")), putPause(afternoon(pause.MissedSkip)))
	w.log.lose()
	w.until("2 20:00")
	w.log.lead()
	w.drain()
	w.want("a 2 15:00..2 15:00 paused p", "b 2 15:00 at 2 20:00")
}

// Ending a pause early does not run everything at once unless that is chosen, loses no later run, and
// changes nothing about its next window.
func TestResumingChoosesWhatRuns(t *testing.T) {
	w := newWeekHarness(t)
	p := pause.Pause{
		Name:     "p",
		Schedule: "30 13 * * *",
		For:      3 * time.Hour,
		Jobs:     []string{"a*"},
		Missed:   pause.MissedAll,
	}
	w.do(putJob(shell("a", "0 14-16 * * *")), putPause(p))
	w.until("2 15:30")
	w.do(resumePause("p", pause.MissedSkip))
	w.want("a 2 14:00..2 15:00 paused p")
	p.Description = "edited"
	w.do(putPause(p))
	w.until("3 17:00")
	w.want("a 2 16:00", "a 3 14:00 at 3 16:30", "a 3 15:00 at 3 16:30", "a 3 16:00 at 3 16:30")
}

func TestAChangeOfAPauseReleasesItsJobs(t *testing.T) {
	shorter := afternoon(pause.MissedSkip)
	shorter.Until = march("2 14:45")
	daily := pause.Pause{
		Name:     "p",
		Schedule: "30 13 * * *",
		For:      3 * time.Hour,
		Days:     schedule.Days{Except: []string{"holidays"}},
		Jobs:     []string{"a"},
	}
	zone := &orrerypb.Request{
		Body: &orrerypb.Request_Config{
			Config: &orrerypb.SetClusterConfig{Config: &orrerypb.ClusterConfig{Zone: "Asia/Tokyo"}},
		},
	}
	for name, test := range map[string]struct {
		pause  pause.Pause
		change *orrerypb.Request
		want   string
	}{
		"shortened":    {afternoon(pause.MissedSkip), putPause(shorter), "a 2 14:00..2 14:00 paused p"},
		"deleted":      {afternoon(pause.MissedSkip), deleteNamed(wire.KindPause, "p"), "a 2 14:00 at 2 14:30"},
		"its calendar": {daily, putHolidays(2), "a 2 14:00 at 2 14:30"},
		"its zone":     {daily, zone, "a 2 14:00 at 2 14:30"},
	} {
		t.Run(name, func(t *testing.T) {
			w, job := newWeekHarness(t), shell("a", "0 14,15 * * *")
			job.Timezone = "UTC"
			w.do(putHolidays(), putJob(job), putPause(test.pause))
			w.until("2 14:30")
			w.do(test.change)
			w.until("2 15:00")
			w.want(test.want, "a 2 15:00")
		})
	}
}

func TestEndingAPauseBetweenTwoWindowsReleasesItsJobs(t *testing.T) {
	w := newWeekHarness(t)
	second := pause.Pause{Name: "second", Schedule: "0,20 14 * * *", For: 5 * time.Minute, Jobs: []string{"a"}}
	first := pause.Pause{Name: "first", Until: march("2 14:20"), Jobs: []string{"a"}}
	w.do(putJob(shell("a", "0 14 * * *")), putPause(first), putPause(second))
	w.until("2 14:10")
	w.do(resumePause("first", pause.MissedDefault))
	w.want("a 2 14:00 at 2 14:10")
}

func TestEditingAPausedJob(t *testing.T) {
	described, skipped := shell("a", "0 14,15 * * *"), []string{"a 2 14:00..2 15:00 paused p"}
	described.Description = "edited"
	for name, test := range map[string]struct {
		edit *orrerypb.Request
		want []string
	}{
		"keeps what it is owed": {putJob(described), []string{"a 2 14:00 at 2 16:30", "a 2 15:00 at 2 16:30"}},
		"another schedule":      {putJob(shell("a", "0 16 * * *")), append(skipped, "a 2 16:00 at 2 16:30")},
		"disabled":              {putJob(disabled(shell("a", "0 14,15 * * *"))), skipped},
		"deleted": {
			&orrerypb.Request{Body: &orrerypb.Request_DeleteJob{DeleteJob: &orrerypb.JobRequest{Name: "a"}}}, skipped,
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWeekHarness(t)
			w.do(putJob(shell("a", "0 14,15 * * *")), putPause(afternoon(pause.MissedAll)))
			w.until("2 15:30")
			w.do(test.edit)
			w.until("2 17:00")
			w.want(test.want...)
		})
	}
}

func TestNewDaysKeepTheHeldDueTimesAfterTheLastClosedDay(t *testing.T) {
	const march2, march3, march4 = "a 2 14:00 at 4 16:30", "a 3 14:00 at 4 16:30", "a 4 14:00 at 4 16:30"
	for name, test := range map[string]struct {
		before, after *orrerypb.Request // the calendar before and after the due times; nil: not written
		want          []string
	}{
		"the first is closed": {putHolidays(2), nil, []string{"a 2 14:00..2 14:00 paused p", march3, march4}},
		"one between":         {putHolidays(3), nil, []string{"a 2 14:00..3 14:00 paused p", march4}},
		"the last":            {putHolidays(4), nil, []string{"a 2 14:00..4 14:00 paused p"}},
		"closed later":        {putHolidays(9), putHolidays(3), []string{march2, march3, march4}},
		"opened later":        {putHolidays(3), putHolidays(9), []string{"a 2 14:00..3 14:00 paused p", march4}},
		"created later":       {nil, putHolidays(2, 3, 4), []string{march2, march3, march4}},
	} {
		t.Run(name, func(t *testing.T) {
			w, daily := newWeekHarness(t), workdays("a", "0 14 * * *")
			daily.Days = nil
			w.do(putJob(daily), putPause(pause.Pause{Name: "p", Until: march("4 16:30"), Jobs: []string{"a"}}))
			if test.before != nil {
				w.do(test.before)
			}
			w.until("4 15:00")
			if test.after != nil {
				w.do(test.after)
			}
			w.do(putJob(workdays("a", "0 14 * * *")))
			w.until("4 17:00")
			w.want(test.want...)
		})
	}
}

func TestEndedPausesAreKeptForAWeek(t *testing.T) {
	w := newWeekHarness(t)
	w.do(putPause(afternoon(pause.MissedSkip)), putPause(pause.Pause{
		Name:     "monthly",
		Schedule: "@monthly",
		For:      time.Hour,
	}))
	for _, test := range []struct {
		at   string
		left int
	}{{"9 16:29", 2}, {"9 16:32", 1}} {
		w.until(test.at)
		if len(w.state.Catalog().Pauses()) != test.left {
			t.Errorf("on %s there are %d pauses, want %d", test.at, len(w.state.Catalog().Pauses()), test.left)
		}
	}
}

// editRun edits a calendar, a pause and their jobs under faults and long gaps. The jobs catch up
// everything, so exactly those due times must fire that the calendar of their time allowed.
func editRun(draw func(int) int, n int, knobs ...string) error {
	c := newServerHarness(draw, knobs...)
	defer c.state.Close()
	c.raise()
	c.must(putHolidays())
	jobs := []string{"a", "b"}
	for _, name := range jobs {
		c.must(putJob(workdays(name, "0 */4 * * *")))
	}
	for edits := 1; n > 0; n-- {
		today := c.now().Day()
		switch c.draw(24) {
		case 0, 1:
			edits++
			if edits < 20 { // versions that are kept
				c.ask("m1", putHolidays(today+c.draw(3), today+c.draw(3)-1))
			}
		case 2:
			from := c.now().Add(time.Duration(c.draw(5)) * time.Hour)
			c.ask("m1", putPause(pause.Pause{
				Name:   "p",
				From:   from,
				Until:  from.Add(9 * time.Hour),
				Jobs:   jobs[:c.draw(3)],
				Missed: pause.MissedAll,
			}))
		case 3:
			c.ask("m1", []*orrerypb.Request{resumePause("p", 0), deleteNamed(wire.KindPause, "p")}[c.draw(2)])
		case 4:
			c.ask("m1", putJob(workdays(jobs[c.draw(2)], "0 */4 * * *")))
		case 5, 6, 7:
			if today < 20 {
				c.pass(time.Duration(1+c.draw(600)) * time.Minute)
			}
		default:
			c.act()
		}
	}
	c.settle(proposeDeadline + time.Second)
	c.ask("m1", deleteNamed(wire.KindPause, "p"))
	c.settle(3 * time.Second)
	c.checkCalendar(jobs)
	if err := c.state.CheckInvariants(); err != nil {
		return err
	}
	return c.broken
}

func (c *serverHarness) checkCalendar(jobs []string) {
	view := c.state.Answer(&orrerypb.Request{
		Body: &orrerypb.Request_ListNamed{ListNamed: &orrerypb.ListNamedRequest{Former: true}},
	}).Named[0]
	versions := append([]*orrerypb.NamedRecord{view.Record}, view.Former...)
	for due := actortest.Epoch.Add(4 * time.Hour); due.Before(c.now().Add(-time.Second)); due = due.Add(4 * time.Hour) {
		current := versions[slices.IndexFunc(versions, func(v *orrerypb.NamedRecord) bool {
			return v.UpdatedNs < due.UnixNano()
		})]
		want := !slices.Contains(current.Named.Dates, due.Format(time.DateOnly))
		for i, name := range jobs {
			fired := slices.ContainsFunc(c.decisions, func(d decided) bool {
				return d.uid == uint64(i+1) && d.fire && d.from.Equal(due)
			})
			if fired != want {
				c.breach("job %s: due time %v fired: %t, with %v", name, due, fired, current)
			}
		}
	}
}

func TestEachDueTimeFollowsTheCalendarOfItsTime(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		err := editRun(seeded(rapid.Uint64().Draw(t, "seed")), rapid.IntRange(0, 300).Draw(t, "things"))
		if err != nil {
			t.Fatal(err)
		}
	})
}

func TestBrokenRulesOfCalendarsAndPausesAreNoticed(t *testing.T) {
	for _, knob := range []string{KnobIgnoreCalendarEdit, KnobForgetOwedAfterPause} {
		t.Run(knob, func(t *testing.T) {
			noticed(t, func(draw func(int) int) error { return editRun(draw, 300, knob) })
		})
	}
	for knob, want := range map[string]string{KnobFireInPause: "a 2 14:00", KnobPauseRunsAll: "a 2 14:00 at 2 16:30"} {
		t.Run(knob, func(t *testing.T) {
			w := newWeekHarness(t, knob)
			w.do(putJob(shell("a", "0 14 * * *")), putPause(afternoon(pause.MissedSkip)))
			w.until("2 17:00")
			w.want(want)
		})
	}
}

// BenchmarkCalendarEdit edits a calendar so that each of 100,000 jobs moves. A step is one message of
// one actor, during which others wait for it; the goal is 10 ms.
func BenchmarkCalendarEdit(b *testing.B) {
	w := &weekHarness{serverHarness: newServerHarness(seeded(1)), t: b}
	defer w.state.Close()
	w.raise()
	w.log.lead()
	w.do(putHolidays())
	for i := 0; i < fleet; i += 100 {
		w.putMany(fmt.Sprintf("team-%d.report-", i), 100, fmt.Sprintf("%d 8 * * *", i/100%60))
	}
	var steps []time.Duration
	for i := 0; b.Loop(); i++ {
		w.effects = make([]*orrerypb.Event, 0, 2*fleet)
		w.ask("m1", putHolidays(3+i%2))
		for more := true; more; {
			start := time.Now()
			more = w.step() || w.log.commit()
			steps = append(steps, time.Since(start))
		}
		if moved := w.count(store.EventDueMoved); moved != fleet {
			b.Fatalf("%d jobs were moved", moved)
		}
	}
	slices.Sort(steps)
	b.ReportMetric(steps[len(steps)*99/100].Seconds()*1000, "p99-step-ms")
	b.ReportMetric(steps[len(steps)-1].Seconds()*1000, "longest-step-ms")
}
