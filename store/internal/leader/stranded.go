package leader

import (
	"time"

	"github.com/orrery-scheduler/orrery"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
)

// StrandedUntil returns until when an execution waits for the members of its remaining slots,
// unless its job is due to run earlier. recorded reports whether the state knows that they are
// absent.
func (je JobExecution) StrandedUntil() (until time.Time, recorded bool) {
	patience := int64(je.Definition.Job.Retry.Patience())
	return wire.Time(facts.AddCapped(facts.BackoffEnd(je.Execution), patience)), je.Execution.Reason == string(orrery.ReasonUnplaced)
}
