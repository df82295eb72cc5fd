package apimodel

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/raftlog"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/live"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

const (
	// releaseSeeds is how many sequences a release gets: some 1000 calls. With their executions they
	// stay far below the 8192 entries that a log keeps.
	releaseSeeds = 24

	// snapshotEvery is the number of sequences between two snapshots.
	snapshotEvery = 4

	// patience is longer than any step takes on a busy machine.
	patience = 2 * time.Minute
)

// laterText writes into a job a text that had no meaning in some release, and has one in a later one.
// url is that of the test's own receiver.
type laterText struct {
	name  string
	write func(job map[string]any, url string)
	fresh bool // some release refuses it
}

var laterTexts = []laterText{
	{name: "nothing", write: func(map[string]any, string) {}},
	{name: "template", write: func(job map[string]any, url string) {
		job["params"] = map[string]any{"n": map[string]any{"default": "Ada"}}
		job["executor"] = "http"
		job["executor_config"] = map[string]any{"url": url, "method": "POST", "body": `Dear {{param "n"}}`}
	}},
	{name: "start deadline", write: func(job map[string]any, _ string) {
		job["start_deadline"] = "1s"
		job["misfire"] = "once"
		job["tags"] = map[string]any{"on": "nobody"}
	}},
	{name: "template in a command", write: func(job map[string]any, _ string) {
		job["executor_config"] = map[string]any{"command": `echo '{{param "date"}}' '{{result "rows"}}'`}
	}, fresh: true},
	{name: "working day", write: func(job map[string]any, _ string) { job["schedule"] = "0 0 6 W#3 * *" }, fresh: true},
	{
		name:  "last working day",
		write: func(job map[string]any, _ string) { job["schedule"] = "0 0 6 LW-1 * *" },
		fresh: true,
	},
	{
		name:  "nearest weekday",
		write: func(job map[string]any, _ string) { job["schedule"] = "0 0 6 15W * *" },
		fresh: true,
	},
	{name: "executor elsewhere", write: func(job map[string]any, _ string) {
		for _, key := range []string{"overlap", "needs", "join", "params", "wait_for"} {
			delete(job, key)
		}
		job["schedule"] = "@every 2s"
		// Some are equal.
		job["executor"], job["executor_config"] = "elsewhere", map[string]any{
			"uuid": fmt.Sprintf("5bf66975-d4c7-4bf5-bcc8-%012x", job["name"].(string)[0]),
		}
	}, fresh: true},
	{name: "executor docker", write: func(job map[string]any, _ string) { // no member has the tag, so nothing is pulled
		job["executor"] = "docker"
		job["executor_config"] = map[string]any{"image": "localhost/none"}
		job["tags"] = map[string]any{"on": "nobody"}
	}, fresh: true},
	{name: "option keys", write: func(job map[string]any, _ string) {
		job["executor"] = "greet"
		job["executor_config"] = map[string]any{"name": "Ada", "uuid": "x", "results": "json", "env": `A="x"`}
	}, fresh: true},
	{name: "labels", write: func(job map[string]any, _ string) {
		job["labels"] = map[string]any{"scope": "billing", "team": "billing"}
	}, fresh: true},
	{name: "scope name", write: func(fields map[string]any, _ string) {
		fields["metadata"] = map[string]any{job.ScopeKey: "billing", "scope": "*"}
	}},
}

// TestLogsOfAReleaseReplay_upgrade sends the model's sequences to a released agent. This release must compute the
// same state from its log, alone and after each snapshot, and an agent must start on its folder with the
// same jobs, executions and counters. LIVE_FORMER is that release's executable, as `make upgrade-test`
// builds it.
func TestLogsOfAReleaseReplay_upgrade(t *testing.T) {
	former := longtest.Former(t)
	r, present := startRelease(t, former)
	var snapshots [][]byte
	for seed := range releaseSeeds {
		r.suffix = fmt.Sprint("-", seed)
		for _, s := range steps.Example(seed) {
			r.do(s)
		}
		r.send("POST", "/v1/unpause", "")
		if seed%snapshotEvery == 0 {
			snapshots = append(snapshots, r.snapshot())
		}
	}
	last := r.settle()
	snapshots = append(snapshots, last)
	r.stop()
	for _, text := range laterTexts {
		if r.accepted[text.name] == 0 && !text.fresh {
			t.Errorf("the release has accepted no job with the text %q", text.name)
		}
	}

	raft := filepath.Join(r.member.DataDir(), "raft")
	var log []store.Committed
	err := raftlog.ReadLog(raft, func(e store.Committed) { log = append(log, e) })
	if err != nil || len(log) == 0 || log[0].Index != 1 {
		t.Fatalf("%d entries, %v; want the whole log", len(log), err)
	}
	t.Logf("%d entries, %d snapshots; accepted jobs: %v", len(log), len(snapshots), r.accepted)
	replay(t, "the log alone", restored(t, nil), log, snapshots)
	for i := range snapshots {
		replay(t, fmt.Sprint("snapshot ", i), restored(t, snapshots[i]), log, snapshots[i+1:])
	}

	want := restored(t, last)
	raise := &orrerypb.Command{
		AtNs: time.Now().UnixNano(),
		Body: &orrerypb.Command_RaiseVersion{RaiseVersion: &orrerypb.RaiseVersion{Version: store.Version}},
	}
	want.Apply(want.Index()+1, want.Term(), &orrerypb.Entry{Term: want.Term(), Commands: []*orrerypb.Command{raise}})
	r.member.Upgrade(present)
	for _, from := range []string{"its snapshot", "the log alone"} {
		r.start()
		var got *store.State
		r.eventually("the raise", func() error {
			if got = restored(t, r.snapshot()); got.Meta().GetVersion() != store.Version {
				return fmt.Errorf("the state is at version %d", got.Meta().GetVersion())
			}
			return nil
		})
		if diff := cmp.Diff(contents(t, want), contents(t, got)); diff != "" {
			t.Errorf("an agent that starts from %s (-want +got):\n%s", from, diff)
		}
		if err := got.CheckInvariants(); err != nil {
			t.Errorf("an agent that starts from %s: %v", from, err)
		}
		r.stop()
		if err := os.RemoveAll(filepath.Join(raft, "snapshots")); err != nil {
			t.Fatal(err)
		}
	}
}

// replay applies the log to a state, and compares it with each later snapshot, bit for bit.
func replay(t *testing.T, from string, s *store.State, log []store.Committed, later [][]byte) {
	t.Helper()
	for _, snapshot := range later {
		want := restored(t, snapshot)
		for _, e := range log[s.Index():want.Index()] {
			entry, err := wire.DecodeEntry(e.Entry)
			if err != nil {
				t.Fatal(err)
			}
			s.Apply(e.Index, e.Term, entry)
		}
		if s.Hash() != want.Hash() {
			t.Errorf("from %s, the state differs at entry %d (-want +got):\n%.2000s",
				from, want.Index(), cmp.Diff(contents(t, want), contents(t, s)))
			return
		}
	}
}

// restored returns the state in a snapshot, or an empty one for nil.
func restored(t *testing.T, snapshot []byte) *store.State {
	t.Helper()
	s, err := store.Open()
	if err == nil && snapshot != nil {
		err = s.Restore(bytes.NewReader(snapshot))
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	return s
}

func jobsOf(t *testing.T, s *store.State) []*orrerypb.JobView {
	r := s.Answer(&orrerypb.Request{Body: &orrerypb.Request_ListJobs{ListJobs: &orrerypb.ListJobsRequest{}}})
	if r.GetAnswer().GetCode() != "" || uint64(len(r.GetJobs())) != r.GetTotal() {
		t.Fatalf("%d of %d jobs: %v", len(r.GetJobs()), r.GetTotal(), r.GetAnswer())
	}
	return r.GetJobs()
}

func executionsOf(s *store.State) (all []*orrerypb.ExecutionRecord) {
	for id := range s.Meta().GetLastExecution() {
		all = append(all,
			s.Answer(&orrerypb.Request{
				Body: &orrerypb.Request_GetExecution{GetExecution: &orrerypb.GetExecutionRequest{Id: id + 1}},
			}).GetExecutions()...)
	}
	return all
}

// contents describes the jobs, executions and counters of a state.
func contents(t *testing.T, s *store.State) []string {
	lines := []string{
		fmt.Sprintf("last uid %d, execution %d, fence %d",
			s.Meta().GetLastUid(), s.Meta().GetLastExecution(), s.Meta().GetLastFence()),
	}
	for _, v := range jobsOf(t, s) {
		j, def := v.GetState(), v.GetRecord().GetJob()
		lines = append(lines,
			fmt.Sprintf("job %s: uid %d, version %d, disabled %t, %d succeeded, %d failed, %d skipped; %q %s %v",
				j.Name, j.Uid, j.Version, j.Disabled, j.SuccessCount, j.ErrorCount,
				j.SkipCount, def.Schedule, def.Executor, def.ExecutorConfig))
	}
	for _, x := range executionsOf(s) {
		lines = append(lines, fmt.Sprintf("execution %d of %s: %v %s",
			x.Id, x.JobName, execution.Outcome(x.Outcome), x.Reason))
	}
	return lines
}

// release is a single real server. Releases differ in what they accept, so its answers are not compared with the
// model: whatever it accepts is in its log.
type release struct {
	t        *testing.T
	cluster  *live.Cluster
	member   *live.Member
	receiver string // the only address that its jobs call
	suffix   string // of the names in the current sequence
	written  int    // definitions, which take the texts in rotation
	runs     []string
	accepted map[string]int // by the name of the text
}

// startRelease starts an executable, and also returns that of this release.
func startRelease(t *testing.T, program string) (r *release, present string) {
	programs, err := live.Build{}.Make(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	cluster, err := live.New(live.Options{Programs: programs, Servers: 1, Direct: true})
	if err != nil {
		t.Fatal(err)
	}
	receiver := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(cluster.Tail(10))
		}
		if err := cluster.Close(); err != nil {
			t.Error(err)
		}
		receiver.Close()
	})
	r = &release{
		t:        t,
		cluster:  cluster,
		member:   cluster.Members()[0],
		receiver: receiver.URL,
		accepted: map[string]int{},
	}
	installPlugins(t, filepath.Join(r.member.Dir, "plugins"), "elsewhere", "docker", "greet")
	r.member.Upgrade(program)
	r.start()
	return r, programs.Agent
}

// installPlugins has the example plugin offer executors of the given names. A release accepts only executors that
// it knows, or that a member offers.
func installPlugins(t *testing.T, folder string, names ...string) {
	program := filepath.Join(folder, "example")
	said, err := exec.Command(
		"go", "build", "-o", program, "github.com/orrery-scheduler/orrery/cmd/internal/executor/plugin/example",
	).CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, said)
	}
	for _, name := range names {
		if err := os.Link(program, filepath.Join(folder, "orrery-executor-"+name)); err != nil {
			t.Fatal(err)
		}
	}
}

func (r *release) eventually(what string, try func() error) {
	r.t.Helper()
	ctx, cancel := context.WithTimeout(r.t.Context(), patience)
	defer cancel()
	if err := live.Poll(ctx, 100*time.Millisecond, try); err != nil {
		r.t.Fatalf("%s: %v", what, err)
	}
}

func (r *release) start() {
	r.t.Helper()
	ctx, cancel := context.WithTimeout(r.t.Context(), patience)
	defer cancel()
	err := r.member.Start()
	if err == nil {
		_, err = r.cluster.Ready(ctx)
	}
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r *release) stop() {
	r.t.Helper()
	ctx, cancel := context.WithTimeout(r.t.Context(), patience)
	defer cancel()
	if err := r.member.Stop(ctx); err != nil {
		r.t.Fatal(err)
	}
}

func (r *release) snapshot() (snapshot []byte) {
	r.t.Helper()
	r.eventually("a snapshot", func() (err error) {
		snapshot, err = r.member.Snapshot(r.t.Context())
		return err
	})
	return snapshot
}

// send makes a call, and reports whether it was accepted.
func (r *release) send(method, path, body string) bool {
	r.t.Helper()
	status, header, _, err := r.member.Exchange(
		r.t.Context(), method, path, http.Header{"Content-Type": {"application/json"}}, []byte(body),
	)
	if err != nil {
		r.t.Fatalf("%s %s: %v", method, path, err)
	}
	if id := header.Get("X-Orrery-Execution"); id != "" && strings.HasSuffix(path, "/run") {
		r.runs = append(r.runs, strings.TrimSuffix(path, "run")+"executions/"+id)
	}
	return status/100 == 2
}

// body is a definition of the model for a real agent, with the next text.
func (r *release) body(name string, d definition) (job map[string]any, text string) {
	d.Needs, d.WaitFor = r.renamed(d.Needs), r.renamed(d.WaitFor)
	d.Every = min(d.Every, 2*time.Second)
	if d.Command == "hang" {
		d.Command = "sleep 2" // that of a deleted job cannot be cancelled
	}
	job, later := d.body(name+r.suffix), laterTexts[r.written%len(laterTexts)]
	r.written++
	later.write(job, r.receiver)
	return job, later.name
}

func (r *release) renamed(needs []need) (all []need) {
	for _, n := range needs {
		all = append(all, need{n.Job + r.suffix, n.On})
	}
	return all
}

// withoutNewKeys removes the keys of a definition that the first releases lack.
func withoutNewKeys(job map[string]any) map[string]any {
	job = maps.Clone(job)
	for _, key := range []string{"params", "days", "wait_for", "for_date", "finish_by"} {
		delete(job, key)
	}
	return job
}

// do makes the call of a step.
func (r *release) do(s step) {
	path := "/v1/jobs/" + s.Name + r.suffix
	switch s.Do {
	case "put", "restore":
		job, name := r.body(s.Name, s.Def)
		if r.send("PUT", path, text(job)) || r.send("PUT", path, text(withoutNewKeys(job))) {
			r.accepted[name]++
		}
	case "apply":
		var list, older []any
		for _, name := range slices.Sorted(maps.Keys(s.List)) {
			job, _ := r.body(name, s.List[name])
			list, older = append(list, job), append(older, withoutNewKeys(job))
		}
		if !r.send("POST", "/v1/jobs:apply", text(map[string]any{"jobs": list})) {
			r.send("POST", "/v1/jobs:apply", text(map[string]any{"jobs": older}))
		}
	case "delete":
		r.send("DELETE", path, "")
	case "run", "enable", "disable", "toggle":
		r.send("POST", path+"/"+s.Do, "")
	case "clear":
		r.send("DELETE", path+"/executions", "")
	case "cancel", "end":
		if i := len(r.runs) - 1 - s.Nth; i >= 0 {
			r.send("POST", r.runs[i]+"/cancel", "")
		}
	case "pause", "unpause":
		r.send("POST", "/v1/"+s.Do, "")
	case "pause schedule", "resume schedule":
		r.send("POST", "/v1/schedule/"+strings.Fields(s.Do)[0], "")
	case "set secret":
		r.send("PUT", "/v1/secrets/s", `{"value":"x"}`)
	case "remove secret":
		r.send("DELETE", "/v1/secrets/s?force", "")
	case "put calendar":
		r.send("PUT", calendarPath, text(calendarBody(s.Nth)))
	case "delete calendar":
		r.send("DELETE", calendarPath, "")
	case "put pause":
		r.send("PUT", pausePath(s.Name), text(map[string]any{"jobs": s.Name + r.suffix}))
	case "delete pause":
		r.send("DELETE", pausePath(s.Name), "")
	case "put resource":
		r.send("PUT", resourcePath, text(map[string]int{"capacity": s.Nth}))
	case "delete resource":
		r.send("DELETE", resourcePath, "")
	case "book":
		r.send("POST", fmt.Sprintf("%s/bookings?at=2150-01-01&key=%d", path, s.Nth), "")
	case "cancel booking":
		r.send("DELETE", fmt.Sprintf("%s/bookings/%d", path, s.Nth), "")
	}
}

// settle disables the jobs that are due, ends all executions, and returns the state in which nothing happens any more.
func (r *release) settle() (snapshot []byte) {
	r.t.Helper()
	r.eventually("the end of all work", func() (err error) {
		snapshot = r.snapshot()
		s := restored(r.t, snapshot)
		if s.Retention(time.Now()) != nil {
			err = errors.New("something is about to be deleted")
		}
		for _, v := range jobsOf(r.t, s) {
			j := v.GetState()
			if j.NextNs != 0 {
				r.send("POST", "/v1/jobs/"+j.Name+"/toggle", "")
			}
			if j.NextNs != 0 || j.Outbox > 0 {
				err = fmt.Errorf("job %s is due", j.Name)
			}
		}
		for _, x := range executionsOf(s) {
			if x.Outcome == 0 {
				r.send("POST", fmt.Sprintf("/v1/jobs/%s/executions/%d/cancel", x.JobName, x.Id), "")
				err = fmt.Errorf("execution %d of %s is open", x.Id, x.JobName)
			}
		}
		return err
	})
	return snapshot
}
