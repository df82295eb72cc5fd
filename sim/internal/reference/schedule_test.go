package reference

import (
	"slices"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/internal/schedule"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// The cases are those of the user docs.
func TestDueTimes(t *testing.T) {
	berlin, err := schedule.LoadZone("Europe/Berlin")
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		from, job string
		want      []string // the first due times
	}{
		{"2026-12-31", `cron "0 9 * * MON#2"`, []string{"01-11 09:00 CET"}},
		{"2027-01-01", `cron "0 17 * * 5L"`, []string{"01-29 17:00 CET"}},
		{"2027-05-01", `cron "0 0 15W * *"`, []string{"05-14 00:00 CEST"}},
		{"2027-05-01", `cron "0 8 W#3 * *" days except 2027-05-04`, []string{"05-06 08:00 CEST"}},
		{"2027-05-01", `cron "0 8 LW-1 * *"`, []string{"05-28 08:00 CEST"}},
		{
			"2027-05-01",
			`cron "0 8 6 * *" days except "SAT,SUN", 05-06..05-07 instead next`,
			[]string{"05-10 08:00 CEST"},
		},
		{
			"2027-05-01",
			`cron "0 2 * * *" for-date previous days except "SAT,SUN"`,
			[]string{"05-01 02:00 CEST", "05-04 02:00 CEST"},
		},
		{"2027-03-28", `cron "30 2 * * *"`, []string{"03-28 03:00 CEST", "03-29 02:30 CEST"}},
		{"2027-03-28", `cron "30 2 * * *" gap skip`, []string{"03-29 02:30 CEST"}},
		{"2027-10-31", `cron "30 2 * * *"`, []string{"10-31 02:30 CEST", "11-01 02:30 CET"}},
		{"2027-10-31", `cron "30 2 * * *" repeat last`, []string{"10-31 02:30 CET"}},
		{"2027-10-31", `cron "30 2-2 * * *"`, []string{"10-31 02:30 CEST", "10-31 02:30 CET"}},
	} {
		text, err := scenario.Parse("x", []byte("members 1 server\nlasts 40d\njob a "+c.job))
		if err != nil {
			t.Fatal(err)
		}
		start, _ := time.ParseInLocation(time.DateOnly, c.from, berlin)
		s := New(Cluster{Start: start, End: text.Lasts, LoadZone: func(string) *time.Location { return berlin }})
		job, err := s.Put(text.Jobs[0])
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, due := range s.DueTimes(job, 0, s.End) {
			got = append(got, start.Add(due).Format("01-02 15:04 MST"))
		}
		if len(got) < len(c.want) || !slices.Equal(got[:len(c.want)], c.want) {
			t.Errorf("%s from %s: got %v, want %v first", c.job, c.from, got, c.want)
		}
	}
}
