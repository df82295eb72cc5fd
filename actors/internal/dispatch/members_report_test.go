package dispatch_test

import (
	"slices"
	"testing"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/internal/job"
)

func TestAReportOfAnEarlierTermIsReplaced(t *testing.T) {
	k := harnessWithSessions(t, job.Job{}, "m1")
	wantReport := func(sick bool) {
		t.Helper()
		reported := slices.ContainsFunc(k.TakenEvents(), func(e any) bool {
			report, _ := e.(actors.MemberReported)
			return report.Member == "m1" && report.Sick == sick
		})
		if !reported {
			t.Fatalf("no report says sick: %t", sick)
		}
	}
	k.beatSick("m1")
	wantReport(true)
	k.depose()
	k.lead()
	k.open("m1")
	wantReport(false)
}
