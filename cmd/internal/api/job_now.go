package api

import (
	"cmp"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
	"github.com/orrery-scheduler/orrery/internal/option"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// JobNow is the current and recent activity of a job. Its fields are only returned on request.
type JobNow struct {
	Recent  []Run  `json:"recent" doc:"latest executions, newest first"`
	Running uint64 `json:"running" doc:"number of executions that have started and not ended"`
	Waiting uint64 `json:"waiting" doc:"number of executions that have not started"`
	Command string `json:"command" doc:"what the job runs, in one line, without possible secrets"`

	ScheduleBrief string `json:"schedule_brief" doc:"schedule_text without the cluster's zone at its end"`

	Failing *Streak `json:"failing,omitempty" doc:"absent or null unless the last execution failed or was lost"`

	Attention []Attention `json:"attention,omitempty" doc:"why the job needs attention, most urgent first, including what has been acknowledged"`
}

// Streak is a job's current series of failed or lost runs.
type Streak struct {
	Since    time.Time `json:"since" doc:"when the first failed execution of the streak ended"`
	Failures uint64    `json:"failures" doc:"number of failed or lost executions in a row"`
	Cut      bool      `json:"cut,omitempty" doc:"the streak may be longer: after a restart, a server only knows the executions in the job's history"`
}

// FromStreak converts a streak to its JSON form; nil stays nil.
func FromStreak(s *orrerypb.Streak) *Streak {
	if s == nil {
		return nil
	}
	return &Streak{Since: wire.Time(s.GetSinceNs()), Failures: s.GetFailures(), Cut: s.GetCut()}
}

// Run is a short form of an execution.
type Run struct {
	ID     string    `json:"id"`
	State  string    `json:"state" enum:"running,backoff,cancelling,succeeded,failed,lost,cancelled"`
	Reason string    `json:"reason,omitempty" doc:"reason for the outcome"`
	At     time.Time `json:"at" doc:"when it ended or, while it runs, when it started"`
	Took   float64   `json:"took" doc:"duration in seconds; 0 if it has not ended or never started"`
}

// NowOf combines the definition of a job with its runs.
func NowOf(v *orrerypb.JobView, runs *orrerypb.JobRuns) JobNow {
	return JobNow{
		Recent: FromRuns(runs.GetRuns()), Running: runs.GetRunning(), Waiting: runs.GetWaiting(),
		Command: commandLine(v.GetRecord().GetJob()), Failing: FromStreak(runs.GetStreak()),
	}
}

// FromRuns converts runs to their JSON form.
func FromRuns(runs []*orrerypb.Run) []Run {
	all := make([]Run, len(runs))
	for i, r := range runs {
		all[i] = Run{
			ID: FormatID(r.GetId()), Reason: r.GetReason(), At: wire.Time(r.GetStartedNs()),
			State: StateOf(&orrerypb.ExecutionRecord{State: r.GetState(), Outcome: r.GetOutcome()}),
		}
		if r.GetClosedNs() != 0 {
			all[i].At = wire.Time(r.GetClosedNs())
		}
		if r.GetStartedNs() != 0 {
			all[i].Took = max(
				0,
				time.Duration(cmp.Or(r.GetTookNs(), r.GetClosedNs()-r.GetStartedNs())).Round(time.Millisecond).
					Seconds(),
			)
		}
	}
	return all
}

// maxCommandBytes is the maximum length of a command line in lists, in bytes.
const maxCommandBytes = 300

func commandLine(j *orrerypb.Job) string {
	options := option.Redact(j.GetExecutorConfig())
	line := option.CommandLine(j.GetExecutor(), func(name string) string { return options[name] })
	return text.Shorten(strings.Join(strings.Fields(line), " "), maxCommandBytes)
}

// WithCommandOf returns n with the command of j, which may be redacted.
func (n JobNow) WithCommandOf(j Job) JobNow {
	n.Command = commandLine(&orrerypb.Job{Executor: j.Executor, ExecutorConfig: j.ExecutorConfig})
	return n
}
