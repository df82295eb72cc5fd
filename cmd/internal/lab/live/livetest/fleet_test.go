//go:build linux

package livetest

import (
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

var fleetFor = flag.Duration("fleet-for", 0, "how long workers come and go, such as 10m. It needs an idle machine: "+
	"a missed due time, or a lost attempt on a worker that was not killed, then fails the test")

const (
	fleetSize = 20

	// shortestChurn replaces each worker once, one a second.
	shortestChurn = fleetSize * time.Second

	// slowestPace lets a worker live for a minute, in which its predecessor's name becomes free.
	slowestPace = 3 * time.Second

	// A follower is frozen between these replacements of each round: longer than a link may be silent and, at the
	// slowest pace, than lost_after.
	freezeAt, thawAt = 4, 18

	// The slow line's output takes up to half of the churn at 512 kbit/s.
	reportBytesPerSecond, maxReportBytes = 32_000, 4_000_000
)

// service restarts an agent that fails, as systemd does. One whose name is still taken depends on that.
const service = `until sh -c 'echo $$ >pid; exec orrery agent --config orrery.yml'; do sleep 1; done; touch stopped`

// fleet is an autoscaling group in a branch office.
type fleet struct {
	*branch
	token     string
	instances []*instance // in the order of their start; the last fleetSize are in service
}

// instance is a machine of a fleet. Its name is unique, unlike that of its worker.
type instance struct {
	*machine
	member string
	killed bool
}

func TestAFleetComesAndGoes_soak(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	length, archive := max(*fleetFor, shortestChurn), t.TempDir()
	f := &fleet{branch: newBranch(t, 3)}
	f.orrery("archive set file://" + archive)
	f.token = f.orrery("token create pool --role worker --scope shop --tag site=pool --forget-after 10s")
	slow := f.worker("slow", balancer, "")
	slow.do("tc qdisc add dev eth0 root tbf rate 512kbit burst 4kb latency 400ms")
	slow.label()
	for range fleetSize {
		f.launch("")
	}
	f.awaitMembers("slow")

	f.schedule("@every 1s")
	size := min(int(length.Seconds())*reportBytesPerSecond, maxReportBytes)
	whole := slow.do(fmt.Sprintf("head -c %d /dev/urandom | base64 | tee report | cksum", size))
	f.job(slow, "report", `schedule: "@manually", on_lost: wait, command: "cat DIR/report"`)
	report := f.orrery("job run slow-report")
	f.lb.until("cat starts", "began")
	f.churn(length)
	f.schedule("@manually")
	f.compareStarts()

	t.Logf("the archive gets %d random bytes over the slow line", size)
	f.lb.until("zcat "+archive+"/output/slow/remote-*/*/*.gz | cksum", whole)
	f.awaitMembers("slow")
	t.Log("orrery status:\n" + f.lb.until("orrery status"))
	slow.powerOff()
	f.lb.until("orrery execution logs "+report+" | cksum", whole)
}

// launch starts a machine with an empty disk. Its worker has the name of a former member or, for "", a new one.
func (f *fleet) launch(member string) {
	n := len(f.instances)
	// At most two rounds of machines are on, so the address is free.
	m := f.router.attach("lan", fmt.Sprint("vm", n), fmt.Sprint("192.168.1.", 100+n%(3*fleetSize)))
	if member == "" {
		member = fmt.Sprint("pool-", n)
	}
	m.env = append(m.env, "ORRERY_DATA_DIR="+m.dir+"/data")
	m.do("ip route add default via 192.168.1.1")
	m.label()
	m.write("token", f.token)
	m.write("orrery.yml", fmt.Sprintf(`{node-name: %s, connect: %q, connect-token-file: token,
		connect-ca-file: %s/orrery.crt, connect-ephemeral: true}`, member, balancer, f.lb.dir))
	m.write("service", service)
	m.start("sh service")
	f.instances = append(f.instances, &instance{machine: m, member: member})
}

func (f *fleet) inService() []*instance { return f.instances[len(f.instances)-fleetSize:] }

// churn replaces all workers, in rounds, for at least a time.
func (f *fleet) churn(length time.Duration) {
	pace := time.NewTicker(min(length/fleetSize, slowestPace))
	defer pace.Stop()
	began := time.Now()
	for round := 0; time.Since(began) < length; round++ {
		var thaw func()
		leaving := f.inService()
		for i, old := range leaving {
			<-pace.C
			switch i {
			case freezeAt:
				thaw = f.freezeFollower(round)
			case thawAt:
				thaw()
			}
			f.replace(old, i+round)
		}
		for _, old := range leaving {
			if !old.killed {
				old.until("test -e stopped")
				old.powerOff()
			}
		}
	}
	f.lb.t.Logf("%d machines were replaced in %v", len(f.instances)-fleetSize, time.Since(began).Round(time.Second))
}

// replace ends a machine once it is connected, and launches another. Four consecutive turns combine a stop or a loss
// of power with a new name or the same.
func (f *fleet) replace(old *instance, turn int) {
	old.until("orrery health")
	old.killed = turn%2 == 0
	if old.killed {
		old.do("ip link set eth0 down") // or its kernel would close the connections
		old.powerOff()
	} else {
		old.do("kill $(cat pid)")
	}
	if turn%4 < 2 {
		f.launch(old.member)
	} else {
		f.launch("")
	}
}

// freezeFollower stops the agent of a follower. Its kernel still accepts the balancer's connections.
func (f *fleet) freezeFollower(round int) (thaw func()) {
	followers := f.lb.until(`orrery raft list-peers | awk '$4 == "follower" { print $1 }'`, `^s\d\ns\d\n$`)
	server := f.servers[strings.Fields(followers)[round%2]]
	agent := server.do(`ss -Hltnp 'sport = :8080' | sed 's/.*pid=//; s/,.*//'`, `^\d+\n$`)
	server.do("kill -STOP " + agent)
	since := time.Now()
	return func() {
		server.do("kill -CONT " + agent)
		server.t.Logf("%s was frozen for %v", server.name, time.Since(since).Round(time.Second))
	}
}

// awaitMembers waits until the cluster lists only the servers, the workers in service and some others, all alive.
func (f *fleet) awaitMembers(others ...string) {
	f.lb.t.Helper()
	want := append(others, "s1", "s2", "s3")
	for _, m := range f.inService() {
		m.until("orrery health")
		want = append(want, m.member)
	}
	slices.Sort(want)
	f.lb.until(`orrery member list | awk 'NR > 1 { print / alive / ? $1 : $0 }' | LC_ALL=C sort`,
		"^"+strings.Join(want, "\n")+"\n$")
}
