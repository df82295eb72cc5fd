package status

import (
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

func TestOnlyReadersOfTheClusterLearnWhereTheArchiveFails(t *testing.T) {
	now := time.Date(2027, 3, 10, 0, 0, 0, 0, time.UTC)
	state := &orrerypb.ArchiveState{
		Location:  &orrerypb.ArchiveLocation{Url: "s3://zebra"},
		Error:     "zebra is full",
		FailingNs: now.Add(-20 * time.Minute).UnixNano(),
		Rows:      7,
		Bytes:     store.ArchiveOutboxBytes / 2,
		DroppedNs: now.UnixNano(),
		Dropped: &orrerypb.ArchiveGap{
			Executions: 4711,
			FromNs:     now.AddDate(0, 0, -7).UnixNano(),
			ToNs:       now.AddDate(0, 0, -6).UnixNano(),
		},
	}
	report := func(seesAll bool, at time.Time) string {
		var s api.Status
		reportOutbox(&s, state, seesAll, at)
		word(&s)
		return strings.Join(s.Problems, "\n") + "|" + strings.Join(s.Warnings, "\n")
	}
	for _, want := range []string{
		"s3://zebra cannot be written (failing for 20m): zebra is full",
		"50 %",
		"|the archive lacks 4711 executions",
		"from 2027-03-03T",
	} {
		if got := report(true, now); !strings.Contains(got, want) {
			t.Errorf("%q lacks %q", got, want)
		}
	}
	got := report(false, now)
	if !strings.Contains(got, "cannot be written") || strings.Contains(got, "zebra") || strings.Contains(got, "4711") {
		t.Errorf("a team is told %q", got)
	}
	state.Error = ""
	if got := report(true, now.Add(gapReportedFor)); got != "|" {
		t.Errorf("long after it has recovered: %q", got)
	}
}
