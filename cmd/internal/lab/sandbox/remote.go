package sandbox

import (
	"fmt"

	"github.com/orrery-scheduler/orrery/netsim"
	"github.com/orrery-scheduler/orrery/netsim/socket"
	"github.com/orrery-scheduler/orrery/sim"
	"github.com/orrery-scheduler/orrery/sim/script"
)

// A remote worker sits behind a NAT, and knows one address. Each connection to that address reaches a random server, as
// through a load balancer without health checks. The address is localhost, the only one for which it
// accepts plain HTTP.

// needsToken reports whether the API must ask for a token. Otherwise it would create none for remote workers.
// A cluster with tokens also needs a secret.
func (c *cluster) needsToken() bool { return len(c.site.Scenario().Remotes) > 0 }

// connectArgs returns the flags that make an agent a remote worker.
func (a *agent) connectArgs() []string {
	return []string{
		"--connect",
		fmt.Sprintf("http://localhost:%d", apiPort),
		"--connect-token",
		script.Token(a.machine.at.Identity()),
	}
}

// balance returns the server for the next connection of a remote worker.
func (m *machine) balance() string {
	members := m.cluster.site.Scenario().Members
	return members.Names()[netsim.Below(m.chance, uint64(members.Servers))]
}

// nat has the connections that a machine has opened. It drops the segments of all others, in both directions. A nil
// nat passes everything.
type nat map[flow]bool

// flow is a connection, by its port behind the NAT and the host outside.
type flow struct {
	port uint16
	peer string
}

func (n nat) passesOut(to string, segment []byte) bool {
	if n == nil {
		return true
	}
	seen, _ := socket.Inspect(segment)
	if seen.Begins {
		n[flow{seen.From, to}] = true
	}
	return n[flow{seen.From, to}]
}

func (n nat) passesIn(from string, segment []byte) bool {
	if n == nil {
		return true
	}
	seen, _ := socket.Inspect(segment)
	return n[flow{seen.To, from}]
}

var _ sim.NAT = (*machine)(nil)

// DropLinks implements [sim.NAT].
func (m *machine) DropLinks() { clear(m.nat) }
