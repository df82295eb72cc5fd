//go:build linux

package web_test

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/live"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network/networktest"
)

func TestMain(m *testing.M) {
	longtest.PerProcessor(2) // a browser computes about as long as it waits
	m.Run()
}

// build returns the path of orrery.
func build(t *testing.T) string {
	t.Helper()
	programs, err := live.Build{}.Make(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return programs.Agent
}

// member is a running agent.
type member struct {
	t       *testing.T
	name    string
	url     string // of its API, with a slash at its end
	token   string
	process *os.Process
}

// start starts a cluster of one agent.
func start(t *testing.T, flags ...string) *member {
	t.Helper()
	m := launch(t, "", append([]string{
		"--dev", "--bind-addr", networktest.Address(t), "--rpc-port", networktest.Port(t),
	}, flags...)...)
	m.ready()
	return m
}

// startServers starts a cluster of several.
func startServers(t *testing.T, n int) (all []*member) {
	t.Helper()
	program := build(t)
	secret, err := exec.Command(program, "keygen").Output()
	if err != nil {
		t.Fatal(err)
	}
	first := networktest.Address(t)
	for i := range n {
		name, gossip := fmt.Sprintf("s%d", i+1), first
		if i > 0 {
			gossip = networktest.Address(t)
		}
		all = append(all, launch(t, name, "--server", "--bootstrap-expect", strconv.Itoa(n), "--node-name", name,
			"--allow-anonymous", "--encrypt", strings.TrimSpace(string(secret)),
			"--bind-addr", gossip, "--rpc-port", networktest.Port(t), "--retry-join", first, "--data-dir", "data"))
	}
	for _, m := range all {
		m.ready()
	}
	return all
}

// launch starts an agent with these flags.
func launch(t *testing.T, name string, flags ...string) *member {
	t.Helper()
	program := build(t)
	m := &member{t: t, name: name, url: "http://" + networktest.Address(t) + "/"}
	cmd := exec.Command(program, append([]string{"agent", "--http-addr", strings.Trim(m.url, "htp:/")}, flags...)...)
	cmd.Dir = t.TempDir()
	cmd.Env = append(os.Environ(), "TMPDIR="+cmd.Dir, "HOME="+cmd.Dir)
	cmd.SysProcAttr = &syscall.SysProcAttr{
		Pdeathsig: syscall.SIGTERM, // a test that times out runs no cleanup
		// Linux shares the processors among sessions, so its rehearsals need not yield to other tests.
		Setsid: true,
	}
	var said bytes.Buffer
	cmd.Stdout = &said
	cmd.Stderr = &said
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	m.process = cmd.Process
	ended := make(chan struct{})
	go func() { _ = cmd.Wait(); close(ended) }()
	t.Cleanup(func() {
		_ = m.process.Signal(syscall.SIGTERM)
		select {
		case <-ended:
		case <-time.After(time.Minute):
			_ = m.process.Kill()
			<-ended
		}
		// The supervisor and its jobs can outlive the agent, and would write into the folder while it is removed.
		if err := live.KillMarked("TMPDIR=" + cmd.Dir); err != nil {
			t.Error(err)
		}
		if t.Failed() {
			t.Logf("the agent said:\n%s", said.String())
		}
	})
	return m
}

func (m *member) ready() {
	m.t.Helper()
	m.until("the agent is ready", func() bool {
		r, err := http.Get(m.url + "health")
		if err == nil {
			r.Body.Close()
		}
		return err == nil && r.StatusCode == http.StatusOK
	})
}

// leaderOf returns the leader of a cluster.
func leaderOf(servers []*member) *member {
	servers[0].t.Helper()
	var leader struct{ Name string }
	if err := json.Unmarshal(servers[0].ask("GET", "v1/leader", ""), &leader); err != nil {
		servers[0].t.Fatal(err)
	}
	for _, m := range servers {
		if m.name == leader.Name {
			return m
		}
	}
	servers[0].t.Fatalf("the leader %q is not among the servers", leader.Name)
	return nil
}

func (m *member) until(what string, so func() bool) {
	m.t.Helper()
	for end := time.Now().Add(2 * time.Minute); !so(); time.Sleep(50 * time.Millisecond) {
		if time.Now().After(end) {
			m.t.Fatalf("waited in vain: %s", what)
		}
	}
}

// ask sends a request, and fails the test unless it succeeds.
func (m *member) ask(method, path, body string) []byte {
	m.t.Helper()
	r, err := http.NewRequest(method, m.url+path, strings.NewReader(body))
	if err != nil {
		m.t.Fatal(err)
	}
	r.Header.Set("Accept", "application/json, application/problem+json")
	if m.token != "" {
		r.Header.Set("Authorization", "Bearer "+m.token)
	}
	answer, err := http.DefaultClient.Do(r)
	if err != nil {
		m.t.Fatal(err)
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	if err != nil || answer.StatusCode >= 300 {
		m.t.Fatalf("%s %s: %s %v\n%s", method, path, answer.Status, err, text)
	}
	return text
}

// run runs a job so many times, one after the other, and waits for each.
func (m *member) run(job string, times int) {
	m.t.Helper()
	for range times {
		m.ask("POST", "v1/jobs/"+job+"/run?wait=1m", "")
	}
}

// apply writes the jobs of a file.
func (m *member) apply(file string) {
	m.t.Helper()
	program := build(m.t)
	if said, err := exec.Command(program, "job", "apply", "-f", file, "--addr", m.url).CombinedOutput(); err != nil {
		m.t.Fatalf("apply %s: %v\n%s", file, err, said)
	}
}

var running = flag.String(
	"agent", "", "address of an agent with the jobs of startCompany, in place of one that is built and started",
)

// startCompany returns one of three servers on which the company of orrery demo, with some more jobs, has worked
// for a while.
func startCompany(t *testing.T) *member {
	t.Helper()
	if *running != "" {
		return &member{t: t, url: *running}
	}
	m := startServers(t, 3)[0]
	m.apply(filepath.Join("testdata", "more-jobs.yml"))
	m.run("renew-certificates", 1) // execution 1 has an output in colours, and failed twice
	m.ask("PUT", "v1/secrets/deploy-key", `{"value": "a-long-random-key"}`)
	m.apply(filepath.Join("..", "demo", "company.yml"))
	// The pages must hold still while they are checked.
	for _, job := range []string{"take-orders", "count-stock", "update-prices"} {
		m.ask("POST", "v1/jobs/"+job+"/disable", "")
	}
	var all sync.WaitGroup
	for job, times := range map[string]int{
		"backup-orders": 9, "extract": 16, "renew-certificates": 2, "invoices": 18, "stock-sync": 14,
		"search-index": 12, "clean-sessions": 20, "currency-rates": 7, "gdpr-erasure": 2,
	} {
		all.Go(func() { m.run(job, times) })
	}
	all.Wait()
	for _, job := range []string{"thumbnails", "vacuum", "train-forecast"} { // these keep running or waiting
		m.ask("POST", "v1/jobs/"+job+"/run", "")
	}
	return m
}

// page is the address of a page.
func (m *member) page(path string) string { return fmt.Sprintf("%sui/#/%s", m.url, path) }
