package health

import (
	"cmp"
	"time"
)

// A sick member gets hardly any work, so it cannot prove by a start that it has recovered. A refused start therefore
// makes a member sick only for a while, called its rest. If the member refuses again after a rest, without having
// started anything, the next rest is twice as long.
const (
	minRest = 10 * time.Second // outlasts a burst of short jobs that has used up the machine's processes or files
	maxRest = 8 * minRest      // bounds how long a repaired machine stands idle
)

// Meter combines what is known about a machine into its one [State]. The zero value is that of a healthy machine. All
// instants are readings of one monotonic clock.
type Meter struct {
	observed [Kubernetes + 1]State // by Source

	refusal   State // the latest refused start; zero once the rest is over
	refusedAt time.Duration
	rest      time.Duration // the length of the latest rest; 0 if an attempt has started since
}

// Observe records the state of one part of the machine.
func (m *Meter) Observe(source Source, state State) { m.observed[source] = state }

// LacksKubernetes reports whether the machine is known to have no access to its pods.
func (m *Meter) LacksKubernetes() bool { return m.observed[Kubernetes].IsSick() }

// Refused records that the machine could not start an attempt. cause is as in [State].
func (m *Meter) Refused(now time.Duration, cause string) {
	if !m.refusal.IsSick() {
		m.rest = min(max(2*m.rest, minRest), maxRest)
	}
	m.refusal = State{Trouble: StartsFail, Cause: cause}
	m.refusedAt = now
}

// Started records that the machine has started an attempt. That shortens a rest to the minimum, but does not end it: a
// machine that is short of file descriptors starts some attempts and refuses others.
func (m *Meter) Started() { m.rest = 0 }

// Update ends a rest that is over, and returns the machine's state. The disk's trouble comes first, since it often
// causes the others.
func (m *Meter) Update(now time.Duration) State {
	if now-m.refusedAt >= max(m.rest, minRest) {
		m.refusal = State{}
	}
	return cmp.Or(m.observed[Disk], m.observed[Supervisor], m.observed[Temp], m.refusal)
}
