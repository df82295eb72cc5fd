package orrerytest

import (
	"slices"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

// This file puts a restore between the two ways of a [pairCase]. A restore affects all jobs, so the cases move in step.

// loss is a way to lose a cluster's state, and what is left to restore it from.
type loss struct {
	isOwn      bool // the cluster restores its own snapshot; otherwise a new cluster does
	hasArchive bool
	isEarly    bool // the snapshot is older than the failure
}

var losses = map[string]loss{
	"own":           {isOwn: true},
	"own early":     {isOwn: true, isEarly: true},
	"archive":       {hasArchive: true},
	"archive early": {hasArchive: true, isEarly: true},
	"no archive":    {},
}

func TestSomePairsAroundARestoreDoWorkOnce_long(t *testing.T) {
	const oneIn = 43 // see TestSomePairsOfWaysDoWorkOnce_long
	playLosses(t, oneIn)
}

func TestEveryPairAroundARestoreDoesWorkOnce_soak(t *testing.T) { playLosses(t, 1) }

func playLosses(t *testing.T, oneIn int) {
	longtest.Only(t)
	t.Parallel()
	for name, l := range losses {
		t.Run(name, func(t *testing.T) { l.play(startTwin(t), oneIn) })
	}
}

// play lets the work of each case fail, tries its first way, restores, and then goes on as [pairCase.play] does.
func (l loss) play(s session, oneIn int) {
	cases := definePairs(s, workKinds(), oneIn)
	if l.hasArchive {
		s.setArchive()
	}
	var snapshot string
	if l.isEarly {
		snapshot = s.save()
	}
	playEach(s, cases, (*pairCase).fail)
	if !l.isEarly {
		snapshot = s.save()
	}
	playEach(s, cases, func(c *pairCase) { c.step(0) })
	if l.hasArchive {
		s.do("archive flush")
	}
	if !l.isOwn {
		s = s.successor()
	}
	s.restore(snapshot)
	hasNoWitness := !l.isOwn && !l.hasArchive
	playEach(s, cases, func(c *pairCase) {
		c.story += "restore; "
		c.judge()
		if hasNoWitness {
			c.settleDoubts()
		}
		c.step(1)
		if hasNoWitness {
			c.take(way{command: "booking retry JOB --failed --yes"}) // only a terminal can confirm this advice
		}
		c.finish()
	})
}

// settleDoubts checks that a restore without witnesses lets no script repeat work. It then does as a careful person
// would, who looks up what has happened.
func (c *pairCase) settleDoubts() {
	before := c.effects()
	c.attempt("job retry JOB --all")
	if after := c.effects(); len(after) > len(before) {
		c.Errorf("work in doubt has run unasked: %s", c.story)
	}
	switch {
	case slices.Contains(before, c.kind.all[0]):
		c.take(way{command: "execution done ID", letsGo: true})
	case c.isLetGo:
		c.take(way{command: "job dismiss JOB --all", letsGo: true})
	}
}
