//go:build linux

package livetest

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/podmantest"
)

// links waits until a worker has kept the same three connections for a time, none of them from a former port, and
// returns their ports.
func (m *machine) links(kept time.Duration, former ...string) (ports []string) {
	m.t.Helper()
	var since time.Time
	m.eventually(func() error {
		now := strings.Fields(m.do(`ss -Htn state established | awk '{ sub(/.*:/, "", $3); print $3 }' | sort`))
		if !slices.Equal(now, ports) {
			ports, since = now, time.Now()
		}
		if len(ports) != 3 || time.Since(since) < kept ||
			slices.ContainsFunc(ports, func(p string) bool { return slices.Contains(former, p) }) {
			return fmt.Errorf("connected from the ports %v since %v; the former were %v", ports, since, former)
		}
		return nil
	})
	return ports
}

func TestRemoteWorkersBehindNATAndProxies_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	b := newBranch(t, 3)
	direct := b.worker("direct", balancer, "")
	workers := []*machine{direct, b.worker("proxied", balancer, squid)}

	t.Log("idle links outlast the balancer's timeout")
	direct.links(2 * idleTimeout)

	for _, w := range workers {
		b.lb.until("orrery member list", w.name+" .*alive")
		b.job(w, "tick", `schedule: "@every 1s", command: "echo ${ORRERY_EXECUTION:?} >>DIR/ticks"`)
		b.job(w, "long", `schedule: "@manually", on_lost: wait, command: "echo began | tee -a DIR/long; until [ -e DIR/end ]; do sleep 0.2; done; echo ended"`)
		b.orrery("job run " + w.name + "-long")
		b.lb.until("orrery logs "+w.name+"-long", "began")
		w.do("ss -Hltuwn", "^$")
	}
	jobsRunOn := func() {
		t.Helper()
		for _, w := range workers {
			w.until(fmt.Sprint("test $(wc -l <ticks) -gt ", strings.Count(w.read("ticks"), "\n")+1))
		}
	}
	jobsRunOn()

	t.Log("the NAT forgets its connections")
	ports := direct.links(0)
	b.router.do("conntrack -F")
	direct.links(0, ports...)
	jobsRunOn()

	t.Log("it drops their packets silently")
	ports = direct.links(0)
	b.router.do("nft add element ip router dropped { " + strings.Join(ports, ", ") + " }")
	direct.links(0, ports...)
	jobsRunOn()

	t.Log("the leader loses its power")
	leader := b.lb.until(`orrery raft list-peers | awk '$4 == "leader" { print $1 }'`, `^s\d\n$`)
	b.servers[leader].powerOff()
	if leader == "s1" {
		b.use("s2")
	}
	jobsRunOn()

	for _, w := range workers {
		w.write("end", "")
		b.lb.until("orrery execution list "+w.name+"-long", "succeeded")
		b.lb.until("orrery logs "+w.name+"-long", "(?s)began.*ended")
		w.do("cat long", "^began\n$")
		w.do("sort ticks | uniq -d", "^$")
	}
}

func TestARefusedWorkerSaysWhyOnce_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	b := newBranch(t, 1)
	w := b.worker("proxied", balancer, squidThatRefuses)
	w.until("tail -n 1 log", "^orrery: .*refuses CONNECT with 403 Forbidden: allow 203.0.113.1:443")
	w.do("grep -c CONNECT log", "^1\n")

	w = b.worker("direct", withoutWebSockets, "") // it is admitted, and so keeps trying
	w.until("cat log", "does not pass WebSockets.*Upgrade")
	w.until("test $(" + connectionsOpened + ") -gt $((" + w.do(connectionsOpened) + " + 4))")
	w.do("grep -c WebSockets log", "^1\n")
}

// connectionsOpened prints how often a machine has dialed.
const connectionsOpened = `awk '/^Tcp: [0-9]/ { print $6 }' /proc/net/snmp`

func TestAContainersOutputOutlivesItsRemoteWorker_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	engine := podmantest.Start(t)
	podmantest.Import(t,
		engine,
		"localhost/count:1",
		podmantest.BusyboxLayer(t, map[string]string{"count": "#!/bin/sh\nseq 900000\n"}),
	)
	folder, b := t.TempDir(), newBranch(t, 1)
	b.orrery("archive set file://" + folder)
	w := b.worker("till", balancer, squid, "--docker", "unix://"+engine)
	b.lb.until("orrery member list", "till .*docker")
	b.job(w, "count", `schedule: "@manually", executor: docker, executor_config: {image: "localhost/count:1", pull: never, network: none, command: /count}`)
	id := b.orrery("job run till-count")
	b.orrery("execution wait " + id)

	whole := b.lb.do("seq 900000 | cksum") // more than one object
	b.lb.until("zcat "+folder+"/output/till/remote-*/*/*.gz | cksum", whole)
	w.powerOff()
	b.lb.until("orrery execution logs "+id+" | cksum", whole)
	b.orrery("member delete till")
	b.lb.until("orrery execution logs "+id+" | cksum", whole)
}
