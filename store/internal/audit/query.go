package audit

import (
	"slices"

	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/formerscope"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/listing"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

var (
	rowID     = peek.FieldOf((*orrerypb.AuditRecord)(nil), "id")
	rowAt     = peek.FieldOf((*orrerypb.AuditRecord)(nil), "at_ns")
	rowAuthor = peek.FieldOf((*orrerypb.AuditRecord)(nil), "author")
	rowJob    = peek.FieldOf((*orrerypb.AuditRecord)(nil), "job")
	rowAction = peek.FieldOf((*orrerypb.AuditRecord)(nil), "action")
	rowAbout  = peek.FieldOf((*orrerypb.AuditRecord)(nil), "about")
	authorWho = peek.FieldOf((*orrerypb.Author)(nil), "who")
)

// Query reads the log for one reader.
type Query struct {
	KV     *kv.Tx
	Meta   *orrerypb.StateMeta
	Rights access.Rights
	Former formerscope.List

	// FormerNames returns the names that a job had, if the reader sees it.
	FormerNames func(job string) []*orrerypb.FormerName
}

// List fills in the Audit and Total of a response: the requested rows that the reader may see, by time. The error is
// Invalid.
func (q Query) List(req *orrerypb.ListAuditRequest, r *orrerypb.Response) (err error) {
	if req.ToNs != 0 && req.FromNs > req.ToNs {
		return check.Invalidf("list: from %d is after to %d", req.FromNs, req.ToNs)
	}
	if req.Completeness {
		q.completeness(req.FromNs, r)
		return nil
	}
	l := listing.List[string]{
		KV:         q.KV,
		Each:       func(descending bool, fn func(row string) bool) { q.each(req, descending, fn) },
		Total:      q.KV.Count(records.Audit.Prefix),
		Descending: !req.Ascending,
		Page:       listing.Page{Start: req.Start, Limit: req.Limit},
		Show: func(row string) {
			record := new(orrerypb.AuditRecord)
			records.Decode(row, record)
			r.Audit = append(r.Audit, record)
		},
	}
	if !q.Rights.May(access.RoleRead, access.AllScopes) {
		l.Keep = append(l.Keep, func(row string) bool {
			scope := peek.Bytes(row, rowScope)
			return q.Rights.May(access.RoleRead, scope) && !q.Former.HidesAudit(scope, peek.Number(row, rowID))
		})
	}
	if req.Job != "" {
		l.Keep = append(l.Keep, isAbout(req.Job, q.FormerNames(req.Job)))
	}
	if len(req.Actions) > 0 {
		l.Keep = append(l.Keep, func(row string) bool { return slices.Contains(req.Actions, peek.Bytes(row, rowAction)) })
	}
	if req.Who != "" {
		l.Keep = append(l.Keep, func(row string) bool {
			return peek.Bytes(peek.Bytes(row, rowAuthor), authorWho) == req.Who
		})
	}
	if req.FromNs != 0 || req.ToNs != 0 {
		l.Keep = append(l.Keep, func(string) bool { return true }) // so that the total counts only the rows in the span
	}
	r.Total, err = l.Run()
	return err
}

// isAbout returns whether a row is about a job, under its name or under the one that it had at the time. A rename is
// about both names.
func isAbout(name string, former []*orrerypb.FormerName) func(row string) bool {
	return func(row string) bool {
		if RenamedFrom(peek.Bytes(row, rowAction), peek.Bytes(row, rowAbout)) == name {
			return true
		}
		job := peek.Bytes(row, rowJob)
		return job == name || slices.ContainsFunc(former, func(f *orrerypb.FormerName) bool {
			at := int64(peek.Number(row, rowAt))
			return f.Name == job && f.FromNs <= at && at <= f.UntilNs
		})
	}
}

// each calls fn for the rows in the requested span until it returns false.
func (q Query) each(req *orrerypb.ListAuditRequest, descending bool, fn func(row string) bool) {
	var from, upTo string
	if req.FromNs != 0 {
		from = records.Audit.Key(req.FromNs, 0)
	}
	if req.ToNs != 0 {
		upTo = records.Audit.Key(req.ToNs, 0)
	}
	scan, begin := q.KV.Scan, from
	if descending {
		scan, begin = q.KV.ScanDown, upTo
	}
	scan(records.Audit.Prefix, begin, func(key, row string) bool {
		switch {
		case key < from: // so are all further keys
			return false
		case upTo != "" && key >= upTo:
			return descending
		}
		return fn(row)
	})
}
