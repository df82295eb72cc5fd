package orrerytest

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/kballard/go-shellquote"
	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/usage"
	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
	"github.com/orrery-scheduler/orrery/cmd/orrery/internal/root"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
)

var update = flag.Bool("update", false, "rewrite testdata")

func TestMain(m *testing.M) {
	if filepath.Base(os.Args[0]) == "orrery" { // a text script has started this program: see TestScripts
		os.Exit(runWith(context.Background(), os.Args[1:], os.Stdin, os.Stdout, os.Stderr))
	}
	if err := os.Chdir(".."); err != nil { // testdata is in cmd/orrery, where the manual refers to it
		panic(err)
	}
	longtest.SideBySide()
	m.Run()
}

// TestAnEditEndsTheCachedPass lists the inputs of the tests by their absolute paths, so that go test notices a change.
// It does not see the Chdir of TestMain, and so watches the wrong relative paths.
func TestAnEditEndsTheCachedPass(t *testing.T) {
	for _, input := range []string{"testdata", "../../docs", "../../README.md"} {
		path, err := filepath.Abs(input)
		if err != nil {
			t.Fatal(err)
		}
		if err := filepath.WalkDir(path, func(_ string, _ fs.DirEntry, err error) error { return err }); err != nil {
			t.Fatal(err)
		}
	}
}

// patience only ends a test that hangs. One command may wait for thousands of processes on a busy machine.
const patience = 10 * time.Minute

// newRoot returns the tree of all commands.
func newRoot() *cobra.Command { return root.Command(usage.Release("")) }

// runWith executes one command line with the given streams, and returns its exit code.
func runWith(ctx context.Context, args []string, stdin io.Reader, stdout, stderr io.Writer) int {
	return root.Execute(ctx, usage.Release(""), args, stdin, stdout, stderr)
}

// run executes one command line.
func run(t *testing.T, stdin string, args ...string) (stdout, stderr string, code int) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	var out, errs bytes.Buffer
	code = runWith(ctx, args, strings.NewReader(stdin), &out, &errs)
	if ctx.Err() != nil { // its exit code could pass for an expected failure
		t.Errorf("orrery %s has not ended after %v", strings.Join(args, " "), patience)
	}
	return out.String(), errs.String(), code
}

// TestCommands_golden runs the command lines in testdata/*.txt ("$ ") against a fake agent with three jobs. Each is
// followed by its stdout, its stderr ("! "), its exit code unless 0, and its requests: "> ", or "? " if the command
// ignores a failure of that request.
func TestCommands_golden(t *testing.T) {
	agent := newFakeAgent(t)
	t.Setenv("ORRERY_ADDR", agent.server.URL)
	t.Setenv("ORRERY_TOKEN", "")
	files, err := filepath.Glob("testdata/*.txt")
	if err != nil || len(files) == 0 {
		t.Fatalf("no testdata: %v", err)
	}
	for _, file := range files {
		t.Run(filepath.Base(file), func(t *testing.T) {
			text, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			var got strings.Builder
			for line := range strings.Lines(string(text)) {
				command, ok := strings.CutPrefix(line, "$ ")
				if !ok && !strings.HasPrefix(line, "#") {
					continue
				}
				got.WriteString(line)
				if ok {
					agent.reset()
					got.WriteString(agent.answer(t, strings.TrimSpace(command)) + "\n")
				}
			}
			if *update {
				if err := os.WriteFile(file, []byte(got.String()), 0o644); err != nil {
					t.Fatal(err)
				}
				return
			}
			if diff := cmp.Diff(string(text), got.String()); diff != "" {
				t.Errorf("-want +got; make golden rewrites it:\n%s", diff)
			}
		})
	}
}

func transcript(t *testing.T, command string) string {
	words, err := shellquote.Split(command)
	if err != nil || words[0] != "orrery" {
		t.Fatalf("%s: %v", command, err)
	}
	stdout, stderr, code := run(t, "", words[1:]...)
	for line := range strings.Lines(stderr) {
		stdout += "! " + strings.TrimSuffix(line, "\n") + "\n"
	}
	if code != 0 {
		stdout += fmt.Sprintf("exit code %d\n", code)
	}
	return stdout
}

// fakeAgent serves fixed responses.
type fakeAgent struct {
	server *httptest.Server

	mu      sync.Mutex
	polls   int      // of execution 12, which ends after some
	asked   []string // each request once
	refuses string   // the request to fail; "" for none

	secret   api.SecretValue // set last
	snapshot []byte
}

func (f *fakeAgent) reset() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.polls = 0
	f.asked = nil
}

// answer returns the transcript of a command, with its requests.
func (f *fakeAgent) answer(t *testing.T, command string) string {
	said := f.hide(transcript(t, command))
	all, asked := said, f.asked
	for _, f.refuses = range asked {
		f.reset()
		mark := "> "
		if f.hide(transcript(t, command)) == said {
			mark = "? "
		}
		all += mark + f.refuses + "\n"
	}
	f.refuses = ""
	return all
}

var sinceNow = regexp.MustCompile(`(from|now)=20[^&]*`)

// note records a request and reports whether to fail it.
func (f *fakeAgent) note(r *http.Request) (refuses bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	request := r.Method + " " + sinceNow.ReplaceAllString(r.RequestURI, "${1}=…")
	if !slices.Contains(f.asked, request) {
		f.asked = append(f.asked, request)
	}
	return request == f.refuses
}

// hide masks the output that varies between runs.
func (f *fakeAgent) hide(text string) string {
	return daysFromThisYear.ReplaceAllString(strings.ReplaceAll(text, f.server.URL, "ADDR"), "N in YEAR, …")
}

var daysFromThisYear = regexp.MustCompile(`\d+ in \d{4}, \d+ in \d{4}, \d+ in \d{4}`)

var noon = time.Date(2027, 1, 31, 12, 0, 0, 0, time.UTC)

func sampleJobs() []api.Job {
	return []api.Job{
		{
			ID:             "backup",
			Name:           "backup",
			Schedule:       "0 30 2 * * *",
			Timezone:       "Europe/Berlin",
			Executor:       "shell",
			ExecutorConfig: map[string]string{"command": "true"},
			Status:         "success",
			Next:           noon.Add(time.Hour),
			SuccessCount:   41,
			ErrorCount:     1,
			LastSuccess:    api.Time{Time: noon},
			Timeout:        api.Duration(time.Minute),
			Version:        7,
			CreatedAt:      noon,
			UpdatedAt:      noon,
		},
		{ID: "report", Name: "report", ParentJob: "backup", Executor: "http", Tags: map[string]string{"role": "web:2"}},
		{ID: "tidy", Name: "tidy", Schedule: "@every 1h", Disabled: true, Executor: "shell", Retries: 3},
	}
}

func sampleExecution(id string, attempt int, state string) api.Execution {
	x := api.Execution{
		ID:        id,
		JobName:   "backup",
		Group:     12,
		NodeName:  "one",
		Attempt:   attempt,
		State:     state,
		Cause:     "manual",
		CreatedAt: noon,
	}
	if attempt > 0 {
		x.StartedAt = noon
		x.Members = []string{"one"}
	}
	switch state {
	case "succeeded":
		x.Success, x.FinishedAt = true, noon.Add(1500*time.Millisecond)
	case "failed":
		x.FinishedAt = noon.Add(2 * time.Second)
		x.Reason = "exit"
		x.ExitCode = 3
	}
	return x
}

func newFakeAgent(t *testing.T) *fakeAgent {
	f := &fakeAgent{}
	mux := http.NewServeMux()
	answer := func(pattern string, value any) {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) { _ = json.NewEncoder(w).Encode(value) })
	}
	refuse := func(pattern string, status int, text string) {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
			w.WriteHeader(status)
			_ = json.NewEncoder(w).Encode(api.Problem{Status: status, Detail: text})
		})
	}
	jobs := sampleJobs()
	answer("GET /v1/jobs", jobs)
	upcoming := api.Upcoming{
		From: noon, To: noon.Add(4 * time.Hour), Step: 3600, Total: 101, Paused: true,
		Buckets: []api.Due{
			{At: noon, Count: 90, Jobs: []string{"report", "backup"}},
			{At: noon.Add(time.Hour), Count: 1, Jobs: []string{"backup"}},
			{At: noon.Add(3 * time.Hour), Count: 10, Jobs: []string{"report"}},
		},
		Busiest: []api.Due{{At: noon.Add(5 * time.Minute), Count: 40, Jobs: []string{"report", "backup"}}},
	}
	mux.HandleFunc("GET /v1/upcoming", func(w http.ResponseWriter, r *http.Request) {
		u := upcoming
		if r.FormValue("job") == "many*" {
			u = api.Upcoming{From: noon, To: noon.Add(time.Hour), Step: 3600, Cut: true}
		}
		_ = json.NewEncoder(w).Encode(u)
	})
	answer("GET /v1/jobs/{job}", jobs[0])
	refuse("GET /v1/jobs/nobody", 404, `no such job: "nobody"`)
	answer("DELETE /v1/jobs/{job}", jobs[0])
	refuse("DELETE /v1/jobs/backup", 409, `job "backup": others need it: report`)
	refuse("DELETE /v1/jobs/secret", 403, "DELETE /v1/jobs/{job} needs scope write")
	mux.HandleFunc("GET /v1/status", writeStatus)
	mux.HandleFunc("GET /v1/overview", writeStatus)
	for _, kind := range []string{"scopes", "calendars", "pauses", "resources"} {
		answer("GET /v1/"+kind, []api.NamedView{})
	}
	answer("POST /v1/jobs/{job}/toggle", jobs[2])
	answer("POST /v1/jobs/{job}/enable", jobs[0])
	answer("POST /v1/jobs/{job}/disable", jobs[2])
	refuse("POST /v1/jobs/nobody/disable", 404, `no such job: "nobody"`)
	answer("GET /v1/jobs/{job}/next", []api.Occurrence{{Due: noon}, {Due: noon.Add(time.Hour), Touched: "repeated"}})
	mux.HandleFunc("POST /v1/jobs/{job}/run", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set(
			"X-Orrery-Execution", map[string]string{"backup": "12", "broken": "13", "spread": "14"}[r.PathValue("job")],
		)
		_ = json.NewEncoder(w).Encode(jobs[0])
	})
	mux.HandleFunc("GET /v1/executions", writeExecutions)
	mux.HandleFunc("GET /v1/jobs/{job}/executions", func(w http.ResponseWriter, r *http.Request) {
		all := []api.Execution{sampleExecution("12", 1, "succeeded")}
		switch r.FormValue("state") {
		case "skipped":
			all = all[:0]
		case "queued,running,backoff":
			all = []api.Execution{sampleExecution("12", 1, "queued")}
		}
		_ = json.NewEncoder(w).Encode(all)
	})
	mux.HandleFunc("GET /v1/jobs/{job}/executions/{id}", f.execution)
	answer("POST /v1/jobs/{job}/executions/{id}/cancel", sampleExecution("12", 1, "cancelling"))
	mux.HandleFunc("GET /v1/jobs/{job}/executions/{id}/output", writeOutput)
	mux.HandleFunc("POST /v1/jobs:plan", plans(false))
	mux.HandleFunc("POST /v1/jobs:apply", plans(true))
	answer("GET /v1/jobs/{job}/versions", []api.Version{
		{
			Version: 7,
			Written: noon,
			By:      "ci",
			Changed: []string{"schedule"},
			Job:     api.Job{Name: "backup", Schedule: "0 30 2 * * *", Executor: "shell"},
		},
		{
			Version: 6,
			Written: noon.Add(-time.Hour),
			Job:     api.Job{Name: "backup", Schedule: "@daily", Executor: "shell"},
		},
	})
	answer("GET /v1/executions/12/why", api.Why{
		Execution:     "12",
		JobName:       "backup",
		State:         "failed",
		Text:          "Attempt 1 of 1 failed on one with exit code 127.",
		Rule:          "retries: 0",
		RuleIsDefault: true,
		Place:         "No other member matches the job.",
		Output:        "sh: rsink: not found",
	})
	answer("GET /v1/executions/{id}/why", api.Why{
		Execution: "13",
		JobName:   "report",
		State:     "queued",
		Text:      "It is waiting for a member: no member has role=web; one has role=db.",
		Members:   []api.MemberWhy{{Name: "one", Against: "lacks the tag role=web; it has role=db"}},
	})
	mux.HandleFunc("GET /v1/jobs/{job}/why", func(w http.ResponseWriter, r *http.Request) {
		why := api.Why{
			JobName: r.PathValue("job"),
			Due:     noon,
			Text:    "It did not run because the job is disabled.",
			Rule:    "disabled: true",
		}
		if r.FormValue("due") != "" {
			why = api.Why{
				Execution: "12",
				JobName:   r.PathValue("job"),
				Due:       noon,
				State:     "skipped",
				Text:      "It was skipped because execution 11 of the job had not ended.",
				Rule:      "overlap: skip",
			}
		}
		_ = json.NewEncoder(w).Encode(why)
	})
	mux.HandleFunc("GET /v1/snapshot", func(w http.ResponseWriter, r *http.Request) { _, _ = w.Write(f.snapshot) })
	answer("GET /v1/members", []api.Member{
		{
			Name:       "one",
			Addr:       "10.0.0.1",
			Port:       8946,
			Status:     api.MemberAlive,
			StatusText: "alive",
			Server:     true,
			Executors:  []string{"http", "shell"},
			Version:    "1.0",
			Tags:       map[string]string{"role": "web", "dc": "dc1"},
		},
		{Name: "two", Addr: "fd00::2", Port: 8946, Status: api.MemberFailed, StatusText: "failed"},
	})
	answer("GET /v1/members/{name}/recording", api.Recording{Member: "one", Since: noon, Bytes: 7, Limit: 1 << 20})
	mux.HandleFunc("GET /v1/members/{name}/recording/file", func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintln(w, "a recording")
	})
	answer("DELETE /v1/members/{name}", api.Member{})
	answer("POST /v1/members/{name}/drain", "")
	answer("DELETE /v1/members/{name}/drain", "")
	answer("GET /v1", api.Agent{Agent: map[string]string{"name": "one"}})
	answer("POST /v1/leave", []string{"two"})
	answer("POST /v1/join", "one joins")
	answer("GET /v1/raft/peers", []api.Peer{
		{Node: "one", ID: "one", Address: "10.0.0.1:6868", Leader: true, Voter: true},
		{Node: "two", ID: "two", Address: "10.0.0.2:6868"},
	})
	answer("DELETE /v1/raft/peers/{id}", "")
	refuse("DELETE /v1/raft/peers/one", 503, "nobody leads")
	refuse("POST /v1/raft/transfer-leader", 504, "it may or may not have happened")
	for path, paused := range map[string]bool{
		"GET /v1/schedule": true, "POST /v1/schedule/pause": true, "POST /v1/schedule/resume": false,
		"POST /v1/pause": true, "POST /v1/unpause": false,
	} {
		answer(path, api.Paused{Paused: paused})
	}
	mux.HandleFunc("GET /v1/pause", func(w http.ResponseWriter, r *http.Request) {
		_ = json.NewEncoder(w).Encode(api.Paused{Paused: r.Header.Get("Authorization") == "Bearer frozen"})
	})
	answer("GET /v1/pauses/deploy/held", api.Held{AllJobs: 1, Due: 30, Runs: 24, Lost: 6, Jobs: []api.HeldJob{
		{
			Job:    "tidy",
			Due:    30,
			First:  noon.AddDate(-7, 0, 0),
			Last:   noon.AddDate(-7, 0, 0).Add(29 * time.Hour),
			Missed: "all",
			Runs:   24,
			Lost:   6,
		},
	}})
	answer("POST /v1/pauses/deploy/end", api.NamedView{})
	refuse("GET /v1/pauses/backup/held", 404, `no such pause: "backup"`)
	answer("GET /v1/audit", []api.AuditRow{
		{
			ID:      8,
			At:      api.Time{Time: noon},
			Who:     "ci",
			From:    "10.0.0.9",
			Member:  "one",
			Action:  "update_job",
			Job:     "backup",
			Version: 7,
			Index:   80,
		},
		{
			ID:     7,
			At:     api.Time{Time: noon},
			Who:    "root",
			Member: "two",
			Action: "remove_member",
			About:  "three",
			Index:  79,
		},
	})
	answer("GET /v1/secrets", []api.Secret{
		{
			Name:     "db",
			SetAt:    api.Time{Time: noon},
			SetBy:    "ci",
			Jobs:     []string{"a", "b", "c", "d", "e", "f"},
			JobCount: 207,
		},
		{Name: "root", Admin: true, SetAt: api.Time{Time: noon}, SetBy: "root"},
	})
	mux.HandleFunc("PUT /v1/secrets/{name}", func(w http.ResponseWriter, r *http.Request) {
		var v api.SecretValue
		_ = json.NewDecoder(r.Body).Decode(&v)
		f.mu.Lock()
		f.secret = v
		f.mu.Unlock()
		_ = json.NewEncoder(w).Encode("set")
	})
	refuse("DELETE /v1/secrets/{name}", 409, `secret "db": jobs refer to it, and would fail without: a`)
	answer("GET /health/ready", api.Health{Status: "healthy"})
	answer("GET /health/live", api.Health{Status: "healthy", Leader: true})
	f.server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("X-Whom", "one")
		if f.note(r) {
			http.Error(w, "refused", http.StatusInternalServerError)
			return
		}
		mux.ServeHTTP(w, r)
	}))
	t.Cleanup(f.server.Close)
	return f
}

// execution serves 12, which succeeds on its second attempt; 13, which fails; and 14, in which one of two parts fails.
func (f *fakeAgent) execution(w http.ResponseWriter, r *http.Request) {
	f.mu.Lock()
	defer f.mu.Unlock()
	var x api.Execution
	switch id := r.PathValue("id"); id {
	case "12":
		f.polls++
		x = []api.Execution{
			sampleExecution(id, 0, "queued"),
			sampleExecution(id, 1, "running"),
			sampleExecution(id, 1, "backoff"),
			sampleExecution(id, 1, "backoff"),
			sampleExecution(id, 2, "running"),
			sampleExecution(id, 2, "succeeded"),
		}[min(f.polls, 6)-1]
	case "14", "14.0", "14.1":
		x = sampleExecution("14.0", 1, "succeeded")
		if id == "14.1" {
			x = sampleExecution(id, 1, "failed")
			x.NodeName = "two"
		}
		x.Members = []string{"one", "two"}
	default:
		x = sampleExecution(id, 1, "failed")
	}
	_ = json.NewEncoder(w).Encode(x)
}

// writeStatus serves a healthy status, unless the token names a problem.
func writeStatus(w http.ResponseWriter, r *http.Request) {
	now := time.Now()
	s := api.Status{
		Well:    true,
		Member:  "one",
		Leader:  "one",
		Since:   now.Add(-27*time.Hour - time.Second),
		Members: 5,
		Servers: 3,
		Jobs:    3,
		Open:    2,
		Next: []api.UpcomingStart{
			{Job: "backup", At: now.Add(13*time.Minute - time.Second)},
			{Job: "tidy", At: now.Add(2*time.Hour + time.Minute - time.Second)},
		},
	}
	switch r.Header.Get("Authorization") {
	case "Bearer ill":
		s.Well = false
		s.Problems = []string{"member two does not answer", "job backup failed 5m ago: exit code 3"}
		s.OtherProblems = s.Problems
		s.Failed = []string{"two"}
		s.FailedJobs = []api.FailedJob{{Job: "backup"}}
	case "Bearer crashed":
		s.Well = false
		s.NoSpare = true
		s.Problems = []string{
			"server one was the leader and does not answer: no job starts until a new leader is elected",
		}
		s.Failed = []string{"one"}
	case "Bearer headless":
		s = api.Status{
			Member:   "one",
			Since:    s.Since,
			Problems: []string{"one knows no leader: missing: two, three"},
			Members:  1,
			Servers:  1,
		}
	}
	_ = json.NewEncoder(w).Encode(s)
}

// writeExecutions serves four executions, one of them skipped.
func writeExecutions(w http.ResponseWriter, r *http.Request) {
	all := []api.Execution{
		sampleExecution("13", 0, "skipped"),
		sampleExecution("12", 1, "succeeded"),
		sampleExecution("11", 2, "failed"),
		sampleExecution("10", 0, "queued"),
	}
	switch {
	case r.FormValue("state") == "skipped":
		all = all[:1]
	case r.FormValue("skipped") == "false":
		all = all[1:]
	}
	w.Header().Set("X-Total-Count", strconv.Itoa(len(all)))
	_ = json.NewEncoder(w).Encode(all)
}

func writeOutput(w http.ResponseWriter, r *http.Request) {
	if r.FormValue("follow") == "" {
		fmt.Fprint(w, "all that was written\n")
		return
	}
	n := r.FormValue("attempt")
	fmt.Fprintf(w, "event: output\nid: 1\ndata: {\"stream\":\"stdout\",\"data\":\"out of attempt %s\\n\"}\n\n", n)
	fmt.Fprintf(w, "event: output\nid: 2\ndata: {\"stream\":\"stderr\",\"data\":\"err of attempt %s\\n\"}\n\nevent: end\ndata: {}\n\n", n)
}

// plans reports a change for each job except "same" and "wrong". It rejects "all-wrong" as an agent would.
func plans(applied bool) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		var d api.Declaration
		_ = json.NewDecoder(r.Body).Decode(&d)
		p := api.Plan{Applied: applied}
		var problems []string
		var mistakes []api.Mistake
		for _, j := range d.Jobs {
			if j.Name != "all-wrong" {
				continue
			}
			for _, err := range j.Problems(job.ClusterConfig{}) {
				problems = append(problems, fmt.Sprintf("job %q: %v", j.Name, err))
				mistakes = append(mistakes, api.Mistake{Job: j.Name, Message: err.Error()})
			}
		}
		if problems != nil {
			w.WriteHeader(http.StatusBadRequest)
			_ = json.NewEncoder(w).Encode(api.Problem{
				Detail: "Job validation failed: " + strings.Join(problems, "\n"),
				Errors: mistakes,
			})
			return
		}
		for _, j := range d.Jobs {
			change := api.Change{Name: j.Name, Action: api.ActionUpdate, Fields: []string{"schedule"}}
			switch j.Name {
			case "same":
				change = api.Change{Name: j.Name, Action: api.ActionNone}
			case "backup":
				change.Changes = []api.FieldChange{{Field: "schedule", Before: "@daily", After: j.Schedule}}
			case "report":
				change.Changes = []api.FieldChange{{Field: "schedule", Before: "@daily", After: "@daily"}}
			case "wrong":
				change.Error = "needs a job that is not there"
				p.Applied = false
			}
			p.Changes = append(p.Changes, change)
		}
		_ = json.NewEncoder(w).Encode(p)
	}
}

func TestExitCodes(t *testing.T) {
	for code, want := range map[check.Code]int{
		check.Invalid:     2,
		check.NotFound:    3,
		"denied":          4,
		check.Conflict:    5,
		check.Unavailable: 6,
		check.Unknown:     7,
		check.Internal:    1,
	} {
		if got := exit.Report(fmt.Errorf("ask: %w", check.Errorf(code, "no")), new(bytes.Buffer)); got != want {
			t.Errorf("%s: exit code %d, want %d", code, got, want)
		}
	}
}

func TestAnInterruptedWatchEnds(t *testing.T) {
	agent := newFakeAgent(t)
	ctx, cancel := context.WithCancel(context.Background())
	shown := writerFunc(func(b []byte) (int, error) { cancel(); return len(b), nil })
	code := runWith(ctx,
		[]string{"job", "list", "--watch", "--addr", agent.server.URL},
		strings.NewReader(""),
		shown,
		new(bytes.Buffer),
	)
	if code != 0 {
		t.Errorf("exit code %d, want 0", code)
	}
}

func TestClosedPipeStopsACommand(t *testing.T) {
	agent := newFakeAgent(t)
	gone := writerFunc(func([]byte) (int, error) { return 0, errors.New("broken pipe") })
	var stderr bytes.Buffer
	code := runWith(
		context.Background(),
		[]string{"job", "list", "--watch", "--addr", agent.server.URL},
		strings.NewReader(""),
		gone,
		&stderr,
	)
	if code != exit.Failed || !strings.Contains(stderr.String(), "broken pipe") {
		t.Errorf("exit code %d, %q", code, stderr.String())
	}
}

type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(b []byte) (int, error) { return f(b) }

func TestCompletionKnowsJobs(t *testing.T) {
	agent := newFakeAgent(t)
	stdout, _, code := run(t, "", "__complete", "job", "run", "--addr", agent.server.URL, "")
	if code != 0 || !strings.HasPrefix(stdout, "backup\nreport\ntidy\n") {
		t.Errorf("exit code %d, completions %q", code, stdout)
	}
	for _, shell := range []string{"bash", "zsh", "fish", "powershell"} {
		if stdout, _, code := run(t, "", "completion", shell); code != 0 || !strings.Contains(stdout, "orrery") {
			t.Errorf("%s: exit code %d, %d bytes", shell, code, len(stdout))
		}
	}
}

func TestEveryCommandIsDocumented_golden(t *testing.T) {
	stdout, _, code := run(t, "", "doc")
	if code != 0 {
		t.Fatalf("exit code %d", code)
	}
	const path = "../../docs/reference/cli.md"
	if *update {
		if err := os.WriteFile(path, []byte(stdout), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	have, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(string(have), stdout); diff != "" {
		t.Errorf("docs/reference/cli.md is out of date; run make golden (-have +want):\n%s", diff)
	}
}

// Only a build with the tag manual, as for packages, writes manual pages.
func TestManualPages_long(t *testing.T) {
	longtest.Only(t) // that program has to be built
	t.Parallel()
	dir := t.TempDir()
	write := exec.Command("go", "run", "-tags", "manual", ".", "doc", "--man", dir)
	write.Env = append(os.Environ(), "SOURCE_DATE_EPOCH=1800000000")
	if said, err := write.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, said)
	}
	page, err := os.ReadFile(filepath.Join(dir, "orrery-job-run.1"))
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"Jan 2027", "orrery-job-run - Run a job now", "wait"} {
		if !strings.Contains(string(page), want) {
			t.Errorf("%q is not in the page:\n%s", want, page)
		}
	}
}

func TestGeneratedSecretsAreUnique(t *testing.T) {
	first, _, _ := run(t, "", "keygen")
	second, _, code := run(t, "", "keygen")
	if code != 0 || first == second || len(first) != 45 {
		t.Errorf("keys %q and %q", first, second)
	}
	token, line, code := run(t, "", "token", "create", "ci", "--role", "run,read", "--offline")
	if code != 0 || !strings.Contains(line, "ci:run+read:") || strings.Contains(line, strings.TrimSpace(token)) {
		t.Errorf("exit code %d, token %q, line %q", code, token, line)
	}
	_, line, code = run(t, "", "token", "create", "ci", "--role", "everything", "--offline")
	if code != exit.Usage || !strings.Contains(line, "expected read, run, write or admin") {
		t.Errorf("exit code %d, %q", code, line)
	}
}

func TestTLSFiles(t *testing.T) {
	dir := t.TempDir()
	if _, stderr, code := run(t, "", "tls", "ca", "--dir", dir); code != 0 {
		t.Fatal(stderr)
	}
	stdout, stderr, code := run(t, "", "tls", "cert", "one", "--ca", dir, "--dir", dir)
	if code != 0 || stdout != filepath.Join(dir, "one.pem")+"\n"+filepath.Join(dir, "one-key.pem")+"\n" {
		t.Errorf("exit code %d, %q, %q", code, stdout, stderr)
	}
	if _, stderr, code = run(t, "", "tls", "ca", "--dir", dir); code != exit.Failed {
		t.Errorf("a CA was overwritten: exit code %d, %q", code, stderr)
	}
}

func TestVersionFlagMatchesCommand(t *testing.T) {
	asked, _, _ := run(t, "", "version")
	flagged, stderr, code := run(t, "", "--version")
	if code != 0 || stderr != "" || flagged != asked || !strings.HasPrefix(flagged, "orrery ") {
		t.Errorf("exit code %d, %q and %q", code, flagged, asked)
	}
}
