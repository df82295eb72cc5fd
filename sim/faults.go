package sim

import (
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/netsim"
	"github.com/orrery-scheduler/orrery/sim/promise"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// suffer applies a fault to the clocks, the disk or the speed of a machine until cure is
// called. Faults of one kind add up.
func (m *member) suffer(f scenario.Fault) (cure func()) {
	own := &f
	m.ailments = append(m.ailments, own)
	m.feel()
	return func() {
		m.ailments = slices.DeleteFunc(m.ailments, func(a *scenario.Fault) bool { return a == own })
		m.feel()
	}
}

// mend ends all faults of a member and brings it back.
func (m *member) mend() {
	m.ailments = nil
	m.feel()
	m.armed++
	m.wanted = true
	m.resume()
	if m.outdated() {
		m.crash()
	}
	m.start()
}

// feel sets clock, disk and speed to the sum of all faults.
func (m *member) feel() {
	config := m.world.diskConfig()
	ahead, drift := m.natural, int64(0)
	m.slow = scenario.Range{}
	drag := 1.0              // how many times as long everything takes
	var syncs scenario.Range // what faults of the disk add to each sync
	for _, f := range m.ailments {
		switch f.Verb {
		case scenario.Skew, scenario.Jump:
			ahead += signed(f.Way, f.Amount.Hi)
		case scenario.Drift:
			drift += int64(signed(f.Way, time.Duration(f.Chance)))
		case scenario.Slow:
			if f.Chance > 0 {
				drag *= float64(scenario.Always) / float64(f.Chance)
				continue
			}
			m.slow.Lo, m.slow.Hi = m.slow.Lo+f.Amount.Lo, m.slow.Hi+f.Amount.Hi
		case scenario.DiskFull:
			config.Full = true
		case scenario.DiskSlow:
			syncs.Lo, syncs.Hi = syncs.Lo+f.Amount.Lo, syncs.Hi+f.Amount.Hi
		case scenario.DiskRot:
			config.RotPPM = min(config.RotPPM+uint32(f.Chance), netsim.Million)
		case scenario.DiskError:
			config.FailPPM = min(config.FailPPM+uint32(f.Chance), netsim.Million)
		}
	}
	if drag > 1 { // a sync in progress keeps its duration, so what is slow already must not take minutes
		config.Sync = netsim.Range{Lo: stretched(config.Sync.Lo, drag), Hi: stretched(config.Sync.Hi, drag)}
		m.slow.Lo, m.slow.Hi = m.slow.Lo+stretched(quickest, drag), m.slow.Hi+stretched(slowest, drag)
	}
	config.Sync = netsim.Range{Lo: config.Sync.Lo + syncs.Lo, Hi: config.Sync.Hi + syncs.Hi}
	m.supervisor.Drag(drag)
	m.machine.Configure(config)
	if m.lane != nil {
		m.lane.slow = m.slow
	}
	m.setClock(ahead, drift)
}

// An agent takes this long to handle a message. That is too little to matter, but for a machine that works at a fraction of its speed.
const (
	quickest = 5 * time.Microsecond
	slowest  = 50 * time.Microsecond
)

func stretched(d time.Duration, drag float64) time.Duration { return time.Duration(float64(d) * drag) }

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
	gained := before.ahead(w.now) - m.ahead
	m.ahead = ahead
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
	m.clock.turn(w.now, ahead, drift)
	if drift != before.drift {
		w.queue.retime(&m.clock, w.now, func(left time.Duration) time.Duration {
			return m.clock.takes(before.counted(w.now+left) - before.counted(w.now))
		})
	}
	m.clockSet()
}

// clockSet records the new state of the clocks in the history.
func (m *member) clockSet() {
	h := m.world.history
	h.Clocks = append(h.Clocks, promise.Clock{Member: m.name, At: m.world.now, Offset: m.clock.offset, PPM: m.clock.drift})
}
