package agent_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/agent"
	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/trust"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi/auth"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

// After a restart no notification or log line is repeated, and no job's counter changes.
func TestRestartRepeatsNothing(t *testing.T) {
	t.Parallel()
	var calls atomic.Int32
	receiver := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { calls.Add(1) }))
	defer receiver.Close()
	cfg := devConfig(t, "--webhook-endpoint", receiver.URL)
	// The log is kept.
	cfg.Dev = false
	cfg.Insecure = true
	r := start(t, cfg)
	r.must("POST", "/v1/jobs", shell("first", "@manually", "true"))
	// The state has the setting.
	r.until("webhook", func() bool { r.must("POST", "/v1/jobs/first/run", nil); return calls.Load() > 0 })
	quiet := func() bool {
		return r.metric("orrery_executions_open") == 0 && r.metric("orrery_notifications_waiting") == 0
	}
	r.until("end of all that", quiet)
	before := calls.Load()
	for job, command := range map[string]string{"good": "true", "bad": "false"} {
		r.must("POST", "/v1/jobs", shell(job, "@manually", command))
		r.must("POST", "/v1/jobs/"+job+"/run", nil)
	}
	counted := func(r *running) bool {
		return r.metric(`dkron_job_executions_failed_total{job_name="bad"}`) == 1 &&
			r.metric(`dkron_job_executions_succeeded_total{job_name="good"}`) == 1
	}
	r.until("notifications of both ends", func() bool { return counted(r) && calls.Load() == before+2 && quiet() })
	if n := r.metric(`orrery_state_executions_total{outcome="failed"}`); n != 1 {
		t.Errorf("%v failures are counted, want 1", n)
	}
	if !strings.Contains(r.log.String(), "execution ended") {
		t.Error("the log does not warn of the failure")
	}
	r.stopCleanly()

	again := start(t, cfg)
	again.until("counters as they were", func() bool { return counted(again) })
	again.must("POST", "/v1/jobs/good/run", nil)
	again.until("notification of a new end", func() bool { return calls.Load() > before+2 })
	if n := again.metric(`orrery_state_executions_total{outcome="failed"}`); n != 0 {
		t.Errorf("%v failures of before are counted again", n)
	}
	if n := again.metric(`orrery_state_executions_total{outcome="succeeded"}`); n != 1 {
		t.Errorf("%v successes are counted, want the one since the start", n)
	}
	if log := again.log.String(); strings.Contains(log, "job=bad") {
		t.Errorf("the log repeats earlier events:\n%s", log)
	}
	again.stopCleanly()
	if n := calls.Load() - before; n != 3 {
		t.Errorf("the webhook was called %d times, want once for each execution", n)
	}
}

// Metrics need a token unless configured otherwise; read access is enough.
func TestMetricsNeedTokenByDefault(t *testing.T) {
	t.Parallel()
	token := strings.Repeat("read", 8)
	line := auth.TokenLine("prometheus", "read", token)
	for flag, anonymous := range map[string]int{"": 401, "--metrics-anonymous": 200} {
		flags := []string{"--api-token", line}
		if flag != "" {
			flags = append(flags, flag)
		}
		r := startWith(t, agent.Options{Config: devConfig(t, flags...)}, "Authorization: Bearer "+token)
		for what, c := range map[string]struct {
			path   string
			header []string
			want   int
		}{
			"no token":                      {"/metrics", nil, anonymous},
			"Prometheus with authorization": {"/metrics", []string{"Authorization: Bearer " + token}, 200},
			"jobs":                          {"/v1/jobs", nil, 401},
		} {
			if code, text := r.ask("GET", c.path, nil, c.header...); code != c.want {
				t.Errorf("%q, %s: %d %.100s, want %d", flag, what, code, text, c.want)
			}
		}
		r.stopCleanly()
	}
}

func TestMetricsCanBeTurnedOff(t *testing.T) {
	t.Parallel()
	r := start(t, devConfig(t, "--enable-prometheus=false"))
	if code, text := r.ask("GET", "/metrics", nil); code != 404 {
		t.Errorf("%d %.100s", code, text)
	}
}

// Each job has its metrics once, across pages, up to the configured limit.
// The test is not parallel, as it keeps a processor busy.
func TestMetricsOfManyJobs(t *testing.T) {
	const shown, all = 2050, 2100
	r := start(t, devConfig(t, "--metrics-jobs", fmt.Sprint(shown)))
	jobs := make([]any, all)
	for i := range jobs {
		jobs[i] = shell(fmt.Sprintf("job-%04d", i), "@manually", "true")
	}
	for some := range slices.Chunk(jobs, 150) { // a busy machine takes its time for each list
		r.must("POST", "/v1/jobs:apply", some)
	}
	r.until("figures", func() bool { return r.metric("orrery_jobs_without_metrics") == all-shown })
	page := r.must("GET", "/metrics", nil)
	if n := strings.Count(page, "\norrery_job_running{"); n != shown {
		t.Errorf("%d jobs have figures, want %d", n, shown)
	}
	first, last := `{job_name="job-0000"} 0`, fmt.Sprintf(`{job_name="job-%04d"} 0`, shown-1)
	if !strings.Contains(page, first) || !strings.Contains(page, last) {
		t.Errorf("the page lacks %s or %s", first, last)
	}
}

// Every metric that the alerts and the dashboard use is exported by an agent on which one job succeeds,
// another fails, and writes are paused.
func TestAlertsAndDashboardKnowTheMetrics_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	ca, _, _ := trust.WriteCA(t.TempDir(), time.Hour)
	cert, key, err := trust.WriteCert(filepath.Dir(ca), t.TempDir(), trust.Certificate{Member: "n1", Valid: time.Hour})
	if err != nil {
		t.Fatal(err)
	}
	r := start(t, devConfig(t, "--tls-http-cert-file", cert, "--tls-http-key-file", key))
	r.must("POST", "/v1/jobs", shell("good", "@every 1s", "true"))
	r.must("POST", "/v1/jobs", shell("bad", "@every 1s", "false"))
	r.until("success and failure", func() bool {
		return r.metric(`dkron_job_executions_succeeded_total{job_name="good"}`) > 0 &&
			r.metric(`dkron_job_executions_failed_total{job_name="bad"}`) > 0
	})
	r.must("POST", "/v1/pause", nil)
	r.gets("/metrics", `orrery_problem{subject="",topic="writes-paused"} 1`)
	page := r.must("GET", "/metrics", nil)
	for _, file := range []string{"alerts.yml", "alerts_test.yml", "dashboard.json"} {
		text, err := os.ReadFile("../../../deploy/monitoring/" + file)
		if err != nil {
			t.Fatal(err)
		}
		if strings.HasSuffix(file, ".json") && !json.Valid(text) {
			t.Errorf("%s is not JSON", file)
		}
		names := regexp.MustCompile(`\b(orrery|dkron|process|go)_[a-z0-9_]+`).FindAllString(string(text), -1)
		slices.Sort(names)
		if names = slices.Compact(names); len(names) < 10 {
			t.Errorf("%s names only %q: this test has lost its measure", file, names)
		}
		for _, name := range names {
			if !strings.Contains(page, "\n"+name+" ") && !strings.Contains(page, "\n"+name+"{") {
				t.Errorf("%s names %s, which no agent has", file, name)
			}
		}
	}
}
