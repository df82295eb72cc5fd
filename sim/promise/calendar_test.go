package promise

import (
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// around runs through a DST transition in Berlin, from some time before it to some time after.
func around(turned time.Time, jobs ...job.Job) func(*model) {
	return func(m *model) {
		m.until(turned.Add(-3 * time.Hour).Sub(epoch))
		for _, j := range jobs {
			j.Executor = "shell"
			j.Timezone = "Europe/Berlin"
			m.put(j)
		}
		m.until(turned.Add(27 * time.Hour).Sub(epoch))
	}
}

func TestCalendar(t *testing.T) {
	const s = time.Second
	forward, back := time.Date(2026, 3, 29, 1, 0, 0, 0, time.UTC), time.Date(2026, 10, 25, 1, 0, 0, 0, time.UTC)
	night := []job.Job{
		{Name: "shift", Schedule: "30 2 * * *"},
		{Name: "skip", Schedule: "30 2 * * *", DST: schedule.DST{Gap: schedule.GapSkip}},
		{Name: "last", Schedule: "30 2 * * *", DST: schedule.DST{Repeat: schedule.RepeatLast}},
		{Name: "both", Schedule: "0,30 2 * * *", DST: schedule.DST{Repeat: schedule.RepeatBoth}},
		{Name: "each", Schedule: "*/20 * * * *"},
		{Name: "every", Schedule: "@every 45m"},
		{Name: "leap", Schedule: "0 0 29 2 *"},
	}
	honest := func(change func(m *model)) func(*model) {
		return func(m *model) {
			m.put(backup)
			m.with(job.Job{Name: "cron", Schedule: "*/15 * * * * *", Executor: "shell"}, 35*s)
			m.toggle("cron", false)
			m.until(50 * s)
			m.toggle("cron", true)
			j := backup
			j.Schedule = "20,40 * * * * *"
			m.with(j, 130*s)
			change(m)
		}
	}
	of := func(kind string, n int, change func(e *orrerypb.Event)) func(*model) {
		return honest(func(m *model) { m.events(nthOfBackup(kind, n, change)) })
	}
	runCases(t, "calendar", map[string]testCase{
		"fired, toggled, edited": {setup: honest(func(*model) {}), checks: 25},
		"DST begins": {
			setup: around(forward, append(night, job.Job{
				Name:     "once",
				Schedule: "@at 2026-03-29T02:30:00+01:00",
			})...),
			checks: 200,
		},
		"DST ends":                      {setup: around(back, night...), checks: 200},
		"misfires skip the right spans": {setup: silentFor(misfires(schedule.MisfireAll), 5*s, 80*s), checks: 8},
		"a due time is an hour early": {setup: func(m *model) {
			around(back, job.Job{
				Name:     "last",
				Schedule: "30 2 * * *",
				DST:      schedule.DST{Repeat: schedule.RepeatLast},
			})(m)
			m.events(changed(store.EventExecutionCreated, func(e *orrerypb.Event) { e.DueNs -= int64(time.Hour) }))
		}, violation: `by the calendar "30 2 * * *" is due at 7033:30:00 then`},
		"a time is fired that is not due": {
			setup:     of(store.EventExecutionCreated, 3, func(e *orrerypb.Event) { e.DueNs += int64(s) }),
			violation: `backup was fired for 00:00:31 at 00:00:30; by the calendar "@every 10s" is due at 00:00:30 then`,
		},
		"a head is wrong": {setup: of(store.EventDecided, 2, func(e *orrerypb.Event) { e.NextNs += int64(s) }),
			violation: `backup was left to be due at 00:00:31 at 00:00:20; by the calendar "@every 10s" is due at 00:00:30 then`},
		"a head is missing": {setup: of(store.EventDecided, 2, func(e *orrerypb.Event) { e.NextNs = 0 }),
			violation: `backup was left to be due at none at 00:00:20`},
		"a write sets a wrong head": {
			setup:     of(store.EventJobPut, 2, func(e *orrerypb.Event) { e.NextNs += int64(20 * s) }),
			violation: `backup was written at 00:00:50 to be due at 00:01:40 next; by the calendar "20,40 * * * * *" is due at 00:01:20`,
		},
		"a job turned on sets a wrong head": {setup: func(m *model) {
			honest(func(*model) {})(m)
			m.events(changed(store.EventJobEnabled, func(e *orrerypb.Event) { e.NextNs += int64(s) }))
		}, violation: "cron was written at 00:00:50 to be due at 00:01:01 next"},
		"other jobs are not checked": {setup: of(store.EventDecided, 2, func(e *orrerypb.Event) { e.NextNs = 0 }),
			params: Params{Jobs: []string{"cron"}}, checks: 10},
		"a span ends where nothing is due": {setup: func(m *model) {
			silentFor(misfires(schedule.MisfireSkip), 5*s, 80*s)(m)
			m.events(changed(store.EventSkipped, func(e *orrerypb.Event) { e.SkippedToNs += int64(s) }))
		}, violation: "was skipped up to 00:01:11"},
		"a past due time that is the only one": {setup: func(m *model) {
			m.until(20 * s)
			m.with(job.Job{Name: "once", Schedule: "@at 2026-01-05T00:00:15Z", Executor: "shell"}, 40*s)
		}, checks: 3},
		"one that passed long ago": {setup: func(m *model) {
			m.until(20 * s)
			once := wire.FromJob(job.Job{Name: "once", Schedule: "@at 2026-01-05T00:00:05Z", Executor: "shell"})
			m.ask(&orrerypb.Request{Body: &orrerypb.Request_PutJob{PutJob: &orrerypb.PutJobRequest{Job: once}}},
				&orrerypb.Command_PutJob{
					PutJob: &orrerypb.PutJob{Job: once, Base: &orrerypb.JobBase{}, NextNs: epoch.Add(5 * s).UnixNano()},
				})
		}, violation: `once was written at 00:00:20 to be due at 00:00:05 next; by the calendar "@at 2026-01-05T00:00:05Z" is due at none`},
	})
}

// silentFor keeps the leader from firing for a while.
func silentFor(j job.Job, from, to time.Duration) func(*model) {
	return func(m *model) {
		m.with(j, from)
		m.idle(to)
		m.until(to + 30*time.Second)
	}
}

// TestCalendarIsCheap bounds the cost of three days of a job that is due every second.
func TestCalendarIsCheap(t *testing.T) {
	o, err := newTimetable(
		job.Job{Schedule: "* * * * * *", Timezone: "Europe/Berlin"}, job.ClusterConfig{}, nil, epoch, 0,
	)
	if err != nil {
		t.Fatal(err)
	}
	begin := time.Date(2026, 3, 28, 12, 0, 0, 0, time.UTC).UnixNano()
	due, days := begin, int64(3)
	for range days * daySeconds {
		due = o.next(due)
	}
	if due != begin+days*dayNanos {
		t.Errorf("the last of three days' due times is %v", time.Unix(0, due).UTC())
	}
}

func BenchmarkOracle(b *testing.B) {
	o, err := newTimetable(
		job.Job{Schedule: "* * * * * *", Timezone: "Europe/Berlin"}, job.ClusterConfig{}, nil, epoch, 0,
	)
	if err != nil {
		b.Fatal(err)
	}
	for b.Loop() {
		due := epoch.UnixNano()
		for range 3 * daySeconds {
			due = o.next(due)
		}
	}
}
