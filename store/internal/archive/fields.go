package archive

import (
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// The fields that are read without decoding a row.
var (
	rowAt        = peek.FieldOf((*orrerypb.ArchiveRow)(nil), "at_ns")
	rowAdded     = peek.FieldOf((*orrerypb.ArchiveRow)(nil), "added_ns")
	rowExecution = peek.FieldOf((*orrerypb.ArchiveRow)(nil), "execution")
	rowAudit     = peek.FieldOf((*orrerypb.ArchiveRow)(nil), "audit")
	rowGap       = peek.FieldOf((*orrerypb.ArchiveRow)(nil), "gap")
	rowAccepted  = peek.FieldOf((*orrerypb.ArchiveRow)(nil), "accepted")

	acceptedScope = peek.FieldOf((*orrerypb.Accepted)(nil), "scope")

	gapTo      = peek.FieldOf((*orrerypb.ArchiveGap)(nil), "to_ns")
	gapCreated = peek.FieldOf((*orrerypb.ArchiveGap)(nil), "created_ns")

	auditJob   = peek.FieldOf((*orrerypb.AuditRecord)(nil), "job")
	auditScope = peek.FieldOf((*orrerypb.AuditRecord)(nil), "scope")
	auditRow   = peek.FieldOf((*orrerypb.AuditRecord)(nil), "archive_row")

	executionID      = peek.FieldOf((*orrerypb.ExecutionRecord)(nil), "id")
	executionUID     = peek.FieldOf((*orrerypb.ExecutionRecord)(nil), "uid")
	executionJob     = peek.FieldOf((*orrerypb.ExecutionRecord)(nil), "job_name")
	executionScope   = peek.FieldOf((*orrerypb.ExecutionRecord)(nil), "scope")
	executionCreated = peek.FieldOf((*orrerypb.ExecutionRecord)(nil), "created_ns")
)

func decodeRow(value string) *orrerypb.ArchiveRow {
	row := new(orrerypb.ArchiveRow)
	records.Decode(value, row)
	return row
}
