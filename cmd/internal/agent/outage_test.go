package agent_test

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/witness"
)

// branchLine is a TCP proxy that can be cut.
type branchLine struct {
	url string

	mu    sync.Mutex
	down  bool
	conns []net.Conn
}

func newBranchLine(t *testing.T, to string) *branchLine {
	listener := succeed(net.Listen("tcp", "127.0.0.1:0"))
	l := &branchLine{url: "http://" + listener.Addr().String()}
	t.Cleanup(func() {
		listener.Close()
		l.setDown(true)
	})
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			l.connect(conn, succeed(url.Parse(to)).Host)
		}
	}()
	return l
}

func (l *branchLine) connect(near net.Conn, address string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.down {
		near.Close()
		return
	}
	far, err := net.Dial("tcp", address)
	if err != nil {
		near.Close()
		return
	}
	l.conns = append(l.conns, near, far)
	pass := func(to, from net.Conn) {
		_, _ = io.Copy(to, from) // an error ends the connection, like its end
		to.Close()
	}
	go pass(near, far)
	go pass(far, near)
}

// setDown closes all connections, and refuses or allows new ones.
func (l *branchLine) setDown(down bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.down = down
	for _, conn := range l.conns {
		conn.Close()
	}
	l.conns = nil
}

func TestAWorkerComesBackWithWhatWasLost_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	s, dir := startGuarded(t, guarded(t, devConfig(t)))[0], t.TempDir()
	token, line := s.workerToken("berlin", "1h"), newBranchLine(t, s.api)
	s.must("PUT", "/v1/cluster/config", map[string]string{"lost_after": "12s"})
	startWorker(t, workerConfig(t, line.url, token))
	heard := &witness.Log{}
	receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		_, key, _ := strings.Cut(r.Header.Get("Idempotency-Key"), "-after")
		_, _ = io.WriteString(heard, "after"+key+" ") // a Log does not fail
	}))
	defer receiver.Close()

	starts := func(job string) int { return strings.Count(strings.Join(linesOf(filepath.Join(dir, job)), ""), "x") }
	put := func(job, until, more string) {
		const script = "cd %s; echo x >> %s; while [ -e %[2]s ] && [ ! -e %s ]; do sleep 0.05; done"
		command := fmt.Sprintf(script, dir, job, until)
		s.putRemote(job, command, `"on_lost": "retry", "kill_grace": "1s", `+more)
	}
	latest := func(job string) api.Execution {
		all := decoded[[]api.Execution](s, "GET", "/v1/jobs/"+job+"/executions")
		all = slices.DeleteFunc(all, func(x api.Execution) bool { return x.Repairs != "" })
		return slices.MaxFunc(all, func(a, b api.Execution) int { return a.StartedAt.Compare(b.StartedAt) })
	}
	becomes := func(job, state string) {
		t.Helper()
		s.until(job+" to be "+state, func() bool { return latest(job).State == state })
	}
	put("charge", "cut", manually+`, "retries": 1`)
	put("export", "cut", manually+`, "notify": {"on": "always", "after": {"url": "`+receiver.URL+`"}}`)
	put("load", "cut", `"needs": [{"job": "export"}]`)
	put("tidy", "cut", `"needs": [{"job": "export", "on": "always"}], "tags": {"server": "true"}`)
	put("sync", "never", manually+`, "delivery": "at_least_once", "overlap": "skip"`)
	for _, job := range []string{"charge", "export", "sync"} {
		s.must("POST", "/v1/jobs/"+job+"/run", nil)
		s.until("the start of "+job, func() bool { return starts(job) == 1 })
	}
	syncing := latest("sync").ID

	line.setDown(true)
	save(t, filepath.Join(dir, "cut"), "")
	becomes("charge", "backoff")
	becomes("export", "lost")
	becomes("sync", "lost")
	s.gets("/v1/executions/"+syncing+"/why", "may still reconnect and report the result")
	s.gets("/v1/attention?job=export", "which may reconnect and report the result")
	s.gets("/v1/attention?job=load", "which may reconnect and report the result")
	repairs := map[string]string{}
	for _, job := range []string{"export", "sync"} {
		repairs[job] = decoded[[]api.Execution](s, "POST", "/v1/executions/"+latest(job).ID+"/retry")[0].ID
	}
	s.until("the job after the loss", func() bool { return starts("tidy") == 1 })
	s.until("the retry to be due", func() bool { return latest("charge").RetryAt.Before(time.Now()) })

	line.setDown(false)
	for _, id := range repairs {
		s.gets("/v1/executions/"+id+"/why", "the member reconnected and reported the lost execution")
	}
	becomes("charge", "succeeded")
	becomes("export", "succeeded")
	s.until("the job after the success", func() bool { return starts("load") == 1 })
	s.until("both notifications", func() bool { return heard.String() == "after after-succeeded " })
	becomes("sync", "running")
	s.must("POST", "/v1/jobs/sync/run", nil)
	s.logs("reason=overlap")
	s.must("POST", "/v1/jobs/sync/executions/"+syncing+"/cancel", nil)
	s.gets("/v1/jobs/sync/executions/"+syncing, `"state":"cancelled"`)
	s.gets("/v1/jobs/export", `"error_count":0`)
	for _, job := range []string{"charge", "export", "load", "tidy", "sync"} {
		if n := starts(job); n != 1 {
			t.Errorf("%s started %d times", job, n)
		}
	}
}

func TestAWorkerComesBackAfterItsLossesAreFinal_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	s, dir := startGuarded(t, guarded(t, devConfig(t)))[0], t.TempDir()
	token, line := s.workerToken("berlin", "1h"), newBranchLine(t, s.api)
	s.must("PUT", "/v1/cluster/config", map[string]string{"lost_after": "12s"})
	startWorker(t, workerConfig(t, line.url, token))

	// Each process notes its start and its end, and runs until a file exists.
	diary := func(job string) string {
		text, _ := os.ReadFile(filepath.Join(dir, job)) // it is empty until the first start
		return strings.Join(strings.Fields(string(text)), " ")
	}
	lost := map[string]string{}
	run := func(job, until, more string) {
		const script = `cd %s; echo +$it >> %s; trap 'echo -$it >> %[2]s; exit 1' TERM; ` +
			`while [ -e %[2]s ] && [ ! -e %s ]; do sleep 0.05; done`
		s.putRemote(job, fmt.Sprintf(script, dir, job, until), `"on_lost": "retry", "kill_grace": "1s", `+manually+more)
		if job == "warned" {
			s.must("POST", "/v1/jobs/warned/bookings?key=k", map[string]any{})
		} else {
			s.must("POST", "/v1/jobs/"+job+"/run", nil)
		}
		s.until("the start of "+job, func() bool { return diary(job) != "" })
		lost[job] = decoded[[]api.Execution](s, "GET", "/v1/jobs/"+job+"/executions?waiting=true")[0].ID
	}
	retry := func(job string) string {
		return decoded[[]api.Execution](s, "POST", "/v1/executions/"+lost[job]+"/retry")[0].ID
	}
	const items = `, "each": {"it": ["w", "x"]}, "parallel": 1, "stop_after": 1`
	run("repeated", "never", items)
	run("continued", "cut", items)
	run("cancelled", "never", `, "delivery": "at_least_once"`)
	run("marked", "never", "")
	run("skipped", "cut", `, "start_deadline": "2s"`)
	run("warned", "cut", "")

	line.setDown(true)
	save(t, filepath.Join(dir, "cut"), "")
	for _, id := range lost {
		s.gets("/v1/executions/"+id+"/why", "may still reconnect and report the result")
	}
	retry("repeated")
	retry("continued")
	s.must("POST", "/v1/jobs/cancelled/executions/"+lost["cancelled"]+"/cancel", nil)
	s.must("POST", "/v1/executions/"+lost["marked"]+"/done", map[string]any{})
	skipped := retry("skipped")
	s.gets("/v1/executions/"+skipped+"/why", "It was skipped")
	s.gets("/v1/attention?job=skipped", "which may reconnect and report the result")
	s.warns("/v1/jobs/warned/bookings/k/retry", "may have done its work")
	repair := decoded[api.Booking](s, "GET", "/v1/jobs/warned/bookings/k").Execution
	s.warns("/v1/jobs/warned/executions/"+lost["warned"]+"/cancel", "Its repair, execution "+repair+", is not cancelled")
	s.must("POST", "/v1/jobs/warned/executions/"+repair+"/cancel", nil)

	line.setDown(false)
	diaries := map[string]string{"repeated": "+w -w +w", "continued": "+w +x", "cancelled": "+ -", "marked": "+ -"}
	for job, want := range diaries {
		s.until("the diary of "+job+" to be "+want, func() bool { return diary(job) == want })
	}
	s.gets("/v1/executions/"+lost["cancelled"]+"/why", "ran until it was stopped")
	s.gets("/v1/attention?job=skipped", "orrery execution done "+skipped+";")
	s.must("POST", "/v1/executions/"+skipped+"/done", map[string]any{})
	s.gets("/v1/executions/"+repair+"/why", "but has succeeded")
	s.warns("/v1/executions/"+repair+"/retry", "Execution "+lost["warned"]+" has an attempt that succeeded")
	save(t, filepath.Join(dir, "never"), "")
}

// warns makes a POST without a body, whose answer must have a warning.
func (r *running) warns(path, want string) {
	r.t.Helper()
	request, _ := http.NewRequest("POST", r.api+path, nil)
	request.Header.Set("Authorization", "Bearer "+r.token)
	response, err := client.Do(request)
	if err != nil {
		r.t.Fatal(err)
	}
	defer response.Body.Close()
	if said := strings.Join(response.Header.Values("Warning"), "\n"); !strings.Contains(said, want) {
		r.t.Fatalf("%s: %s with the warnings %q, want %q", path, response.Status, said, want)
	}
}

func TestTheCureOfATimedOutPostSaysThatItMayHaveTakenEffect(t *testing.T) {
	t.Parallel()
	s := startGuarded(t, guarded(t, devConfig(t)))[0]
	silent := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }))
	defer silent.Close()
	for job, method := range map[string]string{"write": "post", "read": "GET"} {
		s.must("POST", "/v1/jobs", map[string]any{
			"name": job, "schedule": "@manually", "executor": "http",
			"executor_config": map[string]string{"url": silent.URL, "method": method, "timeout": "1s"},
		})
		s.must("POST", "/v1/jobs/"+job+"/run", nil)
	}
	s.gets("/v1/attention?job=write", "may have taken effect")
	s.gets("/v1/attention?job=read", "orrery execution retry")
	if text := s.must("GET", "/v1/attention?job=read", nil); strings.Contains(text, "taken effect") {
		t.Errorf("a GET is safe to repeat: %s", text)
	}
}

func TestTheCureOfAnUnansweredPostSaysThatItMayHaveTakenEffect(t *testing.T) {
	t.Parallel()
	s := startGuarded(t, guarded(t, devConfig(t)))[0]
	dying := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }))
	defer dying.Close()
	s.must("POST", "/v1/jobs", map[string]any{
		"name": "bill", "schedule": "@manually", "executor": "http",
		"executor_config": map[string]string{"url": dying.URL, "method": "POST"},
	})
	s.must("POST", "/v1/jobs/bill/run", nil)
	s.gets("/v1/attention?job=bill", "may have taken effect")
}
