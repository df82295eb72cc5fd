package attention

import (
	"time"
)

const (
	// ManyRefused is how many refused calls in a row show that a trigger does not work. One or two may be strays.
	ManyRefused = 3

	// RefusedKept is how long after the last of them they count: longer than a week, for a weekly sender.
	RefusedKept = 8 * 24 * time.Hour
)
