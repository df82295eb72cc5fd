package owed

import (
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
)

// HasOpenFailure reports whether a booking has failed or was lost, and is not dismissed. b may be nil.
func HasOpenFailure(b *orrerypb.Booking) bool { return facts.IsFailure(b.GetOutcome()) && !b.Dismissed }
