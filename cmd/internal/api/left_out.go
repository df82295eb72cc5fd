package api

import (
	"fmt"
	"slices"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/items"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// maxLacking bounds [Execution.Lacking] like the list of those left out, because each member's row repeats it.
const maxLacking = 100

// ListLeftOut names the first of count members that a run has left out, such as "a, b and 7 more".
func ListLeftOut(names []string, count int) string {
	names = slices.Clip(names[:min(len(names), maxListedNames)])
	if more := count - len(names); more > 0 {
		names = append(names, fmt.Sprintf("%d more", more))
	}
	return check.AndList(names)
}

// DescribeLeftOut returns a phrase such as "left out w1, which was not available", or "" if a run has left out
// no member.
func DescribeLeftOut(r *orrerypb.ExecutionRecord) string {
	count := int(r.GetAbsentCount())
	if count == 0 {
		return ""
	}
	verb := "were"
	if count == 1 {
		verb = "was"
	}
	return fmt.Sprintf("left out %s, which %s not available", ListLeftOut(r.GetAbsent(), count), verb)
}

// setLeftOut also adds a warning, which clients show that do not know the fields.
func (x *Execution) setLeftOut(r *orrerypb.ExecutionRecord) {
	x.LeftOut = r.GetAbsent()
	x.LeftOutCount = int(r.GetAbsentCount())
	if r.GetRepairedBy() == 0 {
		lacking := items.Lacking(r)
		x.Lacking = lacking[:min(len(lacking), maxLacking)]
	}
	if x.LeftOutCount > 0 {
		x.Warnings = append(x.Warnings, "this execution "+DescribeLeftOut(r))
	}
}
