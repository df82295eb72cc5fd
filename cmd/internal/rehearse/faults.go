package rehearse

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/actors"
)

// rollingRestart is the word for a Crash of one member after the other.
const rollingRestart = "rolling-restart"

// The pace of a rolling restart, if nobody says more: how long each member is down, and how long the next one
// waits for it to be at work again.
const (
	restartTakes  = 10 * time.Second
	restartPause  = 20 * time.Second
	mostTimes     = 1000
	faultExpected = "expected a time, what happens, members or leader, and for how long, such as '02:10 power-loss db1 for 30m'"
)

// ReadFaults reads faults such as "02:10 power-loss db1,db2 for 30m", "02:10 slow-runs db1 x3" or
// "04:00 rolling-restart all". A time before From is one of the next day. An error is Invalid, and begins with
// the text.
func (r Rehearsal) ReadFaults(texts []string) (faults []Fault, err error) {
	for _, text := range texts {
		more, err := r.readFault(strings.Fields(text))
		if err != nil {
			return nil, orrery.Invalidf("%q: %v", text, err)
		}
		faults = append(faults, more...)
	}
	return faults, nil
}

func (r Rehearsal) readFault(words []string) (faults []Fault, err error) {
	if len(words) < 3 {
		return nil, orrery.Invalidf(faultExpected)
	}
	f := Fault{Kind: FaultKind(words[1])}
	if f.At, err = r.timeOf(words[0]); err != nil {
		return nil, err
	}
	rolls := words[1] == rollingRestart
	if rolls {
		f.Kind, f.For = Crash, restartTakes
	} else if !slices.Contains(faultKinds, f.Kind) {
		return nil, orrery.Invalidf("%s: expected %s", words[1], FaultWords())
	}
	rest := words[3:]
	if f.Kind == SlowRuns {
		times := ""
		if len(rest) > 0 {
			times, rest = rest[0], rest[1:]
		}
		if f.Times, err = strconv.Atoi(strings.TrimPrefix(times, "x")); err != nil || f.Times < 2 || f.Times > mostTimes {
			return nil, orrery.Invalidf("slow-runs: expected how many times longer jobs take after the members, such as x3")
		}
	}
	if len(rest) > 0 && f.Kind != Join {
		if len(rest) != 2 || rest[0] != "for" {
			return nil, orrery.Invalidf(faultExpected)
		}
		if f.For, err = orrery.ParseDuration(rest[1]); err != nil || f.For <= 0 {
			return nil, orrery.Invalidf("for %s: expected a duration such as 30m", rest[1])
		}
	} else if len(rest) > 0 {
		return nil, orrery.Invalidf("join: expected nothing after the members")
	}
	names := strings.Split(words[2], ",")
	if words[2] == "all" {
		names = nil
		for _, m := range r.Members {
			names = append(names, m.Name)
		}
	}
	for _, f.Member = range names {
		if known := slices.ContainsFunc(r.Members, func(m Member) bool { return m.Name == f.Member }); !known && (f.Member != "leader" || f.Kind == Join) {
			return nil, orrery.Invalidf("there is no member %q", f.Member)
		}
		faults = append(faults, f)
		if rolls {
			f.At = f.At.Add(f.For + restartPause)
		}
	}
	return faults, nil
}

// timeOf reads the time of a fault.
func (r Rehearsal) timeOf(text string) (at time.Time, err error) {
	clock, err := time.Parse("15:04", text)
	if err != nil {
		return at, orrery.Invalidf("%s: %s", text, faultExpected)
	}
	at = time.Date(r.From.Year(), r.From.Month(), r.From.Day(), clock.Hour(), clock.Minute(), 0, 0, r.From.Location())
	if at.Before(r.From) {
		at = at.AddDate(0, 0, 1)
	}
	if !at.Before(r.To) {
		return at, orrery.Invalidf("the rehearsal is over by then")
	}
	return at, nil
}

// FaultWords lists what may happen to a member, as [Rehearsal.ReadFaults] reads it.
func FaultWords() string { return wordsOf(faultKinds) + " or " + rollingRestart }

func wordsOf(kinds []FaultKind) string {
	words := make([]string, len(kinds))
	for i, kind := range kinds {
		words[i] = string(kind)
	}
	return strings.Join(words, ", ")
}

// FaultKind is what a fault does, in the words of the simulator where it knows the same.
type FaultKind string

const (
	PowerLoss FaultKind = "power-loss" // the machine is off, and what ran on it is lost
	Partition FaultKind = "partition"  // it reaches no other member; its jobs go on while they may
	Pause     FaultKind = "pause"      // its agent hangs; its jobs go on
	Crash     FaultKind = "crash"      // its agent ends, and starts again; its jobs go on
	Leave     FaultKind = "leave"      // it takes no more jobs, and leaves when those that it has are done
	Join      FaultKind = "join"       // it is not there before
	SlowRuns  FaultKind = "slow-runs"  // its jobs take longer
)

var faultKinds = []FaultKind{PowerLoss, Partition, Pause, Crash, Leave, Join, SlowRuns}

// away says why others do not hear a member.
type away uint8

const (
	there away = iota
	apart
	paused
	down
	gone // it has left, or is still to come
)

// strike has a fault happen, and ends it in time.
func (w *world) strike(f Fault) {
	m := w.byName[f.Member]
	if f.Member == "leader" {
		m = w.leader
	}
	switch {
	case m == nil || m.away != there && f.Kind != Join || m.away != gone && f.Kind == Join:
		return // there is no leader, or something else happened to it
	case f.Kind == SlowRuns:
		m.slower = f.Times
	case f.Kind == Join:
		m.boot()
		w.back(m)
	case f.Kind == Leave:
		w.post(m, actors.ExecutorName, actors.Drain{})
		w.leaveOnceIdle(m)
	case f.Kind == Partition:
		m.away = apart
	case f.Kind == Pause:
		m.away = paused
	case f.Kind == Crash:
		m.crash()
	default:
		m.powerOff()
	}
	if m.away != there {
		w.missed(m)
	}
	if f.For > 0 {
		w.after(f.For, func() { w.recover(m, f.Kind) })
	}
}

// recover ends a fault.
func (w *world) recover(m *member, from FaultKind) {
	switch from {
	case SlowRuns:
		m.slower = 0
		return
	case Partition, Pause:
		m.away = there
		for _, l := range m.held {
			w.mail.push(l)
		}
		m.held = nil
	default:
		if m.actors != nil { // it was still about to leave
			m.powerOff()
		}
		m.boot()
	}
	w.back(m)
}

// missed has the others notice that a member is away: a leader is replaced.
func (w *world) missed(m *member) {
	if m == w.leader {
		for name, b := range m.actors {
			if name != actors.ExecutorName {
				b.over = true // what it still decides is not committed
				delete(m.actors, name)
			}
		}
		w.leader = nil
		w.after(electionTakes, w.elect)
	}
	w.after(gossipTakes, func() { w.tell(m) })
}

func (w *world) back(m *member) {
	w.elect()
	w.tell(m)
}

// leaveOnceIdle has a member leave that takes no more jobs, as soon as it has none.
func (w *world) leaveOnceIdle(m *member) {
	w.after(leaveTakes, func() {
		for _, p := range m.processes {
			if p.ended == nil {
				w.leaveOnceIdle(m)
				return
			}
		}
		if m.away == there {
			m.powerOff()
			m.away = gone
			w.missed(m)
		}
	})
}

// leaveTakes is how long a leader may still send jobs to a member that takes no more.
const leaveTakes = 5 * time.Second
