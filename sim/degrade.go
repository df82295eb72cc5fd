package sim

import (
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/netsim"
	"github.com/orrery-scheduler/orrery/sim/process"
	"github.com/orrery-scheduler/orrery/sim/promise"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// degrade applies a fault to the clocks, the disk or the speed of a machine until undo is
// called. Faults of one kind add up.
func (m *member) degrade(f scenario.Fault) (undo func()) {
	own := &f
	m.degradations = append(m.degradations, own)
	m.applyDegradations()
	return func() {
		m.degradations = slices.DeleteFunc(m.degradations, func(a *scenario.Fault) bool { return a == own })
		m.applyDegradations()
	}
}

// heal ends all faults of a member and brings it back.
func (m *member) heal() {
	m.degradations = nil
	m.applyDegradations()
	m.tearGen++
	m.restartWanted = true
	m.resume()
	if m.outdated() {
		m.crash()
	}
	if m.remote != nil {
		m.remote.drains = 0
		m.undoDrain()
		m.readmit()
	}
	m.start()
}

// applyDegradations sets clock, disk and speed to the sum of all faults.
func (m *member) applyDegradations() {
	config := m.world.diskConfig()
	ahead, drift := m.naturalOffset, int64(0)
	m.slow = scenario.Range{}
	slowdown := 1.0          // a factor
	var syncs scenario.Range // what faults of the disk add to each sync
	for _, f := range m.degradations {
		switch f.Verb {
		case scenario.Skew, scenario.Jump:
			ahead += signed(f.Way, f.Amount.Hi)
		case scenario.Drift:
			drift += int64(signed(f.Way, time.Duration(f.Chance)))
		case scenario.Slow:
			if f.Chance > 0 {
				slowdown *= float64(scenario.Always) / float64(f.Chance)
				continue
			}
			m.slow.Lo = m.slow.Lo + f.Amount.Lo
			m.slow.Hi = m.slow.Hi + f.Amount.Hi
		case scenario.DiskFull:
			config.Full = true
		case scenario.DiskHang:
			config.Hangs = true
		case scenario.DiskSlow:
			syncs.Lo = syncs.Lo + f.Amount.Lo
			syncs.Hi = syncs.Hi + f.Amount.Hi
		case scenario.DiskRot:
			config.RotPPM = min(config.RotPPM+uint32(f.Chance), netsim.Million)
		case scenario.DiskError:
			config.FailPPM = min(config.FailPPM+uint32(f.Chance), netsim.Million)
			config.FailNext = m.ledAtHeal
		}
	}
	if slowdown > 1 { // a sync in progress keeps its duration, so slow disks are not stretched further
		config.Sync = netsim.Range{Lo: stretched(config.Sync.Lo, slowdown), Hi: stretched(config.Sync.Hi, slowdown)}
		m.slow.Lo, m.slow.Hi = m.slow.Lo+stretched(minHandling, slowdown), m.slow.Hi+stretched(maxHandling, slowdown)
	}
	config.Sync = netsim.Range{Lo: config.Sync.Lo + syncs.Lo, Hi: config.Sync.Hi + syncs.Hi}
	m.supervisor.Drag(slowdown)
	m.supervisor.SetFaults(m.supervisorFaults())
	m.machine.Configure(config)
	if m.lane != nil {
		m.lane.slow = m.slow
	}
	m.setClock(ahead, drift)
}

// supervisorFaults returns the current faults that keep the member's supervisor from starting processes.
func (m *member) supervisorFaults() process.Faults {
	has := func(v scenario.Verb) bool {
		return slices.ContainsFunc(m.degradations, func(f *scenario.Fault) bool { return f.Verb == v })
	}
	return process.Faults{
		DiskHangs: has(scenario.DiskHang), StartsHang: has(scenario.StartsHang), StartsFail: has(scenario.StartsFail),
	}
}

// An agent takes this long to handle a message. That only matters on a machine that runs at a fraction of its speed.
const (
	minHandling = 5 * time.Microsecond
	maxHandling = 50 * time.Microsecond
)

func stretched(d time.Duration, slowdown float64) time.Duration {
	return time.Duration(float64(d) * slowdown)
}

// signed returns how far a clock is ahead; negative if it is behind.
func signed(w scenario.Way, d time.Duration) time.Duration {
	if w == scenario.Behind || w == scenario.Slower {
		return -d
	}
	return d
}

// setClock sets how far the wall clock is ahead and how much both clocks drift. The error
// accumulated by a drift stays until the drift ends, when a time server corrects it.
func (m *member) setClock(ahead time.Duration, drift int64) {
	w, before := m.world, m.clock
	gained := before.ahead(w.now) - m.targetOffset
	m.targetOffset = ahead
	if drift != 0 {
		ahead += gained
	}
	if ahead == before.ahead(w.now) && drift == before.drift {
		return
	}
	switch off := ahead - before.ahead(w.now); {
	case m != w.leader():
	case off < 0:
		w.probe(probeClockBack)
	case off > 0:
		w.probe(probeClockAhead)
	}
	m.clock.adjust(w.now, ahead, drift)
	if drift != before.drift {
		w.queue.retime(&m.clock, w.now, func(left time.Duration) time.Duration {
			return m.clock.toWorld(before.bootTime(w.now+left) - before.bootTime(w.now))
		})
	}
	m.recordClock()
}

// recordClock records the new state of the clocks in the history.
func (m *member) recordClock() {
	h := m.world.history
	h.Clocks = append(h.Clocks, promise.Clock{
		Member: m.name,
		At:     m.world.now,
		Offset: m.clock.offset,
		PPM:    m.clock.drift,
	})
}
