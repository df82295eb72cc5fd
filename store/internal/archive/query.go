package archive

import (
	"cmp"

	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/formerscope"
	"github.com/orrery-scheduler/orrery/internal/gap"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// Oldest returns the number of the oldest row, and when it was added, in Unix nanoseconds. Both are 0 if there is none.
func Oldest(t *kv.Tx) (number uint64, added int64) {
	t.Scan(records.Archive.Prefix, "", func(key, value string) bool {
		number = records.LastNumber(key)
		added = int64(peek.Number(value, rowAdded))
		return false
	})
	return number, added
}

// RowsUpTo returns the rows up to and including a number, in order.
func RowsUpTo(t *kv.Tx, last uint64) (rows []*orrerypb.ArchiveRow) {
	t.Scan(records.Archive.Prefix, "", func(key, value string) bool {
		if records.LastNumber(key) > last {
			return false
		}
		rows = append(rows, decodeRow(value))
		return true
	})
	return rows
}

// One answer about the outbox is bounded, so that it fits into a message and takes milliseconds.
const (
	rowsListed   = 1000
	rowsExamined = 20_000
	bytesListed  = 1 << 20
)

// Reader is who lists the outbox.
type Reader struct {
	access.Rights
	Former formerscope.List
}

// List fills in the ArchiveRows and More of a response: the requested rows that a reader may see, the latest first.
func List(t *kv.Tx, reader Reader, req *orrerypb.ListArchiveRowsRequest, r *orrerypb.Response) {
	upTo := ""
	if req.Before != 0 {
		upTo = records.Archive.Key(req.Before - 1)
	}
	limit := min(cmp.Or(int(req.Limit), rowsListed), rowsListed)
	examined, size := 0, 0
	t.ScanDown(records.Archive.Prefix, upTo, func(key, value string) bool {
		if len(r.ArchiveRows) == limit || examined == rowsExamined || size >= bytesListed {
			r.More = records.LastNumber(key) + 1
			return false
		}
		examined++
		if !selects(reader, req, value) {
			return true
		}
		if row := decodeRow(value); !reader.Former.Hides(row) {
			r.ArchiveRows = append(r.ArchiveRows, row)
			size += len(value)
		}
		return true
	})
}

func selects(reader Reader, req *orrerypb.ListArchiveRowsRequest, row string) bool {
	at := int64(peek.Number(row, rowAt))
	switch {
	case peek.Bytes(row, rowGap) != "":
		return selectsGap(reader, req, decodeRow(row).GetGap())
	case at < req.FromNs, req.ToNs != 0 && at >= req.ToNs:
		return false
	case req.Audit:
		entry := peek.Bytes(row, rowAudit)
		ofJob := req.Job == "" || peek.Bytes(entry, auditJob) == req.Job
		return entry != "" && ofJob && reader.May(access.RoleRead, peek.Bytes(entry, auditScope))
	}
	x := peek.Bytes(row, rowExecution)
	ofJob := selectsJob(req, peek.Bytes(x, executionJob), peek.Number(x, executionUID))
	hasID := req.Execution == 0 || peek.Number(x, executionID) == req.Execution
	return x != "" && ofJob && hasID && reader.May(access.RoleRead, peek.Bytes(x, executionScope))
}

func selectsJob(req *orrerypb.ListArchiveRowsRequest, name string, uid uint64) bool {
	return (req.Job == "" && req.Uid == 0) || name == req.Job || uid == req.Uid
}

func selectsGap(reader Reader, req *orrerypb.ListArchiveRowsRequest, g *orrerypb.ArchiveGap) bool {
	switch {
	case !gap.Shows(reader.Rights, g), g.ToNs < req.FromNs, req.ToNs != 0 && min(g.CreatedNs, g.FromNs) >= req.ToNs:
		return false
	case req.Audit:
		return gap.HasAudit(g)
	}
	return gap.HasExecutions(g) && (g.Job == "" || selectsJob(req, g.Job, g.Uid))
}
