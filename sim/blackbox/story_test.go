package blackbox

import (
	"time"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/sim/promise"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

const s = time.Second

// story is what somebody saw in ten minutes of a cluster.
type story struct{ *promise.History }

// begin writes the jobs of a scenario after two seconds. They are due at intervals, or never.
func begin(text *scenario.Scenario) *story {
	h := &promise.History{Start: text.Starts, End: 600 * s, Healed: 600 * s}
	for _, name := range text.Members.Names() {
		m := promise.Member{Name: name, Server: true, Tags: map[string]string{}}
		for _, t := range text.Tags {
			if t.Member == name {
				m.Tags[t.Key] = t.Value
			}
		}
		h.Members = append(h.Members, m)
	}
	for i, j := range text.Jobs {
		put := &orrerypb.PutJob{Job: &orrerypb.Job{Name: j.Name}}
		if j.Schedule.Every > 0 {
			put.Job.Schedule = "@every " + j.Schedule.Every.String()
		}
		command := &orrerypb.Command{
			RequestId: j.Name,
			AtNs:      h.Start.Add(2 * s).UnixNano(),
			Body:      &orrerypb.Command_PutJob{PutJob: put},
		}
		h.Commits = append(h.Commits, promise.Commit{
			At:      2 * s,
			Entry:   &orrerypb.Entry{Commands: []*orrerypb.Command{command}},
			Answers: []*orrerypb.Answer{{Uid: uint64(i + 1), Changed: true}},
		})
	}
	return &story{h}
}

// ran adds the first attempt of an execution, which succeeds.
func (t *story) ran(job, member string, due, started, takes time.Duration) *promise.Process {
	p := promise.Process{
		Job:     job,
		Member:  member,
		Due:     due,
		Started: started,
		Ended:   started + takes,
		Result:  execution.Result{Succeeded: true},
	}
	p.Attempt = execution.AttemptID{Execution: execution.ID(len(t.Processes) + 1), N: 1}
	t.Processes = append(t.Processes, p)
	return &t.Processes[len(t.Processes)-1]
}

// minutely runs a job as it is due each minute, but not from one time to another.
func (t *story) minutely(job, member string, takes, from, to time.Duration) {
	for due := 62 * s; due < t.End; due += 60 * s {
		if due < from || due >= to {
			t.ran(job, member, due, due+s/10, takes)
		}
	}
}
