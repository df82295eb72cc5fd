package runs

import (
	"fmt"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// RefuseWithoutItems returns the refusal, with code Conflict, of a command that names items of an execution that has
// none.
func RefuseWithoutItems(x *txn.Execution) *orrerypb.Answer {
	return apply.Refuse(check.Conflict,
		"execution %d has no items: it has not started, or its job has none of each, parallel and stop_after%s",
		x.Id, adviseOnAbsent(x))
}

// adviseOnAbsent returns advice to append to a refusal if an execution has left out absent members, because the user
// may be trying to run the job on one of them. The advice begins with a semicolon. It is "" if no member is lacking.
func adviseOnAbsent(x *txn.Execution) string {
	if len(x.Lacking) == 0 {
		return ""
	}
	return "; once it has succeeded, its retry without --item runs on the members that it has left out"
}

// DescribeItems lists chosen items for the audit log, as in "item a, item b". It names at most ten and counts the rest,
// and returns "" for no items.
func DescribeItems(names []string) string {
	const shown = 10
	var short []string
	for _, name := range names[:min(len(names), shown)] {
		short = append(short, fmt.Sprintf("item %.100s", name))
	}
	if len(names) > shown {
		short = append(short, fmt.Sprintf("and %d more", len(names)-shown))
	}
	return strings.Join(short, ", ")
}
