package agent_test

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/agent"
	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/trust"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

// prometheus evaluates the alerts of deploy/monitoring on the agents' metrics.
type prometheus struct {
	t               *testing.T
	promtool, rules string
	targets         map[string]*running
}

// sample is a line of a page of metrics.
var sample = regexp.MustCompile(`(?m)^(orrery_\w+)(?:\{(.*)\})? (\S+)$`)

// scrape returns the series of all targets as if their values stayed for half an hour. promtool's clock starts at 0.
func (p prometheus) scrape() (series []map[string]string) {
	for instance, r := range p.targets {
		for _, s := range sample.FindAllStringSubmatch(r.must("GET", "/metrics", nil), -1) {
			value, err := strconv.ParseFloat(s[3], 64)
			if err != nil {
				p.t.Fatal(err)
			}
			if strings.HasSuffix(s[1], "_timestamp_seconds") {
				value -= float64(time.Now().Unix())
			}
			series = append(series, map[string]string{
				"series": fmt.Sprintf(`%s{job="orrery",instance=%q,%s}`, s[1], instance, s[2]),
				"values": fmt.Sprintf("%f+0x30", value),
			})
		}
	}
	return series
}

// fires waits until these alerts fire, or without names until none does.
func (p prometheus) fires(alerts ...string) {
	p.t.Helper()
	want := []any{}
	for _, name := range alerts {
		want = append(want, map[string]any{"labels": fmt.Sprintf("{alertname=%q}", name), "value": 1})
	}
	expr := fmt.Sprintf(`group by (alertname) (ALERTS{alertstate="firing",alertname=~"(%s).*"})`,
		strings.Join(alerts, "|"))
	file := filepath.Join(p.t.TempDir(), "test.yml")
	for end := time.Now().Add(timeout); ; time.Sleep(200 * time.Millisecond) {
		test, _ := json.Marshal(map[string]any{"rule_files": []string{p.rules}, "tests": []any{map[string]any{
			"interval": "1m", "input_series": p.scrape(),
			"promql_expr_test": []any{map[string]any{"eval_time": "15m", "expr": expr, "exp_samples": want}},
		}}})
		if err := os.WriteFile(file, test, 0o600); err != nil {
			p.t.Fatal(err)
		}
		said, err := exec.Command(p.promtool, "test", "rules", file).CombinedOutput()
		if err == nil {
			return
		}
		if time.Now().After(end) {
			p.t.Fatalf("want the alerts %v: %v\n%s", alerts, err, said)
		}
	}
}

// says waits until the answer at a path has all these texts, whatever its status.
func (r *running) says(path string, texts ...string) {
	r.t.Helper()
	for end := time.Now().Add(timeout); ; time.Sleep(50 * time.Millisecond) {
		_, answer := r.ask("GET", path, nil)
		all := true
		for _, text := range texts {
			all = all && strings.Contains(answer, text)
		}
		if all {
			return
		}
		if time.Now().After(end) {
			r.t.Fatalf("%s: want %q in %s", path, texts, answer)
		}
	}
}

// TestProblemsFireAlerts_long causes each problem on real agents with separate disks, and checks status,
// health and the alerts.
func TestProblemsFireAlerts_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	promtool, err := exec.LookPath("promtool")
	if err != nil {
		longtest.Missing(t, "promtool", err)
	}
	rules, err := filepath.Abs("../../../deploy/monitoring/alerts.yml")
	if err != nil {
		t.Fatal(err)
	}
	p := prometheus{t, promtool, rules, map[string]*running{}}
	cfgs := trio(t)
	var fill, free func()
	for i := range 3 {
		var disk string
		disk, fill, free = smallDisk(t, "128m") // in the end those of m3
		cfgs[i].DataDir = filepath.Join(disk, "data")
		p.targets[cfgs[i].NodeName] = startLeaderless(t, cfgs[i])
	}
	m1 := p.targets["m1"]
	m2 := p.targets["m2"]
	m3 := p.targets["m3"]
	well := func() {
		t.Helper()
		m1.says("/v1/status", `"well":true`)
		p.fires()
	}
	writes := func(description string) {
		t.Helper()
		job := shell("long", "@manually", "true")
		job["description"] = description
		m1.until("write", func() bool { code, _ := m1.ask("POST", "/v1/jobs", job); return code/100 == 2 })
	}
	well()

	t.Log("a disk is full, and then the log on it")
	fill()
	p.fires("OrreryDiskFull", "OrreryCannotWrite")
	for n := 0; n%20 > 0 || m3.metric("orrery_voting") == 1; n++ {
		writes(fmt.Sprint(n, strings.Repeat("x", 60_000)))
	}
	writes("without m3")
	p.fires("OrreryServerBehind", "OrreryServerNotVoting")
	m1.says(
		"/v1/status",
		"server m3 cannot write to its disk: no ",
		"it does not count for the majority",
		`"no_spare":true`,
	)

	t.Log("another server fails")
	m2.stopCleanly()
	delete(p.targets, "m2")
	p.fires("OrreryNoLeader", "OrreryMemberFailed")
	m1.says(
		"/v1/status", "nothing is being scheduled until a majority of the servers can write", "server m3 cannot write",
	)
	m1.says("/health/ready", "unhealthy", "nothing is being scheduled", "m3 cannot write to its log", "missing: m2")
	free()
	writes("with m3")
	m2 = startLeaderless(t, cfgs[1])
	p.targets["m2"] = m2
	well()

	t.Log("the content of a data-dir is deleted")
	m3.until("empty data-dir", func() bool {
		files, _ := filepath.Glob(filepath.Join(cfgs[2].DataDir, "*"))
		for _, file := range files {
			if os.RemoveAll(file) != nil {
				return false
			}
		}
		return true
	})
	p.fires("OrreryCannotWrite", "OrreryServerNotVoting")
	m1.says("/v1/status", "server m3 cannot write to its disk: its log was deleted", "restart the agent")

	t.Log("it starts without its log while another server is down")
	m2.stopCleanly()
	_ = m3.ends()
	m1.says("/health/ready", "no leader is known")
	p.targets["m3"] = startLeaderless(t, cfgs[2])
	m1.says("/health/ready", "nothing is being scheduled", "m3 started without a log", "missing: m2")
	p.targets["m2"] = startLeaderless(t, cfgs[1])
	well()

	t.Log("a clock is wrong, and a certificate ends")
	ca, _, _ := trust.WriteCA(t.TempDir(), 365*24*time.Hour)
	cfgs[3].TLSHTTPCertFile, cfgs[3].TLSHTTPKeyFile, err = trust.WriteCert(
		filepath.Dir(ca), t.TempDir(), trust.Certificate{Member: "m4", Valid: 29 * 24 * time.Hour},
	)
	if err != nil {
		t.Fatal(err)
	}
	p.targets["m4"] = startWith(t, agent.Options{
		Config: cfgs[3],
		Now:    func() time.Time { return time.Now().Add(time.Hour) },
	})
	p.fires("OrreryClockWrong", "OrreryCertificateEnds")
	m1.says("/v1/status", "the clock of m4 is", "member m4 needs a new certificate")
}

// A single server survives the loss of its data-dir if a snapshot is saved before the restart.
func TestSingleServerSurvivesDeletedDataDir_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	cfg := persistentConfig(t, "--profile", "local")
	cfg.Server = true
	cfg.BootstrapExpect = 1
	r := start(t, cfg)
	r.must("POST", "/v1/jobs", shell("precious", "@manually", "true"))
	if err := os.Rename(cfg.DataDir, filepath.Join(t.TempDir(), "gone")); err != nil {
		t.Fatal(err)
	}
	r.says("/health/ready", "unhealthy", "n1 cannot write to its disk", "deleted or replaced")
	r.says("/v1/status", "nothing is being scheduled")
	if code, text := r.ask("POST", "/v1/jobs", shell("lost", "@manually", "true")); code/100 == 2 {
		t.Errorf("a write that a restart would lose is acknowledged: %s", text)
	}
	snapshot := []byte(r.must("GET", "/v1/snapshot", nil))
	_ = r.ends()
	r = start(t, cfg)
	r.restore(snapshot, false)
	r.must("GET", "/v1/jobs/precious", nil)
}
