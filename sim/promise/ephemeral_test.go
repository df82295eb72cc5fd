package promise

import (
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// listJobs makes a client list all jobs.
func (m *model) listJobs() {
	r := &orrerypb.Request{Body: &orrerypb.Request_ListJobs{ListJobs: &orrerypb.ListJobsRequest{}}}
	m.Requests = append(m.Requests, Request{
		Client:   "c2",
		Member:   "m1",
		Request:  r,
		Sent:     m.now,
		Answered: m.now,
		Tries:    1,
		Response: m.state.Answer(r),
	})
}

// once is an ephemeral job.
var once = job.Job{Name: "once", Schedule: "@every 6s", Executor: "shell", Ephemeral: true}

func TestAnEphemeralJobIsDecidedUntilItSucceeds(t *testing.T) {
	history := func(change func(m *model)) func(*model) {
		return func(m *model) {
			m.put(once)
			m.put(backup)
			change(m)
			m.heal()
		}
	}
	child := job.Job{Name: "child", Needs: []job.Need{{Job: "once"}}, Executor: "shell"}
	for _, promise := range []string{"revision-atomic", "every-due-decided-once", "calendar", "nothing-forged"} {
		t.Run(promise, func(t *testing.T) {
			runCases(t, promise, map[string]testCase{
				"it goes":                           {setup: history(func(*model) {})},
				"it stays for a child, and is over": {setup: history(func(m *model) { m.put(child) })},
				"and stays so when it is written as it was": {setup: history(func(m *model) {
					m.with(child, 20*time.Second)
					m.put(once)
				})},
				"and is due again with another schedule": {setup: history(func(m *model) {
					m.with(child, 20*time.Second)
					other := once
					other.Schedule = "@every 7s"
					m.put(other)
				})},
			})
		})
	}
	runCases(t, "chain-once", map[string]testCase{
		"its child runs": {setup: history(func(m *model) { m.put(child) })},
	})
	runCases(t, "revision-atomic", map[string]testCase{
		"it keeps running": {setup: history(func(m *model) { m.state.Mutate("ephemeral-goes-on") }),
			violation: "once is ephemeral and was decided at 00:00:12; it had succeeded at 00:00:07.020"},
	})
	runCases(t, "no-overlap", map[string]testCase{
		"two runs at once": {setup: history(func(m *model) {
			m.state.Mutate("no-overlap-check")
			m.plan = func(string, *orrerypb.AttemptRef) plan { return plan{takes: 20 * time.Second, exit: 1} }
		}), violation: "its overlap policy was skip"},
	})
}

func TestJobsAreDeletedOnlyOnRequest(t *testing.T) {
	expired := func(change func(m *model)) func(*model) {
		return func(m *model) {
			change(m)
			m.with(job.Job{
				Name:      "past",
				Schedule:  "@every 5s",
				Executor:  "shell",
				ExpiresAt: epoch.Add(12 * time.Second),
			}, time.Minute)
			if forget := m.state.Retention(m.clock()); forget != nil {
				m.propose(&orrerypb.Command{Body: &orrerypb.Command_Forget{Forget: forget}})
			}
		}
	}
	runCases(t, "nothing-forged", map[string]testCase{
		"past its end it stays": {setup: expired(func(*model) {})},
		"a client deletes it": {
			setup: expired(func(m *model) { m.after(30*time.Second, func() { m.drop("past") }) }),
		},
		"it is deleted unasked": {
			setup: func(m *model) {
				expired(func(*model) {})(m)
				last := &m.Commits[len(m.Commits)-1]
				last.Events = append(last.Events, &orrerypb.Event{Kind: store.EventJobDeleted, Job: "past", Uid: 1})
			},
			violation: "but no client asked for it",
		},
	})
}

func TestReportedHistoriesMatchTheLog(t *testing.T) {
	long := job.Job{Name: "long", Schedule: "@every 1s", Executor: "shell", Overlap: job.OverlapSkip, History: 2}
	history := func(change func(m *model)) func(*model) {
		return func(m *model) {
			m.plan = func(_ string, a *orrerypb.AttemptRef) plan {
				return plan{takes: 9 * time.Second, exit: int(a.GetExecution() & 1)} // the first fails
			}
			change(m)
			m.with(long, 12*time.Second)
			m.plan = func(string, *orrerypb.AttemptRef) plan { return plan{takes: 3 * time.Second} }
			for range 10 {
				m.until(m.now + 5*time.Second)
				m.listJobs()
			}
		}
	}
	say := func(change func(s *orrerypb.JobState)) func(*model) {
		return func(m *model) {
			history(func(*model) {})(m)
			change(m.Requests[len(m.Requests)-1].Response.GetJobs()[0].GetState())
		}
	}
	runCases(t, "counted", map[string]testCase{
		"runs, skips and the failure": {setup: history(func(*model) {}), checks: 10},
		"skips push runs out": {
			setup:     history(func(m *model) { m.state.Mutate("skips-push-runs") }),
			violation: "c2 read at 00:00:32 that long has 0 runs in its history; ",
		},
		"successes push the failure": {
			setup:     history(func(m *model) { m.state.Mutate("successes-push-failure") }),
			violation: "that long failed last in execution 0; it was 1",
		},
		"another number of skips": {
			setup:     say(func(s *orrerypb.JobState) { s.SkipCount++ }),
			violation: "that long was skipped ",
		},
		"after the history is cleared": {setup: func(m *model) {
			history(func(*model) {})(m)
			m.propose(&orrerypb.Command{
				Body: &orrerypb.Command_ClearHistory{ClearHistory: &orrerypb.ClearHistory{Job: "long"}},
			})
			m.listJobs()
		}, checks: 11},
	})
}

func TestAPauseOfWritesHolds(t *testing.T) {
	paused := func(change func(m *model)) func(*model) {
		return func(m *model) {
			m.put(backup)
			m.ask(&orrerypb.Request{
				Body: &orrerypb.Request_Pause{Pause: &orrerypb.PauseRequest{Paused: true, Writes: true}},
			},
				&orrerypb.Command_SetPaused{SetPaused: &orrerypb.SetPaused{Paused: true, Writes: true}})
			change(m)
			m.until(10 * time.Second)
			m.put(once)
		}
	}
	runCases(t, "acked-is-durable", map[string]testCase{
		"writes are refused": {setup: paused(func(*model) {}), checks: 3},
		"a job is written anyway": {setup: paused(func(m *model) { m.state.Mutate("ignore-writes-paused") }),
			violation: "once was written at 00:00:10; writes of jobs were paused at 00:00:00"},
	})
}
