//go:build linux

package livetest

import (
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/kubetest"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/live"
)

// These are the cases of TestMembersAndTheirPods_kubernetes in which no supervisor looks after a pod.

func podsOfASilentMember(s podSite) {
	s.orrery("member drain m1")
	cancelled := s.begin("cancelled", onM2)
	s.begin("exclusive", onM2, "on_lost: fail", "overlap: skip")
	s.begin("harmless", onM2, "on_lost: fail", "overlap: allow")
	s.begin("patient", onM2)
	s.begin("retried", "on_lost: retry", "retries: 1", "retry: {backoff: {initial: 100ms}}")
	s.orrery("member drain m1 --undo")
	s.must(s.Member("m2").PowerLoss())
	s.orrery("execution cancel " + cancelled)

	s.await("the starts", "^6$", func() (string, error) { return fmt.Sprint(len(s.ns.Starts())), nil })
	for _, p := range s.ns.Pods() {
		if p.Annotations["orrery/job"] == "retried" && p.Annotations["orrery/member"] == "m2" && !p.Status.Ended() {
			s.t.Error("the retry has started beside the lost attempt")
		}
	}
	s.finish("retried")
	if x := s.ended("retried"); x.Attempt != 2 || x.ExitCode != 7 {
		s.t.Errorf("the retry ended as %+v", x)
	}
	s.endsAs("cancelled", "cancelled") // m1 has reported the pods that were stopped, and has released them
	s.hasPods("harmless:Running", "patient:Running")

	s.finish("harmless")
	s.finish("patient")
	s.up()
	s.endsWhole("patient")
	s.shows("execution list harmless", "failed") // no longer lost
	s.isClean(6)
}

func podsOfADeletedMember(s podSite) {
	s.begin("ends", onM2, "on_lost: fail")
	s.begin("runs", onM2)
	s.must(s.Member("m2").PowerLoss())
	s.finish("ends")
	s.shows("execution list ends", `failed .* 7 `) // another member has reported it
	s.logs(s.Member("m1"), "member failed.*m2")
	s.logs(s.Member("m3"), "member failed.*m2")
	s.hasPods("ends:Failed", "runs:Running")
	s.orrery("member delete m2 --addr " + s.Member("m3").URL()) // not the leader
	s.endsAs("runs", "lost")
	s.isClean(2)
}

func podAfterALostDisk(s podSite) {
	m := s.Member("m2")
	id := s.begin("cancelled", onM2)
	s.begin("open", onM2)
	s.must(m.PowerLoss())
	s.must(m.Wipe())
	s.up()
	s.gets("/v1/status", "execution "+id+" of cancelled may still run")
	s.orrery("execution cancel " + id)
	s.hasPods("open:Running")
	s.finish("open")
	if x := s.ended("open"); x.ExitCode != 7 {
		s.t.Errorf("it ended as %+v", x)
	}
	s.isClean(2)
}

// A drain takes a member together with its pods, and the member cannot return before the drain has ended.
func podOfADrainedMember(s podSite) {
	s.feed(fmt.Sprintf(`
name: measure
params: {card: {secret: true}}
kill_grace: 1s
schedule: "@manually"
%s
kubernetes:
  image: app
  env: {DB: "secret://db"}
  command: until [ -e %s ]; do sleep 0.2; done; echo $DB $card; printf 'rows=3\nlogin=%%s\n' $DB >$ORRERY_RESULTS
---
name: bill
kill_grace: 1s
needs: [measure]
params: {rows: {}, login: {secret: true}}
command: test "$rows $login" = "3 %s"
`, onM2, s.endFile("measure"), siteSecret), "job apply -f -")
	const card = "a-secret-card"
	s.call("POST", "/v1/jobs/measure/run", map[string]string{"card": card}, nil)
	s.begin("evicted", onM2)
	s.hasPods("evicted:Running", "measure:Running")
	s.stopContainer(s.Member("m2"))
	s.finish("measure")
	s.hasPods("evicted:Running", "measure:Succeeded")
	for _, p := range s.ns.Pods() {
		s.ns.Evict(p.Name)
	}
	s.isClean(2)
	s.endsAs("measure", "succeeded")
	s.endsAs("bill", "succeeded")
	if shown := s.orrery("execution get measure"); strings.Contains(shown, siteSecret) || !strings.Contains(shown, "[redacted] [redacted]") {
		s.t.Errorf("the secret is not masked:\n%s", shown)
	}
	s.endsAs("evicted", "lost")
	s.shows("execution why evicted", `was evicted.*Its pod was evicted-\d+-[0-9a-f]{12}\.`)
}

// The supervisor of a stopped agent sees the pod succeed, but cannot report that.
func podOfAStoppedAgent(s podSite) {
	s.orrery("member drain m1")
	s.feed(fmt.Sprintf(`
name: once
schedule: "@manually"
kill_grace: 1s
on_lost: retry
retries: {count: 1, backoff: 100ms}
delivery: at_least_once
kubernetes: {image: app, command: 'until [ -e %s ]; do sleep 0.2; done'}`, s.endFile("once")), "job apply -f -")
	s.orrery("job run once")
	s.hasPods("once:Running")
	s.orrery("member drain m1 --undo")
	s.Member("m2").Kill()
	s.finish("once")
	s.endsAs("once", "succeeded")
	s.up()
	s.isClean(1)
}

// The due time has waited for longer than a due time may wait for a member, and its job makes up none that are missed.
func podAcrossARoll(s podSite) {
	s.ns.SetQuota(0)
	s.call("PUT", "/v1/cluster/config", api.ClusterConfig{LostAfter: api.Duration(lostAfter), MisfireAfter: api.Duration(time.Second)}, nil)
	due := time.Now().Add(3 * time.Second).UTC().Format(time.RFC3339)
	s.feed(`{name: once, kill_grace: 1s, schedule: "@at `+due+`", misfire: skip, kubernetes: {image: app, command: "true"}}`, "job apply -f -")
	s.shows("execution why once", "exceeded quota")
	s.must(s.Member("m1").PowerLoss())
	s.ns.SetQuota(1)
	s.up()
	if x := s.ended("once"); x.State != "succeeded" || x.Attempt != 1 {
		s.t.Errorf("it ended as %+v", x)
	}
	s.isClean(1)
}

// Both kinds of pod have to wait, and their member goes away for good. The other member runs each once.
func waitingPodsOfAMemberThatGoes(s podSite) {
	s.orrery("member drain m1")
	s.feed(`{name: unmounted, kill_grace: 1s, schedule: "@manually", kubernetes: {image: app, pod: {spec: {
  volumes: [{name: v, configMap: {name: settings}}], containers: [{volumeMounts: [{name: v, mountPath: /v}]}]}}}}
---
{name: blocked, kill_grace: 1s, schedule: "@manually", kubernetes: {image: app}}`, "job apply -f -")
	s.orrery("job run unmounted")
	s.shows("execution why unmounted", "FailedMount")
	s.ns.SetQuota(1)
	s.orrery("job run blocked")
	s.shows("execution why blocked", "Reported by m2: .*exceeded quota")
	s.orrery("member drain m1 --undo")
	s.stopContainer(s.Member("m2"))
	s.shows("execution why blocked", "Reported by m1: .*exceeded quota")
	s.ns.SetQuota(5)
	s.endsAs("blocked", "succeeded")

	s.call("PUT", "/v1/cluster/config", api.ClusterConfig{LostAfter: api.Duration(30 * time.Second)}, nil) // the default
	s.logs(s.Member("m1"), "member failed.*m2")
	s.orrery("member delete m2")
	s.logs(s.Member("m1"), "reported a pod.*job=unmounted")
	s.ns.Kubectl("create", "configmap", "settings")
	s.endsAs("unmounted", "succeeded")
	s.isClean(2)
}

func podsAvoidAMemberWithoutAccess(s podSite) {
	m := s.Member("m2")
	s.stopContainer(m)
	s.must(m.Start("agent", "--config", filepath.Join(m.Dir, "orrery.json"), "--kubernetes-namespace", "mistyped"))
	s.gets("/v1/problems", "trouble:m2:kubernetes")
	s.feed(`{name: wide, kill_grace: 1s, schedule: "@manually", each: 6, parallel: 6, kubernetes: {image: app, command: "true"}}`, "job apply -f -")
	s.orrery("job run wide")
	s.endsAs("wide", "succeeded")
	s.isClean(6)
}

// The lost pod may overlap with other executions, so no sweep stops it. The retry fails if it starts beside it.
func manualRetryOfALostPod(s podSite) {
	s.orrery("member drain m1")
	s.feed(fmt.Sprintf(`
name: pay
schedule: "@manually"
kill_grace: 1s
on_lost: fail
kubernetes:
  image: app
  command: test ! -e %[1]s.began || exec test -e %[1]s; trap "touch %[1]s; exit 1" TERM; touch %[1]s.began; sleep 1000 & wait`,
		s.endFile("pay")), "job apply -f -")
	s.orrery("job run pay")
	s.hasPods("pay:Running")
	s.orrery("member drain m1 --undo")
	s.must(s.Member("m2").PowerLoss())
	s.endsAs("pay", "lost")
	s.orrery("execution retry pay --yes --wait")
	s.isClean(2)
}

// The pod of the lost attempt needs five seconds to stop. The next holder of the lock fails if it starts before that.
func lostPodWithALock(s podSite) {
	s.orrery("resource set db 1")
	s.feed(fmt.Sprintf(`
name: first
kill_grace: 1s
schedule: "@manually"
uses: {db: 1}
on_lost: fail
%s
kubernetes:
  image: app
  command: trap "sleep 5; touch %[2]s; exit 1" TERM; sleep 1000 & wait
  pod: {spec: {terminationGracePeriodSeconds: 60}}
---
{name: second, kill_grace: 1s, schedule: "@manually", uses: {db: 1}, kubernetes: {image: app, command: 'test -e %[2]s'}}
`, onM2, s.endFile("first")), "job apply -f -")
	s.orrery("job run first")
	s.hasPods("first:Running")
	s.must(s.Member("m2").PowerLoss())
	s.orrery("job run second")
	s.endsAs("second", "succeeded")
	s.isClean(2)
}

// createLate lets the create of a pod arrive when its member has lost its power, and has given the attempt up.
func createLate(s podSite, m *live.Member, restart func(), keys ...string) {
	hold := kubetest.NewHold()
	defer hold.Release()
	creates := s.ns.Proxy.Count("create", "pods")
	s.ns.Proxy.SetRule(kubetest.Once("create", "pods", kubetest.HoldRequest(hold)))
	s.define("late", keys...)
	s.orrery("job run late")
	s.await("the create", "true", func() (string, error) {
		return fmt.Sprint(s.ns.Proxy.Count("create", "pods") > creates), nil
	})
	s.must(m.PowerLoss())
	s.finish("late")
	restart()
	s.endsWhole("late") // it went back to the queue
	hold.Release()
	s.logs(m, `removed an abandoned pod.*job=late`)
}

func latePod(s podSite) {
	createLate(s, s.Member("m1"), func() { s.up() })
	s.isClean(1)
}

func podOfARemoteWorker(s podSite) {
	w, start := s.worker("w1")
	s.begin("report", onW1)
	createLate(s, w, start, onW1)
	s.finish("report")
	s.endsWhole("report")

	s.begin("left", onW1)
	s.must(w.PowerLoss())
	s.orrery("member delete w1")
	s.isClean(3)
}

// The copy has the same namespace and member, and has ended the attempt that the original still runs.
func podsBesideARestoredCopy(s podSite) {
	s.begin("original")
	snapshot := filepath.Join(s.Dir, "snapshot")
	s.orrery("snapshot save " + snapshot)
	other := newPodSite(s.t, s.ns, 1, 0)
	other.orrery("snapshot restore --force " + snapshot)
	other.feed(siteSecret, "secret set db")
	createLate(other, other.Member("m1"), func() { other.up() }) // so it has swept
	other.begin("copy")
	s.hasPods("copy:Running", "original:Running")

	s.must(other.Member("m1").PowerLoss())
	other.finish("copy")
	where := " --namespace " + s.ns.Name + " --kubeconfig " + s.ns.Kubeconfig
	other.shows("pod list"+where, `copy\s.*failed\s+7\s+m1`)
	other.orrery("pod delete --statefulset ops/orrery" + where)
	id := s.ns.Pods()[0].Annotations["orrery/cluster"]
	if out := other.orrery("pod delete --settle 1s --cluster " + id + where); !strings.HasSuffix(out, "exit code 7)") {
		s.t.Errorf("pod delete printed %q", out)
	}
	s.hasPods("original:Running")
	s.finish("original")
	s.endsWhole("original")
}
