package report

import (
	"encoding/binary"
	"fmt"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/sim"
)

// maxRecords limits the events on a page. A million use about 40 MB of a browser's memory
// and take a second to unpack; a ten-minute run of five members has a fifth of that.
const maxRecords = 1_000_000

// Recorder receives the trace of a run and keeps what fits on a page. If there is too
// much, it drops the least informative records first: the periodic traffic of members.
// Equal runs keep the same records.
type Recorder struct {
	max     int
	records []sim.Record
	floor   priority // less informative records are dropped
	dropped [priorities]uint64
	from    time.Duration // start of the kept records, if even the most informative ones were too many

	starts map[string][]time.Duration // of agents, by member
}

// NewRecorder returns an empty recorder. Use its Take method as sim.Options.Watch.
func NewRecorder() *Recorder {
	return &Recorder{max: maxRecords, starts: map[string][]time.Duration{}}
}

// Take adds the next record.
func (c *Recorder) Take(r sim.Record) {
	if r.Kind == sim.Noted && r.Actor == "" && strings.HasPrefix(r.What, startedPhrase) {
		c.starts[r.Member] = append(c.starts[r.Member], r.At)
	}
	w := priorityOf(r)
	if w < c.floor {
		c.dropped[w]++
		return
	}
	c.records = append(c.records, r)
	for len(c.records) > c.max {
		c.evict()
	}
}

// evict drops the least informative records. If all are equally informative, it drops
// the older half, because the end of a run is usually more interesting.
func (c *Recorder) evict() {
	if c.floor == priorities-1 {
		half := len(c.records) / 2
		c.dropped[c.floor] += uint64(half)
		c.replace(c.records[half:])
		c.from = c.records[0].At
		return
	}
	least := c.floor
	c.floor++
	kept := c.records[:0]
	for _, r := range c.records {
		if priorityOf(r) == least {
			c.dropped[least]++
		} else {
			kept = append(kept, r)
		}
	}
	c.replace(kept)
}

// replace replaces the records by kept, which shares their memory.
func (c *Recorder) replace(kept []sim.Record) {
	n := copy(c.records, kept)
	clear(c.records[n:]) // release their messages
	c.records = c.records[:n]
}

// leftOut describes what was dropped.
func (c *Recorder) leftOut() []string {
	var lines []string
	for w, n := range c.dropped {
		switch {
		case n == 0:
		case priority(w) == priorities-1:
			lines = append(lines, fmt.Sprintf("%d events before %s", n, sim.Clock(c.from)))
		default:
			lines = append(lines, fmt.Sprintf("%d %s", n, priority(w)))
		}
	}
	return lines
}

// priority is how informative a record is, least first.
type priority uint8

const (
	ofGossip      priority = iota // members ping each other
	ofRaft                        // servers replicate the log
	ofKeepAlive                   // members keep their sessions with the leader
	ofReplication                 // servers apply committed entries
	ofFrames                      // the rest of the network
	ofLocal                       // messages between actors of a member
	ofEvents                      // events of members, jobs and clients
	priorities
)

var priorityNames = [priorities]string{
	"gossip packets", "raft frames", "heartbeats", "replication steps",
	"other frames", "messages within members", "events",
}

func (w priority) String() string { return priorityNames[w] }

// family groups network messages, so that users can filter them.
type family uint8

const (
	noFrame family = iota
	raftFrames
	gossipPackets
	sessionFrames // heartbeats and leader announcements
	workFrames    // attempts
	clientFrames
)

// messageClass classifies a type of message.
type messageClass struct {
	family   family
	priority priority
}

var messageClasses = map[string]messageClass{
	"Heartbeat":        {sessionFrames, ofKeepAlive},
	"HeartbeatGranted": {sessionFrames, ofKeepAlive},
	"LeaderKnown":      {sessionFrames, ofFrames},
	"NotLeader":        {sessionFrames, ofFrames},
	"ClientRequest":    {clientFrames, ofFrames},
	"ClientReply":      {clientFrames, ofFrames},
	"http":             {clientFrames, ofFrames}, // of a production agent, like "gossip"
	"gossip":           {gossipPackets, ofGossip},
	"raft":             {raftFrames, ofRaft},
	"Committed":        {workFrames, ofReplication},
	"Applied":          {workFrames, ofReplication},
	"Verified":         {workFrames, ofReplication},
	"DiskDone":         {workFrames, ofReplication},
	"StateHash":        {workFrames, ofReplication},
	"commit":           {workFrames, ofReplication},
	"beat":             {workFrames, ofKeepAlive},
	"rosterAsk":        {workFrames, ofKeepAlive},
	"dispatcherTick":   {workFrames, ofKeepAlive},
	"schedulerWake":    {workFrames, ofKeepAlive},
}

// classOf uses only the first word, as the reason follows for dropped frames.
func classOf(r sim.Record) (messageClass, bool) {
	word, _, _ := strings.Cut(r.What, " ")
	t, ok := messageClasses[word]
	return t, ok
}

func priorityOf(r sim.Record) priority {
	t, known := classOf(r)
	switch {
	case r.Kind == sim.Faulted, r.Kind == sim.Asked:
		return ofEvents
	case known && (r.Kind != sim.Noted || r.Actor == "raft"):
		return t.priority
	case r.Kind == sim.Sent, r.Kind == sim.Arrived, r.Kind == sim.Dropped:
		return ofFrames
	case r.Kind == sim.Delivered:
		return ofLocal
	}
	return ofEvents
}

func familyOf(r sim.Record) family {
	switch r.Kind {
	case sim.Sent, sim.Arrived, sim.Dropped:
		if t, known := classOf(r); known {
			return t.family
		}
		return workFrames
	}
	return noFrame
}

const (
	// maxText limits the messages on a page, in bytes; the most informative ones go first. It is enough for the
	// different messages of a million records.
	maxText = 24 << 20
	// maxMessage limits the text of one message.
	maxMessage = 4000
)

// columns has the records by column, as varints, because neighboring values are similar. data.js reads them in the
// same order.
//
//	step   distance from the one before
//	cause  distance back from the step; 0: none
//	at     microseconds since the one before
//	sort   kind + 16 × family
//	lane   the member or client, by its index among the lanes; 0 is the world
//	peer   the actor, or the other end of a frame
//	what   the message's type, or a sentence
//	text   the message, field by field
//
// peer, what and text are words: 0 is none, 1 the next one that was not yet used, n+2 the
// one with number n.
type columns struct {
	step, cause, at, sort, lane, peer, what, text []byte

	strings stringTable
	last    sim.Record
	lanes   map[string]int
}

// all lists the columns in the order in which the page holds them.
func (c *columns) all() [][]byte {
	return [][]byte{c.step, c.cause, c.at, c.sort, c.lane, c.peer, c.what, c.text, c.strings.lengths, c.strings.bytes}
}

func (c *columns) add(r sim.Record, text string) {
	c.step = binary.AppendUvarint(c.step, r.Step-c.last.Step)
	back := uint64(0)
	if r.Cause > 0 {
		back = r.Step - r.Cause
	}
	c.cause = binary.AppendUvarint(c.cause, back)
	c.at = binary.AppendUvarint(c.at, uint64(micros(r.At)-micros(c.last.At)))
	c.sort = append(c.sort, byte(r.Kind)|byte(familyOf(r))<<4)
	c.lane = binary.AppendUvarint(c.lane, uint64(c.lanes[r.Member]))
	c.peer = c.strings.add(c.peer, r.Actor)
	c.what = c.strings.add(c.what, r.What)
	c.text = c.strings.add(c.text, text)
	c.last = r
}

// stringTable stores each text once, in the order of first use.
type stringTable struct {
	numbers        map[string]uint64
	lengths, bytes []byte
}

// add appends a reference to a word to a column.
func (w *stringTable) add(column []byte, word string) []byte {
	if word == "" {
		return append(column, 0)
	}
	if n, known := w.numbers[word]; known {
		return binary.AppendUvarint(column, n+2)
	}
	w.numbers[word] = uint64(len(w.numbers))
	w.lengths = binary.AppendUvarint(w.lengths, uint64(len(word)))
	w.bytes = append(w.bytes, word...)
	return append(column, 1)
}

// messages renders as many messages as fit, the most informative first, and counts the rest.
func messages(records []sim.Record, budget int) (texts []string, left uint64) {
	texts = make([]string, len(records))
	seen := map[string]bool{}
	for w := priorities; w > 0; w-- {
		for i, r := range records {
			if r.Data == nil || priorityOf(r) != w-1 {
				continue
			}
			if budget <= 0 {
				left++
				continue
			}
			text := shorten(r.Text())
			texts[i] = text
			if !seen[text] {
				seen[text] = true
				budget -= len(text)
			}
		}
	}
	return texts, left
}

func shorten(text string) string {
	if len(text) <= maxMessage {
		return text
	}
	return fmt.Sprintf("%.*s… (%d bytes in all)", maxMessage, text, len(text))
}

// micros converts a time to the unit of the page.
func micros(d time.Duration) int64 { return d.Microseconds() }
