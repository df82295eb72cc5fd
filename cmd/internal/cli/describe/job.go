package describe

import (
	"fmt"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
)

// LastOutcome returns how the last execution of a job ended, or "" if none has ended. The API calls a job's status
// "success"; this returns "succeeded", to match the states of executions.
func LastOutcome(j api.Job) string { return strings.Replace(j.Status, "success", "succeeded", 1) }

// HistoryCut returns the warning that the cluster no longer keeps all executions from before since. The time is rounded
// up to a whole second.
func HistoryCut(since time.Time) string {
	return "warning: the history is complete only since " +
		printer.Time(since.Add(time.Second-1)) + "; some earlier executions are no longer kept"
}

// VersionRanges formats the numbers of a definition's versions as ranges, such as "1 to 2, or 1000001". all must be
// sorted latest first. There can be several ranges, because version numbers jump after a snapshot is restored.
func VersionRanges[V any](all []V, number func(V) uint64) string {
	var ranges []string
	for i := len(all) - 1; i >= 0; i-- {
		first := i
		for i > 0 && number(all[i-1]) == number(all[i])+1 {
			i--
		}
		text := fmt.Sprint(number(all[first]))
		if i < first {
			text += fmt.Sprintf(" to %d", number(all[i]))
		}
		ranges = append(ranges, text)
	}
	return strings.Join(ranges, ", or ")
}
