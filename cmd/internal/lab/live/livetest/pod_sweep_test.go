//go:build linux

package livetest

import (
	"fmt"
	"path/filepath"
	"strings"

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
	s.hasPods("cancelled:Failed", "exclusive:Failed", "harmless:Running", "patient:Running", "retried:Failed")

	s.finish("harmless")
	s.finish("patient")
	s.up()
	s.endsWhole("patient")
	s.endsAs("cancelled", "cancelled")
	s.shows("execution list harmless", "failed") // no longer lost
	s.isClean(6)
}

func podsOfADeletedMember(s podSite) {
	s.begin("ends", onM2, "on_lost: fail")
	s.begin("runs", onM2)
	s.must(s.Member("m2").PowerLoss())
	s.finish("ends")
	s.endsAs("ends", "lost")
	s.logs(s.Member("m1"), "member failed.*m2")
	s.logs(s.Member("m3"), "member failed.*m2")
	s.hasPods("ends:Failed", "runs:Running")
	s.orrery("member delete m2 --addr " + s.Member("m3").URL()) // not the leader
	s.endsAs("runs", "lost")
	s.isClean(2)
	s.await("the logs", `removed an abandoned pod.*job=ends.*exit_code=7`, func() (string, error) {
		return s.Tail(tailLines), nil
	})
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
	restart()
	s.endsAs("late", "lost")
	hold.Release()
	s.logs(m, `removed an abandoned pod.*job=late`)
}

func latePod(s podSite) {
	createLate(s, s.Member("m1"), func() { s.up() })
	s.isClean(0)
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
	s.isClean(2)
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
