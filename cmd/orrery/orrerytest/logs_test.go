package orrerytest

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"path"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
)

// maxFollowed is how many outputs `orrery logs --follow` reads at once.
const maxFollowed = 100

// fakeCluster is a fake cluster. Each attempt writes a line with its number.
type fakeCluster struct {
	t       *testing.T
	digests chan api.Digest
	finish  chan struct{} // attempts end once it is closed

	mu         sync.Mutex
	executions map[string]api.Execution
}

func newFakeCluster(t *testing.T) *fakeCluster {
	r := &fakeCluster{
		t:          t,
		digests:    make(chan api.Digest),
		finish:     make(chan struct{}),
		executions: map[string]api.Execution{},
	}
	mux := http.NewServeMux()
	answer := func(w http.ResponseWriter, v any) { _ = json.NewEncoder(w).Encode(v) }
	mux.HandleFunc("GET /v1/executions", func(w http.ResponseWriter, q *http.Request) {
		r.mu.Lock()
		defer r.mu.Unlock()
		all := []api.Execution{}
		for _, x := range r.executions {
			isOfJobs, _ := path.Match(cmp.Or(q.FormValue("jobs"), "*"), x.JobName)
			if isOfJobs && slices.Contains(strings.Split(q.FormValue("state"), ","), x.State) {
				all = append(all, x)
			}
		}
		answer(w, all)
	})
	mux.HandleFunc("GET /v1/jobs", func(w http.ResponseWriter, _ *http.Request) {
		answer(w, []api.Job{{Name: "a-1"}, {Name: "b"}})
	})
	mux.HandleFunc("GET /v1/jobs/{job}/executions", func(w http.ResponseWriter, _ *http.Request) {
		answer(w, []api.Execution{})
	})
	mux.HandleFunc("GET /v1/executions/{id}", func(w http.ResponseWriter, q *http.Request) {
		r.mu.Lock()
		defer r.mu.Unlock()
		answer(w, []api.Execution{r.executions[q.PathValue("id")]})
	})
	mux.HandleFunc("GET /v1/jobs/{job}/executions/{id}/output", func(w http.ResponseWriter, q *http.Request) {
		if !q.URL.Query().Has("follow") {
			return // nothing was written before
		}
		text, _ := json.Marshal(api.OutputEvent{
			Stream: "stdout",
			Data:   q.PathValue("id") + "." + q.FormValue("attempt") + "\n",
		})
		fmt.Fprintf(w, "event: output\ndata: %s\n\n", text)
		_ = http.NewResponseController(w).Flush()
		select {
		case <-r.finish:
		case <-q.Context().Done():
		}
		fmt.Fprint(w, "event: end\ndata: {}\n\n")
	})
	mux.HandleFunc("GET /v1/events", func(w http.ResponseWriter, q *http.Request) {
		fmt.Fprint(w, "event: begin\ndata: {}\n\n")
		for {
			_ = http.NewResponseController(w).Flush()
			select {
			case d := <-r.digests:
				text, _ := json.Marshal(d)
				fmt.Fprintf(w, "event: digest\ndata: %s\n\n", text)
			case <-q.Context().Done():
				return
			}
		}
	})
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	t.Setenv("ORRERY_ADDR", server.URL)
	t.Setenv("ORRERY_TOKEN", "")
	return r
}

// set sets the state of an execution and reports the change.
func (r *fakeCluster) set(group, attempt int, job, state string) api.ExecutionDigest {
	r.mu.Lock()
	defer r.mu.Unlock()
	id := fmt.Sprint(group)
	r.executions[id] = api.Execution{
		ID:       id,
		Group:    int64(group),
		JobName:  job,
		Attempt:  attempt,
		State:    state,
		NodeName: "one",
		Members:  []string{"one"},
	}
	return api.ExecutionDigest{Execution: id, JobName: job, State: state, Attempt: attempt}
}

// logs runs the command until stop is called, and returns its output lines. stop returns its stderr.
func (r *fakeCluster) logs(args ...string) (lines <-chan string, stop func() (stderr string, code int)) {
	ctx, cancel := context.WithCancel(context.Background())
	r.t.Cleanup(cancel)
	reader, writer := io.Pipe()
	written := make(chan string, 1000)
	go func() {
		defer close(written)
		for s := bufio.NewScanner(reader); s.Scan(); {
			written <- s.Text()
		}
	}()
	var said strings.Builder
	ended := make(chan int, 1)
	go func() {
		code := runWith(ctx, append([]string{"logs"}, args...), strings.NewReader(""), writer, &said)
		writer.Close()
		ended <- code
	}()
	return written, func() (string, int) {
		cancel()
		code := <-ended
		return said.String(), code
	}
}

// report makes the cluster report changes.
func (r *fakeCluster) report(d api.Digest) {
	r.t.Helper()
	select {
	case r.digests <- d:
	case <-time.After(30 * time.Second):
		r.t.Fatal("the command does not subscribe to changes")
	}
}

// next returns the next n lines.
func (r *fakeCluster) next(lines <-chan string, n int) (got []string) {
	r.t.Helper()
	for range n {
		select {
		case line := <-lines:
			got = append(got, line)
		case <-time.After(30 * time.Second):
			r.t.Fatalf("it writes %q and no more, want %d lines", got, n)
		}
	}
	return got
}

// want checks the next lines, in any order.
func (r *fakeCluster) want(lines <-chan string, want ...string) {
	r.t.Helper()
	got := r.next(lines, len(want))
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		r.t.Fatalf("it writes %q, want %q", got, want)
	}
}

// Each attempt is shown once, however often the cluster reports it.
func TestLogsFollowAllJobs(t *testing.T) {
	r := newFakeCluster(t)
	close(r.finish)
	r.set(1, 1, "before", "succeeded")
	r.set(2, 1, "begun", "running")
	lines, stop := r.logs("-f")
	r.want(lines, "before | 1.1", "begun | 2.1")
	report := func(x ...api.ExecutionDigest) { r.report(api.Digest{Executions: x}) }
	report(r.set(3, 0, "new", "queued"), r.set(4, 0, "skips", "skipped"))
	report(r.set(3, 1, "new", "running"))
	r.want(lines, "new | 3.1")
	report(r.set(3, 1, "new", "backoff"))
	report(r.set(3, 2, "new", "running"), r.set(2, 1, "begun", "succeeded"))
	r.want(lines, "new | 3.2")
	report(r.set(3, 2, "new", "succeeded"))
	r.set(5, 1, "unsaid", "succeeded")
	r.report(api.Digest{More: true})
	r.want(lines, "unsaid | 5.1")
	if stderr, code := stop(); code != exit.OK || stderr != "" {
		t.Errorf("exit code %d, and %q", code, stderr)
	}
	for line := range lines {
		t.Errorf("it also writes %q", line)
	}
}

func TestLogsOfSomeJobs(t *testing.T) {
	r := newFakeCluster(t)
	close(r.finish)
	lines, stop := r.logs("-f", "--job", "a-*", "--failed")
	r.report(api.Digest{
		Executions: []api.ExecutionDigest{
			r.set(1, 1, "a-1", "running"),
			r.set(2, 1, "b", "failed"),
			r.set(3, 1, "a-2", "succeeded"),
			r.set(4, 1, "a-3", "failed"),
		},
	})
	r.want(lines, "a-3 | 4.1")
	stop()
	for line := range lines {
		t.Errorf("it also writes %q", line)
	}
	_, stderr, code := run(t, "", "logs", "[a")
	if code != exit.Usage || !strings.Contains(stderr, "expected a name, or a pattern") {
		t.Errorf("exit code %d: %s", code, stderr)
	}
}

// Beyond the limit, outputs are shown one after another, with a notice.
func TestLogsLimitConcurrentOutputs(t *testing.T) {
	r := newFakeCluster(t)
	lines, stop := r.logs("-f")
	var digest api.Digest
	for i := range maxFollowed + 20 {
		digest.Executions = append(digest.Executions, r.set(1+i, 1, "a", "running"))
	}
	r.report(digest)
	got := r.next(lines, maxFollowed)
	select {
	case line := <-lines:
		t.Errorf("%s runs alongside %d others", line, maxFollowed)
	default:
	}
	close(r.finish)
	got = append(got, r.next(lines, 20)...)
	slices.Sort(got)
	if n := len(slices.Compact(got)); n != maxFollowed+20 {
		t.Errorf("%d outputs are shown", n)
	}
	if stderr, _ := stop(); !strings.Contains(stderr, "following 100 executions, which is the maximum") {
		t.Errorf("it prints %q", stderr)
	}
}
