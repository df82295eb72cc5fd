package runs

import (
	"fmt"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// warnOfSameWork warns if a new execution is for undone work that another is doing already, or that a retry would do
// with more values. concerns are those of its job from before it.
func warnOfSameWork(c *gateway.Client, concerns []*orrerypb.Concern, id uint64) {
	x, err := c.PeekExecution(id)
	if err != nil {
		return
	}
	i := slices.IndexFunc(concerns, func(k *orrerypb.Concern) bool { return isSameWork(k, x) })
	if i < 0 {
		return
	}
	switch k := concerns[i]; {
	case k.Repairing != 0 && k.Undone.Owed:
		c.Warn("", fmt.Sprintf(
			"Execution %d is for the same date and values, and has not ended. Cancel one of the two, or the work may be done twice.",
			k.Repairing))
	case k.Broken != 0 && k.Undone.Chained:
		warnOfLostValues(c, k.Broken, id)
	}
}

// isSameWork reports whether an execution is for the undone work of a concern.
func isSameWork(k *orrerypb.Concern, x *orrerypb.ExecutionRecord) bool {
	work := k.GetUndone()
	return k.Job == x.JobName && k.Culprit == k.Job && work.GetExecution() != 0 &&
		work.Date == x.Date && work.Subject == x.Subject
}

// warnOfLostValues names the values that a chain has given to a failed execution, and that a new one lacks.
func warnOfLostValues(c *gateway.Client, failed, id uint64) {
	before, _ := c.Values(failed) // without them, nothing is named
	after, err := c.Values(id)
	if dropped := droppedValues(before, after); dropped != nil && err == nil {
		c.Warn("", fmt.Sprintf(
			"This run does the work of execution %d, but lacks what its chain gave to that: %s. If it needs that, cancel it, and use orrery execution retry %[1]d.",
			failed, strings.Join(dropped, ", ")))
	}
}
