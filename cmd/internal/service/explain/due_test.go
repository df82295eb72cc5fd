package explain

import (
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func instantOf(t *testing.T, text string) time.Time {
	t.Helper()
	at, err := time.Parse("2006-01-02 15:04", text)
	if err != nil {
		t.Fatal(err)
	}
	return at
}

// None of these times has an execution, but each has an explanation.
func TestExplainDue(t *testing.T) {
	now, created := instantOf(t, "2026-12-10 12:00"), instantOf(t, "2026-03-01 00:00")
	nightly := job.Job{Name: "a", Executor: "shell", Schedule: "0 30 2 * * *", Timezone: "Europe/Berlin"}
	with := func(change func(*job.Job)) job.Job {
		job := nightly
		change(&job)
		return job
	}
	off := with(func(j *job.Job) { j.Disabled = true })
	type version struct {
		written string
		job     job.Job
	}
	always := []version{{"2026-03-01 00:00", nightly}}
	for name, c := range map[string]struct {
		versions []version // oldest first
		first    uint64    // versions kept; 0: all
		due      string    // "": the latest
		next     string    // first undecided due time; "": the next after now
		paused   bool
		over     string // "": it has not succeeded
		text     string
		rule     string
	}{
		"disabled, and still is": {versions: []version{always[0], {"2026-12-08 09:00", off}},
			text: "It did not run at 2026-12-10 01:30:00Z (02:30 in Europe/Berlin) because the job is disabled, since 2026-12-08 09:00:00Z, by ci.", rule: "disabled: true"},
		"disabled then": {
			versions: []version{always[0], {"2026-12-08 09:00", off}, {"2026-12-09 09:00", nightly}},
			due:      "2026-12-09 02:30",
			text:     "It did not run at 2026-12-09 01:30:00Z (02:30 in Europe/Berlin) because the job was disabled, since 2026-12-08 09:00:00Z, by ci. It was enabled again at 2026-12-09 09:00:00Z.",
			rule:     "disabled: true",
		},
		"will be disabled": {versions: []version{always[0], {"2026-12-08 09:00", off}}, due: "2026-12-11 02:30",
			text: "It will not run at 2026-12-11 01:30:00Z (02:30 in Europe/Berlin) because the job is disabled, since 2026-12-08 09:00:00Z, by ci.", rule: "disabled: true"},
		"paused": {versions: always, due: "02:30", next: "2026-12-10 01:30", paused: true,
			text: "It has not run because the schedule is paused. When it is resumed, the misfire policy decides whether the due time 2026-12-10 01:30:00Z (02:30 in Europe/Berlin) still runs.", rule: "misfire: once (default)"},
		"nobody leads": {
			versions: always,
			next:     "2026-12-10 01:30",
			text:     "It was due at 2026-12-10 01:30:00Z (02:30 in Europe/Berlin), and no leader has started it yet.",
		},
		"to come": {
			versions: always,
			due:      "2026-12-11T02:30+01:00",
			text:     "It is due at 2026-12-11 01:30:00Z (02:30 in Europe/Berlin), in 13h30m0s.",
		},
		"to come in days": {
			versions: always,
			due:      "2026-12-31 02:30",
			text:     "It is due at 2026-12-31 01:30:00Z (02:30 in Europe/Berlin), in 20 days.",
		},
		"to come in two days": {
			versions: []version{{"2026-03-01 00:00", with(func(j *job.Job) { j.Schedule = "0 0 13 * * *" })}},
			due:      "2026-12-12 13:00",
			text:     "It is due at 2026-12-12 12:00:00Z (13:00 in Europe/Berlin), in 2 days.",
		},
		"to come while paused": {versions: always, due: "2026-12-11 02:30", paused: true,
			text: "It is due at 2026-12-11 01:30:00Z (02:30 in Europe/Berlin), in 13h30m0s. The schedule is paused: it will not run until the schedule is resumed."},
		"not started": {
			versions: []version{{"2026-03-01 00:00", with(func(j *job.Job) { j.StartsAt = now })}},
			due:      "02:30",
			text:     "It was not due at 2026-12-10 01:30:00Z (02:30 in Europe/Berlin) because the job starts at 2026-12-10 12:00:00Z.",
			rule:     "starts_at: 2026-12-10T12:00:00Z",
		},
		"expired": {
			versions: []version{
				{"2026-03-01 00:00", with(func(j *job.Job) { j.ExpiresAt = created.AddDate(0, 1, 0) })},
			},
			due:  "02:30",
			text: "It was not due at 2026-12-10 01:30:00Z (02:30 in Europe/Berlin) because the job expired at 2026-04-01 00:00:00Z.",
			rule: "expires_at: 2026-04-01T00:00:00Z",
		},
		"no job": {versions: always, due: "2026-02-01 02:30",
			text: "The job did not exist at 2026-02-01 01:30:00Z (02:30 in Europe/Berlin): it was created at 2026-03-01 00:00:00Z."},
		"a forgotten version": {versions: []version{{"2026-12-01 00:00", nightly}}, first: 30, due: "2026-11-01 02:30",
			text: "The job's definition at 2026-11-01 01:30:00Z (02:30 in Europe/Berlin) is no longer known: its oldest remaining version was written at 2026-12-01 00:00:00Z."},
		"another schedule": {
			versions: []version{
				{"2026-03-01 00:00", with(func(j *job.Job) { j.Schedule = "0 0 5 * * *" })},
				{"2026-12-10 08:00", nightly},
			},
			due:  "02:30",
			text: "It was not due at 2026-12-10 01:30:00Z (02:30 in Europe/Berlin) under the schedule in force at that time. Another version of the job, saved at 2026-12-10 08:00:00Z, has the schedule 0 30 2 * * *, which includes this time.",
			rule: "schedule: 0 0 5 * * *",
		},
		"in UTC": {versions: always, due: "01:45Z",
			text: "2026-12-10 01:45:00Z (02:45 in Europe/Berlin) is not one of its due times. The nearest are 2026-12-10 01:30:00Z and 2026-12-11 01:30:00Z.", rule: "schedule: 0 30 2 * * *"},
		"no due time": {versions: always, due: "02:45",
			text: "2026-12-10 01:45:00Z (02:45 in Europe/Berlin) is not one of its due times. The nearest are 2026-12-10 01:30:00Z and 2026-12-11 01:30:00Z.", rule: "schedule: 0 30 2 * * *"},
		"an hour left out": {
			versions: []version{{"2026-03-01 00:00", with(func(j *job.Job) { j.DST.Gap = schedule.GapSkip })}},
			due:      "2026-03-29 02:30",
			text:     "2026-03-29 02:30 does not exist in Europe/Berlin: DST moves the clock from 02:00 to 03:00. The job skips due times in this gap.",
			rule:     "dst.gap: skip",
		},
		"an hour left out, and made up for": {versions: always, due: "2026-03-29 02:30",
			text: "2026-03-29 02:30 does not exist in Europe/Berlin: DST moves the clock from 02:00 to 03:00. Due times in this gap move to its end. It was due at 2026-03-29 01:00:00Z (03:00 in Europe/Berlin), but that execution is no longer in the history.", rule: "history: 100 (default)"},
		"an hour repeated": {
			versions: []version{{"2026-03-01 00:00", with(func(j *job.Job) { j.DST.Repeat = schedule.RepeatLast })}},
			due:      "2026-10-25 02:30",
			text:     "It was due at 2026-10-25 01:30:00Z (02:30 in Europe/Berlin), but that execution is no longer in the history.",
			rule:     "history: 100 (default)",
		},
		"disabled for long": {
			versions: []version{
				always[0],
				{"2026-12-08 09:00", off},
				{"2026-12-08 10:00", off},
				{"2026-12-08 11:00", off},
				{"2026-12-10 09:00", nightly},
			},
			due:  "2026-12-09 02:30",
			text: "It did not run at 2026-12-09 01:30:00Z (02:30 in Europe/Berlin) because the job was disabled, since 2026-12-08 09:00:00Z, by ci. It was enabled again at 2026-12-10 09:00:00Z.",
			rule: "disabled: true",
		},
		"disabled in between": {
			versions: []version{
				always[0], {"2026-12-08 09:00", off}, {"2026-12-09 09:00", off}, {"2026-12-10 09:00", nightly},
			},
			due:  "2026-12-09 02:30",
			text: "It did not run at 2026-12-09 01:30:00Z (02:30 in Europe/Berlin) because the job was disabled, since 2026-12-08 09:00:00Z, by ci. It was enabled again at 2026-12-10 09:00:00Z.",
			rule: "disabled: true",
		},
		"ephemeral": {versions: always, due: "02:30", over: "2026-12-09 01:31",
			text: "It did not run at 2026-12-10 01:30:00Z (02:30 in Europe/Berlin) because the job is ephemeral and had already succeeded.", rule: "ephemeral: true"},
		"the last of an ephemeral one": {versions: always, due: "2026-12-09 02:30", over: "2026-12-09 01:30",
			text: "It was due at 2026-12-09 01:30:00Z (02:30 in Europe/Berlin), but that execution is no longer in the history.", rule: "history: 100 (default)"},
		"starts later": {
			versions: []version{{"2026-03-01 00:00", with(func(j *job.Job) { j.StartsAt = now.AddDate(0, 1, 0) })}},
			due:      "2026-12-11 02:30",
			text:     "It is not due at 2026-12-11 01:30:00Z (02:30 in Europe/Berlin) because the job starts at 2027-01-10 12:00:00Z.",
			rule:     "starts_at: 2027-01-10T12:00:00Z",
		},
		"in no other zone": {
			versions: []version{{"2026-03-01 00:00", with(func(j *job.Job) { j.Timezone = "UTC" })}},
			due:      "2026-12-11 02:30",
			text:     "It is due at 2026-12-11 02:30:00Z, in 14h30m0s.",
		},
		"a time of yesterday": {
			versions: always,
			due:      "14:45",
			text:     "2026-12-09 13:45:00Z (14:45 in Europe/Berlin) is not one of its due times. The nearest are 2026-12-09 01:30:00Z and 2026-12-10 01:30:00Z.",
			rule:     "schedule: 0 30 2 * * *",
		},
		"before it expires": {versions: []version{{"2026-03-01 00:00", with(func(j *job.Job) {
			j.StartsAt = created
			j.ExpiresAt = now.AddDate(1, 0, 0)
		})}}, due: "02:45",
			text: "2026-12-10 01:45:00Z (02:45 in Europe/Berlin) is not one of its due times. The nearest are 2026-12-10 01:30:00Z and 2026-12-11 01:30:00Z.", rule: "schedule: 0 30 2 * * *"},
		"before its only due time": {
			versions: []version{
				{"2026-03-01 00:00", with(func(j *job.Job) { j.Schedule = "@at 2026-12-09T00:00:00Z" })},
			},
			due:  "2026-12-08 00:00",
			text: "2026-12-07 23:00:00Z (00:00 in Europe/Berlin) is not one of its due times. The first one is 2026-12-09 00:00:00Z.",
			rule: "schedule: @at 2026-12-09T00:00:00Z",
		},
		"after its only due time": {
			versions: []version{
				{"2026-03-01 00:00", with(func(j *job.Job) { j.Schedule = "@at 2026-12-09T00:00:00Z" })},
			},
			due:  "2026-12-10 00:00",
			text: "2026-12-09 23:00:00Z (00:00 in Europe/Berlin) is not one of its due times. The last one is 2026-12-09 00:00:00Z.",
			rule: "schedule: @at 2026-12-09T00:00:00Z",
		},
		"at boot": {versions: []version{{"2026-03-01 00:00", with(func(j *job.Job) { j.Schedule = "@reboot" })}},
			text: "The job has no due times: it runs when a member starts.", rule: "schedule: @reboot"},
		"manual": {versions: []version{{"2026-03-01 00:00", with(func(j *job.Job) { j.Schedule = "@manually" })}},
			text: "The job has no due times: it only runs manually.", rule: "schedule: @manually"},
		"after others": {versions: []version{{"2026-03-01 00:00", with(func(j *job.Job) {
			j.Schedule = ""
			j.Needs = []job.Need{{Job: "b"}}
		})}},
			text: "The job has no due times: it runs after b."},
		"new": {versions: []version{{"2026-12-10 08:00", nightly}},
			text: "The job has not been due yet. It is due at 2026-12-11 01:30:00Z (02:30 in Europe/Berlin), in 13h30m0s."},
		"expired before it was due": {
			versions: []version{{"2026-12-10 08:00", with(func(j *job.Job) { j.ExpiresAt = created })}},
			text:     "The job has not been due yet, and never will be: it expired at 2026-03-01 00:00:00Z.",
			rule:     "expires_at: 2026-03-01T00:00:00Z",
		},
		"expires before it is due": {
			versions: []version{{"2026-12-10 08:00", with(func(j *job.Job) { j.ExpiresAt = now.Add(time.Hour) })}},
			text:     "The job has not been due yet, and never will be: it expires at 2026-12-10 13:00:00Z.",
			rule:     "expires_at: 2026-12-10T13:00:00Z",
		},
		"over before it was due": {
			versions: []version{
				{"2026-12-10 08:00", with(func(j *job.Job) { j.Schedule = "@at 2026-12-09T00:00:00Z" })},
			},
			text: "The job has not been due yet, and never will be.",
			rule: "schedule: @at 2026-12-09T00:00:00Z",
		},
	} {
		h := history{
			Now:    now,
			Paused: c.paused,
			State:  &orrerypb.JobState{Name: "a", Uid: 1, NextNs: now.AddDate(0, 0, 1).UnixNano()},
		}
		if c.over != "" {
			h.State.Over, h.State.LastSuccessNs = true, instantOf(t, c.over).UnixNano()
		}
		if c.next != "" {
			h.State.NextNs = instantOf(t, c.next).UnixNano()
		}
		for i, v := range c.versions {
			h.Versions = append([]*orrerypb.JobRecord{{
				Uid: 1, Version: c.first + uint64(i) + 1, Job: wire.FromJob(v.job), CreatedNs: created.UnixNano(),
				UpdatedNs: instantOf(t, v.written).UnixNano(), Author: &orrerypb.Author{Who: "ci"},
			}}, h.Versions...)
		}
		if c.first == 0 {
			for _, v := range h.Versions {
				v.CreatedNs = instantOf(t, c.versions[0].written).UnixNano()
			}
		}
		due, err := dueTime{at: h.latest()}, error(nil)
		if c.due != "" {
			due, err = h.parseDue(c.due)
		}
		w := h.neverDue()
		if c.due != "" || !due.at.IsZero() {
			w = h.explain(due)
		}
		w = finish(w)
		if w.RuleIsDefault {
			w.Rule += " (default)"
		}
		if err != nil || w.Text != c.text || w.Rule != c.rule {
			t.Errorf("%s: %v\n%s (%s)\nwant\n%s (%s)", name, err, w.Text, w.Rule, c.text, c.rule)
		}
	}
	_, err := (history{Versions: []*orrerypb.JobRecord{{Job: wire.FromJob(nightly)}}}).parseDue("tomorrow")
	if err == nil || !strings.Contains(err.Error(), "expected a time such as 02:30") {
		t.Errorf("tomorrow: %v", err)
	}
}

// If a job no longer runs, a successful latest run alone does not answer why.
func TestEnded(t *testing.T) {
	now := instantOf(t, "2026-12-10 12:00")
	for want, c := range map[string]struct {
		job  job.Job
		over bool
		rule string
	}{
		"It ran. retries: 1": {job: job.Job{ExpiresAt: now.Add(time.Hour)}, rule: "retries: 1"},
		"It ran. That was its last due time: the job expired at 2026-12-10 12:00:00Z. expires_at: 2026-12-10T12:00:00Z": {job: job.Job{ExpiresAt: now}},
		"It ran. That was its last due time: the job expired at 2026-12-10 12:00:00Z. retries: 2":                       {job: job.Job{ExpiresAt: now}, rule: "retries: 2"},
		"It ran. That was its last due time: the job is ephemeral and has succeeded. ephemeral: true":                   {job: job.Job{Ephemeral: true}, over: true},
	} {
		h := history{
			Now:      now,
			State:    &orrerypb.JobState{Over: c.over},
			Versions: []*orrerypb.JobRecord{{Job: wire.FromJob(c.job)}},
		}
		if w := finish(h.noteIfLast(api.Why{Text: "It ran.", Rule: c.rule})); w.Text+" "+w.Rule != want {
			t.Errorf("%s %s, want %s", w.Text, w.Rule, want)
		}
	}
}

// The explanation of an execution in a DST gap starts with the gap.
func TestExecutionInADSTGap(t *testing.T) {
	at := instantOf(t, "2026-03-29 01:00")
	for left, want := range map[string]string{"": "It ran.", "It was left out.": "It was left out. It ran."} {
		w := (dueTime{at: at, dstNote: left}).annotate(api.Why{Text: "It ran."})
		if w.Text != want || !w.Due.Equal(at) {
			t.Errorf("%+v, want %s", w, want)
		}
	}
}

// A due time belongs to its own execution or to the skip record that covers it, never to a later backfill or to an
// earlier job of the same name.
func TestFindDue(t *testing.T) {
	due := instantOf(t, "2026-12-10 01:30")
	h := history{
		Now:      due.Add(time.Hour),
		State:    &orrerypb.JobState{Uid: 2},
		Versions: []*orrerypb.JobRecord{{Job: wire.FromJob(job.Job{Name: "a", Schedule: "0 30 * * * *"})}},
	}
	at := func(hours int) int64 { return due.Add(time.Duration(hours) * time.Hour).UnixNano() }
	former := &orrerypb.ExecutionRecord{Id: 1, Uid: 1, DueNs: at(0)}
	skips := &orrerypb.ExecutionRecord{Id: 2, Uid: 2, DueNs: at(-3), SkippedToNs: at(0)}
	own := &orrerypb.ExecutionRecord{Id: 3, Uid: 2, DueNs: at(0)}
	again := &orrerypb.ExecutionRecord{Id: 4, Uid: 2, DueNs: at(0), Cause: uint32(execution.CauseBackfill)}
	for _, c := range []struct {
		at   time.Time
		all  []*orrerypb.ExecutionRecord
		want uint64
	}{
		{due, []*orrerypb.ExecutionRecord{former, again, own}, 3},
		{due, []*orrerypb.ExecutionRecord{former, skips}, 2},
		{due.Add(-time.Hour), []*orrerypb.ExecutionRecord{skips, own}, 2},
		{due.Add(-time.Minute), []*orrerypb.ExecutionRecord{skips, own}, 0},
		{due, []*orrerypb.ExecutionRecord{former}, 0},
	} {
		if got := h.find(c.at, c.all).GetId(); got != c.want {
			t.Errorf("%s: execution %d, want %d", c.at, got, c.want)
		}
	}
}

func TestWhyANeedIsUnmet(t *testing.T) {
	ended := func(outcome execution.Outcome) []*orrerypb.ExecutionRecord {
		return []*orrerypb.ExecutionRecord{
			{Id: 7, JobName: "fetch", Outcome: uint32(outcome), ClosedNs: instantOf(t, "2027-01-31 02:30").UnixNano()},
		}
	}
	for name, c := range map[string]struct {
		on     job.NeedOn
		latest []*orrerypb.ExecutionRecord
		want   string
	}{
		"never ran": {want: " Its parent fetch has not run."},
		"running": {
			latest: []*orrerypb.ExecutionRecord{{Id: 7}},
			want:   " Execution 7 of its parent fetch has not ended yet.",
		},
		"failed": {latest: ended(execution.OutcomeFailed),
			want: " Execution 7 of its parent fetch ended as failed at 2027-01-31 02:30:00Z, but the job runs only on its success." +
				" To continue the chain that stopped at fetch, run orrery execution retry 7."},
		"not lost": {on: job.NeedLost, latest: ended(execution.OutcomeSucceeded),
			want: " Execution 7 of its parent fetch ended as succeeded at 2027-01-31 02:30:00Z, but the job runs only on its loss."},
		"succeeded": {latest: ended(execution.OutcomeSucceeded)},
		"any end":   {on: job.NeedAlways, latest: ended(execution.OutcomeCancelled)},
	} {
		if got := unmarked(Cluster{}.whyUnmet(job.Need{Job: "fetch", On: c.on}, c.latest)); got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}
