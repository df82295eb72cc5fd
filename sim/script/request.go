package script

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/netsim"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

const (
	// Patience is how long the clients that set up the cluster and perform the steps keep trying. Any
	// election in a working cluster is over by then.
	Patience = 2 * time.Minute
	// MaxTries is how often other clients try before they give up, about as long as a person would.
	MaxTries = 4
)

// Put returns the request that writes a job.
func Put(j job.Job) *orrerypb.Request {
	return &orrerypb.Request{Body: &orrerypb.Request_PutJob{PutJob: &orrerypb.PutJobRequest{Job: wire.FromJob(j)}}}
}

// Configure returns the request that writes the settings of the cluster.
func Configure(c job.ClusterConfig) *orrerypb.Request {
	return &orrerypb.Request{
		Body: &orrerypb.Request_Config{Config: &orrerypb.SetClusterConfig{Config: wire.FromConfig(c)}},
	}
}

// Cancel returns the request that cancels an execution.
func Cancel(execution uint64) *orrerypb.Request {
	return &orrerypb.Request{Body: &orrerypb.Request_Cancel{Cancel: &orrerypb.CancelRequest{Execution: execution}}}
}

// Request is [RequestFrom] for steps that contain no times.
func Request(s scenario.Step) *orrerypb.Request { return RequestFrom(s, time.Time{}) }

// RequestFrom returns the request of a step. Its times count from start. It panics for steps that write a job, a file
// or a message, cancel an execution, save a snapshot, or need a [Lookup] or an [AdminRequest].
func RequestFrom(s scenario.Step, start time.Time) *orrerypb.Request {
	r := &orrerypb.Request{}
	switch s.Verb {
	case scenario.StepPutCalendar,
		scenario.StepDeleteCalendar,
		scenario.StepPutPause,
		scenario.StepDeletePause,
		scenario.StepResumePause,
		scenario.StepPutResource,
		scenario.StepDeleteResource,
		scenario.StepPutScope,
		scenario.StepDeleteScope:
		return writeNamed(s.Verb, s.Definition, start)
	case scenario.StepBackfill:
		b := s.Backfill
		r.Body = &orrerypb.Request_StartBackfill{StartBackfill: &orrerypb.StartBackfillRequest{
			Names:         b.Jobs,
			FromDate:      dateOf(b.From),
			ToDate:        dateOf(b.To),
			Parallel:      uint32(b.Parallel),
			LatestFirst:   b.LatestFirst,
			StopOnFailure: b.StopOnFailure,
			Values:        givenOf(s),
		}}
	case scenario.StepRun:
		r = run(s, start)
	case scenario.StepPing:
		r.Body = &orrerypb.Request_Ping{Ping: pingOf(s)}
	case scenario.StepCancelBooking:
		r.Body = &orrerypb.Request_CancelBooking{CancelBooking: &orrerypb.CancelBooking{Job: s.Job, Key: s.Key}}
	case scenario.StepReleaseHeld, scenario.StepDiscardHeld:
		settle := &orrerypb.SettleHeld{Job: s.Job, Key: s.Key, Run: s.Verb == scenario.StepReleaseHeld}
		r.Body = &orrerypb.Request_SettleHeld{SettleHeld: settle}
	case scenario.StepToggle:
		r.Body = &orrerypb.Request_Toggle{Toggle: &orrerypb.ToggleRequest{Name: s.Job, Flip: true}}
	case scenario.StepClear:
		r.Body = &orrerypb.Request_ClearHistory{ClearHistory: &orrerypb.ClearHistoryRequest{Name: s.Job}}
	case scenario.StepDismiss:
		r.Body = &orrerypb.Request_Dismiss{Dismiss: &orrerypb.Dismiss{Job: s.Job}}
	case scenario.StepDelete:
		r.Body = &orrerypb.Request_DeleteJob{DeleteJob: &orrerypb.JobRequest{Name: s.Job}}
	case scenario.StepPauseScheduler, scenario.StepResumeScheduler:
		r.Body = &orrerypb.Request_Pause{Pause: &orrerypb.PauseRequest{Paused: s.Verb == scenario.StepPauseScheduler}}
	default:
		panic("script: no such step: " + string(s.Verb))
	}
	return signed(r, s)
}

// signed names the person of a step as the author of its request.
func signed(r *orrerypb.Request, s scenario.Step) *orrerypb.Request {
	if s.By != "" {
		r.Author = &orrerypb.Author{Who: s.By, Admin: true}
	}
	return r
}

// Key returns the key of a client's nth request. The HTTP API writes definitions and cancels backfills in lists, and
// appends to the key which one a write is about; so does Key, so that the id of a request is the one in the log.
func Key(client string, n int, r *orrerypb.Request) string {
	if named := r.GetWriteNamed().GetNamed(); named != nil {
		return fmt.Sprintf("%s-%d/%s/%s", client, n, named.GetKind(), named.GetName())
	}
	if cancel := r.GetCancelBackfill(); cancel != nil {
		return fmt.Sprintf("%s-%d/%d", client, n, cancel.GetId())
	}
	return fmt.Sprintf("%s-%d", client, n)
}

// Visitor is a client with random requests, one at a time.
type Visitor struct {
	Chance *rand.Rand
	Group  scenario.Clients
	Jobs   *Jobs    // of the scenario
	Pool   []string // its own jobs, which it creates, changes and deletes
}

// PoolJob is the behavior of the jobs that random clients create.
var PoolJob = scenario.Job{
	Takes:  scenario.Range{Lo: 100 * time.Millisecond, Hi: 3 * time.Second},
	Fails:  50_000,
	Output: 40,
}

// Pause returns the random time until its next request, which follows from the rate.
func (v *Visitor) Pause() time.Duration {
	mean := v.Group.Rate.Per / time.Duration(v.Group.Rate.Count)
	return netsim.Between(v.Chance, mean/2, mean*3/2)
}

// Next returns the next request. To cancel the newest execution of a job, it returns a nil request and
// the job's name.
func (v *Visitor) Next() (r *orrerypb.Request, cancel string) {
	op := v.Group.Ops[v.below(len(v.Group.Ops))]
	if op == scenario.OpCancel {
		return nil, v.anyJob()
	}
	return v.request(op), ""
}

// request returns a random request. Requests that could harm the scenario's jobs go to the client's
// own jobs.
func (v *Visitor) request(op scenario.Op) *orrerypb.Request {
	own := v.Pool[v.below(len(v.Pool))]
	switch op {
	case scenario.OpPut, scenario.OpEdit:
		return Put(v.newJob(own))
	case scenario.OpGet:
		return &orrerypb.Request{
			Body: &orrerypb.Request_GetJob{
				GetJob: &orrerypb.GetJobRequest{Name: v.anyJob(), Consistent: v.below(2) == 0},
			},
		}
	case scenario.OpRun:
		return Request(scenario.Step{Verb: scenario.StepRun, Job: v.anyJob()})
	case scenario.OpToggle:
		return Request(scenario.Step{Verb: scenario.StepToggle, Job: own})
	case scenario.OpDelete:
		return Request(scenario.Step{Verb: scenario.StepDelete, Job: own})
	case scenario.OpList:
		return &orrerypb.Request{
			Body: &orrerypb.Request_ListJobs{
				ListJobs: &orrerypb.ListJobsRequest{Limit: 10, Consistent: v.below(2) == 0},
			},
		}
	case scenario.OpClear:
		return Request(scenario.Step{Verb: scenario.StepClear, Job: v.anyJob()})
	case scenario.OpPause:
		return &orrerypb.Request{Body: &orrerypb.Request_Pause{Pause: &orrerypb.PauseRequest{Paused: v.below(2) == 0}}}
	}
	panic("script: no such request: " + string(op))
}

func (v *Visitor) newJob(name string) job.Job {
	every := []string{"@every 3s", "@every 7s", "*/5 * * * * *", "0 * * * * *", "@manually"}
	return job.Job{
		Name: name, Schedule: every[v.below(len(every))], Executor: "shell",
		ExecutorConfig: map[string]string{"command": name},
		Overlap:        job.Overlap(v.below(4)),
		Retry:          job.Retry{Max: v.below(3), Backoff: job.Backoff{Initial: time.Second}},
		Notify:         job.Notify{After: job.Webhook{URL: "http://receivers.test/" + name}},
	}
}

func (v *Visitor) anyJob() string {
	names := slices.Concat(v.Jobs.Names, v.Pool)
	return names[v.below(len(names))]
}

func (v *Visitor) below(n int) int { return int(netsim.Below(v.Chance, uint64(n))) }

// run returns the request for a manual run or a booking.
func run(s scenario.Step, start time.Time) *orrerypb.Request {
	switch {
	case s.Key != "" || s.Due > 0:
		book := &orrerypb.BookRequest{
			Name:   s.Job,
			Key:    s.Key,
			AtNs:   wire.Nanos(timeOf(s.Due, start)),
			Values: givenOf(s),
		}
		return &orrerypb.Request{Body: &orrerypb.Request_Book{Book: book}}
	case len(s.Items) > 0:
		some := &orrerypb.RunRequest{Name: s.Job, Date: dateOf(s.Date), Values: givenOf(s), Items: s.Items}
		return &orrerypb.Request{Body: &orrerypb.Request_RunItems{RunItems: some}}
	case s.Date != "" || len(s.Values) > 0:
		return &orrerypb.Request{
			Body: &orrerypb.Request_RunForDate{
				RunForDate: &orrerypb.RunRequest{Name: s.Job, Date: dateOf(s.Date), Values: givenOf(s)},
			},
		}
	}
	return &orrerypb.Request{Body: &orrerypb.Request_Run{Run: &orrerypb.RunRequest{Name: s.Job}}}
}

func pingOf(s scenario.Step) *orrerypb.PingRequest {
	p := &orrerypb.PingRequest{
		Name:   s.Job,
		RunId:  s.Key,
		From:   "outside",
		Signal: &orrerypb.PingRequest_ExitCode{ExitCode: uint32(s.Exit)},
	}
	if s.Start {
		p.Signal = &orrerypb.PingRequest_Start{Start: true}
	} else if s.Log {
		p.Signal = &orrerypb.PingRequest_Log{Log: true}
	}
	return p
}
