package runs

import (
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/items"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Target is what a request acts on: an execution, or some of its items.
type Target struct {
	ID    string   // of the execution, or of one item
	Items []string // as for [items.Find]; none: all, unless ID is that of an item
}

// ItemsOf returns the target of a request that is only for items. The error is Invalid if it names none, since an empty
// list must not mean all.
func ItemsOf(id string, names []string) (Target, error) {
	switch {
	case !NamesPart(id):
		return Target{id, names}, CheckItems(names)
	case len(names) > 0:
		return Target{}, check.Invalidf("execution %q already names one item: expected either the id of an item or "+
			"a list of items, not both", id)
	}
	return Target{ID: id}, nil
}

// CheckItems returns an Invalid error if a request names no item, or more than a list can have.
func CheckItems(names []string) error {
	size := 0
	for _, name := range names {
		size += len(name)
	}
	switch {
	case len(names) == 0:
		return check.Invalidf(`items: missing: expected at least one, as in {"items": ["acme"]}`)
	case len(names) > job.MaxItems || size > job.MaxListBytes:
		return check.Invalidf("items: %d with %d bytes: expected at most %d, and %d bytes",
			len(names), size, job.MaxItems, job.MaxListBytes)
	}
	return nil
}

// selecting returns those of the changed values that may select other work: none if the target is some items.
func (t Target) selecting(changed map[string]string) map[string]string {
	if len(t.Items) > 0 || NamesPart(t.ID) {
		return nil
	}
	return changed
}

// resolve returns the execution and the names of its items as the state takes them.
func (t Target) resolve(c *gateway.Client) (execution uint64, names []string, err error) {
	id, part, err := api.ParseExecutionID(t.ID)
	if err != nil || !NamesPart(t.ID) {
		return uint64(id), t.Items, err
	}
	record, err := c.LatestExecution(uint64(id))
	if err != nil {
		return 0, nil, err
	}
	if !api.HasItems(record) {
		return 0, nil, check.Invalidf(
			"execution %q: this execution has no items, so it can only be repaired or cancelled as a "+
				"whole: expected %d", t.ID, id)
	}
	row := api.RowAt(record, part)
	if row == nil {
		return 0, nil, api.NoSuchPart(record, part)
	}
	rows := items.Rows(record)
	for _, name := range []string{row.Text, items.IndexName(row.Index)} { // the audit log should have the text
		if found, err := items.Find(rows, name); err == nil && found.Index == row.Index {
			return uint64(id), []string{name}, nil
		}
	}
	return 0, nil, check.Invalidf("execution %q: this item is ambiguous, because both its text and its index are "+
		"also the names of other items", t.ID)
}

// prepare sets the execution and the items of a repair, and returns the execution that it replaces: with items, the
// latest of their run. If the history no longer has it, see [readArchived].
func (t Target) prepare(c *gateway.Client, r *orrerypb.Repair) (old *orrerypb.ExecutionRecord, err error) {
	r.Execution, r.Items, err = t.resolve(c)
	if err != nil {
		return nil, err
	}
	old, err = c.LatestExecution(r.Execution)
	for len(r.Items) > 0 && old.GetRepairedBy() != 0 {
		old, err = c.LatestExecution(old.GetRepairedBy())
	}
	if check.CodeOf(err) == check.NotFound {
		return readArchived(c, r)
	}
	return old, err
}

// explainArchived returns the error of a repair, which may be nil, with advice if only the archive has the execution.
func (t Target) explainArchived(c *gateway.Client, refusal error) error {
	id, _, err := api.ParseExecutionID(t.ID)
	if err != nil || check.CodeOf(refusal) != check.NotFound {
		return refusal
	}
	if _, err := c.PeekExecution(uint64(id)); check.CodeOf(err) != check.NotFound {
		return refusal
	}
	record, err := c.Execution(id)
	if err != nil {
		return refusal
	}
	command := "orrery job run " + record.GetJobName()
	if record.GetDate() != 0 {
		command += " --date " + schedule.Date(record.GetDate()).String()
	}
	return check.Errorf(check.NotFound,
		"execution %d is only in the archive, so it can only be retried or marked as done as a whole, "+
			"while its job exists and all servers run this release; to repeat its work, "+
			"use %s, with the values that orrery execution get %[1]d shows", id, command)
}

// rowsOfRepair returns the rows of an execution that a repair covers: those with some names or, without any, all that
// are left or awaited. The state reports wrong names.
func rowsOfRepair(old *orrerypb.ExecutionRecord, names []string) []*orrerypb.ItemRow {
	rows := items.CurrentRows(old)
	if len(names) == 0 {
		return items.Filter(rows, func(s items.State) bool { return s.Left() || s == items.Awaited })
	}
	rows, _ = items.FindAll(rows, names)
	return rows
}

// mayRepair reports whether a repair can replace an execution. Items may be left of one that has succeeded.
func mayRepair(old *orrerypb.ExecutionRecord, r *orrerypb.Repair) bool {
	return needsRepair(old) || (old != nil && len(r.Items) > 0)
}
