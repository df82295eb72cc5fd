package await

import (
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/internal/check"
)

// maxGapsNamed is how many attempts the warning about missing output names, so that it fits on one screen. Further
// attempts are only counted.
const maxGapsNamed = 10

// OutputGaps collects the attempts whose output could not be shown completely, for one warning at the end. The attempts
// of one execution must be added consecutively. The zero value is empty, and Count is the number of gaps added.
type OutputGaps struct {
	Count      int
	executions ExecutionCount
	named      []string // the first maxGapsNamed gaps, each with its reason
}

// Add records that output is missing from an attempt of the part x. why is the reason, in words for the user.
func (g *OutputGaps) Add(x api.Execution, attempt int, why string) {
	g.Count++
	g.executions.Add(&x)
	if len(g.named) == maxGapsNamed {
		return
	}
	name := fmt.Sprintf("execution %s of %s", x.ID, x.JobName)
	if x.Attempt > 1 {
		name += fmt.Sprintf(", attempt %d", attempt)
	}
	g.named = append(g.named, printer.Plain(name+": "+why))
}

// Print writes the warning to w. It writes nothing if no gap was added.
func (g *OutputGaps) Print(w io.Writer) {
	switch {
	case g.Count == 1:
		fmt.Fprintf(w, "warning: output is missing from %s\n", g.named[0])
	case g.Count > 1:
		fmt.Fprintf(w, "warning: output is missing from %s:\n  %s\n",
			printer.Plural(g.executions.Total, "execution"), strings.Join(g.named, "\n  "))
	}
	if more := g.Count - len(g.named); more > 0 {
		fmt.Fprintf(w, "  and %d more\n", more)
	}
}

// ExecutionCount counts in Total how many distinct executions a sequence of parts belongs to. The parts of one
// execution must be consecutive. The zero value is ready to use.
type ExecutionCount struct {
	Total   int
	last    int64
	created time.Time // the creation time of the last execution, since two can share an ID
}

// Add counts the execution of the part x, unless the previous part belonged to the same execution.
func (c *ExecutionCount) Add(x *api.Execution) {
	if x.Group != c.last || !x.CreatedAt.Equal(c.created) {
		c.Total++
		c.last, c.created = x.Group, x.CreatedAt
	}
}

// LacksOutput reports whether an error from reading output means that this output is gone or cannot be reached. A
// command that shows many outputs should then note the gap, and continue with the others.
func LacksOutput(err error) bool {
	return check.CodeOf(err) == check.NotFound || check.CodeOf(err) == check.Unavailable
}
