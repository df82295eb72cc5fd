//go:build unix

package cronshell

import (
	"bufio"
	"encoding/pem"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
)

// TestMain makes the test binary act as orrery -c.
func TestMain(m *testing.M) {
	if len(os.Args) > 2 && os.Args[1] == "-c" {
		if short, err := time.ParseDuration(take("PATIENCE")); err == nil {
			patience = short
		}
		os.Exit(Run(os.Args[1:]))
	}
	os.Exit(m.Run())
}

// watched returns a command as cron starts it in a watched crontab.
func watched(t *testing.T, server, command string, env ...string) *exec.Cmd {
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-c", command)
	cmd.Env = append([]string{
		"PATH=/usr/bin:/bin",
		"SHELL=" + os.Args[0],
		"ORRERY_PING=" + server + "/ping/KEY/",
		"ORRERY_JOB=backup",
	}, env...)
	return cmd
}

type ping struct{ path, run, body string }

// recorder returns a handler that accepts pings.
func recorder() (http.Handler, chan ping) {
	pings := make(chan ping, 100)
	return http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		pings <- ping{r.URL.Path, r.URL.Query().Get("rid"), string(body)}
	}), pings
}

func serve(t *testing.T, h http.Handler) string {
	server := httptest.NewServer(h)
	t.Cleanup(server.Close)
	return server.URL
}

// outcome runs a command and describes all that its parent can see.
func outcome(cmd *exec.Cmd, oneFile bool) string {
	var stdout, stderr strings.Builder
	cmd.Stdin = strings.NewReader("100%\n\x00\xff")
	cmd.Stdout = &stdout
	cmd.Stderr = &stderr
	if oneFile {
		cmd.Stderr = &stdout
	}
	return fmt.Sprintf("%v, stdout %q, stderr %q", cmd.Run(), &stdout, &stderr)
}

func TestCommandsRunAsWithoutPings(t *testing.T) {
	accepts, _ := recorder()
	clusters := map[string]string{
		"accepts": serve(t, accepts),
		"refuses": serve(t, http.NotFoundHandler()),
		"hangs up": serve(
			t, http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }),
		),
		"is silent": serve(t, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			_, _ = io.Copy(io.Discard, r.Body)
			<-r.Context().Done()
		})),
		"has no URL": "::",
	}
	for cluster, server := range clusters {
		t.Run(cluster, func(t *testing.T) {
			t.Parallel()
			for command, oneFile := range map[string]bool{
				"cat; echo wrong >&2; exit 3":                       false,
				"for i in 1 2 3; do echo out; echo error >&2; done": true,
				`echo "$0"; env | sort; ulimit -n`:                  false,
				"echo before; kill -QUIT $$":                        false,
				"kill -KILL $$":                                     false,
				"seq 30000 | tee /dev/stderr | cksum":               false,
			} {
				plain := exec.Command("/bin/sh", "-c", command)
				cmd := watched(t, server, command, "PATIENCE=100ms")
				plain.Env = []string{"PATH=/usr/bin:/bin", "SHELL=/bin/sh"}
				plain.Dir = t.TempDir()
				cmd.Dir = plain.Dir
				got, want := outcome(cmd, oneFile), strings.Replace(outcome(plain, oneFile), " (core dumped)", "", 1)
				if got != want {
					t.Errorf("%s:\n got %.300s\nwant %.300s", command, got, want)
				}
			}
		})
	}
}

func TestPingsReportTheRun(t *testing.T) {
	accepts, pings := recorder()
	var tries atomic.Int32
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if tries.Add(1) == 1 {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		accepts.ServeHTTP(w, r)
	}))
	defer server.Close()
	ca := filepath.Join(t.TempDir(), "ca.pem")
	err := os.WriteFile(ca, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o600)
	if err != nil {
		t.Fatal(err)
	}
	_, _ = watched(t, server.URL, "seq 1000; echo disk full >&2; exit 3", "ORRERY_CA_FILE="+ca).CombinedOutput()
	if len(pings) != 2 {
		t.Fatalf("%d pings, want 2", len(pings))
	}
	start, end := <-pings, <-pings
	if start.path != "/ping/KEY/backup/start" || end.path != "/ping/KEY/backup/3" ||
		start.run == "" || end.run != start.run {
		t.Errorf("pings %v and %v", start, end)
	}
	if len(end.body) != maxTail || !strings.HasSuffix(end.body, "\n1000\ndisk full\n") {
		t.Errorf("output %q", end.body)
	}
}

// start starts a command and returns its output.
func start(t *testing.T, cmd *exec.Cmd) *bufio.Reader {
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { r.Close() })
	defer w.Close()
	cmd.Stdout = w
	cmd.Stderr = w
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	return bufio.NewReader(r)
}

func expect(t *testing.T, r *bufio.Reader, want string) {
	t.Helper()
	if line, err := r.ReadString('\n'); line != want+"\n" {
		t.Fatalf("read %q, %v; want %q", line, err, want)
	}
}

func TestTheCommandDoesNotWaitForItsPing(t *testing.T) {
	printed := make(chan struct{})
	cmd := watched(t,
		serve(t, http.HandlerFunc(func(http.ResponseWriter, *http.Request) { <-printed })),
		"echo running",
		"PATIENCE=1h",
	)
	expect(t, start(t, cmd), "running")
	close(printed)
	if err := cmd.Wait(); err != nil {
		t.Error(err)
	}
}

func TestSignalsReachTheCommand(t *testing.T) {
	// A child inherits an ignored signal, as under nohup, but gets the default action for a caught one.
	caught := make(chan os.Signal, 1)
	signal.Notify(caught, syscall.SIGHUP)
	defer signal.Stop(caught)

	accepts, pings := recorder()
	cmd := watched(t, serve(t, accepts), `trap "echo reloading" HUP; echo ready; while :; do sleep 0.05; done`)
	out := start(t, cmd)
	expect(t, out, "ready")
	_ = cmd.Process.Signal(syscall.SIGHUP)
	expect(t, out, "reloading")
	_ = cmd.Process.Signal(syscall.SIGTERM)
	if err := cmd.Wait(); fmt.Sprint(err) != "signal: terminated" {
		t.Errorf("ended with %v", err)
	}
	if _, end := <-pings, <-pings; end.path != "/ping/KEY/backup/143" {
		t.Errorf("ping %v", end)
	}
}

func TestABackgroundProcessKeepsItsOutput(t *testing.T) {
	accepts, _ := recorder()
	cmd := watched(t, serve(t, accepts), `exec 3<&0; (read line <&3; echo "$line") &`)
	input, keep, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer input.Close()
	defer keep.Close()
	cmd.Stdin = input
	out := start(t, cmd)
	if err := cmd.Wait(); err != nil {
		t.Fatal(err)
	}
	fmt.Fprintln(keep, "still here")
	expect(t, out, "still here")
}

func TestAClosedOutputStopsTheCommand(t *testing.T) {
	accepts, pings := recorder()
	cmd := watched(t, serve(t, accepts), "exec yes")
	out, _ := cmd.StdoutPipe()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	out.Close()
	if err := cmd.Wait(); fmt.Sprint(err) != "signal: broken pipe" || len(pings) != 2 {
		t.Errorf("ended with %v after %d pings", err, len(pings))
	}
}

func TestTheFormerShellRunsTheCommand(t *testing.T) {
	accepts, pings := recorder()
	server := serve(t, accepts)
	got := outcome(watched(t, server, "x", "ORRERY_SHELL=/bin/echo", "ORRERY_JOB="), true)
	if !strings.Contains(got, `<nil>, stdout "-c x\n"`) || len(pings) > 0 {
		t.Errorf("without a job: %s, %d pings", got, len(pings))
	}
	if got := outcome(watched(t, server, "x", "ORRERY_SHELL=/missing"), true); !strings.Contains(got, "status 127") ||
		!strings.Contains(got, "run /missing: no such file") || len(pings) != 2 {
		t.Errorf("without a shell: %s, %d pings", got, len(pings))
	}
}
