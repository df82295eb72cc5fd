package notify

import (
	"fmt"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func TestAReportNamesOnlyTheFirstFailedItems(t *testing.T) {
	n, record := failed("no address")
	good, bad := record.Slots[0], record.Slots[1]
	bad.Attempts[0].Reason = string(execution.ReasonExit)
	record.Slots = nil
	record.Progress = &orrerypb.Progress{Items: true, Slots: 1024, Succeeded: 512, Failed: 512}
	for i := range 1024 {
		slot := proto.CloneOf([]*orrerypb.SlotRecord{good, bad}[i%2])
		slot.State = uint32(execution.StateClosed)
		slot.Item = &orrerypb.Item{Text: fmt.Sprint("c", i)}
		record.Slots = append(record.Slots, slot)
	}
	notice := noticeOf(n, record, "m3")
	text := whyOf(record, job.Job{}) + "\n" + notice.Report + countMembers(record, execution.OutcomeFailed)
	for _, want := range []string{
		"512 of 1024 items succeeded, 512 failed.",
		"c1 (exit code 3), c3 (",
		"c19 (exit code 3) and 502 more",
		"c1:\nno address",
		"the output of 496 more items",
	} {
		if !strings.Contains(text, want) || len(text) > 2000 {
			t.Fatalf("no %q in %d bytes:\n%s", want, len(text), text)
		}
	}
}
