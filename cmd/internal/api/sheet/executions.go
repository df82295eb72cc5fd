package sheet

import (
	"iter"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
)

// executionRows returns a header and a row for each part. Fixed columns are followed by the item, if any, one for
// each parameter, and the members that were left out and the cost, if any. text makes a cell of a text.
func executionRows(all []api.Execution, text func(string) string) iter.Seq[[]string] {
	names := map[string]bool{}
	for _, x := range all {
		for _, v := range x.Values {
			names[v.Name] = true
		}
	}
	params := slices.Sorted(maps.Keys(names))
	header := []string{
		"id", "job", "scope", "state", "reason", "cause", "date", "due",
		"created_at", "started_at", "finished_at", "seconds",
		"member", "attempt", "exit_code", "skips", "key", "started_by", "repairs", "repaired_by",
	}
	withItems := slices.ContainsFunc(all, func(x api.Execution) bool { return x.Item != "" })
	if withItems {
		header = append(header, "item")
	}
	for _, name := range params {
		header = append(header, plainText("param."+name))
	}
	withLeftOut := slices.ContainsFunc(all, func(x api.Execution) bool { return x.LeftOutCount > 0 })
	if withLeftOut {
		header = append(header, "left_out", "left_out_count")
	}
	withCost := slices.ContainsFunc(all, func(x api.Execution) bool { return x.Cost != nil })
	if withCost {
		header = append(header, "cpu_seconds", "memory_bytes", "memory_at_most")
	}
	rowOf := func(x api.Execution) []string {
		var seconds, exit string
		if !x.StartedAt.IsZero() && !x.FinishedAt.IsZero() {
			seconds = strconv.FormatFloat(x.FinishedAt.Sub(x.StartedAt).Seconds(), 'f', 3, 64)
		}
		if x.Success || x.ExitCode != 0 { // otherwise there may be no exit code
			exit = strconv.Itoa(x.ExitCode)
		}
		row := []string{
			text(x.ID), text(x.JobName), text(x.Scope), x.State, x.Reason, x.Cause, x.Date, csvTime(x.Due),
			csvTime(x.CreatedAt), csvTime(x.StartedAt), csvTime(x.FinishedAt), seconds,
			text(x.NodeName), strconv.Itoa(x.Attempt), exit, strconv.FormatUint(x.Skips, 10),
			text(x.Booking), text(x.StartedBy()), x.Repairs, x.RepairedBy,
		}
		if withItems {
			row = append(row, text(x.Item))
		}
		values := make([]string, len(params))
		for _, v := range x.Values {
			i, _ := slices.BinarySearch(params, v.Name)
			values[i] = text(v.Text)
		}
		row = append(row, values...)
		if withLeftOut {
			row = append(row, text(strings.Join(x.LeftOut, " ")), strconv.Itoa(x.LeftOutCount))
		}
		if withCost {
			row = append(row, costCells(x.Cost)...)
		}
		return row
	}
	return func(yield func([]string) bool) {
		if !yield(header) {
			return
		}
		for _, x := range all {
			if !yield(rowOf(x)) {
				return
			}
		}
	}
}

func costCells(cost *api.Cost) []string {
	if cost == nil {
		return []string{"", "", ""}
	}
	return []string{
		strconv.FormatFloat(cost.CPUSeconds, 'f', 3, 64),
		strconv.FormatInt(cost.MemoryBytes, 10),
		strconv.FormatBool(cost.MemoryAtMost),
	}
}

func csvTime(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.UTC().Format("2006-01-02T15:04:05.000Z")
}
