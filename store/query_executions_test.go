package store

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/reads"
)

// Paging finds the same executions as a full scan, however few each page examines; also after a
// restore, which rebuilds the index of failures.
func TestRecentExecutions(t *testing.T) {
	s := newScript()
	defer func() { _ = s.state.Close() }()
	for n, name := range []string{"a", "b", "c"} {
		s.run(fmt.Sprintf("put %s history=50 retries=%d", name, n))
	}
	ends := []string{"ok", "fail", "fail", "lost", "cancel", "open"}
	for n := range 60 {
		s.run(fmt.Sprintf("at %ds", n*10))
		s.run("run " + string("abc"[n%3]))
		x := s.state.Meta().LastExecution
		s.run(fmt.Sprintf("assign %d on=m%d", x, n%4))
		switch end := ends[n*7%len(ends)]; end {
		case "lost":
			s.run(fmt.Sprintf("lost %d", x))
		case "cancel":
			s.run(fmt.Sprintf("cancel %d", x))
			s.run(fmt.Sprintf("done %d fail", x))
		case "open":
		default:
			s.run(fmt.Sprintf("done %d %s", x, end))
		}
	}
	s.run("delete c")
	all := s.state.Answer(listingOf(&orrerypb.ListExecutionsRequest{})).GetExecutions()
	if len(all) < 50 {
		t.Fatalf("there are %d executions", len(all))
	}
	check := func(t *rapid.T) {
		req := &orrerypb.ListExecutionsRequest{
			Job:      rapid.SampledFrom([]string{"", "", "a", "b"}).Draw(t, "job"),
			Open:     rapid.IntRange(0, 4).Draw(t, "open") == 0,
			Outcomes: rapid.SliceOfDistinct(rapid.Uint32Range(1, 5), rapid.ID).Draw(t, "outcomes"),
			Member:   rapid.SampledFrom([]string{"", "", "m1", "m9"}).Draw(t, "member"),
			Reasons:  rapid.SampledFrom([][]string{nil, nil, {"silent"}, {"silent", "user"}}).Draw(t, "reasons"),
			FromNs:   rapid.SampledFrom([]int64{0, all[len(all)/3].CreatedNs}).Draw(t, "from"),
			Looks:    rapid.Uint64Range(1, 30).Draw(t, "looks"),
			Limit:    rapid.Uint64Range(0, 5).Draw(t, "limit"),
		}
		var want, got []uint64
		for _, x := range all {
			ran := slices.ContainsFunc(x.Slots, func(slot *orrerypb.SlotRecord) bool {
				return slices.ContainsFunc(slot.Attempts, func(a *orrerypb.AttemptRecord) bool {
					return a.Member == req.Member
				})
			})
			if (req.Job == "" || x.JobName == req.Job) && (!req.Open || x.Outcome == 0) &&
				(len(req.Outcomes) == 0 || slices.Contains(req.Outcomes, x.Outcome)) &&
				(req.Member == "" || ran) && (len(req.Reasons) == 0 || slices.Contains(req.Reasons, x.Reason)) &&
				x.CreatedNs >= req.FromNs {
				want = append(want, x.Id)
			}
		}
		for {
			r := s.state.Answer(listingOf(req))
			if r.GetAnswer().GetCode() != "" || (req.Limit > 0 && len(r.GetExecutions()) > int(req.Limit)) {
				t.Fatalf("answered %v", r)
			}
			for _, x := range r.GetExecutions() {
				got = append(got, x.Id)
			}
			req.Before = r.GetMore()
			if req.Before == 0 {
				break
			}
		}
		if !slices.Equal(got, want) {
			t.Fatalf("%v: found %v, want %v", req, got, want)
		}
	}
	rapid.Check(t, check)
	if err := s.state.Restore(bytes.NewReader(written(s.state, 1<<20))); err != nil {
		t.Fatal(err)
	}
	rapid.Check(t, check)
	if n := s.state.data.Unsuccessful.Len(); n == 0 || execution.Outcome(all[0].Outcome) == execution.OutcomeSkipped {
		t.Errorf("%d executions are known to have failed", n)
	}
}

// Executions created by a leader with a slow clock seem older than earlier ones.
func TestRecentExecutionsOfALeaderWithAnotherClock(t *testing.T) {
	s := newScript()
	defer func() { _ = s.state.Close() }()
	for _, line := range []string{"put a", "at 9000s", "run a", "at 10s", "run a", "at 9010s", "run a"} {
		s.run(line)
	}
	found := s.state.Answer(listingOf(&orrerypb.ListExecutionsRequest{
		Looks:  10,
		FromNs: epoch.Add(s.now - time.Minute).UnixNano(),
	})).GetExecutions()
	if len(found) != 2 || found[1].Id != 1 {
		t.Errorf("of the last minute are %v", found)
	}
}

func listingOf(req *orrerypb.ListExecutionsRequest) *orrerypb.Request {
	return &orrerypb.Request{Body: &orrerypb.Request_ListExecutions{ListExecutions: req}}
}

// play runs the lines of a script.
func play(t *testing.T, lines ...string) *script {
	t.Helper()
	s := newScript()
	t.Cleanup(func() { _ = s.state.Close() })
	for _, line := range lines {
		if out := s.run(line); strings.Contains(out, "unknown") {
			t.Fatalf("%s: %s", line, out)
		}
	}
	return s
}

// Skips are left out, running executions come first, and waiting ones are counted.
func TestRunsOfJobs(t *testing.T) {
	s := play(t, "put a history=50 overlap=skip", "put b overlap=queue queue_limit=9", "put c")
	for n := range 30 {
		s.run("run a")
		id := s.state.Meta().LastExecution
		s.run(fmt.Sprintf("assign %d on=m1", id))
		s.run("run a") // skipped
		s.run(fmt.Sprintf("done %d %s", id, []string{"ok", "fail"}[n%2]))
	}
	s.run("run b")
	first := s.state.Meta().LastExecution
	s.run(fmt.Sprintf("assign %d on=m1", first))
	s.run("run b")
	s.run("run b")
	s.run("run c")
	ask := func(latest uint32, uids ...uint64) *orrerypb.Response {
		return s.state.Answer(&orrerypb.Request{
			Body: &orrerypb.Request_ListRuns{ListRuns: &orrerypb.ListRunsRequest{Uids: uids, Latest: latest}},
		})
	}
	r := ask(20, 1, 99, 2, 3).GetRuns()
	if len(r) != 3 {
		t.Fatalf("answered %v", r)
	}
	a := r[0]
	if len(a.Runs) != 20 || a.Running+a.Waiting != 0 ||
		!slices.IsSortedFunc(a.Runs, func(x, y *orrerypb.Run) int { return int(y.Id) - int(x.Id) }) ||
		execution.Outcome(a.Runs[0].Outcome) != execution.OutcomeFailed ||
		a.Runs[0].ClosedNs == 0 || a.Runs[0].StartedNs == 0 || a.Runs[0].Reason == "" {
		t.Errorf("of a: %v", a)
	}
	b := r[1]
	if b.Running != 1 || b.Waiting != 2 || len(b.Runs) != 1 || b.Runs[0].Id != first ||
		execution.State(b.Runs[0].State) != execution.StateRunning {
		t.Errorf("of b: %v", b)
	}
	if c := r[2]; c.Running != 0 || c.Waiting != 1 || len(c.Runs) != 0 {
		t.Errorf("of c: %v", c)
	}
	if r := ask(reads.MaxRuns, 1, 2); r.GetAnswer().GetCode() != string(check.Invalid) {
		t.Errorf("too many: answered %v", r.GetAnswer())
	}
}

func TestFindJobs(t *testing.T) {
	c := &clients{s: openState(t)}
	defer func() { _ = c.s.Close() }()
	for _, job := range []*orrerypb.Job{
		{
			Name:           "Backup-db",
			Owner:          "Anna",
			Executor:       "shell",
			ExecutorConfig: map[string]string{"command": "pg_dump --password=hunter2 main"},
		},
		{
			Name:           "report",
			DisplayName:    "Täglich",
			Owner:          "ben",
			Executor:       "http",
			ExecutorConfig: map[string]string{"url": "https://example.org/report"},
		},
		{
			Name:           "clean",
			Owner:          "ben",
			Disabled:       true,
			Executor:       "shell",
			ExecutorConfig: map[string]string{"command": "rm -r /tmp/x", "cwd": "/hidden"},
		},
	} {
		job.Schedule = "@manually"
		job.History = 10
		c.put(job, 0)
	}
	c.finish(c.assign(c.run("report")), false)
	c.assign(c.run("clean"))
	c.run("report") // waits for a member
	for name, test := range map[string]struct {
		req  *orrerypb.ListJobsRequest
		want string
	}{
		"a name":                  {&orrerypb.ListJobsRequest{Search: "backup"}, "Backup-db"},
		"a display name":          {&orrerypb.ListJobsRequest{Search: "TÄGLICH"}, "report"},
		"an owner":                {&orrerypb.ListJobsRequest{Search: "Ben"}, "clean report"},
		"a command":               {&orrerypb.ListJobsRequest{Search: "RM -r"}, "clean"},
		"an address":              {&orrerypb.ListJobsRequest{Search: "example.org"}, "report"},
		"another option":          {&orrerypb.ListJobsRequest{Search: "hidden"}, ""},
		"a secret":                {&orrerypb.ListJobsRequest{Search: "hunter2"}, "Backup-db"},
		"a secret that is masked": {&orrerypb.ListJobsRequest{Search: "hunter2", Masked: true}, ""},
		"beside a masked secret":  {&orrerypb.ListJobsRequest{Search: "pg_dump", Masked: true}, "Backup-db"},
		"of an owner":             {&orrerypb.ListJobsRequest{Owner: "ben"}, "clean report"},
		"of an executor":          {&orrerypb.ListJobsRequest{Executor: "http"}, "report"},
		"that run":                {&orrerypb.ListJobsRequest{Running: true}, "clean"},
		"that failed":             {&orrerypb.ListJobsRequest{Status: "failed"}, "report"},
		"that are disabled":       {&orrerypb.ListJobsRequest{Disabled: reads.OnlyDisabled, Search: "c"}, "clean"},
		"that are not disabled": {
			&orrerypb.ListJobsRequest{Disabled: reads.OnlyEnabled, Descending: true}, "report Backup-db",
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := c.s.Answer(&orrerypb.Request{Body: &orrerypb.Request_FindJobs{FindJobs: test.req}})
			var names []string
			for _, v := range r.GetJobs() {
				names = append(names, v.GetState().GetName())
			}
			if got := strings.Join(names, " "); got != test.want || int(r.GetTotal()) != len(names) {
				t.Errorf("found %q of %d, want %q", got, r.GetTotal(), test.want)
			}
		})
	}
}

// Counts are the same after a snapshot restore, except for ends that left the history.
func TestCounts(t *testing.T) {
	s := play(t, "put a history=2 retries=1 params=n:0",
		"put b overlap=queue queue_limit=9", "put c disabled", "put d", "delete d",
		"at 10s", "run a", "assign 1 on=m1", "done 1 ok",
		"at 3000s", "run a", "assign 2 on=m1", "done 2 ok", "run a",
		"assign 3 on=m1", "done 3 ok", "run a", "assign 4 on=m1", "done 4 ok",
		"run a", "assign 5 on=m1", "done 5 fail", "run b", "assign 6 on=m1", "run b", "run a p=n:1")
	count := func(seconds int64) *orrerypb.Count {
		return s.state.Answer(&orrerypb.Request{
			Body: &orrerypb.Request_Count{Count: &orrerypb.CountRequest{NowNs: epoch.UnixNano() + seconds*1e9}},
		}).GetCount()
	}
	check := func(c *orrerypb.Count, succeeded uint64, cut bool) {
		t.Helper()
		if c.Jobs != 3 || c.Disabled != 1 || c.Running != 1 || c.Retrying != 1 || c.Held != 1 ||
			c.Ready != 1 || c.Ends[execution.OutcomeSucceeded] != succeeded || c.Cut != cut {
			t.Errorf("counted %v, want %d that succeeded, cut %t", c, succeeded, cut)
		}
	}
	check(count(3000), 4, false)
	check(count(3700), 3, false)
	check(count(9000), 0, false)
	if err := s.state.Restore(bytes.NewReader(written(s.state, 1<<20))); err != nil {
		t.Fatal(err)
	}
	check(count(3000), 2, true)
	check(count(9000), 0, false)
}
