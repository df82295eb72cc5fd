package archive

import (
	"cmp"

	"github.com/orrery-scheduler/orrery"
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
		row := new(orrerypb.ArchiveRow)
		records.Decode(value, row)
		rows = append(rows, row)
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

// List fills in the ArchiveRows and More of a response: the requested rows that a reader may see, the latest first.
func List(t *kv.Tx, reader orrery.Rights, req *orrerypb.ListArchiveRowsRequest, r *orrerypb.Response) {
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
		if selects(reader, req, value) {
			row := new(orrerypb.ArchiveRow)
			records.Decode(value, row)
			r.ArchiveRows = append(r.ArchiveRows, row)
			size += len(value)
		}
		return true
	})
}

var (
	rowGap         = peek.FieldOf((*orrerypb.ArchiveRow)(nil), "gap")
	gapTo          = peek.FieldOf((*orrerypb.ArchiveGap)(nil), "to_ns")
	auditJob       = peek.FieldOf((*orrerypb.AuditRecord)(nil), "job")
	auditScope     = peek.FieldOf((*orrerypb.AuditRecord)(nil), "scope")
	executionUID   = peek.FieldOf((*orrerypb.ExecutionRecord)(nil), "uid")
	executionJob   = peek.FieldOf((*orrerypb.ExecutionRecord)(nil), "job_name")
	executionScope = peek.FieldOf((*orrerypb.ExecutionRecord)(nil), "scope")
)

func selects(reader orrery.Rights, req *orrerypb.ListArchiveRowsRequest, row string) bool {
	at := int64(peek.Number(row, rowAt))
	switch {
	case req.ToNs != 0 && at >= req.ToNs:
		return false
	case peek.Bytes(row, rowGap) != "":
		return int64(peek.Number(peek.Bytes(row, rowGap), gapTo)) >= req.FromNs
	case at < req.FromNs:
		return false
	case req.Audit:
		entry := peek.Bytes(row, rowAudit)
		ofJob := req.Job == "" || peek.Bytes(entry, auditJob) == req.Job
		return entry != "" && ofJob && reader.May(orrery.RoleRead, peek.Bytes(entry, auditScope))
	}
	x := peek.Bytes(row, rowExecution)
	anyJob := req.Job == "" && req.Uid == 0
	ofJob := anyJob || peek.Bytes(x, executionJob) == req.Job || peek.Number(x, executionUID) == req.Uid
	hasID := req.Execution == 0 || peek.Number(x, executionID) == req.Execution
	return x != "" && ofJob && hasID && reader.May(orrery.RoleRead, peek.Bytes(x, executionScope))
}
