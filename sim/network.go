package sim

import (
	"slices"

	"github.com/orrery-scheduler/orrery/netsim"
	"github.com/orrery-scheduler/orrery/sim/promise"
)

// The first byte of a frame is its type.
const (
	frameActor  = 'A' // an envelope between actors, or between a client and a gateway
	frameRaft   = 'R'
	frameGossip = 'G'
	frameState  = 'S' // of a rebuild
	frameLink   = 'L' // between a remote worker and a server
)

// frameOverhead is what transmit adds to a payload: the type and the seal.
const frameOverhead = 1 + netsim.SealSize

// clogged names a frame released from a clog, whose type the network does not know.
const clogged = "clogged frame"

// transmit sends payload from one endpoint to another over the simulated network. what
// names it in the trace.
func (w *World) transmit(from, to string, tag byte, what string, payload []byte, f netsim.Frame) {
	sealed := make([]byte, 0, len(payload)+frameOverhead)
	sealed = append(sealed, tag)
	sealed = netsim.SealFor(ourCluster, append(sealed, payload...))
	w.frames++
	w.messages++
	f.ID = w.frames
	f.From = from
	f.To = to
	f.Bytes = sealed
	deliveries, verdict := w.net.Send(w.arrivals[:0], w.now, w.netChance, f)
	if verdict == netsim.Cut && len(sealed) > netsim.MaxThin {
		w.tooLarge[netsim.Link{From: from, To: to}] = w.now
	}
	step := w.trace.add(Record{
		Cause:  w.current,
		At:     w.now,
		Kind:   Sent,
		Member: from,
		Actor:  to,
		What:   what,
		Data:   verdictForTrace(verdict),
	}, sealed)
	w.scheduleDeliveries(deliveries, what, step)
}

// verdictForTrace returns the network's verdict on a frame for the trace, or nil if it was sent normally.
func verdictForTrace(v netsim.Verdict) any {
	if v == netsim.Sent {
		return nil
	}
	return v
}

// scheduleDeliveries schedules deliveries in the order in which the network returned them.
func (w *World) scheduleDeliveries(deliveries []netsim.Delivery, what string, cause uint64) {
	for _, d := range deliveries {
		w.queue.add(d.At, nil, func() { w.arrive(d, what, cause) })
	}
	w.arrivals = deliveries[:0]
}

// arrive asks the network for the verdict on a delivery that is due.
func (w *World) arrive(d netsim.Delivery, what string, cause uint64) {
	again, verdict := w.net.Arrives(nil, w.now, d)
	switch verdict {
	case netsim.Delivered:
		w.receive(d, what, cause)
	case netsim.Held:
		w.scheduleDeliveries(again, what, cause)
	default:
		if verdict == netsim.Stale {
			w.probe(probeStaleFrame)
		}
		w.drop(d.Frame, what, verdict.String(), cause)
	}
}

func (w *World) drop(f netsim.Frame, what, why string, cause uint64) {
	w.trace.add(Record{
		Cause:  cause,
		At:     w.now,
		Kind:   Dropped,
		Member: f.To,
		Actor:  f.From,
		What:   what + " " + why,
	}, nil)
}

// ourCluster seals the frames of this cluster; those of a stranger are sealed for anotherCluster.
const ourCluster, anotherCluster = 1, 2

// receive delivers a frame to its endpoint if a member of this cluster sent it.
func (w *World) receive(d netsim.Delivery, what string, cause uint64) {
	f, forgery := d.Frame, ""
	if d.Corrupt {
		f.Bytes, forgery = w.forge(f.Bytes)
	}
	body, err := netsim.UnsealFor(ourCluster, f.Bytes)
	if err != nil && forgery != "" && w.knobs[knobAcceptForged[forgery]] {
		body, err = f.Bytes[:len(f.Bytes)-netsim.SealSize], nil
	}
	if forgery != "" {
		w.probe("frame-" + forgery)
		w.history.Forged = append(w.history.Forged, promise.Forgery{
			At: w.now, From: f.From, To: f.To, What: what, Kind: forgery, Accepted: err == nil,
		})
	}
	if err != nil || len(body) == 0 {
		w.drop(f, what, forgery, cause)
		return
	}
	w.current = w.trace.add(Record{
		Cause:  cause,
		At:     w.now,
		Kind:   Arrived,
		Member: f.To,
		Actor:  f.From,
		What:   what,
	}, nil)
	if m, ok := w.named[f.To]; ok {
		m.machine.Receive(f.From, body[0], body[1:])
		return
	}
	w.cluster.Receive(f.To, f.From, body[0], body[1:])
}

// forge returns a frame with a flipped bit or, every other time, an intact frame as a member of
// another cluster would seal it.
func (w *World) forge(sealed []byte) (forged []byte, kind string) {
	if netsim.PPM(w.chance("forge"), netsim.Million/2) {
		return sealed, corrupt
	}
	body := slices.Clone(sealed[:len(sealed)-netsim.SealSize])
	return netsim.SealFor(anotherCluster, body), foreign
}

// The kinds of forged frames.
const (
	corrupt = "corrupt" // a bit was flipped
	foreign = "foreign" // a member of another cluster sent it
)
