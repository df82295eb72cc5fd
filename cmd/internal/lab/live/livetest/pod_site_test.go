//go:build linux

package livetest

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/kubetest"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/live"
)

const (
	siteToken  = "the-token-of-an-admin"
	siteSecret = "correct-horse" // the value of the secret db
)

// podSite is a cluster whose members start pods in one namespace. Each has the tag who, with its name.
type podSite struct {
	*cluster
	ns *kubetest.Namespace
}

func newPodSite(t *testing.T, ns *kubetest.Namespace, servers, agents int) podSite {
	o := live.Options{
		Servers: servers, Agents: agents, Token: siteToken, Direct: true, Tags: map[string]map[string]string{},
		Settings: map[string]any{
			"kubernetes-namespace": ns.Name, "kubeconfig": ns.Kubeconfig,
			"stop": "wait", "stop-timeout": "1h", "log-level": "info",
		},
	}
	for i := range servers + agents {
		name := fmt.Sprint("m", i+1)
		o.Tags[name] = map[string]string{"who": name}
	}
	s := podSite{newCluster(t, o), ns}
	s.up()
	s.gets("/v1/members", fmt.Sprintf(`(?s)("alive".*){%d}`, servers+agents))
	s.call("PUT", "/v1/secrets/db", map[string]string{"value": siteSecret}, nil)
	s.call("PUT", "/v1/cluster/config", api.ClusterConfig{LostAfter: api.Duration(lostAfter)}, nil)
	return s
}

func (s podSite) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// front returns the first member that is up, or else any.
func (s podSite) front() *live.Member {
	return s.Members()[max(0, slices.IndexFunc(s.Members(), (*live.Member).Up))]
}

// try runs the command line, and returns its stdout.
func (s podSite) try(stdin, args string) (string, error) {
	var stderr strings.Builder
	cmd := exec.CommandContext(s.t.Context(), build(s.t).Agent, strings.Fields(args)...)
	cmd.Env = append(os.Environ(), "ORRERY_ADDR="+s.front().URL(), "ORRERY_TOKEN="+siteToken)
	cmd.Stdin = strings.NewReader(stdin)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("orrery %s: %w: %s%s", args, err, out, &stderr)
	}
	return strings.TrimSpace(string(out)), nil
}

func (s podSite) feed(stdin, args string) string {
	s.t.Helper()
	out, err := s.try(stdin, args)
	s.must(err)
	return out
}

func (s podSite) orrery(args string) string {
	s.t.Helper()
	return s.feed("", args)
}

// await waits until read returns a text that matches. It polls slowly, since a read may cost a process.
func (s podSite) await(what, pattern string, read func() (string, error)) {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.t.Context(), patience)
	defer cancel()
	s.must(live.Poll(ctx, 250*time.Millisecond, func() error {
		text, err := read()
		if err == nil && !regexp.MustCompile(pattern).MatchString(text) {
			return fmt.Errorf("%s: no %q in %.2000q", what, pattern, text)
		}
		return err
	}))
}

func (s podSite) shows(args, pattern string) {
	s.t.Helper()
	s.await(args, pattern, func() (string, error) { return s.try("", args) })
}

func (s podSite) gets(path, pattern string) {
	s.t.Helper()
	s.await(path, pattern, func() (string, error) {
		_, _, text, err := s.front().Exchange(s.t.Context(), "GET", path, nil, nil)
		return string(text), err
	})
}

func (s podSite) logs(m *live.Member, pattern string) {
	s.t.Helper()
	s.await("the log of "+m.Name, pattern, func() (string, error) {
		text, err := os.ReadFile(m.LogFile())
		return string(text), err
	})
}

// hasPods waits for exactly these pods, each as JOB:PHASE, by name.
func (s podSite) hasPods(want ...string) {
	s.t.Helper()
	s.await("the pods", "^"+strings.Join(want, " ")+"$", func() (string, error) {
		var all []string
		for _, p := range s.ns.Pods() {
			all = append(all, p.Annotations["orrery/job"]+":"+p.Status.Phase)
		}
		return strings.Join(all, " "), nil
	})
}

// isClean waits until no pod or Secret is left, and checks how many pods have started.
func (s podSite) isClean(started int) {
	s.t.Helper()
	s.hasPods()
	s.await("the Secrets", "^0$", func() (string, error) { return fmt.Sprint(len(s.ns.Secrets())), nil })
	sum := 0
	for _, n := range s.ns.Starts() {
		sum += n
	}
	if sum != started {
		s.t.Errorf("want %d starts: %v", started, s.ns.Starts())
	}
}

// define writes a job whose pod prints a secret, waits for [podSite.finish], prints it again, and exits with 7.
func (s podSite) define(job string, keys ...string) {
	s.t.Helper()
	s.feed(fmt.Sprintf(`
name: %s
schedule: "@manually"
kill_grace: 1s
kubernetes:
  image: app
  env: {DB: "secret://db"}
  shell: true
  command: echo began $DB; until [ -e %s ]; do sleep 0.2; done; echo ended $DB; exit 7
%s`, job, s.endFile(job), strings.Join(keys, "\n")), "job apply -f -")
}

func (s podSite) endFile(job string) string { return filepath.Join(s.Dir, job+".end") }

func (s podSite) finish(job string) { s.must(os.WriteFile(s.endFile(job), nil, 0o600)) }

// begin defines and runs a job, waits for its live output, and returns the execution's id.
func (s podSite) begin(job string, keys ...string) string {
	s.t.Helper()
	s.define(job, keys...)
	id := fmt.Sprint(s.run(job))
	s.gets("/v1/jobs/"+job+"/executions/"+id+"/output", "^began")
	for _, p := range s.ns.Pods() {
		if p.Annotations["orrery/cluster"] == "" { // even in a cluster's first second
			s.t.Fatalf("%s names no cluster, so no sweep would find it", p.Name)
		}
	}
	return id
}

// wholeOutput matches each line once, with the secret masked.
const wholeOutput = `^began \[redacted\]\nended \[redacted\]`

// endsWhole checks that the first attempt of a job from [podSite.begin] has its exit code and its output.
func (s podSite) endsWhole(job string) {
	s.t.Helper()
	x := s.ended(job)
	if x.State != "failed" || x.ExitCode != 7 || x.Attempt != 1 {
		s.t.Fatalf("%s ended as %+v, want the exit code 7 of its first attempt", job, x)
	}
	s.shows(fmt.Sprint("execution logs ", x.Group), wholeOutput+`\norrery: exit status 7$`)
}

func (s podSite) endsAs(job, state string) {
	s.t.Helper()
	if x := s.ended(job); x.State != state {
		s.t.Fatalf("%s ended as %+v, want %s", job, x, state)
	}
}

// stopContainer stops a member as its container would: the supervisor does not outlive the agent.
func (s podSite) stopContainer(m *live.Member) {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.t.Context(), patience)
	defer cancel()
	s.must(m.Stop(ctx))
	s.must(m.PowerLoss())
}

// worker starts a remote worker, and returns it with a function that starts it again.
func (s podSite) worker(name string, flags ...string) (w *live.Member, start func()) {
	token := filepath.Join(s.t.TempDir(), "token")
	text := s.orrery("token create " + name + " --role worker --scope * --expires 1h --tag who=" + name)
	s.must(os.WriteFile(token, []byte(text), 0o600))
	w, err := s.Namesake(s.Member("m1")) // only for a machine: it gets another name
	s.must(err)
	config := filepath.Join(s.t.TempDir(), "orrery.yml")
	s.must(os.WriteFile(config, []byte("node-name: "+name), 0o600))
	start = func() {
		s.must(w.Start(append([]string{
			"agent", "--config", config, "--data-dir", w.DataDir(),
			"--connect", s.Member("m1").URL(), "--connect-token-file", token,
			"--kubernetes-namespace", s.ns.Name, "--kubeconfig", s.ns.Kubeconfig,
		}, flags...)...))
		s.shows("member list", name+`\s.*alive`)
	}
	start()
	return w, start
}
