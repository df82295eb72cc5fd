package starts

import (
	"slices"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/fired"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// skipsFired reports whether the due times that a decision skips have all fired early.
func skipsFired(j *txn.Job, d *orrerypb.Decision) bool {
	return slices.ContainsFunc(j.Fired, func(s *orrerypb.FiredSpan) bool {
		return fired.Spans{s}.Has(d.SkippedFromNs) && fired.Spans{s}.Has(d.SkippedToNs)
	})
}
