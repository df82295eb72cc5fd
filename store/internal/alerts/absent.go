package alerts

import (
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// MaxNoticeAbsent is how many a notification keeps: as many as fit into a sentence.
const MaxNoticeAbsent = 10

// SummarizeAbsent copies the first of them to the summary in a notification.
func SummarizeAbsent(summary *orrerypb.ExecutionRecord, x *txn.Execution) {
	summary.Absent = x.Absent[:min(len(x.Absent), MaxNoticeAbsent)]
	summary.AbsentCount = x.AbsentCount
}
