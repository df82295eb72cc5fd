package archive_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/archive"
	"github.com/orrery-scheduler/orrery/internal/gap"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func atHour(n int) time.Time { return march.Add(time.Duration(n) * time.Hour) }

// dropped returns the gap of one execution that ran for an hour.
func dropped(cause gap.Cause, job string, created int) *orrerypb.ArchiveRow {
	end := atHour(created + 1).UnixNano()
	return &orrerypb.ArchiveRow{Number: 1, AtNs: end, Body: &orrerypb.ArchiveRow_Gap{Gap: &orrerypb.ArchiveGap{
		Cause: string(cause), Job: job, Executions: 1, CreatedNs: atHour(created).UnixNano(), FromNs: end, ToNs: end,
	}}}
}

func TestAPageHasTheGapsThatCanAffectIt(t *testing.T) {
	b := openFolder(t, t.TempDir())
	write(t, b, dropped(gap.Full, "é", 2), dropped(gap.Full, "é", 3),
		ended(2, 1, "b", atHour(1), atHour(1), ""), ended(3, 4, "b", atHour(5), atHour(5), ""))
	both := []api.Gap{{Cause: api.GapOutboxFull, From: atHour(2), To: atHour(4), Job: "é", Executions: 2}}
	for name, c := range map[string]struct {
		query archive.Query
		want  []api.Gap
	}{
		"neighbours are one":       {archive.Query{Limit: 5}, both},
		"created before their end": {archive.Query{Limit: 5, To: atHour(3).Add(1)}, both},
		"an earlier time":          {archive.Query{Limit: 5, To: atHour(2)}, nil},
		"a later time":             {archive.Query{Limit: 5, From: atHour(4).Add(1)}, nil},
		"beyond the page":          {archive.Query{Limit: 1}, nil},
		"between two pages":        {archive.Query{Limit: 1, Before: 4}, both},
		"another kind":             {archive.Query{Limit: 5, Audit: true}, nil},
		"it may be another team's": {
			archive.Query{Limit: 5, ForTeam: true}, []api.Gap{{Cause: api.GapOutboxFull, From: atHour(2), To: atHour(4)}},
		},
	} {
		if got := api.ParseGaps(api.FormatGaps(search(t, b, c.query).Missing())); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

func TestManyGapsFitInAHeader(t *testing.T) {
	s := archive.NewSearch(archive.Query{Limit: 1})
	for n := range 1000 {
		s.Add(dropped(gap.NoHistory, fmt.Sprint("job", n%50), 2*n))
	}
	s.Add(dropped("of_a_later_release", "a", 1))
	want := []string{
		"some history of job a is missing from 2027-03-01T01:00:00Z to 2027-03-01T02:00:00Z (executions: 1): " +
			"of_a_later_release",
		"some history is missing from 2027-03-01T00:00:00Z to 2027-05-23T07:00:00Z (executions: 1000): " +
			"executions of jobs with history: 0 are not kept",
	}
	if got := s.WithoutFiles(nil).Warnings(); !slices.Equal(got, want) {
		t.Errorf("got %q", got)
	}
}

func TestAPageAcrossAStepOfTheTimeHasNoOldestRow(t *testing.T) {
	s := archive.NewSearch(archive.Query{Limit: 2})
	s.Add(ended(1, 1, "a", atHour(5), atHour(5), ""))
	s.Add(ended(3, 3, "a", atHour(2), atHour(2), ""))
	if last := s.Last(); last != nil {
		t.Errorf("got %v", last)
	}
}

func TestAGapThatItsDayHasJoinedCountsOnce(t *testing.T) {
	b := openFolder(t, t.TempDir())
	write(t, b, dropped(gap.NoHistory, "a", 2), dropped(gap.NoHistory, "a", 3), ended(2, 1, "b", atHour(1), atHour(1), ""))
	if got := search(t, b, everything).Gaps; len(got) != 1 || got[0].Executions != 2 {
		t.Errorf("got %v", got)
	}
}
