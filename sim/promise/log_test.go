package promise

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// chained are a parent and jobs that run after it.
func chained(change func(*model)) func(*model) {
	return func(m *model) {
		m.put(job.Job{Name: "parent", Schedule: "@every 20s", Executor: "shell"})
		m.put(job.Job{Name: "left", Needs: []job.Need{{Job: "parent"}}, Executor: "shell"})
		m.put(job.Job{
			Name:     "right",
			Needs:    []job.Need{{Job: "parent", On: job.NeedAlways}},
			Executor: "shell",
		})
		m.put(job.Job{
			Name:     "alarm",
			Needs:    []job.Need{{Job: "parent", On: job.NeedFailure}},
			Executor: "shell",
		})
		m.put(job.Job{Name: "both", Needs: []job.Need{{Job: "left"}, {Job: "right"}}, Executor: "shell"})
		m.put(job.Job{
			Name:     "either",
			Needs:    []job.Need{{Job: "left"}, {Job: "alarm"}},
			Join:     job.JoinAny,
			Executor: "shell",
		})
		m.until(30 * time.Second)
		if change != nil {
			change(m)
		}
		m.heal()
	}
}

func TestChainOnce(t *testing.T) {
	after := func(f func(*model)) func(*model) {
		return func(m *model) { chained(nil)(m); f(m) }
	}
	of := func(job string) func(*orrerypb.Event) bool {
		return func(e *orrerypb.Event) bool { return e.GetJob() == job }
	}
	runCases(t, "chain-once", map[string]testCase{
		"children and joins": {setup: chained(nil), checks: 20},
		"a parent that fails": {setup: func(m *model) {
			m.plan = fails
			chained(nil)(m)
		}, checks: 10},
		"a child was disabled": {
			setup:  chained(func(m *model) { m.toggle("alarm", false); m.toggle("left", false) }),
			checks: 10,
		},
		"a child was deleted": {
			setup:  chained(func(m *model) { m.drop("both"); m.drop("either"); m.drop("left") }),
			checks: 6,
		},
		"nothing was decided": {
			setup:     chained(func(m *model) { m.deafRows = true }),
			violation: "execution 6 of parent ended at 00:00:41.020, but nothing was decided for left; the run ended at 00:01:45",
		},
		"nothing was put in the outbox": {
			setup:     func(m *model) { m.state.Mutate("forget-outbox"); chained(nil)(m) },
			violation: "but nothing was decided for right",
		},
		"decided again and again": {setup: func(m *model) {
			m.state.Mutate("keep-outbox-row")
			m.put(job.Job{Name: "parent", Schedule: "@every 1h", Executor: "shell"})
			m.put(job.Job{Name: "left", Needs: []job.Need{{Job: "parent"}}, Executor: "shell"})
			m.run("parent")
			m.until(3 * time.Second)
		}, violation: "execution 3 of left was created at 00:00:01.020 to run after execution 1, as execution 2 was before"},
		"a join was not decided": {
			setup:     after(func(m *model) { m.events(dropped(store.EventOutboxSettled, of("both"))) }),
			violation: "execution 1 of left ended at",
		},
		"decided for one that does not qualify": {setup: after(func(m *model) {
			m.events(changed(store.EventOutboxSettled, func(e *orrerypb.Event) {
				if e.GetJob() == "left" {
					e.Parent = 99
				}
			}))
		}), violation: "to run after execution 99, which does not qualify"},
		"the child was first": {setup: after(func(m *model) {
			m.process(1, 0, 1).Ended = 22 * time.Second
		}), violation: "ran on m1 at 00:00:21.030, before the end of execution 1 of parent, which ran on m1 from 00:00:20.010 to 00:00:22"},
		"the parent was lost before, and may still run": {setup: func(m *model) {
			m.plan = func(job string, _ *orrerypb.AttemptRef) plan {
				if job == "parent" {
					return plan{takes: 30 * time.Second, lost: 2 * time.Second, kept: true}
				}
				return plan{takes: time.Second}
			}
			chained(nil)(m)
		}},
		"an enabled child was skipped as disabled": {setup: after(func(m *model) {
			m.events(func(_ *Commit, e *orrerypb.Event) []*orrerypb.Event {
				if e.GetKind() == store.EventExecutionCreated && e.GetJob() == "left" {
					return []*orrerypb.Event{
						{
							Kind:      store.EventSkipped,
							Execution: e.Execution,
							Uid:       e.Uid,
							Job:       e.Job,
							Outcome:   uint32(execution.OutcomeSkipped),
							Reason:    "disabled",
						},
					}
				}
				return []*orrerypb.Event{e}
			})
		}), violation: "because the job was disabled, but it was not"},
		"other jobs are not checked": {
			setup:  chained(func(m *model) { m.deafRows = true }),
			params: Params{Jobs: []string{"alarm", "both"}},
		},
		"a decision at the very end may be pending": {setup: func(m *model) {
			chained(nil)(m)
			m.deafRows = true
			m.until(m.now + 10*time.Second)
		}},
	})
}

func TestAckedIsDurable(t *testing.T) {
	reported := func(f func(m *model, r *Request)) func(*model) {
		return func(m *model) {
			m.with(backup, 3*time.Second)
			m.run("backup")
			m.until(5 * time.Second)
			f(m, &m.Requests[1])
		}
	}
	answer := func(a *orrerypb.Answer) func(*model) {
		return reported(func(m *model, r *Request) { r.Response = &orrerypb.Response{Answer: a} })
	}
	again := func(m *model, r *Request) {
		c := command(&orrerypb.Command_Trigger{
			Trigger: &orrerypb.Trigger{Cause: &orrerypb.Trigger_Manual{Manual: &orrerypb.Manual{Job: "backup"}}},
		})
		c.RequestId = r.Request.GetRequestId()
		m.propose(c)
	}
	cancelsWithoutAWrite := func(id uint64, answered time.Duration) func(*model) {
		return reported(func(m *model, r *Request) {
			ended := &orrerypb.Event{Kind: store.EventBackfillEnded, Backfill: 7}
			m.Commits[1].Events = append(m.Commits[1].Events, ended)
			r.Request = &orrerypb.Request{
				RequestId: "c1-9",
				Body:      &orrerypb.Request_CancelBackfill{CancelBackfill: &orrerypb.CancelBackfill{Id: id}},
			}
			r.Response = &orrerypb.Response{Answer: &orrerypb.Answer{Changed: true}}
			r.Answered = answered
		})
	}
	runCases(t, "acked-is-durable", map[string]testCase{
		"a backfill had ended before its cancel": {setup: cancelsWithoutAWrite(7, 4*time.Second), checks: 2},
		"it ended afterwards":                    {setup: cancelsWithoutAWrite(7, 2*time.Second), violation: "never committed"},
		"another one had ended":                  {setup: cancelsWithoutAWrite(8, 4*time.Second), violation: "never committed"},

		"a confirmed write is committed": {setup: reported(func(*model, *Request) {}), checks: 2},
		"all that clients do": {setup: func(m *model) {
			m.put(backup)
			m.toggle("backup", false)
			m.toggle("backup", false)
			m.pause(true)
			m.pause(true)
			m.cancel(uint64(m.run("backup").GetExecution()))
			m.cancel(7)
			m.drop("backup")
			m.drop("backup")
			m.put(backup)
		}, checks: 10},
		"a retry is answered as before": {setup: reported(again), checks: 2},
		"asked twice in one entry": {setup: func(m *model) {
			m.put(backup)
			var both []*orrerypb.Command
			for range 2 {
				c := command(&orrerypb.Command_Trigger{
					Trigger: &orrerypb.Trigger{
						Cause: &orrerypb.Trigger_Manual{Manual: &orrerypb.Manual{Job: "backup"}},
					},
				})
				c.RequestId = "c1-2"
				c.IssuedNs = at(0)
				both = append(both, c)
			}
			answer := m.propose(both...)
			m.Requests = append(m.Requests, Request{
				Client: "c1", Tries: 2, Answered: time.Second, Response: &orrerypb.Response{Answer: answer},
				Request: &orrerypb.Request{
					RequestId: "c1-2",
					Body:      &orrerypb.Request_Run{Run: &orrerypb.RunRequest{Name: "backup"}},
				},
			})
		}, checks: 2},
		"reads are not writes": {setup: reported(func(m *model, _ *Request) {
			m.Requests = append(m.Requests, Request{
				Request:  &orrerypb.Request{RequestId: "c1-7", Body: &orrerypb.Request_GetJob{}},
				Response: &orrerypb.Response{Answer: &orrerypb.Answer{}},
			})
		}), checks: 2},
		"a retry took effect again": {
			setup:     reported(func(m *model, r *Request) { m.state.Mutate("forget-requests"); again(m, r) }),
			violation: "request c1-2 (run backup) took effect twice, at index 2 and at index 5",
		},
		"done, and it was never committed": {
			setup:     reported(func(m *model, r *Request) { r.Request.RequestId = "c1-9" }),
			violation: "c1 got the answer at 00:00:03.010 that request c1-9 (run backup) is done, but it was never committed",
		},
		"done, and not committed before": {
			setup:     reported(func(m *model, r *Request) { r.Answered = 2 * time.Second }),
			violation: "is done, but it was not committed before 00:00:03",
		},
		"done at another index": {
			setup:     answer(&orrerypb.Answer{Changed: true, Index: 77}),
			violation: "is done at index 77, but it took effect at index 2",
		},
		"another version": {setup: reported(func(m *model, _ *Request) {
			m.Requests[0].Response = &orrerypb.Response{
				Answer: &orrerypb.Answer{Changed: true, Index: 1, Uid: 1, Version: 9},
			}
		}), violation: "made version 9 of job 1, but it made version 1 of job 1"},
		"an execution that does not exist": {
			setup:     answer(&orrerypb.Answer{Changed: true, Index: 2, Uid: 1, Version: 1, Execution: 50}),
			violation: "created execution 50, which does not exist",
		},
		"done, and without an effect": {
			setup:     reported(func(m *model, r *Request) { m.Commits[1].Answers[0] = &orrerypb.Answer{} }),
			violation: "changed something, but it had no effect",
		},
		"unavailable, and it happened": {
			setup:     answer(&orrerypb.Answer{Code: "unavailable"}),
			violation: "did not happen (unavailable), but it took effect at index 2",
		},
		"conflict, and it happened": {
			setup:     answer(&orrerypb.Answer{Code: "conflict"}),
			violation: "did not happen (conflict), but it took effect at index 2",
		},
		"unknown, and it happened": {setup: answer(&orrerypb.Answer{Code: "unknown"}), checks: 2},
		"no answer, and it happened": {setup: reported(func(m *model, r *Request) {
			r.Response = nil
			r.Answered = -1
		}), checks: 2},
		"of several tries each was refused, and it happened": {setup: reported(func(m *model, r *Request) {
			r.Tries = 2
			r.Response = &orrerypb.Response{Answer: &orrerypb.Answer{Code: "unavailable"}}
		}), violation: "did not happen (unavailable), but it took effect at index 2"},
		"of several tries one was not answered": {setup: reported(func(m *model, r *Request) {
			r.Tries = 2
			r.Doubtful = true
			r.Response = &orrerypb.Response{Answer: &orrerypb.Answer{Code: "unavailable"}}
		}), checks: 2},
		"under another term nothing happens": {setup: reported(func(m *model, r *Request) {
			m.Commits[1].Term++
		}), violation: "is done, but it was never committed"},
		"a deleted job is back": {setup: func(m *model) {
			m.put(backup)
			m.drop("backup")
			m.put(backup)
			m.events(changed(store.EventJobPut, func(e *orrerypb.Event) { e.Uid = 1 }))
		}, violation: "job backup (uid 1) was deleted and is back"},
	})
}

func TestStatesAgree(t *testing.T) {
	reported := func(f func(*model)) func(*model) {
		return func(m *model) {
			m.with(backup, 30*time.Second)
			f(m)
		}
	}
	hash := func(member string, index uint64, f func(*StateHash)) func(*model) {
		return reported(func(m *model) {
			for i := range m.Hashes {
				if h := &m.Hashes[i]; h.Member == member && h.Index >= index {
					f(h)
				}
			}
		})
	}
	runCases(t, "states-agree", map[string]testCase{
		"they do": {setup: reported(func(*model) {}), checks: 9},
		"a server differs from then on": {
			setup:     hash("m2", 3, func(h *StateHash) { h.Hash++ }),
			violation: "m2 has state ",
		},
		"a snapshot differs": {setup: hash("m3", 2, func(h *StateHash) { h.Hash++; h.Restored = true }),
			violation: " after restoring the snapshot at index 2, replay has "},
		"servers differ where there is no replay": {setup: reported(func(m *model) {
			m.Hashes = []StateHash{{Member: "m1", Index: 900, Hash: 1}, {Member: "m2", Index: 900, Hash: 2}}
		}), violation: "m2 has state 0000000000000002 after index 900, m1 has 0000000000000001"},
		"the replay is right even when it comes second": {setup: func(m *model) {
			m.Hashes = []StateHash{
				{Member: "m1", Index: 1, Hash: 1},
				{Member: replay, Index: 1, Hash: 2},
				{Member: "m2", Index: 1, Hash: 2},
			}
		}, violation: "m1 has state 0000000000000001 after index 1, replay has 0000000000000002"},
	})

	m := newModel(t)
	hash("m2", 3, func(h *StateHash) { h.Hash++ })(m)
	if v := m.check("states-agree", Params{}); len(v.Evidence) != 1 {
		t.Errorf("a lasting divergence is one violation, not %d", len(v.Evidence))
	}
}

func TestOneLeaderPerTerm(t *testing.T) {
	runCases(t, "one-leader-per-term", map[string]testCase{
		"one after the other": {setup: func(m *model) { m.elect("m2"); m.elect("m1") }, checks: 3},
		"a deposed leader that has not stepped down": {setup: func(m *model) {
			m.Leaders = append(m.Leaders, Leadership{Member: "m2", Term: 2, From: time.Second, To: -1})
		}, checks: 2},
		"the same once more": {setup: func(m *model) {
			m.Leaders = append(m.Leaders, Leadership{Member: "m1", Term: 1, From: time.Second, To: -1})
		}, checks: 2},
		"two": {setup: func(m *model) {
			m.Leaders = append(m.Leaders, Leadership{Member: "m2", Term: 1, From: time.Second, To: -1})
		}, violation: "m2 led in term 1 from 00:00:01, and so did m1 from 00:00:00"},
	})
}

func TestCalm(t *testing.T) {
	sample := func(at time.Duration, f func(*Sample), core ...string) func(*model) {
		return func(m *model) {
			m.Core = core
			m.until(10 * time.Second)
			m.heal()
			i := slices.IndexFunc(m.Samples, func(s Sample) bool { return s.At == at })
			f(&m.Samples[i])
		}
	}
	const late = 75 * time.Second // 65 s after the last fault
	runCases(t, "calm", map[string]testCase{
		"it is": {setup: sample(late, func(*Sample) {}), checks: 16},
		"before the bound it need not be": {setup: sample(69*time.Second, func(s *Sample) {
			s.Leaders = nil
			s.Orphans = 3
		}), checks: 16},
		"there was no leader": {
			setup:     sample(late, func(s *Sample) { s.Leaders = nil }),
			violation: "at 00:01:15, 1m5s after the last fault, there was no leader",
		},
		"two led": {
			setup:     sample(late, func(s *Sample) { s.Leaders = []string{"m1", "m3"} }),
			violation: "m1 and m3 believed they led",
		},
		"an election": {
			setup:     sample(late, func(s *Sample) { s.Term++ }),
			violation: "the term went from 1 to 2",
		},
		"a server is behind": {
			setup:     sample(late, func(s *Sample) { s.MaxApplied += 1000 }),
			violation: "a server was at index",
		},
		"a server that the leader outside of the core cannot reach": {setup: sample(late, func(s *Sample) {
			s.Leaders = []string{"m5"}
			s.MaxApplied = s.MaxApplied + 1000
		}, "m1", "m2"), checks: 16},
		"a server of the core is behind": {
			setup:     sample(late, func(s *Sample) { s.MaxApplied += 1000 }, "m1", "m2"),
			violation: "a server was at index",
		},
		"a due time waits": {
			setup:     sample(late, func(s *Sample) { s.Undecided = 10 * time.Second }),
			violation: "a due time had waited 10s for its decision (10s is late)",
		},
		"a due time is a little late": {
			setup:  sample(late, func(s *Sample) { s.Undecided = 9 * time.Second }),
			checks: 16,
		},
		"results wait": {
			setup:     sample(late, func(s *Sample) { s.Unreported = 2 }),
			violation: "2 processes had ended long ago",
		},
		"results that are never released": {
			setup:     sample(late, func(s *Sample) { s.Stale = 2 }),
			violation: "2 processes had ended long ago, but their members still held the results",
		},
		"attempts without processes": {
			setup:     sample(late, func(s *Sample) { s.Orphans = 1 }),
			violation: "1 attempts counted as running, but had no process",
		},
		"messages pile up": {
			setup:     sample(late, func(s *Sample) { s.Mailboxes = 5000 }),
			violation: "5000 messages waited in mailboxes",
		},
		"the scenario asks for less": {
			setup:     sample(31*time.Second, func(s *Sample) { s.Leaders = nil }),
			params:    Params{Within: 20 * time.Second},
			violation: "at 00:00:31, 21s after the last fault, there was no leader",
		},
		"the scenario allows more": {
			setup:  sample(late, func(s *Sample) { s.Leaders = nil }),
			params: Params{Within: 70 * time.Second},
			checks: 6,
		},
	})
}

func TestPanics(t *testing.T) {
	m := newModel(t)
	if v := Panics(m.History); !v.Kept() || v.Promise != "no-panic" {
		t.Errorf("without a panic: %+v", v)
	}
	m.Panics = []Panic{{At: time.Second, Member: "m2", Actor: "scheduler", Reason: "schedule: no zone\ngoroutine 1"}}
	v := Panics(m.History)
	want := "the scheduler of m2 panicked at 00:00:01: schedule: no zone"
	if len(v.Evidence) != 1 || v.Evidence[0].Text != want {
		t.Errorf("evidence %+v, want %q", v.Evidence, want)
	}
}

// TestEvidenceIsShort checks that a rule that is broken everywhere yields only the ten earliest lines.
func TestEvidenceIsShort(t *testing.T) {
	for _, n := range []int{0, 1, 9, 10, 11, 500} {
		tr := &checker{History: &History{}}
		for i := range n {
			at := time.Duration(n-i) * time.Second
			tr.violation(at, "breach at %s", moment(at))
		}
		v := tr.verdict("any")
		if len(v.Evidence) != min(n, maxEvidence) {
			t.Errorf("%d breaches: %d lines", n, len(v.Evidence))
		}
		if n > 0 && v.Evidence[0].Text != "breach at 00:00:01" {
			t.Errorf("%d breaches: the first line is %q", n, v.Evidence[0].Text)
		}
		if last := fmt.Sprintf("and %d more", n-9); n > 10 && v.Evidence[9].Text != last {
			t.Errorf("%d breaches: the last line is %q, want %q", n, v.Evidence[9].Text, last)
		}
	}
}

func TestCalmBound(t *testing.T) {
	for want, got := range map[time.Duration]time.Duration{
		60 * time.Second: CalmBound(job.ClusterConfig{}, Params{}),
		7 * time.Second:  CalmBound(job.ClusterConfig{}, Params{Within: 7 * time.Second}),
		75 * time.Second: CalmBound(job.ClusterConfig{LostAfter: 45 * time.Second}, Params{}),
	} {
		if got != want {
			t.Errorf("got %v, want %v", got, want)
		}
	}
}

func TestFind(t *testing.T) {
	for _, p := range All {
		if found, ok := Find(p.Name); !ok || found.Sentence != p.Sentence || strings.HasSuffix(p.Sentence, ".") {
			t.Errorf("%s: not found, or its sentence ends with a full stop", p.Name)
		}
	}
	if _, ok := Find("every-due"); ok {
		t.Error("found an unknown promise")
	}
}
