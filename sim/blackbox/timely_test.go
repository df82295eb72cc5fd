package blackbox

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/sim/promise"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

const s = time.Second

// story is what somebody saw in ten minutes of a cluster.
type story struct {
	*promise.History
	jobs map[string]scenario.Job
}

// begin writes the jobs of a scenario after two seconds.
func begin(text *scenario.Scenario) *story {
	h := &promise.History{Start: text.Starts, End: 600 * s, Healed: 600 * s}
	for i, name := range text.Members.Names() {
		m := promise.Member{Name: name, Server: i < text.Members.Servers, Tags: map[string]string{}}
		for _, t := range text.Tags {
			if t.Member == name {
				m.Tags[t.Key] = t.Value
			}
		}
		for _, n := range text.Slots {
			if n.Member == name {
				m.Slots = n.N
			}
		}
		h.Members = append(h.Members, m)
	}
	t := &story{h, map[string]scenario.Job{}}
	for _, j := range text.Jobs {
		t.jobs[j.Name] = j
		t.ask(2*s, &orrerypb.Request{Body: &orrerypb.Request_PutJob{PutJob: &orrerypb.PutJobRequest{Job: &orrerypb.Job{Name: j.Name}}}})
	}
	return t
}

func (t *story) ask(at time.Duration, r *orrerypb.Request) {
	t.Requests = append(t.Requests, promise.Request{Client: "c1", Request: r, Sent: at, Answered: at, Response: &orrerypb.Response{Answer: &orrerypb.Answer{Execution: uint64(len(t.Processes) + 1)}}})
}

// ran adds the first attempt of an execution, which succeeds.
func (t *story) ran(job, member string, due, started, takes time.Duration) *promise.Process {
	p := promise.Process{Job: job, Member: member, Due: due, Started: started, Ended: started + takes, Result: orrery.Result{Succeeded: true}}
	p.Attempt = orrery.AttemptID{Execution: orrery.ExecutionID(len(t.Processes) + 1), N: 1}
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

func (t *story) fault(verb string, from, to time.Duration, members ...string) {
	t.Faults = append(t.Faults, promise.Fault{Verb: verb, Members: members, From: from, To: to})
}

func (t *story) cut(from, to time.Duration, a, b string) {
	t.Faults = append(t.Faults, promise.Fault{Verb: "partition", Members: []string{a, b}, Others: []string{b}, From: from, To: to})
}

func TestTimely(t *testing.T) {
	silent := func(t *story) { t.minutely("a", "m1", s, 200*s, 400*s) } // 242, 302 and 362 are left out
	partWaits := func(t *story) {                                       // a runs once, on all but m4, which is slow from then on
		for i, m := range []string{"m1", "m2", "m3"} {
			t.ran("a", m, 62*s, 62*s, s).Attempt = orrery.AttemptID{Execution: 1, Slot: i, N: 1}
		}
		t.fault("slow", 100*s, -1, "m4")
	}
	lossyWithoutM4 := func(t *story, from, to time.Duration) {
		t.Faults = []promise.Fault{{Verb: "drop", Chance: 50_000, To: 600 * s}}
		for _, m := range []string{"m1", "m2", "m3"} {
			t.minutely("a", m, s, 0, 0)
		}
		t.minutely("a", "m4", s, from, to)
	}
	tests := map[string]struct {
		text   string
		setUp  func(*story)
		breach string // none: all is well
	}{
		"all in time":        {"job a every 1m", func(t *story) { t.minutely("a", "m1", s, 0, 0) }, ""},
		"a job falls silent": {"job a every 1m", silent, "a: due at 00:04:02 had not started by 00:04:07, though"},
		"one start is late": {"job a every 1m", func(t *story) {
			t.minutely("a", "m1", s, 242*s, 243*s)
			t.ran("a", "m1", 242*s, 250*s, s)
		}, "due at 00:04:02"},
		"the scenario allows it": {"job a every 1m\npromise timely within 20s", func(t *story) {
			t.minutely("a", "m1", s, 242*s, 243*s)
			t.ran("a", "m1", 242*s, 250*s, s)
		}, ""},

		"a fault that lasts is no excuse": {"job a every 1m", func(t *story) { silent(t); t.fault("crash", 100*s, 500*s, "m3") }, "due at 00:04:02"},
		"without a majority nobody can":   {"job a every 1m misfire skip", func(t *story) { silent(t); t.fault("crash", 200*s, 390*s, "m2", "m3") }, ""},
		"two of three servers are apart":  {"job a every 1m", func(t *story) { silent(t); t.cut(100*s, 500*s, "m1", "m2") }, "due at 00:04:02"},
		"all three are apart": {"job a every 1m misfire skip", func(t *story) {
			silent(t)
			t.cut(200*s, 390*s, "m1", "m2")
			t.cut(200*s, 390*s, "m2", "m3")
			t.cut(200*s, 390*s, "m1", "m3")
		}, ""},
		"disks rot under running agents": {"job a every 1m misfire skip", func(t *story) { silent(t); t.fault("disk-rot", 190*s, 390*s, "m2", "m3") }, "due at 00:04:02"},
		"agents cannot start from them": {"job a every 1m misfire skip", func(t *story) {
			silent(t)
			t.fault("disk-rot", 190*s, 390*s, "m2", "m3")
			t.fault("crash", 200*s, 201*s, "m2", "m3")
		}, ""},
		"a bad network": {"job a every 1m misfire skip", func(t *story) {
			silent(t)
			t.Faults = []promise.Fault{{Verb: "drop", Chance: 300_000, From: 200 * s, To: 390 * s}}
		}, ""},
		"mild losses add up": {"job a every 1m misfire skip", func(t *story) {
			silent(t)
			t.Faults = slices.Repeat([]promise.Fault{{Verb: "drop", Chance: 50_000, From: 200 * s, To: 390 * s}}, 2)
		}, ""},
		"a tear that never happens": {"job a every 1m misfire skip", func(t *story) { silent(t); t.fault("tear", 200*s, 390*s, "m2", "m3") }, "due at 00:04:02"},
		"a normal network":          {"job a every 1m", func(t *story) { silent(t); t.Faults = []promise.Fault{{Verb: "drop", Chance: 10_000, To: 600 * s}} }, "due at 00:04:02"},
		"one clock is wrong":        {"job a every 1m", func(t *story) { silent(t); t.Clocks = []promise.Clock{{Member: "m1", At: 100 * s, Offset: time.Hour}} }, "due at 00:04:02"},
		"two clocks are wrong": {"job a every 1m misfire skip", func(t *story) {
			silent(t)
			t.Clocks = []promise.Clock{{Member: "m1", At: 100 * s, Offset: time.Hour}, {Member: "m2", At: 100 * s, Offset: time.Hour}, {Member: "m2", At: 390 * s}}
		}, ""},
		"the scheduler is paused": {"job a every 1m misfire skip", func(t *story) {
			silent(t)
			t.ask(200*s, &orrerypb.Request{Body: &orrerypb.Request_Pause{Pause: &orrerypb.PauseRequest{Paused: true}}})
			t.ask(390*s, &orrerypb.Request{Body: &orrerypb.Request_Pause{Pause: &orrerypb.PauseRequest{}}})
		}, ""},
		"the job is disabled": {"job a every 1m", func(t *story) {
			silent(t)
			t.ask(200*s, &orrerypb.Request{Body: &orrerypb.Request_Toggle{Toggle: &orrerypb.ToggleRequest{Name: "a"}}})
			t.ask(390*s, &orrerypb.Request{Body: &orrerypb.Request_Toggle{Toggle: &orrerypb.ToggleRequest{Name: "a"}}})
		}, ""},

		"nobody matches":       {"job a every 1m on role=none", func(*story) {}, ""},
		"who matches is away":  {"job a every 1m on role=db misfire skip", func(t *story) { t.minutely("a", "m4", s, 200*s, 400*s); t.fault("crash", 200*s, 390*s, "m4") }, ""},
		"who matches is there": {"job a every 1m on role=db", func(t *story) { t.minutely("a", "m4", s, 200*s, 400*s); t.fault("crash", 200*s, 390*s, "m3") }, "due at 00:04:02"},
		"it is back, and idle": {"job a every 1m on role=db", func(t *story) { t.minutely("a", "m4", s, 200*s, 400*s); t.fault("crash", 200*s, 210*s, "m4") }, "due at 00:04:02"},
		"it may have had it":   {"job a at 4m on role=db", func(t *story) { t.fault("power-loss", 241*s, -1, "m4") }, ""},
		"it came back at once": {"job a at 4m on role=db", func(t *story) { t.fault("crash", 241*s, 243*s, "m4") }, "due at 00:04:00"},
		"all slots are taken":  {"slots m4 1\njob a every 1m misfire skip on role=db\njob b manually", func(t *story) { t.minutely("a", "m4", s, 200*s, 400*s); t.ran("b", "m4", 0, 200*s, 190*s) }, ""},
		"a slot is free":       {"slots m4 2\njob a every 1m on role=db\njob b manually", func(t *story) { t.minutely("a", "m4", s, 200*s, 400*s); t.ran("b", "m4", 0, 200*s, 190*s) }, "due at 00:04:02"},
		"one member lacks": {"job a every 5m everywhere", func(t *story) {
			for i, m := range []string{"m1", "m2", "m4"} {
				t.ran("a", m, 302*s, 302*s, s).Attempt = orrery.AttemptID{Execution: 1, Slot: i, N: 1}
			}
		}, "due at 00:05:02 on m3"},

		"lost heartbeats leave it out once": {"job a every 1m everywhere", func(t *story) { lossyWithoutM4(t, 242*s, 243*s) }, ""},
		"but not twice in a row":            {"job a every 1m everywhere", func(t *story) { lossyWithoutM4(t, 242*s, 303*s) }, "due at 00:05:02 on m4"},
		"a part waits for a full member": {"slots m4 1\njob a every 1m everywhere overlap skip\njob b manually", func(t *story) {
			partWaits(t)
			t.ran("b", "m4", 0, 50*s, 550*s)
		}, ""},
		"a part waits for a member that is gone": {"slots m4 1\njob a every 1m everywhere overlap skip\njob b manually", func(t *story) {
			partWaits(t)
			t.ran("b", "m4", 0, 50*s, 50*s)
		}, "due at 00:03:02 on m1"},

		"it skips while it runs":   {"job a every 1m overlap skip", func(t *story) { t.minutely("a", "m1", s, 200*s, 400*s); t.ran("a", "m1", 182*s, 182*s, 200*s) }, ""},
		"it waits and never comes": {"job a at 4m overlap queue", func(t *story) { t.ran("a", "m1", 0, 200*s, 60*s) }, "due at 00:04:00 had not started by 00:04:26"},
		"one at a time, and idle":  {"job a every 1m overlap skip", silent, "due at 00:04:02"},

		"a client ran it": {"job a manually", func(t *story) {
			t.ask(100*s, &orrerypb.Request{Body: &orrerypb.Request_Run{Run: &orrerypb.RunRequest{Name: "a"}}})
		},
			"a: execution 1, which c1 ran at 00:01:40, had not started by 00:01:45"},
		"no retry follows": {"job a manually retries 1", func(t *story) { t.ran("a", "m1", 0, 100*s, s).Result = orrery.Result{Reason: orrery.ReasonExit} },
			"a: the attempt after 1.0.1 had not started by"},
		"no child follows": {"job a manually\njob b after a", func(t *story) { t.ran("a", "m1", 0, 100*s, s) }, "b: what follows after a 1.0.1 had not started by"},
		"the right child does": {"job a manually\njob b after a\njob c after a on failure", func(t *story) {
			t.ran("a", "m1", 0, 100*s, s)
			t.ran("b", "m1", 0, 101*s, s).Parents = []orrery.ExecutionID{1}
		}, ""},

		"a missed one is made up for": {"job a every 1m", func(t *story) {
			t.minutely("a", "m1", s, 200*s, 400*s)
			t.fault("crash", 200*s, 390*s, "m2", "m3")
			t.ran("a", "m1", 362*s, 395*s, s)
		}, ""},
		"two are": {"job a every 1m on role=db", func(t *story) {
			t.minutely("a", "m4", s, 200*s, 400*s)
			t.fault("crash", 200*s, 390*s, "m4")
			t.ran("a", "m4", 302*s, 395*s, s)
			t.ran("a", "m4", 362*s, 395*s, s)
		}, "a: attempt 7.0.1 began 1m33s after it was due, when 2 due times had been missed; 1 of them may be made up for"},
		"after its start deadline": {"job a at 4m start-deadline 10s", func(t *story) { t.ran("a", "m1", 240*s, 260*s, s) }, "a: attempt 1.0.1 began 20s after it was due, but its start deadline is 10s"},
		"ended before its deadline": {"job a at 4m deadline 1h", func(t *story) {
			t.ran("a", "m1", 240*s, 240*s, 60*s).Result = orrery.Result{Reason: orrery.ReasonDeadline}
		},
			"a: attempt 1.0.1 was ended by its deadline after 1m0s, but that is 1h0m0s"},
		"ended long after it": {"job a at 4m deadline 1m", func(t *story) { t.ran("a", "m1", 240*s, 240*s, 200*s) }, "but its execution had begun at 00:04:00, and the deadline is 1m0s"},
		"ended before its timeout": {"job a at 4m timeout 1m", func(t *story) {
			t.ran("a", "m1", 240*s, 240*s, 30*s).Result = orrery.Result{Reason: orrery.ReasonTimeout}
		}, "was ended by its timeout after 30s"},
		"ended long after that": {"job a at 4m timeout 1m", func(t *story) { t.ran("a", "m1", 240*s, 240*s, 200*s) }, "a: attempt 1.0.1 ran for 3m20s, but its timeout is 1m0s"},
		"not its turn": {"slots m4 1\njob a at 4m on role=db priority 1\njob b at 3m on role=db\njob c at 2m on role=db", func(t *story) {
			t.ran("c", "m4", 120*s, 120*s, 140*s)
			t.ran("b", "m4", 180*s, 260*s, 40*s)
			t.ran("a", "m4", 240*s, 300*s, s)
		}, "b: attempt 2.0.1, with priority 0, began on m4 while a, with priority 1, waited for a member from 00:04:00 to 00:05:00"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			text, err := scenario.Parse("x", []byte("members 3 servers, 1 agent\ntag m4 role=db\nlasts 10m\n"+test.text))
			if err != nil {
				t.Fatal(err)
			}
			seen, limit := begin(text), time.Duration(0)
			test.setUp(seen)
			for _, p := range text.Promises {
				limit = p.Within
			}
			v := Timely(text, seen.History, limit, func(string) *time.Location { return time.UTC })
			switch first := fmt.Sprint(v.Evidence); {
			case test.breach == "" && !v.Kept(), test.breach != "" && (v.Kept() || !strings.Contains(first, test.breach)):
				t.Errorf("evidence: %s, want %q", first, test.breach)
			}
		})
	}
}
