package describe

import (
	"fmt"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
)

// AcknowledgedProblem returns one line with the job, the kind of its problem, and who has acknowledged the problem.
// a.Acknowledged must not be nil.
func AcknowledgedProblem(a api.Attention) string {
	what := a.Kind
	if a.Owed && a.Execution != "" {
		what += ", execution " + a.Execution
	}
	return fmt.Sprintf("%s (%s): %s", a.Job, what, Acknowledgement(a.Acknowledged))
}

// Acknowledgement says who has acknowledged a problem, until when, and with which note. a must not be nil.
func Acknowledgement(a *api.Acknowledgement) string {
	until := printer.Time(a.Until)
	if a.Until.Before(time.Now()) {
		until = "it happens again"
	}
	return strings.TrimSuffix(fmt.Sprintf("acknowledged by %s until %s: %s", a.By, until, a.Note), ": ")
}

// CountUndone returns how many runs of job have left their work undone, according to the attention list all. An entry
// that stands for several bookings counts once for each booking.
func CountUndone(all []api.Attention, job string) (n int) {
	for _, a := range all {
		if a.Job == job && a.Dismissible && (a.Owed || a.Execution != "") {
			n += max(1, a.Bookings)
		}
	}
	return n
}
