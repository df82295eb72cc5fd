package rehearse

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/schedule"
)

// rollingRestart is the fault that crashes one member after the other.
const rollingRestart = "rolling-restart"

// The default pace of a rolling restart: how long each member is down, and the pause before the next.
const (
	restartDowntime = 10 * time.Second
	restartPause    = 20 * time.Second
	maxSlowdown     = 1000
	faultExpected   = "expected a time, a fault, members or leader, and a duration, such as '02:10 power-loss db1 for 30m'"
)

// ReadFaults parses faults such as "02:10 power-loss db1,db2 for 30m", "02:10 slow-runs db1 x3" or
// "04:00 rolling-restart all". A time before From means the next day. An error is Invalid, and starts
// with the fault's text.
func (r Rehearsal) ReadFaults(texts []string) (faults []Fault, err error) {
	for _, text := range texts {
		more, err := r.readFault(strings.Fields(text))
		if err != nil {
			return nil, check.Invalidf("%q: %v", text, err)
		}
		faults = append(faults, more...)
	}
	return faults, nil
}

func (r Rehearsal) readFault(fields []string) (faults []Fault, err error) {
	if len(fields) < 3 {
		return nil, check.Invalidf(faultExpected)
	}
	f := Fault{Kind: FaultKind(fields[1])}
	f.At, err = r.timeOf(fields[0])
	if err != nil {
		return nil, err
	}
	rolling := fields[1] == rollingRestart
	if rolling {
		f.Kind = Crash
		f.For = restartDowntime
	} else if !slices.Contains(faultKinds, f.Kind) {
		return nil, check.Invalidf("%s: expected %s", fields[1], FaultNames())
	}
	rest := fields[3:]
	if f.Kind == SlowRuns {
		times := ""
		if len(rest) > 0 {
			times, rest = rest[0], rest[1:]
		}
		f.Times, err = strconv.Atoi(strings.TrimPrefix(times, "x"))
		if err != nil || f.Times < 2 || f.Times > maxSlowdown {
			return nil, check.Invalidf("slow-runs: expected a factor after the members, such as x3")
		}
	}
	if len(rest) > 0 && f.Kind != Join {
		if len(rest) != 2 || rest[0] != "for" {
			return nil, check.Invalidf(faultExpected)
		}
		f.For, err = schedule.ParseDuration(rest[1])
		if err != nil || f.For <= 0 {
			return nil, check.Invalidf("for %s: expected a duration such as 30m", rest[1])
		}
	} else if len(rest) > 0 {
		return nil, check.Invalidf("join: expected nothing after the members")
	}
	names := strings.Split(fields[2], ",")
	if fields[2] == "all" {
		names = nil
		for _, m := range r.Members {
			names = append(names, m.Name)
		}
	}
	for _, f.Member = range names {
		known := slices.ContainsFunc(r.Members, func(m Member) bool { return m.Name == f.Member })
		if !known && (f.Member != "leader" || f.Kind == Join) {
			return nil, check.Invalidf("there is no member %q", f.Member)
		}
		faults = append(faults, f)
		if rolling {
			f.At = f.At.Add(f.For + restartPause)
		}
	}
	return faults, nil
}

// timeOf reads the time of a fault.
func (r Rehearsal) timeOf(text string) (at time.Time, err error) {
	clock, err := time.Parse("15:04", text)
	if err != nil {
		return at, check.Invalidf("%s: %s", text, faultExpected)
	}
	at = time.Date(r.From.Year(), r.From.Month(), r.From.Day(), clock.Hour(), clock.Minute(), 0, 0, r.From.Location())
	if at.Before(r.From) {
		at = at.AddDate(0, 0, 1)
	}
	if !at.Before(r.To) {
		return at, check.Invalidf("this time is after the end of the rehearsal")
	}
	return at, nil
}

// FaultNames lists the faults that [Rehearsal.ReadFaults] accepts, for help texts and errors.
func FaultNames() string { return joinKinds(faultKinds) + " or " + rollingRestart }

func joinKinds(kinds []FaultKind) string {
	names := make([]string, len(kinds))
	for i, kind := range kinds {
		names[i] = string(kind)
	}
	return strings.Join(names, ", ")
}

// FaultKind is what a fault does. Those that the simulator also has use its names.
type FaultKind string

const (
	PowerLoss FaultKind = "power-loss" // the machine is off, and its running jobs are lost
	Partition FaultKind = "partition"  // it reaches no other member; its jobs run until their lease ends
	Pause     FaultKind = "pause"      // its agent hangs; its jobs keep running
	Crash     FaultKind = "crash"      // its agent exits and restarts; its jobs keep running
	Leave     FaultKind = "leave"      // it is drained, and leaves when its jobs have finished
	Join      FaultKind = "join"       // it is absent until then
	SlowRuns  FaultKind = "slow-runs"  // its jobs take longer
)

var faultKinds = []FaultKind{PowerLoss, Partition, Pause, Crash, Leave, Join, SlowRuns}

// presence is whether a member is reachable, or why not.
type presence uint8

const (
	present presence = iota
	partitioned
	paused
	down
	gone // it has left, or has not joined yet
)

// inject applies a fault, and schedules its end.
func (w *world) inject(f Fault) {
	m := w.byName[f.Member]
	if f.Member == "leader" {
		m = w.leader
	}
	switch {
	case m == nil || (m.presence != present && f.Kind != Join) || (m.presence != gone && f.Kind == Join):
		return // there is no leader, or the member already has a fault
	case f.Kind == SlowRuns:
		m.slowdown = f.Times
	case f.Kind == Join:
		m.boot()
		w.memberBack(m)
	case f.Kind == Leave:
		w.post(m, actors.ExecutorName, actors.Drain{})
		w.leaveOnceIdle(m)
	case f.Kind == Partition:
		m.presence = partitioned
	case f.Kind == Pause:
		m.presence = paused
	case f.Kind == Crash:
		m.crash()
	default:
		m.powerOff()
	}
	if m.presence != present {
		w.memberLost(m)
	}
	if f.For > 0 {
		w.after(f.For, func() { w.recover(m, f.Kind) })
	}
}

// recover ends a fault.
func (w *world) recover(m *member, from FaultKind) {
	switch from {
	case SlowRuns:
		m.slowdown = 0
		return
	case Partition, Pause:
		m.presence = present
		for _, l := range m.held {
			w.queue.push(l)
		}
		m.held = nil
	default:
		if m.actors != nil { // it was still about to leave
			m.powerOff()
		}
		m.boot()
	}
	w.memberBack(m)
}

// memberLost lets the others notice that a member is unreachable. A leader is replaced.
func (w *world) memberLost(m *member) {
	if m == w.leader {
		for name, b := range m.actors {
			if name != actors.ExecutorName {
				b.stopped = true // what it still decides is not committed
				delete(m.actors, name)
			}
		}
		w.leader = nil
		w.after(electionDelay, w.elect)
	}
	w.after(gossipDelay, func() { w.announce(m) })
}

func (w *world) memberBack(m *member) {
	w.elect()
	w.announce(m)
}

// leaveOnceIdle makes a draining member leave as soon as it runs no jobs.
func (w *world) leaveOnceIdle(m *member) {
	w.after(drainDelay, func() {
		for _, p := range m.processes {
			if p.ended == nil {
				w.leaveOnceIdle(m)
				return
			}
		}
		if m.presence == present {
			m.powerOff()
			m.presence = gone
			w.memberLost(m)
		}
	})
}

// drainDelay is how long a leader may still send jobs to a draining member.
const drainDelay = 5 * time.Second
