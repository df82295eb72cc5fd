package agent_test

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/spf13/pflag"

	"github.com/orrery-scheduler/orrery/cmd/internal/agent"
	"github.com/orrery-scheduler/orrery/cmd/internal/agent/config"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/supervisor"
	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/witness"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network/networktest"
)

// timeout is the timeout for anything here, generous for a busy machine.
const timeout = 3 * time.Minute

// patientRaft is the raft-multiplier for several servers. With 1, a busy machine causes elections.
const patientRaft = 4

// client talks to agents under test without verifying their certificates.
var client = &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}}

// TestMain lets the test binary act as the supervisor, like the real program.
func TestMain(m *testing.M) {
	if len(os.Args) > 3 && os.Args[1] == "supervise" {
		number := 1
		if len(os.Args) > 5 { // --number N
			number, _ = strconv.Atoi(os.Args[5])
		}
		ctx, stop := context.WithCancel(context.Background())
		go func() { // exit with the tests, even if they are killed
			for tests := os.Getppid(); os.Getppid() == tests; {
				time.Sleep(200 * time.Millisecond)
			}
			stop()
		}()
		err := supervisor.Run(ctx, supervisor.Options{Dir: os.Args[3], Number: number, Release: "test"})
		if err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		return
	}
	if len(os.Args) > 1 && os.Args[1] == "plugin" {
		os.Exit(1) // plugins are not run here
	}
	longtest.SideBySide()
	os.Exit(m.Run())
}

// running is an agent under test.
type running struct {
	t      *testing.T
	api    string
	token  string // sent with every request; "": none
	log    *witness.Log
	ready  chan string
	reload chan config.Config
	stop   context.CancelFunc
	ended  chan error
	owners int // addresses that runOwned has generated
}

// devConfig returns the configuration of `orrery agent --dev` with these flags.
func devConfig(t *testing.T, flags ...string) config.Config {
	t.Helper()
	fs := pflag.NewFlagSet("agent", pflag.ContinueOnError)
	config.Flags(fs)
	common := []string{
		"--dev", "--data-dir", newDataDir(t), "--node-name", "n1", "--stop", "end", "--stop-timeout", "30s",
		"--bind-addr", networktest.Address(t), "--http-addr", "127.0.0.1:0", "--rpc-port", networktest.Port(t),
	}
	if err := fs.Parse(append(common, flags...)); err != nil {
		t.Fatal(err)
	}
	cfg, _, err := config.Load(config.Source{Flags: fs, Folders: []string{}})
	if err != nil {
		t.Fatal(err)
	}
	return cfg
}

// newDataDir returns an empty data directory, whose supervisors end before the test removes it. A supervisor outlives
// its agent and recreates its deleted files, which would make that removal fail.
func newDataDir(t *testing.T) string {
	dataDir := t.TempDir()
	t.Cleanup(func() {
		for _, dir := range supervisor.Dirs(dataDir) {
			until(t, "the end of the supervisor in "+dir, func() bool {
				_ = supervisor.Terminate(dir) // fails if the member never had one
				return !supervisor.IsRunning(dir)
			})
		}
	})
	return dataDir
}

func start(t *testing.T, cfg config.Config) *running {
	t.Helper()
	return startWith(t, agent.Options{Config: cfg})
}

// startWith is start with more options than the configuration.
func startWith(t *testing.T, o agent.Options, headers ...string) *running {
	t.Helper()
	r := begin(t, o)
	r.answers(headers...)
	return r
}

// begin starts an agent and does not wait for it.
func begin(t *testing.T, o agent.Options) *running {
	ctx, cancel := context.WithCancel(context.Background())
	r := &running{
		t:      t,
		log:    &witness.Log{},
		stop:   cancel,
		ready:  make(chan string, 1),
		ended:  make(chan error, 1),
		reload: make(chan config.Config),
	}
	level := new(slog.LevelVar)
	o.Log = slog.New(slog.NewTextHandler(r.log, &slog.HandlerOptions{Level: level}))
	o.Network = networktest.Patient(cmp.Or(o.Network, network.System()))
	o.Version = "test"
	o.Level = level
	o.Reload = r.reload
	o.Ready = func(api string) { r.ready <- api }
	over := make(chan struct{})
	go func() { r.ended <- agent.Run(ctx, o); close(over) }()
	t.Cleanup(func() {
		cancel()
		select {
		case <-over: // its folder is removed next
		case <-time.After(timeout):
			t.Error("the agent does not end")
		}
		if t.Failed() {
			t.Log("the agent's log:\n" + r.log.String())
		}
	})
	return r
}

// opens waits until the agent's API answers.
func (r *running) opens() {
	r.t.Helper()
	select {
	case r.api = <-r.ready:
	case err := <-r.ended:
		r.t.Fatalf("the agent ended: %v", err)
	case <-time.After(timeout):
		r.t.Fatal("the agent's API does not answer")
	}
}

// answers waits until the agent's API answers, knows a leader, and has caught up with it.
func (r *running) answers(headers ...string) {
	r.t.Helper()
	r.opens()
	r.until("leader", func() bool { code, _ := r.ask("GET", "/v1/leader", nil, headers...); return code == 200 })
	r.until("a current state", func() bool {
		_, why := r.isReady()
		return !strings.Contains(why, "catching up") && !strings.Contains(why, "no leader")
	})
}

// ends stops the agent, if it still runs, and waits for it.
func (r *running) ends() error {
	r.t.Helper()
	r.stop()
	return r.awaitExit()
}

// stopCleanly stops the agent, which must not fail.
func (r *running) stopCleanly() {
	r.t.Helper()
	if err := r.ends(); err != nil {
		r.t.Fatalf("the agent ended with %v", err)
	}
}

// awaitExit waits for an agent that exits by itself.
func (r *running) awaitExit() error {
	r.t.Helper()
	select {
	case err := <-r.ended:
		return err
	case <-time.After(timeout):
		r.t.Fatal("the agent does not end")
		return nil
	}
}

func (r *running) until(what string, done func() bool) {
	r.t.Helper()
	until(r.t, what, done)
}

// until waits for done to return true, and fails the test if that takes longer than timeout.
func until(t *testing.T, what string, done func() bool) {
	t.Helper()
	for end := time.Now().Add(timeout); !done(); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("timed out after %v waiting for: %s", timeout, what)
		}
	}
}

func (r *running) ask(method, path string, body any, headers ...string) (int, string) {
	r.t.Helper()
	encoded, err := json.Marshal(body)
	if err != nil {
		r.t.Fatal(err)
	}
	request, err := http.NewRequest(method, r.api+path, bytes.NewReader(encoded))
	if err != nil {
		r.t.Fatal(err)
	}
	if r.token != "" {
		request.Header.Set("Authorization", "Bearer "+r.token)
	}
	for _, h := range headers {
		name, value, _ := strings.Cut(h, ": ")
		request.Header.Set(name, value)
	}
	request.Host = cmp.Or(request.Header.Get("Host"), request.Host)
	response, err := client.Do(request)
	if err != nil {
		return 0, err.Error()
	}
	defer response.Body.Close()
	text, _ := io.ReadAll(response.Body)
	return response.StatusCode, string(text)
}

// must makes a request that has to succeed. It retries if the request certainly had no effect, for
// example because the agent was stalled.
func (r *running) must(method, path string, body any) string {
	r.t.Helper()
	var code int
	var text string
	r.until("answer to "+method+" "+path, func() bool {
		code, text = r.ask(method, path, body)
		return code != http.StatusServiceUnavailable
	})
	if code/100 != 2 {
		r.t.Fatalf("%s %s: %d %s", method, path, code, text)
	}
	return text
}

func (r *running) executions(job string) (list []struct {
	State, Output, Reason string
}) {
	r.t.Helper()
	if err := json.Unmarshal([]byte(r.must("GET", "/v1/jobs/"+job+"/executions", nil)), &list); err != nil {
		r.t.Fatal(err)
	}
	return list
}

// awaitState waits until the first execution in a job's list has a state. The list leaves out those that are queued.
func (r *running) awaitState(job, state string) {
	r.t.Helper()
	r.until(job+" "+state, func() bool {
		list := r.executions(job)
		return len(list) > 0 && list[0].State == state
	})
}

// metric returns a metric without labels, or 0.
func (r *running) metric(name string) float64 {
	r.t.Helper()
	for line := range strings.Lines(r.must("GET", "/metrics", nil)) {
		if value, ok := strings.CutPrefix(line, name+" "); ok {
			n, err := strconv.ParseFloat(strings.TrimSpace(value), 64)
			if err != nil {
				r.t.Fatal(err)
			}
			return n
		}
	}
	return 0
}

func exists(file string) bool {
	_, err := os.Stat(file)
	return err == nil
}

func shell(name, schedule, command string) map[string]any {
	return map[string]any{
		"name": name, "schedule": schedule, "executor": "shell",
		"executor_config": map[string]string{"command": command, "shell": "true"},
	}
}

func TestDevAgentRunsJobs(t *testing.T) {
	t.Parallel()
	r := start(t, devConfig(t))
	r.must("POST", "/v1/jobs", shell("tick", "@every 1s", "echo $ORRERY_JOB"))
	r.until("execution that succeeded", func() bool {
		for _, x := range r.executions("tick") {
			if x.State == "succeeded" && x.Output == "tick\n" {
				return true
			}
		}
		return false
	})
	page := r.must("GET", "/metrics", nil)
	for name := range strings.FieldsSeq(`orrery_lateness_seconds_count orrery_attempts_total{outcome="succeeded",reason=""} orrery_raft_term go_goroutines orrery_leader orrery_attempts_running
		orrery_members_alive orrery_members_failed orrery_members_left orrery_member_failed{member="n1"} orrery_executions_open orrery_notifications_waiting
		orrery_schedule_paused orrery_writes_paused orrery_disk_free_bytes orrery_disk_size_bytes orrery_frames_sent_total orrery_frames_received_total
		orrery_frames_queued orrery_frames_queued_bytes orrery_frames_dropped_total{reason="late"} orrery_peers_connected orrery_handshakes_refused_total`) {
		if !strings.Contains(page, "\n"+name+" ") {
			t.Errorf("the metrics have no %s", name)
		}
	}
	if r.metric("orrery_members_alive") != 1 || r.metric("orrery_leader") != 1 {
		t.Errorf("metrics of a single leader:\n%s", page)
	}
	r.stopCleanly()
	if strings.Contains(r.log.String(), "level=ERROR") {
		t.Errorf("the log has errors:\n%s", r.log)
	}
}

func TestRestartedAgentFindsItsAttempts(t *testing.T) {
	t.Parallel()
	cfg := devConfig(t, "--stop", "leave")
	cfg.Dev = false // the log is kept
	cfg.Insecure = true
	r := start(t, cfg)
	dir := t.TempDir()
	started, done := filepath.Join(dir, "begun"), filepath.Join(dir, "done")
	r.must("POST", "/v1/jobs", shell(
		"long", "@manually", "echo > "+started+"; while [ ! -e "+done+" ]; do sleep 0.05; done; echo over",
	))
	r.must("POST", "/v1/jobs/long/run", nil)
	r.until("process", func() bool { return exists(started) })
	r.stopCleanly()

	again := start(t, cfg)
	again.until("state as it was", func() bool {
		code, _ := again.ask("GET", "/v1/jobs/long", nil)
		return code == 200
	})
	if err := os.WriteFile(done, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	again.until("end of the execution", func() bool {
		list := again.executions("long")
		return len(list) == 1 && list[0].State == "succeeded" && list[0].Output == "over\n"
	})
	again.stopCleanly()
}

// Undoing the drain of a leaving member is refused, with the advice to join instead.
func TestUndoDrainOfLeavingMember(t *testing.T) {
	t.Parallel()
	r := start(t, devConfig(t, "--stop", "leave"))
	started := filepath.Join(t.TempDir(), "begun")
	r.must("POST", "/v1/jobs", shell("long", "@manually", "echo > "+started+"; sleep 1000"))
	r.must("POST", "/v1/jobs/long/run", nil)
	r.until("process", func() bool { return exists(started) })
	r.must("POST", "/v1/leave", nil)
	r.until("advice", func() bool {
		return strings.Contains(
			r.must("GET", "/v1/status", nil),
			"server n1 will leave the cluster when its jobs have ended: to keep it, run orrery member join on it",
		)
	})
	code, text := r.ask("DELETE", "/v1/members/n1/drain", nil)
	if code != http.StatusConflict || !strings.Contains(text, "orrery member join") {
		t.Errorf("the end of a drain: %d %s", code, text)
	}
	r.must("POST", "/v1/join", nil)
	r.until("a member that stays", func() bool {
		return !strings.Contains(r.must("GET", "/v1/status", nil), "n1 leaves")
	})
	r.must("POST", "/v1/leave?now", nil)
	if err := r.awaitExit(); err != nil {
		t.Error(err)
	}
}

func TestStopEndsAttempts(t *testing.T) {
	t.Parallel()
	r := start(t, devConfig(t))
	dir := t.TempDir()
	started, gone := filepath.Join(dir, "begun"), filepath.Join(dir, "gone")
	r.must("POST", "/v1/jobs", shell(
		"long", "@manually", "trap 'echo > "+gone+"; exit 1' TERM; echo > "+started+"; while :; do sleep 0.05; done",
	))
	r.must("POST", "/v1/jobs/long/run", nil)
	r.must("POST", "/v1/jobs", shell("more", "@every 1s", "sleep 1000"))
	r.until("running execution of each", func() bool {
		return exists(started) && r.metric("orrery_attempts_running") >= 3
	})
	r.stopCleanly()
	if !exists(gone) {
		t.Error("the attempt was not asked to end")
	}
	if strings.Contains(r.log.String(), "timed out waiting") {
		t.Errorf("attempts run on:\n%s", r.log)
	}
}

func TestStopWaitsForAttempts(t *testing.T) {
	t.Parallel()
	r := start(t, devConfig(t, "--stop", "wait"))
	dir := t.TempDir()
	started, over := filepath.Join(dir, "begun"), filepath.Join(dir, "over")
	r.must("POST", "/v1/jobs", shell("long", "@manually", "echo > "+started+"; sleep 0.5; echo > "+over))
	r.must("POST", "/v1/jobs/long/run", nil)
	r.until("process", func() bool { return exists(started) })
	r.stopCleanly()
	if !exists(over) {
		t.Error("the agent ended before its attempt")
	}
}

// The leader applies the cluster-wide settings of its own configuration.
func TestLeaderAppliesClusterSettings(t *testing.T) {
	t.Parallel()
	r := start(t, devConfig(
		t, "--timezone", "Europe/Berlin", "--dkron-placement", "--pre-webhook-endpoint", "http://127.0.0.1:1",
	))
	for _, want := range []string{`"zone":"Europe/Berlin"`, `"dkron_placement":true`, `"notify_before":true`} {
		r.until(want, func() bool { return strings.Contains(r.must("GET", "/v1/cluster/config", nil), want) })
	}
	r.stopCleanly()
}

func TestReload(t *testing.T) {
	t.Parallel()
	cfg := devConfig(t)
	r := start(t, cfg)
	next := cfg
	next.Tags = map[string]string{"role": "web"}
	next.LogLevel = "debug"
	next.Slots = 99
	next.APITokens = []string{"reader:read:" + strings.Repeat("00", 32)}
	r.reload <- next
	r.until("new tag", func() bool {
		code, _ := r.ask("GET", "/v1/members", nil)
		return code == http.StatusUnauthorized // the tokens came after the tags
	})
	r.until("line that says what was applied and what needs a restart", func() bool {
		log := r.log.String()
		return strings.Contains(log, "need_restart=[slots]") && strings.Contains(log, "tags")
	})
	r.stopCleanly()
}

// Leaving ends the attempts and then the agent.
func TestLeaveEndsTheAgent(t *testing.T) {
	t.Parallel()
	r := start(t, devConfig(t, "--stop", "leave"))
	dir := t.TempDir()
	started, gone := filepath.Join(dir, "begun"), filepath.Join(dir, "gone")
	r.must("POST", "/v1/jobs", shell(
		"long", "@manually", "trap 'echo > "+gone+"; exit 1' TERM; echo > "+started+"; while :; do sleep 0.05; done",
	))
	r.must("POST", "/v1/jobs/long/run", nil)
	r.until("process", func() bool { return exists(started) })
	r.must("POST", "/v1/leave?now", nil)
	if err := r.awaitExit(); err != nil {
		t.Error(err)
	}
	if !exists(gone) {
		t.Error("the attempt was not asked to end")
	}
}

func TestStartErrors(t *testing.T) {
	t.Parallel()
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	address := taken.Addr().String()
	port := taken.Addr().(*net.TCPAddr).Port
	held := devConfig(t)
	r := start(t, held)
	defer r.ends()
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		change func(*config.Config)
		want   []string
	}{
		"api port taken": {
			func(c *config.Config) { c.HTTPAddr = address }, []string{"http-addr", address, "in use"},
		},
		"rpc port taken": {func(c *config.Config) { c.RPCPort = port }, []string{"rpc-port", address, "in use"}},
		"gossip port taken": {
			func(c *config.Config) { c.BindAddr = address }, []string{"bind-addr", address, "in use"},
		},
		"data in use": {
			func(c *config.Config) { c.DataDir = held.DataDir }, []string{held.DataDir, strconv.Itoa(os.Getpid())},
		},
		"data is a file": {func(c *config.Config) { c.DataDir = file }, []string{file}},
		"no certificate": {func(c *config.Config) {
			c.TLSCAFile = file
			c.TLSCertFile = file
			c.TLSKeyFile = file
		}, []string{file}},
		"bad token": {
			func(c *config.Config) { c.APITokens = []string{"x"} }, []string{"orrery token create"},
		},
		"no address": {func(c *config.Config) { c.BindAddr = "{{" }, []string{"bind-addr", "template"}},
		"none for others": {
			func(c *config.Config) { c.AdvertiseAddr = "a:b:c" }, []string{"advertise-addr", "host:port"},
		},
		"a name of two": {func(c *config.Config) { c.NodeName = "a b" }, []string{`node-name "a b"`}},
		"no secret":     {func(c *config.Config) { c.Encrypt = "x" }, []string{"encrypt", "orrery keygen"}},
		"no news":       {func(c *config.Config) { c.NotifyWhen = []string{"noon"} }, []string{"noon"}},
		"tokens that are not there": {
			func(c *config.Config) { c.APITokenFile = "/none" }, []string{"api-token-file", "/none"},
		},
		"a key that is not there": {func(c *config.Config) {
			c.TLSHTTPCertFile = file
			c.TLSHTTPKeyFile = "/none"
		}, []string{"tls-http-key-file", "/none"}},
		"a log that is none": {func(c *config.Config) {
			c.Dev = false
			c.Insecure = true
			save(t, filepath.Join(c.DataDir, "member.json"), `{"name": "n1"}`)
			save(t, filepath.Join(c.DataDir, "raft"), "")
		}, []string{"open the raft log of n1"}},
		"open to all": {func(c *config.Config) { c.HTTPAddr = ":0" }, []string{"http-addr", "token"}},
	} {
		t.Run(name, func(t *testing.T) {
			cfg := devConfig(t)
			c.change(&cfg)
			ctx, cancel := context.WithTimeout(t.Context(), timeout)
			defer cancel()
			err := agent.Run(ctx, agent.Options{Config: cfg, Version: "test", Log: slog.New(slog.DiscardHandler)})
			if err == nil {
				t.Fatal("the agent started")
			}
			for _, want := range c.want {
				if !strings.Contains(err.Error(), want) {
					t.Errorf("the error is %q, want %q in it", err, want)
				}
			}
		})
	}
}

// A single server saves and restores its state, and cannot be removed.
func TestBackupAndRestore(t *testing.T) {
	t.Parallel()
	r := start(t, devConfig(t))
	r.must("POST", "/v1/jobs", shell("kept", "@manually", "true"))
	saved := r.must("GET", "/v1/snapshot", nil)
	r.must("DELETE", "/v1/jobs/kept", nil)
	response, err := client.Post(r.api+"/v1/snapshot", "application/octet-stream", strings.NewReader(saved))
	if err != nil {
		t.Fatal(err)
	}
	response.Body.Close()
	if response.StatusCode != http.StatusOK {
		t.Errorf("restore answered %s", response.Status)
	}
	r.until("job of before", func() bool {
		code, _ := r.ask("GET", "/v1/jobs/kept", nil)
		return code == http.StatusOK
	})
	code, text := r.ask("DELETE", "/v1/raft/peers/n1", nil)
	if code/100 != 4 || !strings.Contains(text, "the only voter") {
		t.Errorf("the only server is removed: %d %s", code, text)
	}
	r.stopCleanly()
}

// A dev server numbers its executions from 1 again, and removes its temporary directory.
func TestDevServerKeepsNothing(t *testing.T) {
	cfg := devConfig(t)
	old := filepath.Join(cfg.DataDir, "spool", "1.0.1")
	err := errors.Join(os.MkdirAll(filepath.Dir(old), 0o700), os.WriteFile(old, []byte("of another cluster"), 0o600))
	if err != nil {
		t.Fatal(err)
	}
	start(t, cfg).stopCleanly()
	if exists(old) {
		t.Error("the output is still there")
	}
	temp := t.TempDir()
	t.Setenv("TMPDIR", temp)
	cfg.DataDir = ""
	start(t, cfg).stopCleanly()
	if left, err := os.ReadDir(temp); err != nil || len(left) > 0 {
		t.Errorf("left behind %v, %v", left, err)
	}
}

func TestAMemberThatWaitsToStopIsNotCalledFull(t *testing.T) {
	t.Parallel()
	r := start(t, devConfig(t, "--stop", "wait"))
	dir := t.TempDir()
	started, gate := filepath.Join(dir, "begun"), filepath.Join(dir, "gate")
	r.must("POST", "/v1/jobs", shell("long", "@manually", "echo > "+started+"; until [ -e "+gate+" ]; do sleep 0.05; done"))
	r.must("POST", "/v1/jobs", shell("next", "@manually", "true"))
	r.must("POST", "/v1/jobs/long/run", nil)
	r.until("process", func() bool { return exists(started) })
	r.stop()
	r.gets("/v1/members", `"draining":true`)
	r.must("POST", "/v1/jobs/next/run", nil)
	r.gets("/v1/jobs/next/why", "draining")
	if status := r.must("GET", "/v1/status", nil); strings.Contains(status, "--undo") {
		t.Errorf("a restart is a problem: %s", status)
	}
	if err := os.WriteFile(gate, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	r.stopCleanly()
}
