package promise

import (
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func TestNothingForged(t *testing.T) {
	const s = time.Second
	history := func(change func(m *model)) func(*model) {
		return func(m *model) {
			m.with(backup, 15*s)
			m.run("backup")
			m.toggle("backup", false)
			m.pause(true)
			m.pause(false)
			m.until(25 * s)
			change(m)
		}
	}
	// asked changes the command that came of the n-th request.
	asked := func(n int, change func(c *orrerypb.Command)) func(*model) {
		return history(func(m *model) {
			for _, c := range m.Commits {
				for _, command := range c.Entry.GetCommands() {
					if command.GetRequestId() == m.Requests[n].Request.GetRequestId() {
						change(command)
					}
				}
			}
		})
	}
	finish := func(change func(m *model, item *orrerypb.FinishItem)) func(*model) {
		return history(func(m *model) {
			for _, c := range m.Commits {
				for _, command := range c.Entry.GetCommands() {
					for _, item := range command.GetFinish().GetItems() {
						change(m, item)
					}
				}
			}
		})
	}
	// sent replaces a client's command by one that a real agent sends.
	sent := func(member string, body any) func(*model) {
		return func(m *model) {
			m.API = true
			asked(2, func(c *orrerypb.Command) {
				c.RequestId = member + "/1/1"
				c.Body = command(body).Body
			})(m)
		}
	}
	// retried makes a client ask for a retry of execution 1, which arrives in the log as got.
	retried := func(viaAPI bool, got *orrerypb.Repair) func(*model) {
		return func(m *model) {
			m.API = viaAPI
			asked(2, func(c *orrerypb.Command) { c.Body = &orrerypb.Command_Repair{Repair: got} })(m)
			m.Requests[2].Request.Body = &orrerypb.Request_Repair{Repair: &orrerypb.Repair{Execution: 1}}
		}
	}
	told := &orrerypb.Command_RecordTold{RecordTold: &orrerypb.RecordTold{Receiver: "pager"}}
	problem := func(p *orrerypb.AcknowledgeProblem) any {
		return &orrerypb.Command_AcknowledgeProblem{AcknowledgeProblem: p}
	}
	runCases(t, "nothing-forged", map[string]testCase{
		"a server stores what it has sent": {setup: sent("m1", told)},
		"a worker does":                    {setup: sent("m4", told), violation: "which no client sent"},
		"a server stores the end of a problem": {
			setup: sent("m1", problem(&orrerypb.AcknowledgeProblem{Ended: []string{"member:m2"}})),
		},
		"a server acknowledges a problem": {
			setup: sent("m1", problem(&orrerypb.AcknowledgeProblem{Id: "member:m2"})), violation: "which no client sent",
		},
		"the API adds its intent to a retry": {setup: retried(true, &orrerypb.Repair{Execution: 1, Intent: intentAgain})},
		"a retry has an intent without the API": {
			setup: retried(false, &orrerypb.Repair{Execution: 1, Intent: intentAgain}), violation: "with other content",
		},
		"the API confirms a retry by itself": {
			setup:     retried(true, &orrerypb.Repair{Execution: 1, Intent: intentAgain, Confirmed: true}),
			violation: "with other content",
		},
		"all that was asked for": {setup: history(func(*model) {}), checks: 7},
		"corrupted frames are rejected": {setup: history(func(m *model) {
			m.Forged = []Forgery{{At: s, From: "m1", To: "m2", What: "Heartbeat", Kind: "corrupt"}}
		}), checks: 8},
		"one is accepted": {setup: history(func(m *model) {
			m.Forged = []Forgery{{At: s, From: "m1", To: "m2", What: "RunAttempt", Kind: "foreign", Accepted: true}}
		}), violation: "m2 accepted a foreign RunAttempt from m1 at 00:00:01"},
		"no client sent it": {
			setup:     asked(1, func(c *orrerypb.Command) { c.RequestId = "c9-1" }),
			violation: "holds request c9-1, which no client sent",
		},
		"another job was written": {
			setup:     asked(0, func(c *orrerypb.Command) { c.GetPutJob().Job.Schedule = "@every 1s" }),
			violation: "request c1-1 was committed at 00:00:00 with other content than c1 requested (put backup)",
		},
		"another job was run": {
			setup:     asked(1, func(c *orrerypb.Command) { c.GetTrigger().GetManual().Job = "other" }),
			violation: "with other content than c1 requested (run backup)",
		},
		"toggled the wrong way": {setup: asked(2, func(c *orrerypb.Command) { c.GetSetEnabled().Enabled = true }),
			violation: "with other content than c1 requested (toggle backup)"},
		"a pause that was not requested": {
			setup:     asked(3, func(c *orrerypb.Command) { c.RequestId = "" }),
			violation: "holds a pause of the scheduler that no client asked for",
		},
		"a run that was not requested": {
			setup:     asked(1, func(c *orrerypb.Command) { c.RequestId = "" }),
			violation: "holds a run of backup that no client asked for",
		},
		"issued at another time": {setup: history(func(m *model) { m.Requests[1].Request.IssuedNs = at(s) }),
			violation: "with the issue time 00:00:15 instead of 00:00:01"},
		"done before it was asked": {
			setup:     history(func(m *model) { m.Requests[1].Sent = 16 * s }),
			violation: "was committed at 00:00:15, before c1 sent it at 00:00:16",
		},
		"a read that writes": {setup: history(func(m *model) {
			m.Requests[1].Request.Body = &orrerypb.Request_GetJob{GetJob: &orrerypb.GetJobRequest{Name: "backup"}}
		}), violation: "with other content than c1 requested (read)"},
		"a put that runs the job": {setup: history(func(m *model) {
			m.Requests[0].Request.GetPutJob().RunOnCreate = true
			c := command(&orrerypb.Command_Trigger{
				Trigger: &orrerypb.Trigger{Cause: &orrerypb.Trigger_Manual{Manual: &orrerypb.Manual{Job: "backup"}}},
			})
			c.RequestId = "c1-1/run"
			m.propose(c)
		})},
		"a put that asked for no run": {setup: history(func(m *model) {
			c := command(&orrerypb.Command_Trigger{
				Trigger: &orrerypb.Trigger{Cause: &orrerypb.Trigger_Manual{Manual: &orrerypb.Manual{Job: "backup"}}},
			})
			c.RequestId = "c1-1/run"
			m.propose(c)
		}), violation: "request c1-1/run was committed"},
		"a result of an unassigned attempt": {setup: finish(func(_ *model, item *orrerypb.FinishItem) {
			item.Attempt = proto.CloneOf(item.GetAttempt())
			item.Attempt.Fence += 100
		}), violation: "which was never assigned"},
		"a success without a process": {setup: finish(func(m *model, _ *orrerypb.FinishItem) { m.Processes = nil }),
			violation: "reports the success of attempt 1.0.1 of backup, but it never had a process"},
		"a process of another job": {
			setup:     history(func(m *model) { m.Processes[0].Job = "other" }),
			violation: "a process of other (job 1) was started on m1 at 00:00:10.010 as attempt",
		},
		"deadlines are the cluster's own": {setup: func(m *model) {
			j := backup
			j.Deadline = 2 * s
			m.plan = func(string, *orrerypb.AttemptRef) plan { return plan{takes: 5 * s} }
			m.with(j, 30*s)
		}},
		"backfills and cancels": {setup: func(m *model) {
			m.with(job.Job{Name: "a", Schedule: "@every 10s", Executor: "shell"}, 30*s)
			fill := &orrerypb.Backfill{Job: "a", DueNs: []int64{at(10 * s), at(20 * s)}}
			m.ask(&orrerypb.Request{
				Body: &orrerypb.Request_Backfill{
					Backfill: &orrerypb.BackfillRequest{Name: "a", FromNs: at(10 * s), ToNs: at(20 * s)},
				},
			},
				&orrerypb.Command_Trigger{
					Trigger: &orrerypb.Trigger{Cause: &orrerypb.Trigger_Backfill{Backfill: fill}},
				})
			m.cancel(4)
		}, checks: 3},
		"a backfill of more": {setup: func(m *model) {
			m.with(job.Job{Name: "a", Schedule: "@every 10s", Executor: "shell"}, 30*s)
			fill := &orrerypb.Backfill{Job: "a", DueNs: []int64{at(10 * s), at(20 * s)}}
			m.ask(&orrerypb.Request{
				Body: &orrerypb.Request_Backfill{
					Backfill: &orrerypb.BackfillRequest{Name: "a", FromNs: at(10 * s), ToNs: at(19 * s)},
				},
			},
				&orrerypb.Command_Trigger{
					Trigger: &orrerypb.Trigger{Cause: &orrerypb.Trigger_Backfill{Backfill: fill}},
				})
		}, violation: "with other content than c1 requested (backfill a)"},
	})
}
