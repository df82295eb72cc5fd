package report

import (
	"fmt"
	"strings"

	"github.com/orrery-scheduler/orrery/sim"
	"github.com/orrery-scheduler/orrery/sim/raft"
)

// mark is a record that has a symbol of its own in the diagram.
type mark struct {
	Row  int    `json:"row"`  // index among the records
	Kind string `json:"kind"` // a key of SIGNS in lanes.js
}

// The world notes these events as bare sentences. They are part of the hash of a trace, so they cannot
// change, and the page gets fields instead.
const (
	startedPhrase = "started" // of an agent in any engine; of a process, after the job and the attempt
	endedPhrase   = "ended:"  // of a process

	incarnationPhrase = "started, incarnation"
	panickedPhrase    = "panicked"
	crashedPhrase     = "crashed"
	lostPowerPhrase   = "lost power"
)

var raftMarks = map[raft.EventKind]string{
	raft.BecameCandidate: "candidate",
	raft.BecameLeader:    "leader",
	raft.SteppedDown:     "steppedDown",
	raft.SnapshotTaken:   "snapshot",
}

// markOf returns the kind of a record's mark, or "" if it has none.
func markOf(r sim.Record) string {
	if e, isRaft := r.Data.(raft.Event); isRaft {
		return raftMarks[e.Kind]
	}
	switch {
	case r.Kind != sim.Noted:
		return ""
	case strings.HasPrefix(r.What, incarnationPhrase):
		return "started"
	case strings.HasPrefix(r.What, panickedPhrase):
		return "panicked"
	case r.What == crashedPhrase, r.What == lostPowerPhrase:
		return "down"
	}
	return ""
}

func (p *picture) addMarks(records []sim.Record) {
	for row, r := range records {
		if kind := markOf(r); kind != "" {
			p.Marks = append(p.Marks, mark{row, kind})
		}
	}
}

// addProcessRows gives each bar the records of the start and the end of its process.
func (p *picture) addProcessRows(records []sim.Record, laneOf map[string]int) {
	type note struct {
		lane          int
		at            int64
		attempt, verb string
	}
	rows := map[note]int{}
	for row, r := range records {
		if r.Kind != sim.Noted || r.Actor != "process" {
			continue
		}
		if words := strings.Fields(r.What); len(words) >= 3 { // the job, the attempt and the verb
			rows[note{laneOf[r.Member], micros(r.At), words[1], words[2]}] = row
		}
	}
	for i := range p.Bars {
		b := &p.Bars[i]
		attempt := fmt.Sprintf("%d.%d.%d", b.Execution, b.Slot, b.N)
		started := note{b.Lane, b.Started, attempt, startedPhrase}
		ended := note{b.Lane, b.Ended, attempt, endedPhrase}
		for _, n := range []note{started, ended} {
			if row, kept := rows[n]; kept {
				b.Rows = append(b.Rows, row)
			}
		}
	}
}
