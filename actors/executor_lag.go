package actors

import (
	"time"

	"github.com/orrery-scheduler/orrery/actors/internal/actor"
)

// An overloaded machine still sends its heartbeats, so nothing declares it dead, but all its work is late. Each member
// measures how late its heartbeat timer fires, which needs no work to be due and no other member's clock, and
// reports whether it lags. A member that lags gets work only if no other can take it, and hands over if it leads.

const (
	// lateBeat is how late a timer must fire to count: twice the slack that Linux allows a process with a low priority.
	lateBeat = 10 * time.Millisecond

	// A late beat adds lateWeight to a member's score, and a punctual one subtracts 1. So the score rises if more than
	// a third are late. The member lags from lagScore, which takes four late beats, until the score is 0 again.
	lateWeight  = 2
	lagScore    = 4 * lateWeight
	maxLagScore = 2 * lagScore
)

// lagMeter decides whether this member lags.
type lagMeter struct {
	due   actor.Uptime // when the heartbeat timer should fire
	score int
	lags  bool
}

// fired records that the heartbeat timer has fired.
func (l *lagMeter) fired(now actor.Uptime) {
	if now.Sub(l.due) >= lateBeat {
		l.score = min(l.score+lateWeight, maxLagScore)
	} else {
		l.score = max(l.score-1, 0)
	}
	l.lags = l.score >= lagScore || (l.lags && l.score > 0)
}
