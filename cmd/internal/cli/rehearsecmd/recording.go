package rehearsecmd

import (
	"fmt"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/recording"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/rehearse"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// readRecording returns the runs in a file from `orrery recording save`, and the time at which the recording starts.
// The file can hold the recordings of several servers. All servers apply the same log, so only the recording that
// starts first is replayed.
func readRecording(file string) (h rehearse.History, start time.Time, err error) {
	parts, err := recording.Load([]string{file})
	if err != nil {
		return h, start, err
	}
	server := ""
	for _, p := range parts {
		if p.Header.Server && p.Complete && (server == "" || p.Header.At.Before(start)) {
			server, start = p.Header.Member, p.Header.At
		}
	}
	if server == "" {
		return h, start, check.Invalidf("%s: expected the recording of a server", file)
	}
	r := recordedRuns{open: map[uint64]*recordedRun{}, seen: map[uint64]bool{}}
	for _, life := range recording.Lives(parts) {
		if life.Member != server {
			continue
		}
		_, err := life.Replay(recording.Options{Each: func(s recording.Step) bool {
			for _, emitted := range s.Events {
				if e, is := emitted.(*orrerypb.Event); is && s.Actor == actors.StoreName {
					r.add(e)
				}
			}
			return true
		}})
		if err != nil && err != recording.ErrNoCheckpoint {
			return h, start, fmt.Errorf("%s: %w", file, err)
		}
	}
	return r.history(), start, nil
}

// recordedRuns collects executions from the events of a server. Events may repeat after a restart.
type recordedRuns struct {
	rehearse.History
	open map[uint64]*recordedRun
	seen map[uint64]bool
}

type recordedRun struct {
	rehearse.Past
	assigned map[uint32]time.Time // for each part of the execution, when its latest attempt was assigned
}

func (r *recordedRuns) add(e *orrerypb.Event) {
	id, at := e.GetExecution(), wire.Time(e.GetAtNs())
	run := r.open[id]
	switch e.GetKind() {
	case store.EventExecutionCreated:
		if !r.seen[id] {
			r.seen[id] = true
			r.open[id] = &recordedRun{
				Past:     rehearse.Past{Job: e.GetJob(), Due: wire.Time(e.GetDueNs())},
				assigned: map[uint32]time.Time{},
			}
			if execution.CauseKind(e.GetCause()) == execution.CauseBackfill {
				r.open[id].Due = time.Time{}
			}
		}
	case store.EventAttemptAssigned:
		if run != nil {
			run.assigned[e.GetAttempt().GetSlot()] = at
			if run.Started.IsZero() {
				run.Started = at
			}
		}
	case store.EventAttemptEnded:
		outcome := execution.Outcome(e.GetOutcome())
		if run != nil && (outcome == execution.OutcomeSucceeded || outcome == execution.OutcomeFailed) {
			r.Ran(e.GetUid(), at, at.Sub(run.assigned[e.GetAttempt().GetSlot()]), outcome == execution.OutcomeFailed)
		}
	case store.EventAttemptWithdrawn:
		if run != nil && e.GetAttempt().GetN() == 1 {
			run.Started = time.Time{}
		}
	case store.EventSkipped, store.EventExecutionClosed:
		if run == nil && e.GetSkippedToNs() != 0 && !r.seen[id] { // one event for a whole span of skipped due times
			r.seen[id] = true
			run = &recordedRun{
				Past: rehearse.Past{Job: e.GetJob(), Due: wire.Time(e.GetDueNs()), To: wire.Time(e.GetSkippedToNs())},
			}
		}
		if run != nil {
			run.Reason = execution.Reason(e.GetReason())
			r.end(run)
		}
		delete(r.open, id)
	}
}

// end adds a run to the history. It ignores runs without a due time, such as backfills.
func (r *recordedRuns) end(run *recordedRun) {
	if !run.Due.IsZero() {
		r.Past = append(r.Past, run.Past)
	}
}

func (r *recordedRuns) history() rehearse.History {
	for _, run := range r.open {
		if !run.Started.IsZero() {
			r.end(run)
		}
	}
	return r.History
}
