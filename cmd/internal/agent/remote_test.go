package agent_test

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/spf13/pflag"

	"github.com/orrery-scheduler/orrery/actors"
	public "github.com/orrery-scheduler/orrery/cmd/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/agent"
	"github.com/orrery-scheduler/orrery/cmd/internal/agent/config"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/link"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi/auth"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/witness"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network/networktest"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

const rootToken = "the-token-of-an-admin"

func clusterKey(b byte) string { return base64.StdEncoding.EncodeToString(bytes.Repeat([]byte{b}, 32)) }

// guarded gives a member a secret and a token, as remote workers require, and an API address that survives restarts.
func guarded(t *testing.T, cfg config.Config) config.Config {
	cfg.Dev = false
	cfg.Insecure = false
	cfg.Encrypt = clusterKey(1)
	cfg.HTTPAddr = networktest.Address(t)
	cfg.APITokens = []string{auth.TokenLine("root", "admin", rootToken)}
	return cfg
}

// startGuarded starts members, and waits until they can admit workers.
func startGuarded(t *testing.T, cfgs ...config.Config) (all []*running) {
	t.Helper()
	for _, cfg := range cfgs {
		all = append(all, begin(t, agent.Options{Config: cfg}))
	}
	for _, r := range all {
		r.token = rootToken
		r.answers()
	}
	return all
}

// workerToken creates a token for workers with the tag site=berlin.
func (r *running) workerToken(name, expires string) (token string) {
	r.t.Helper()
	tries := 0
	r.until("a token, once the state is upgraded", func() bool {
		tries++
		token = string(link.NewKey())
		code, _ := r.ask("POST", "/v1/tokens", map[string]any{
			"name":    fmt.Sprint(name, tries),
			"role":    "worker",
			"scope":   "*",
			"tags":    berlin,
			"expires": expires,
			"hash":    fmt.Sprintf("%x", sha256.Sum256([]byte(token))),
		})
		return code/100 == 2
	})
	return token
}

var berlin = map[string]string{"site": "berlin"}

func workerConfig(t *testing.T, address, token string, flags ...string) config.Config {
	t.Helper()
	file, fs := filepath.Join(t.TempDir(), "token"), pflag.NewFlagSet("agent", pflag.ContinueOnError)
	save(t, file, token+"\n")
	config.Flags(fs)
	err := fs.Parse(append([]string{
		"--connect", address, "--connect-token-file", file, "--data-dir",
		newDataDir(t), "--node-name", "w1", "--stop", "end",
	}, flags...))
	cfg, _, invalid := config.Load(config.Source{Flags: fs, Folders: []string{}})
	if err := errors.Join(err, invalid); err != nil {
		t.Fatal(err)
	}
	return cfg
}

// dialOnly is the network of a machine that may open no port.
type dialOnly struct{ network.Network }

func (dialOnly) Listen(context.Context, string) (net.Listener, error) { return nil, os.ErrPermission }
func (dialOnly) ListenPacket(context.Context, string) (net.PacketConn, error) {
	return nil, os.ErrPermission
}

func beginWorker(t *testing.T, cfg config.Config) *running {
	return begin(t, agent.Options{Config: cfg, Network: dialOnly{network.System()}})
}

func startWorker(t *testing.T, cfg config.Config) *running {
	t.Helper()
	w := beginWorker(t, cfg)
	w.opens()
	w.logs("the cluster has a leader")
	return w
}

func (r *running) logs(text string) {
	r.t.Helper()
	r.until("the line "+text, func() bool { return strings.Contains(r.log.String(), text) })
}

// exitsWith waits for an error of one line with all parts.
func (r *running) exitsWith(parts ...string) {
	r.t.Helper()
	text := fmt.Sprint(r.awaitExit())
	if strings.Contains(text, "\n") ||
		slices.ContainsFunc(parts, func(p string) bool { return !strings.Contains(text, p) }) {
		r.t.Errorf("the agent ended with %q, want one line with %q", text, parts)
	}
}

// lists waits until w1 is listed in some way. It is the zero value while it is not listed.
func (r *running) lists(how string, is func(api.Member) bool) {
	r.t.Helper()
	r.until("w1 listed as "+how, func() bool {
		for _, m := range decoded[[]api.Member](r, "GET", "/v1/members") {
			if m.Name == "w1" {
				return is(m)
			}
		}
		return is(api.Member{})
	})
}

// gets waits for a response with a text.
func (r *running) gets(path, want string, headers ...string) {
	r.t.Helper()
	var text string
	defer func() {
		if r.t.Failed() {
			r.t.Logf("%s: %.2000s", path, text)
		}
	}()
	r.until(want+" at "+path, func() bool {
		_, text = r.ask("GET", path, nil, headers...)
		return strings.Contains(text, want)
	})
}

func (r *running) publicClient() *public.Client {
	return succeed(public.New(r.api, public.Options{Token: r.token, Patience: timeout}))
}

// succeeds runs a job to its end.
func (r *running) succeeds(job string) {
	r.t.Helper()
	ctx, cancel := context.WithTimeout(r.t.Context(), timeout)
	defer cancel()
	c := r.publicClient()
	if end, err := c.Wait(ctx, succeed(c.Run(ctx, job))); err != nil || !end.Success {
		r.t.Fatalf("%s ended as %+v, %v", job, end, err)
	}
}

// putRemote writes a job for the workers in Berlin. more is JSON with further fields, or "".
func (r *running) putRemote(name, command, more string) {
	r.t.Helper()
	job := map[string]any{"name": name, "command": command, "tags": berlin, "on_lost": "wait"}
	if err := json.Unmarshal([]byte("{"+more+"}"), &job); err != nil {
		r.t.Fatal(err)
	}
	r.until("job "+name, func() bool {
		code, text := r.ask("POST", "/v1/jobs", job)
		if code/100 == 4 {
			r.t.Fatal(text)
		}
		return code/100 == 2
	})
}

const manually = `"schedule": "@manually"`

func TestARemoteWorkerIsAMemberAndOutlivesTheLeader_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	cfgs := trio(t)
	for i := range cfgs {
		cfgs[i] = guarded(t, cfgs[i])
	}
	all := startGuarded(t, cfgs[:]...)
	front := all[3] // not a server, so it passes everything on
	cfg := workerConfig(t,
		front.api,
		front.workerToken("berlin", "1h"),
		"--tag",
		"site=paris,disk=ssd",
		"--slots",
		"3",
		"--stop",
		"leave",
	)
	w := startWorker(t, cfg)
	for _, r := range all {
		r.lists("alive", func(m api.Member) bool {
			return m.Status == api.MemberAlive && m.Remote != nil &&
				m.Tags["site"] == "berlin" && m.Tags["disk"] == "ssd" && m.Tags["dc"] == "dc1" &&
				m.Slots == 3 && m.Version == "test" && slices.Contains(m.Executors, "shell")
		})
	}
	if info := succeed(os.Stat(filepath.Join(cfg.DataDir, "worker.key"))); info.Mode().Perm() != 0o600 {
		t.Errorf("the key has the mode %v", info.Mode())
	}

	dir, c := t.TempDir(), front.publicClient()
	front.putRemote(
		"tills",
		"cd "+dir+
			"; echo once >> starts; seq 20000; while [ -e starts ] && [ ! -e go ]; do sleep 0.05; done; echo closed",
		manually,
	)
	run := succeed(c.Run(t.Context(), "tills"))
	live, followed := &witness.Log{}, make(chan error, 1)
	go func() { followed <- c.Follow(t.Context(), run, live) }()
	front.until("live output", func() bool { return strings.HasSuffix(live.String(), "\n20000\n") })
	execution := "/v1/jobs/tills/executions/" + run.ID
	for _, r := range all {
		r.gets(execution+"/output", "\n9999\n10000\n")
		r.gets(execution+"/output?tail=6", "20000\n")
		r.gets(execution+"/output?records=true", `"data":"2\n3\n"`, "Range: bytes=2-5")
		r.gets(execution+"/output/matches?grep=^777$", `"line":777`)
	}

	cfg.Tags = map[string]string{"disk": "tape"}
	w.reload <- cfg
	front.must("POST", "/v1/members/w1/drain", nil)
	front.lists("drained, with a new tag", func(m api.Member) bool { return m.Draining && m.Tags["disk"] == "tape" })
	w.stopCleanly()
	front.lists("failed", func(m api.Member) bool { return m.Status == api.MemberFailed })
	cfg.ConnectTokenFile = filepath.Join(dir, "deleted")
	cfg.Stop = "end"
	startWorker(t, cfg)
	front.lists("still drained", func(m api.Member) bool { return m.Draining })
	front.must("DELETE", "/v1/members/w1/drain", nil)

	leader := -1
	front.until("a leader", func() bool {
		leader = slices.IndexFunc(all, func(r *running) bool { return r.metric("orrery_leader") == 1 })
		return leader >= 0
	})
	all[leader].stopCleanly()
	save(t, filepath.Join(dir, "go"), "")
	if end := succeed(c.Wait(t.Context(), run)); !end.Success || read(t, filepath.Join(dir, "starts")) != "once\n" {
		t.Errorf("the job ended as %+v", end)
	}
	if err := <-followed; err != nil || strings.Count(live.String(), "\n") != 20001 {
		t.Errorf("followed %d lines, then %v", strings.Count(live.String(), "\n"), err)
	}
	front.gets(execution, `"output":"1\n2\n`) // more than the state keeps
	front.succeeds("tills")
}

func TestARemoteWorkerGetsSecretsAndWatchesFiles_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	cfg, dir := guarded(t, devConfig(t)), t.TempDir()
	s := startGuarded(t, cfg)[0]
	startWorker(t, workerConfig(t, s.api, s.workerToken("berlin", "1h")))
	holds := func(file, want string) {
		t.Helper()
		s.until(want+" in "+file, func() bool { return slices.Contains(linesOf(filepath.Join(dir, file)), want) })
	}
	runLogin := func() {
		succeed(s.publicClient().Run(t.Context(), "login", public.Params(map[string]string{"pin": "4711"})))
	}

	s.must("PUT", "/v1/secrets/db", map[string]string{"value": "hunter2"})
	s.putRemote("login", `echo "$DB/$pin" >> `+dir+`/login; echo "session=s-$pin-x" >> $ORRERY_RESULTS`,
		`"executor_config": {"env": "DB=secret://db"}, "params": {"pin": {"secret": true}}`)
	const child = `"parent_job": "login", "params": {"session": {"secret": true, "from": "login.session"}}`
	s.putRemote("there", "echo $session >> "+dir+"/there", child)
	s.putRemote("here", "echo $session >> "+dir+"/here", child+`, "tags": {"server": "true"}`)
	runLogin()
	holds("login", "hunter2/4711")
	holds("there", "s-4711-x")
	holds("here", "s-4711-x")

	s.putRemote(
		"import",
		`basename "$path" >> `+dir+"/import",
		`"params": {"path": {}}, "triggers": [{"file": "`+dir+`/*.csv", "settle": "0s"}]`,
	)
	written := time.Now()
	s.until("a later time for files, whose clock is coarse", func() bool {
		save(t, filepath.Join(dir, "clock"), "1")
		return succeed(os.Stat(filepath.Join(dir, "clock"))).ModTime().After(written)
	})
	save(t, filepath.Join(dir, "a.csv"), "1")
	holds("import", "a.csv")

	s.stopCleanly()
	cfg.Encrypt = clusterKey(2)
	s = startGuarded(t, cfg)[0]
	s.lists("alive", func(m api.Member) bool { return m.Status == api.MemberAlive })
	runLogin()
	s.gets("/v1/jobs/login/executions", "it was encrypted with another `encrypt` key: list that key")
	s.must("PUT", "/v1/secrets/db", map[string]string{"value": "hunter3"})
	runLogin()
	holds("login", "hunter3/4711")
}

// bareWorker returns the links of w1 without an agent, so that they can say anything.
func bareWorker(s *running, key link.Key, token string, post func(string, any)) *link.Worker {
	return link.NewWorker(link.WorkerConfig{
		URL: succeed(url.Parse(s.api)), Network: network.System(), Log: slog.New(slog.DiscardHandler), Post: post,
		Name: "w1", Incarnation: 1 << 35, Key: key, Token: func() (string, error) { return token, nil },
	})
}

func TestARemovedWorkerGetsNothingEvenAfterARestore(t *testing.T) {
	t.Parallel()
	s, ended := startGuarded(t, guarded(t, devConfig(t)))[0], filepath.Join(t.TempDir(), "ended")
	token := s.workerToken("berlin", "1h")
	cfg := workerConfig(t, s.api, token, "--stop", "leave")
	w := startWorker(t, cfg)
	s.putRemote("long", "trap 'touch "+ended+"; exit' TERM; echo begun; sleep 600 & wait", manually)
	s.gets("/v1/jobs/long/executions/"+succeed(s.publicClient().Run(t.Context(), "long")).ID+"/output", "begun")
	snapshot := []byte(s.must("GET", "/v1/snapshot", nil))

	s.must("DELETE", "/v1/members/w1", nil)
	w.exitsWith("was removed", "empty its data-dir")
	if !exists(ended) {
		t.Error("its attempt was not ended")
	}
	key := keyOf(t, cfg)
	staysOut := func() {
		t.Helper()
		ctx, cancel := context.WithTimeout(t.Context(), timeout)
		defer cancel()
		err := bareWorker(s, key, token, func(_ string, msg any) { t.Errorf("it got %v", msg); cancel() }).Run(ctx)
		if !errors.Is(err, link.ErrRemoved) {
			t.Errorf("dialling again: %v", err)
		}
		beginWorker(t, cfg).exitsWith("was removed")
		s.lists("absent", func(m api.Member) bool { return m.Name == "" })
	}
	staysOut()
	s.restore(snapshot, false)
	staysOut()

	startWorker(t, workerConfig(t, s.api, token)) // the name is free
	s.putRemote("short", "true", manually)
	s.succeeds("short")
}

func TestAWorkerThatIsRefusedSaysWhyInOneLine(t *testing.T) {
	t.Parallel()
	s := startGuarded(t, guarded(t, devConfig(t)))[0]
	expired, token := s.workerToken("old", "1s"), s.workerToken("berlin", "1h")
	startWorker(t, workerConfig(t, s.api, token))
	writes := func() int { return strings.Count(s.log.String(), "audit.when=before") }
	before := writes()

	beginWorker(t, workerConfig(t, s.api, "")).exitsWith("connect-token-file", "empty")
	beginWorker(t, workerConfig(t, s.api, "wrong")).exitsWith("does not know the token", "--role worker")
	beginWorker(t, workerConfig(t, s.api, rootToken)).exitsWith("does not have the role worker", "--role worker")
	s.gets("/v1/jobs", "expired", "Authorization: Bearer "+expired)
	beginWorker(t, workerConfig(t, s.api, expired)).exitsWith("expired", "--role worker")
	if writes() != before {
		t.Error("a wrong token has reached the log")
	}

	second := workerConfig(t, s.api, token)
	for _, second.NodeName = range []string{"w1", "n1"} {
		beginWorker(t, second).exitsWith("is taken", "node-name")
	}
	second.NodeName = "w2" // the cure works
	startWorker(t, second)
}

func TestAWorkerWaitsForTheRestoreOfItsCluster_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	cfg := guarded(t, devConfig(t))
	s := startGuarded(t, cfg)[0]
	own := workerConfig(t, s.api, s.workerToken("berlin", "1h"))
	w := startWorker(t, own)
	s.putRemote("tills", "true", manually)
	s.succeeds("tills")
	snapshot := []byte(s.must("GET", "/v1/snapshot", nil))
	rebuild := func() {
		s.stopCleanly()
		cfg.DataDir = newDataDir(t)
		s = startGuarded(t, cfg)[0]
	}

	rebuild()
	w.logs("restore its backup, or give this worker a new token")
	s.restore(snapshot, false)
	w.opens() // as a new incarnation
	s.succeeds("tills")

	rebuild()
	save(t, own.ConnectTokenFile, s.workerToken("new", "1h"))
	w.opens()
	s.putRemote("tills", "true", manually)
	s.succeeds("tills")
}

func TestAWorkerThatBreaksTheProtocolIsAuditedOnce(t *testing.T) {
	t.Parallel()
	s := startGuarded(t, guarded(t, devConfig(t)))[0]
	w, ended := bareWorker(s, link.NewKey(), s.workerToken("berlin", "1h"), func(string, any) {}), make(chan error)
	go func() { ended <- w.Run(t.Context()) }()
	t.Cleanup(func() { <-ended })
	for _, path := range []string{"/v1/jobs", "/v1/snapshot", "/state", "/remote-workers"} {
		s.until("an answer over the link", func() bool {
			request := succeed(http.NewRequest("GET", "http://n1"+path, nil))
			request.Header = http.Header{"Orrery-Who": {"root"}, "Orrery-Caller": {`{"Way":"configuration","Rights":{"*":5}}`}}
			response, err := w.RoundTripper("n1").RoundTrip(request)
			if err != nil {
				return false
			}
			defer response.Body.Close()
			text, _ := io.ReadAll(response.Body)
			if response.StatusCode != http.StatusNotFound {
				t.Errorf("%s: %s %.100s", path, response.Status, text)
			}
			return true
		})
	}
	s.until("three closed links", func() bool {
		w.Send(actors.Address{Member: "n1", Actor: actors.RosterName}, &orrerypb.LeaderKnown{Term: 99, Leader: "w1"})
		return s.metric("orrery_link_violations_total") >= 3
	})
	s.gets("/v1/audit", "w1: its LeaderKnown is not accepted")
	if audit := s.must("GET", "/v1/audit", nil); strings.Count(audit, store.ActionCloseLink) != 1 {
		t.Errorf("want one entry: %s", audit)
	}
}

func TestAWorkerReturnsAfterItsCloneHasGone_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	s := startGuarded(t, guarded(t, devConfig(t)))[0]
	cfg := workerConfig(t, s.api, s.workerToken("berlin", "1h"))
	startWorker(t, cfg).stopCleanly()
	clone, ended := bareWorker(s, keyOf(t, cfg), "", func(string, any) {}), make(chan error, 1)
	go func() { ended <- clone.Run(t.Context()) }()
	s.lists("the clone", func(m api.Member) bool { return m.Status == api.MemberAlive && m.Version == "" })
	clone.Leave()
	<-ended

	startWorker(t, cfg).logs("restarting with a new incarnation")
	s.putRemote("tills", "true", manually)
	s.succeeds("tills")
}

func keyOf(t *testing.T, cfg config.Config) link.Key {
	return link.Key(strings.TrimSpace(read(t, filepath.Join(cfg.DataDir, "worker.key"))))
}
