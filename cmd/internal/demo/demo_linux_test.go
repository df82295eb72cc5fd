package demo_test

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/live"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

// session is a user who has typed orrery demo. The user is not root, and has a broken configuration.
type session struct {
	t         *testing.T
	home, tmp string
	cmd       *exec.Cmd
	exited    chan struct{}
	url       string
}

func launch(t *testing.T, flags ...string) *session {
	t.Helper()
	programs, err := live.Build{}.Make(context.Background())
	must(t, err)
	home, err := os.MkdirTemp("", "user") // others cannot enter t.TempDir
	must(t, err)
	t.Cleanup(func() { os.RemoveAll(home) })
	s := &session{t: t, home: home, tmp: filepath.Join(home, "tmp"), exited: make(chan struct{})}
	must(t, exec.Command("install", "-m", "755", programs.Agent, home).Run())
	must(t, os.Mkdir(s.tmp, 0o700))
	must(t, os.Chmod(s.tmp, 0o777))
	must(t, os.Chmod(home, 0o755))
	must(t, os.WriteFile(filepath.Join(home, "orrery.yml"), []byte("no-such-key: 1\n"), 0o644))
	out, err := os.Create(filepath.Join(home, "output"))
	must(t, err)
	defer out.Close()

	s.cmd = exec.Command(filepath.Join(home, "orrery"), append([]string{"demo"}, flags...)...)
	s.cmd.Dir = home
	s.cmd.Stdout = out
	s.cmd.Stderr = out
	s.cmd.Env = []string{
		"PATH=" + os.Getenv("PATH"), "HOME=" + home, "TMPDIR=" + s.tmp,
		"ORRERY_CONFIG=orrery.yml", "ORRERY_DISABLE_SHELL=true", "ORRERY_SCOPE=other", "DKRON_LOG_LEVEL=wrong",
	}
	s.cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // as a shell starts it
	if os.Getuid() == 0 {
		s.cmd.SysProcAttr.Credential = &syscall.Credential{Uid: 65534, Gid: 65534}
	}
	must(t, s.cmd.Start())
	go func() { _ = s.cmd.Wait(); close(s.exited) }()
	t.Cleanup(func() {
		_ = s.cmd.Process.Signal(syscall.SIGTERM)
		<-s.exited
		if t.Failed() {
			t.Logf("the demo said:\n%s", s.output())
		}
	})
	return s
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (s *session) until(what string, so func() bool) {
	s.t.Helper()
	for end := time.Now().Add(2 * time.Minute); !so(); time.Sleep(50 * time.Millisecond) {
		if time.Now().After(end) {
			s.t.Fatalf("timed out waiting until %s", what)
		}
	}
}

func (s *session) output() string {
	text, _ := os.ReadFile(filepath.Join(s.home, "output"))
	return string(text)
}

func (s *session) hasExited() bool {
	select {
	case <-s.exited:
		return true
	default:
		return false
	}
}

// printed waits for a text in the output, and returns the pattern's group.
func (s *session) printed(pattern string) string {
	s.t.Helper()
	var match []string
	s.until("the demo prints "+pattern, func() bool {
		exited := s.hasExited()
		if match = regexp.MustCompile(pattern).FindStringSubmatch(s.output()); match == nil && exited {
			s.t.Fatalf("the demo has exited without printing %s", pattern)
		}
		return match != nil
	})
	return match[1]
}

func (s *session) ready() { s.url = s.printed(`(?s)ready: (http://127\.0\.0\.1:\d+)\n.*Ctrl-C`) }

func (s *session) send(r *http.Request) (status int, body string) {
	s.t.Helper()
	response, err := http.DefaultClient.Do(r)
	must(s.t, err)
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	must(s.t, err)
	return response.StatusCode, string(text)
}

func (s *session) request(method, path, body string) *http.Request {
	r, err := http.NewRequest(method, s.url+path, strings.NewReader(body))
	must(s.t, err)
	return r
}

func get[T any](s *session, path string) (v T) {
	s.t.Helper()
	status, body := s.send(s.request("GET", path, ""))
	if err := json.Unmarshal([]byte(body), &v); status != http.StatusOK || err != nil {
		s.t.Fatalf("GET %s: %d %s (%v)", path, status, body, err)
	}
	return v
}

func (s *session) count(job, state string) int {
	s.t.Helper()
	return len(get[[]api.Execution](s, "/v1/jobs/"+job+"/executions?state="+state))
}

// orrery runs a command against the demo, and returns its output.
func (s *session) orrery(args ...string) string {
	s.t.Helper()
	said, err := exec.Command(s.cmd.Path, slices.Concat(args, []string{"--addr", s.url})...).CombinedOutput()
	if err != nil {
		s.t.Fatalf("orrery %s: %v\n%s", args, err, said)
	}
	return string(said)
}

// processes returns the command lines of the demo's descendants by their ids. All name its folder somewhere.
func (s *session) processes() map[int]string {
	found := map[int]string{}
	folders, _ := filepath.Glob("/proc/[0-9]*")
	for _, folder := range folders {
		command, _ := os.ReadFile(folder + "/cmdline")
		environ, _ := os.ReadFile(folder + "/environ")
		if bytes.Contains(slices.Concat(command, environ), []byte(s.tmp+"/orrery-demo-")) {
			pid, _ := strconv.Atoi(filepath.Base(folder))
			found[pid] = strings.ReplaceAll(string(command), "\x00", " ")
		}
	}
	return found
}

func (s *session) leftovers() (all []string) {
	all, _ = filepath.Glob(filepath.Join(s.tmp, "*"))
	for _, command := range s.processes() {
		all = append(all, command)
	}
	return all
}

// stop sends a signal to the demo's process group, as a terminal does, until the demo has exited.
func (s *session) stop(signal syscall.Signal) {
	s.t.Helper()
	s.until("the demo exits", func() bool {
		if s.hasExited() {
			return true
		}
		if !strings.Contains(s.output(), "has stopped") {
			_ = syscall.Kill(-s.cmd.Process.Pid, signal)
		}
		return false
	})
	s.printed("(has stopped)")
	if left := s.leftovers(); len(left) > 0 {
		s.t.Errorf("left behind: %q", left)
	}
}

// startLongJob starts a job that ends only if it is killed.
func (s *session) startLongJob() {
	s.t.Helper()
	status, body := s.send(s.request(
		"POST", "/v1/jobs", `{"name": "long", "schedule": "@manually", "targets": "all", "command": "sleep 987; true"}`,
	))
	if status >= 300 {
		s.t.Fatal(status, body)
	}
	s.orrery("job", "run", "long")
	s.until("it runs on all members", func() bool { return s.count("long", "running") == 4 })
}

// TestTheTour_long does all that the demo suggests.
func TestTheTour_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	s := launch(t, "--port", "0")
	s.ready()
	members := get[[]api.Member](s, "/v1/members")
	workers := slices.DeleteFunc(slices.Clone(members), func(m api.Member) bool { return m.Server })
	if len(members) != 4 || len(workers) != 1 {
		t.Errorf("want three servers and a worker: %+v", members)
	}
	s.wantOnlyLoopback()

	if scopes := get[[]api.NamedView](s, "/v1/scopes"); len(scopes) != 2 {
		t.Errorf("want two scopes: %+v", scopes)
	}
	chain := get[api.Chain](s, "/v1/jobs/morning-report/chain")
	if chain.Finish == nil || len(chain.Finish.Unknown) > 0 || chain.Finish.Culprit != "match-payments" {
		t.Errorf("want a complete forecast that blames match-payments: %+v", chain.Finish)
	}
	s.until("last night needs attention", func() bool {
		kinds := get[api.Status](s, "/v1/status").AttentionKinds
		return kinds["late"] == 1 && kinds["failed"] == 2 && kinds["stranded"] > 0
	})
	s.orrery("job", "retry", "match-payments")
	s.orrery("job", "retry", "restock-stores")
	s.until("the chain is repaired", func() bool {
		return s.count("morning-report", "succeeded") >= 7 && get[api.Status](s, "/v1/status").Well
	})

	call := s.request("POST", s.printed(`curl -u \S+ http://[^/]+(\S+)`), s.printed(`-d '(.*)'`))
	call.SetBasicAuth("", s.printed(`curl -u :(\S+)`))
	if status, body := s.send(call); status >= 300 {
		t.Fatalf("the webhook: %d %s", status, body)
	}
	s.until("the webhook's job succeeds", func() bool { return s.count("deploy-shop", "succeeded") == 1 })
	if said := s.orrery(strings.Fields(s.printed(`orrery (job next .*) --addr`))...); !strings.Contains(said, "08:00") {
		t.Errorf("the payroll: %s", said)
	}

	s.send(s.request("POST", s.printed(`(/ping/\S+)`), "disk full"))
	s.until("the job elsewhere has failed", func() bool { return s.count("office-backup", "failed") == 1 })

	kill := s.printed(`curl -X POST http://[^/]+(\S+)`)
	refused := []*http.Request{s.request("GET", kill, "")}
	for _, path := range []string{kill, "/v1/jobs/payroll/run"} {
		foreignPage, foreignName := s.request("POST", path, ""), s.request("POST", path, "")
		foreignPage.Header.Set("Sec-Fetch-Site", "cross-site")
		foreignName.Host = "example.com"
		refused = append(refused, foreignPage, foreignName)
	}
	for _, r := range refused {
		if status, body := s.send(r); status != http.StatusForbidden && status != http.StatusMethodNotAllowed {
			t.Fatalf("%s with %v from %s: %d %s", r.Method, r.Header, r.Host, status, body)
		}
	}
	killLeader := func() {
		s.until("the leader is killed", func() bool {
			status, _ := s.send(s.request("POST", kill, ""))
			return status == http.StatusOK
		})
	}
	s.startLongJob() // so the restarted agent needs a second supervisor
	killLeader()
	killed := s.printed(`Killed the leader (server-\d)`)
	before := s.count("take-orders", "succeeded")
	s.until("jobs continue", func() bool { return s.count("take-orders", "succeeded") >= before+2 })
	s.printed("(" + killed + " restarts)")
	s.until("the member is back", func() bool {
		status := get[api.Status](s, "/v1/status")
		return status.Leader != "" && len(status.Failed) == 0 && !status.NoSpare
	})
	queue := strings.Fields(s.printed(`orrery (resource .*) --addr`))
	s.until("the lock is held", func() bool {
		return regexp.MustCompile("count-stock|update-prices").MatchString(s.orrery(queue...))
	})

	s.orrery("job", "run", "long")
	s.until("it runs twice on all members", func() bool { return s.count("long", "running") == 8 })
	killLeader() // so one job has no agent that could end it
	s.stop(syscall.SIGINT)
}

// wantOnlyLoopback checks the sockets of the demo and its agents.
func (s *session) wantOnlyLoopback() {
	s.t.Helper()
	processes, ours := s.processes(), map[string]bool{}
	processes[s.cmd.Process.Pid] = "demo"
	for pid := range processes {
		files, _ := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", pid))
		for _, file := range files {
			target, _ := os.Readlink(file)
			ours[target] = true
		}
	}
	seen := 0
	for _, table := range []string{"tcp", "udp", "tcp6", "udp6"} {
		text, _ := os.ReadFile("/proc/net/" + table)
		for line := range strings.Lines(string(text)) {
			if f := strings.Fields(line); len(f) > 9 && ours["socket:["+f[9]+"]"] {
				seen++
				if !strings.HasPrefix(f[1], "0100007F:") {
					s.t.Errorf("a socket is not on 127.0.0.1: %s %s", table, line)
				}
			}
		}
	}
	if seen == 0 && os.Getuid() != 0 { // root in a container may not inspect other users' processes
		s.t.Error("no socket was seen")
	}
}

func TestNothingIsLeftBehind_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	t.Run("SIGTERM while the members start", func(t *testing.T) {
		s := launch(t, "--port", "0")
		s.until("an agent runs", func() bool { return len(s.processes()) > 1 })
		s.stop(syscall.SIGTERM)
	})
	t.Run("a closed terminal while the history runs", func(t *testing.T) {
		caught := make(chan os.Signal, 1)
		signal.Notify(caught, syscall.SIGHUP) // if the tests run under nohup, the demo must not inherit that
		defer signal.Stop(caught)
		s := launch(t, "--port", "0")
		s.printed("(Running the last)")
		s.stop(syscall.SIGHUP)
	})
	t.Run("SIGKILL", func(t *testing.T) {
		s := launch(t, "--port", "0")
		s.ready()
		s.startLongJob()
		must(t, s.cmd.Process.Kill())
		defer func() { t.Logf("left behind: %q", s.leftovers()) }()
		s.until("all is gone", func() bool { return len(s.leftovers()) == 0 })
	})
	t.Run("a port in use", func(t *testing.T) {
		taken, err := net.Listen("tcp", "127.0.0.1:0")
		must(t, err)
		defer taken.Close()
		s := launch(t, "--port", strconv.Itoa(taken.Addr().(*net.TCPAddr).Port))
		s.printed(`(address already in use: choose another)`)
		<-s.exited
		if code, left := s.cmd.ProcessState.ExitCode(), s.leftovers(); code != 1 || len(left) > 0 {
			t.Errorf("exit code %d, left behind: %q", code, left)
		}
	})
}
