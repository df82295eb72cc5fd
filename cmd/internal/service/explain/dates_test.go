package explain

import (
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/pause"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// oneJob is a state in which every name is the same job, without executions.
type oneJob struct{ view *orrerypb.JobView }

func (s oneJob) Job(string) (*orrerypb.JobView, error) { return s.view, nil }
func (oneJob) Executions(*orrerypb.ListExecutionsRequest, int) ([]*orrerypb.ExecutionRecord, error) {
	return nil, nil
}
func (oneJob) Values(uint64) ([]*orrerypb.Value, error)                      { return nil, nil }
func (oneJob) Concerns(string, time.Time) ([]*orrerypb.Concern, bool, error) { return nil, false, nil }

func (oneJob) Work(*orrerypb.WorkRequest) (*orrerypb.Standing, error) { return nil, nil }

func (oneJob) PeekExecution(uint64) (*orrerypb.ExecutionRecord, error) { return nil, nil }

func (oneJob) ResourceUse(*orrerypb.ResourceUseRequest) ([]*orrerypb.ResourceUse, error) {
	return nil, nil
}
func (oneJob) Audit(*orrerypb.ListAuditRequest) ([]*orrerypb.AuditRecord, error) { return nil, nil }

func TestExplainDatesPausesAndOrigins(t *testing.T) {
	at := func(text string) int64 { return instantOf(t, "2027-05-"+text).UnixNano() }
	date := func(day int) int32 { return int32(schedule.NewDate(2027, time.May, day)) }
	config := job.ClusterConfig{
		Calendars: schedule.NewCalendars(schedule.Calendar{Name: "de", Dates: []string{"2027-05-06 Ascension"}}),
	}
	j := job.Job{
		Name:     "a",
		Executor: "shell",
		Schedule: "0 8 * * MON,THU",
		Days:     schedule.Days{Except: []string{"de"}, Instead: schedule.InsteadNext},
	}
	var pauses pause.Pauses
	for _, p := range []pause.Pause{
		{Name: "move", From: wire.Time(at("10 07:00")), Until: wire.Time(at("10 09:00")), Jobs: []string{"a"}},
		{Name: "other", Jobs: []string{"b"}},
		{Name: "rack", From: wire.Time(at("13 00:00")), Members: map[string]string{"rack": "1"}},
	} {
		plan, err := pause.Parse(p, config)
		if err != nil {
			t.Fatal(err)
		}
		pauses = append(pauses, plan)
	}
	skipped := func(reason execution.Reason, r *orrerypb.ExecutionRecord) *orrerypb.ExecutionRecord {
		r.State = uint32(execution.StateClosed)
		r.Outcome = uint32(execution.OutcomeSkipped)
		r.Reason = string(reason)
		r.ClosedNs = 1
		return r
	}
	ran := func(started string, r *orrerypb.ExecutionRecord) *orrerypb.ExecutionRecord {
		r.State = uint32(execution.StateClosed)
		r.Outcome = uint32(execution.OutcomeSucceeded)
		r.StartedNs = at(started)
		r.Slots = []*orrerypb.SlotRecord{
			{
				State:    r.State,
				Outcome:  r.Outcome,
				N:        1,
				Member:   "m",
				Attempts: []*orrerypb.AttemptRecord{{N: 1, AssignedNs: r.StartedNs}},
			},
		}
		return r
	}
	const (
		succeeded = "It succeeded on m with attempt 1 of 1. "
		covered   = " The pause move covers the job until 2027-05-10 09:00:00Z."
		ascension = "2027-05-06 (Ascension) is excluded by de; moved to 2027-05-07."
	)
	for name, c := range map[string]struct {
		now, next string // in May 2027
		due       string
		record    *orrerypb.ExecutionRecord
		want      string
	}{
		"a holiday": {
			now:  "08 12:00",
			next: "10 08:00",
			due:  "2027-05-06 08:00",
			want: "It was not due at 2027-05-06 08:00:00Z because " + ascension,
		},
		"asked on the holiday": {now: "06 12:00", next: "07 08:00",
			want: "It was due at 2027-05-03 08:00:00Z, but that execution is no longer in the history. It is not due today: " + ascension + "\nThe default is history: 100."},
		"will be paused": {
			now:  "08 12:00",
			next: "10 08:00",
			due:  "2027-05-10 08:00",
			want: "It is due at 2027-05-10 08:00:00Z, in 44h0m0s." + covered,
		},
		"is paused": {
			now:  "10 08:30",
			next: "10 08:00",
			want: "It was due at 2027-05-10 08:00:00Z, and has not run because the job is paused." + covered,
		},
		"moved": {
			record: ran("07 08:00", &orrerypb.ExecutionRecord{
				DueNs:     at("07 08:00"),
				CreatedNs: at("07 08:00"),
				Date:      date(7),
			}),
			want: succeeded + "It was due on that day instead of Thu (Ascension).",
		},
		"after a pause": {
			record: ran("10 09:00", &orrerypb.ExecutionRecord{
				DueNs:     at("10 08:00"),
				CreatedNs: at("10 09:00"),
				Cause:     uint32(execution.CauseCatchUp),
			}),
			want: succeeded + "It started 1h0m0s late: it waited 1h0m0s for the end of a pause." + covered,
		},
		"skipped by a pause": {
			record: skipped(execution.ReasonPaused, &orrerypb.ExecutionRecord{DueNs: at("10 08:00"), Pause: "move"}),
			want:   "It was skipped because it was due in the pause move." + covered,
		},
		"waits for a paused member": {now: "13 08:01", record: &orrerypb.ExecutionRecord{Ready: true},
			want: "It is waiting for a member: every matching member is paused or draining: m.\nm is in the pause rack until it is resumed."},
		"waits for jobs": {
			record: &orrerypb.ExecutionRecord{DueNs: at("03 08:00"), Date: date(3), WaitsFor: []string{"x", "y"}},
			want:   "It is waiting for x and y. No execution of x for 2027-05-03 has ended. No execution of y for 2027-05-03 has ended. To start it anyway: orrery execution release 0.",
		},
		"waited for jobs": {
			record: ran("03 08:20", &orrerypb.ExecutionRecord{
				DueNs:      at("03 08:00"),
				CreatedNs:  at("03 08:00"),
				ReleasedNs: at("03 08:15"),
			}),
			want: succeeded + "It started 20m0s late: it waited 15m0s for the jobs in wait_for and 5m0s for its turn or a free member.",
		},
		"waited in vain": {record: skipped(execution.ReasonUnmet, &orrerypb.ExecutionRecord{WaitsFor: []string{"x"}}),
			want: "It was skipped because it gave up waiting for x.\nThe default is start_deadline: 24h."},
		"replaced while waiting": {
			record: skipped(execution.ReasonReplaced, &orrerypb.ExecutionRecord{WaitsFor: []string{"x"}}),
			want:   "It was skipped because a newer execution replaced it while it waited for x.",
		},
		"for another date": {
			record: ran("04 12:00", &orrerypb.ExecutionRecord{CreatedNs: at("04 12:00"), Date: date(1)}),
			want:   succeeded + "It is the run for 2027-05-01.",
		},
		"backfilled": {
			record: ran("04 12:00", &orrerypb.ExecutionRecord{
				DueNs:     at("03 08:00"),
				CreatedNs: at("04 12:00"),
				Date:      date(3),
				Backfill:  9,
			}),
			want: succeeded + "It is the run for 2027-05-03 in backfill 9.",
		},
		"started by a file": {
			record: ran("04 12:00", &orrerypb.ExecutionRecord{
				DueNs:     at("04 11:50"),
				CreatedNs: at("04 12:00"),
				Booking:   job.FileKey(nil),
				Source:    "/in/a.csv",
				Prefers:   "ftp1",
			}),
			want: succeeded +
				"It started 10m0s late: it waited 10m0s as a booking. It was started by file /in/a.csv on ftp1.",
		},
		"started by a message": {record: ran("04 12:00", &orrerypb.ExecutionRecord{Booking: "0/17", Source: "orders"}),
			want: succeeded + "It was started by orders, with the booking key 0/17."},
		"results left out": {
			record: ran("04 12:00", &orrerypb.ExecutionRecord{
				Parents: []*orrerypb.Parent{{Job: "df", LeftOut: []string{"w1", "w2", "w3", "w4"}}},
			}),
			want: succeeded + "The results of df lack w1, w2, w3 and 1 more: they would exceed 4096 bytes.",
		},
		"waits for its own member": {
			record: &orrerypb.ExecutionRecord{
				State:   uint32(execution.StateBackoff),
				Members: []string{"w1"},
				Slots:   []*orrerypb.SlotRecord{{State: uint32(execution.StateBackoff), Member: "w1"}},
			},
			want: "It is waiting for w1, where it has to run.",
		},
		"waits in a backfill": {record: &orrerypb.ExecutionRecord{DueNs: at("03 08:00"), Date: date(3), Backfill: 9},
			want: "It is waiting for its turn: the job's other executions go first, and so do earlier executions of its backfill. It is the run for 2027-05-03 in backfill 9."},
	} {
		view := &orrerypb.JobView{
			Record: &orrerypb.JobRecord{Job: wire.FromJob(j), CreatedNs: at("01 00:00"), UpdatedNs: at("01 00:00")},
			State:  &orrerypb.JobState{},
		}
		cluster := Cluster{
			State:   oneJob{view},
			Config:  config,
			Pauses:  pauses,
			Members: []placement.Candidate{{Member: "m", Tags: map[string]string{"rack": "1"}}},
		}
		if c.now != "" {
			cluster.Now = wire.Time(at(c.now))
		}
		var why api.Why
		var err error
		if c.record != nil {
			why, err = cluster.Execution(c.record)
		} else {
			view.State.NextNs = at(c.next)
			why, err = cluster.Due("a", c.due)
		}
		if got := strings.Join(Lines(why), "\n"); err != nil || got != c.want {
			t.Errorf("%s: %v\n%s\nwant\n%s", name, err, got, c.want)
		}
	}
}
