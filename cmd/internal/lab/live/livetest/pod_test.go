//go:build linux

package livetest

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/kubetest"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/live"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/witness"
)

func TestMembersAndTheirPods_kubernetes(t *testing.T) {
	k := kubetest.Start(t)
	t.Run("500 at once", func(t *testing.T) { manyPods(newPodSite(t, k.Namespace(t), 1, 0), k.AddEmptyNode(t)) }) // alone: it is busy
	for _, c := range []struct {
		name            string
		servers, agents int
		run             func(podSite)
	}{
		{"a silent member", 1, 1, podsOfASilentMember},
		{"a deleted member", 1, 2, podsOfADeletedMember},
		{"a lost disk", 1, 1, podAfterALostDisk},
		{"a member's own drain", 1, 1, podOfADrainedMember},
		{"a roll while the quota is full", 1, 0, podAcrossARoll},
		{"a member without access", 1, 1, podsAvoidAMemberWithoutAccess},
		{"a lost pod with a lock", 1, 1, lostPodWithALock},
		{"a remote worker", 1, 0, podOfARemoteWorker},
		{"a late create", 1, 0, latePod},
		{"a lost leader", 3, 0, podsAndALostLeader},
		{"a restart", 1, 1, podsAcrossRestarts},
		{"another kernel", 1, 1, podAcrossKernels},
		{"a moved data-dir", 1, 1, podAcrossAMove},
		{"members that end their pods", 1, 1, podsEndWithTheirMembers},
		{"a restored copy", 1, 0, podsBesideARestoredCopy},
		{"CronJobs", 1, 0, cronJobsAgree},
		{"an incident", 1, 0, incidentOfAWaitingPod},
		{"a stopped agent", 1, 1, podOfAStoppedAgent},
		{"waiting pods of a member that goes", 1, 1, waitingPodsOfAMemberThatGoes},
		{"a manual retry", 1, 1, manualRetryOfALostPod},
		{"a chain", 1, 0, chainOfPods},
		{"a deleted job and a test", 1, 0, podsWithoutAJob},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			c.run(newPodSite(t, k.Namespace(t), c.servers, c.agents))
		})
	}
}

const (
	onM2 = "tags: {who: m2}"
	onW1 = "tags: {who: w1}"
)

func incidentOfAWaitingPod(s podSite) {
	heard := &witness.Log{}
	receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { _, _ = io.Copy(heard, r.Body) }))
	defer receiver.Close()
	s.feed(receiver.URL, "notify set hook --service webhook --incidents")
	s.feed(`{name: typo, schedule: "@manually", kill_grace: 1s, kubernetes: {image: app, pod: {spec: {
  volumes: [{name: v, configMap: {name: setings}}], containers: [{volumeMounts: [{name: v, mountPath: /v}]}]}}}}`, "job apply -f -")
	s.orrery("job run typo")
	s.shows("execution why typo", `configmap "setings" not found`)
	s.shows("execution why typo", "The name of its pod is "+s.ns.Pods()[0].Name)
	s.await("the incident", `opened.*setings`, func() (string, error) { return heard.String(), nil })
}

func chainOfPods(s podSite) {
	s.feed(`
name: measure
kill_grace: 1s
schedule: "@manually"
params: {base: {type: number}}
kubernetes:
  image: app
  env: {DB: "secret://db"}
  shell: true
  command: echo "rows=$((base + ${#DB}))" >> "$ORRERY_RESULTS"
---
name: bill
kill_grace: 1s
needs: [{job: measure}]
params: {rows: {type: number}}
each: {customer: [acme, globex]}
kubernetes: {image: app, shell: true, command: 'echo "$customer has $rows rows"'}
`, "job apply -f -")
	s.orrery("job run measure -p base=100")
	s.endsAs("measure", "succeeded")
	s.endsAs("bill", "succeeded")
	for i, customer := range []string{"acme", "globex"} {
		s.shows(fmt.Sprint("execution logs 2.", i), fmt.Sprintf("^%s has %d rows$", customer, 100+len(siteSecret)))
	}
	s.isClean(3)
}

func podsAcrossRestarts(s podSite) {
	m := s.Member("m2")
	s.must(os.Mkdir(filepath.Join(s.Dir, "archive"), 0o700))
	s.orrery("archive set file://" + filepath.Join(s.Dir, "archive"))
	s.begin("early", onM2)
	late := s.begin("late", onM2)
	s.stopContainer(m) // with stop: wait, for up to an hour
	s.finish("early")
	s.hasPods("early:Failed", "late:Running")
	s.must(m.Start())
	s.endsWhole("early")

	s.must(m.PowerLoss())
	s.must(m.Start())
	s.finish("late")
	s.endsWhole("late")
	s.isClean(2)

	s.stopContainer(m)
	s.await("the archived output", wholeOutput+"$", func() (string, error) {
		text, err := exec.Command("sh", "-c", "zcat "+s.Dir+"/archive/output/m2/"+late+".*/*.gz").Output()
		return strings.TrimSpace(string(text)), err
	})
}

// takesOver checks that m2 takes its pod over at a new address, after a change to its machine.
func takesOver(s podSite, change func(*live.Member)) {
	m := s.Member("m2")
	s.begin("report", onM2)
	s.must(m.PowerLoss())
	s.must(m.Move())
	change(m)
	s.up()
	s.finish("report")
	s.endsWhole("report")
	s.isClean(1)
}

func podAcrossKernels(s podSite) {
	id := filepath.Join(s.Dir, "boot_id")
	s.must(os.WriteFile(id, []byte("another-boot\n"), 0o600))
	wrapper := fmt.Sprintf(`#!/bin/sh
exec unshare --mount sh -c 'mount --bind %s /proc/sys/kernel/random/boot_id && exec "$0" "$@"' %s "$@"
`, id, build(s.t).Agent)
	program := filepath.Join(s.Dir, "rebooted")
	s.must(os.WriteFile(program, []byte(wrapper), 0o700))
	if out, err := exec.Command("sh", program, "version").CombinedOutput(); err != nil {
		longtest.Missing(s.t, "namespaces", string(out))
	}
	takesOver(s, func(m *live.Member) { m.Upgrade(program) })
}

func podAcrossAMove(s podSite) {
	takesOver(s, func(m *live.Member) {
		s.must(os.Rename(m.DataDir(), m.DataDir()+".old"))
		s.must(exec.Command("cp", "-a", m.DataDir()+".old", m.DataDir()).Run())
	})
	s.logs(s.Member("m2"), "copied or moved")
}

func podsAndALostLeader(s podSite) {
	leader := s.ready()
	follower := s.Members()[(slices.Index(s.Members(), leader)+1)%3]
	s.begin("leads", "tags: {who: "+leader.Name+"}")
	s.begin("follows", "tags: {who: "+follower.Name+"}")
	s.must(leader.PowerLoss())
	s.finish("leads")
	s.finish("follows")
	s.endsWhole("follows")
	s.hasPods("leads:Failed")
	s.up()
	s.endsWhole("leads")
	s.isClean(2)
}

func podsEndWithTheirMembers(s podSite) {
	ending, _ := s.worker("w1", "--stop", "end")
	ephemeral, _ := s.worker("w2", "--connect-ephemeral", "--stop-timeout", "5s")
	s.begin("end", onW1)
	s.begin("ephemeral", "tags: {who: w2}")
	s.begin("leave", onM2)
	s.stopContainer(ending)
	s.hasPods("ephemeral:Running", "leave:Running")
	s.stopContainer(ephemeral)
	s.hasPods("leave:Running")
	s.orrery("member leave --now --addr " + s.Member("m2").URL())
	s.logs(s.Member("m2"), "has left the cluster")
	s.isClean(3)
}

func podsWithoutAJob(s podSite) {
	s.begin("deleted")
	s.orrery("job delete deleted --yes")
	s.finish("deleted")
	s.isClean(1)

	const job = `{"name": "trial", "schedule": "@manually", "kill_grace": "1s",
		"kubernetes": {"image": "app", "command": "expr 12345 + 11111"}}`
	header := http.Header{"Content-Type": {"application/json"}}
	_, _, out, err := s.front().Exchange(s.t.Context(), "POST", "/v1/jobs:test", header, []byte(job))
	if !strings.Contains(string(out), "23456") {
		s.t.Fatalf("the test printed %s: %v", out, err)
	}
	s.isClean(2)
}

func manyPods(s podSite, node *kubetest.EmptyNode) {
	const pods = 500
	s.feed(fmt.Sprintf(`
{name: quick, kill_grace: 1s, schedule: "@manually", command: "true"}
---
{name: wide, kill_grace: 1s, schedule: "@manually", each: %[1]d, parallel: %[1]d, kubernetes: {image: idle, pod: %s}}
`, pods, kubetest.OnEmptyNode), "job apply -f -")
	timeShellJob := func(when string) {
		var took []time.Duration
		for range 9 {
			began := time.Now()
			s.call("POST", "/v1/jobs/quick/run", nil, nil)
			s.eventually("the shell job", func() error { return endedAfter(s.ended("quick"), began) })
			took = append(took, s.ended("quick").FinishedAt.Sub(began))
		}
		slices.Sort(took)
		s.t.Logf("a shell job, from its request to its end, %s: median %v, at most %v", when, took[4], took[8])
	}
	timeShellJob("without pods")
	began := time.Now()
	s.orrery("job run wide")
	timeShellJob("while they start")
	s.hasPods(slices.Repeat([]string{"wide:Running"}, pods)...)
	s.t.Logf("%d pods run after %v", pods, time.Since(began))
	timeShellJob("while they run")
	node.EndAll()
	s.endsAs("wide", "succeeded")
	s.isClean(0) // that node starts nothing
	if _, peak := s.ns.Proxy.Watches(); peak != 1 {
		s.t.Errorf("%d watches were open at once, want 1", peak)
	}
}

func endedAfter(x api.Execution, began time.Time) error {
	if !x.Success || x.FinishedAt.Before(began) {
		return fmt.Errorf("the latest execution is %+v", x)
	}
	return nil
}
