package dispatch_test

import "time"

// These are the limits and intervals that the tests expect. Each repeats a private constant of the same name, whose
// comment gives the reason for the value.
const (
	// Package actor.
	denseCallCost = 1

	// Package members.
	slowTrip     = 250 * time.Millisecond
	maxLinkScore = 24

	// Package clocks.
	skewTolerance = 10 * time.Millisecond
	stepAfter     = 10 * time.Second

	// Package succession.
	busyMessages  = 200
	patienceReset = 24 * time.Hour

	// Package attempts.
	claimsPerBeat = 64
	maxStrays     = 1024
	finishEvery   = 20 * time.Millisecond

	// Package placing.
	busyResults   = 1000
	maxFireWait   = time.Second
	burstPart     = 128
	burstPartsFor = 100 * time.Millisecond

	// Package duties.
	burstLead   = 750 * time.Millisecond
	burstPage   = 256
	returnGrace = time.Minute

	// Package sessions.
	renewalsPerBeat = 10
)
