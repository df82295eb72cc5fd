package blackbox

import (
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery"
)

func TestEntriesAreReadAsByTheProduct(t *testing.T) {
	for _, entry := range []string{
		"2026-05-14 Ascension", "2026-12-24..2027-01-02", "12-25", "12-24..01-02", "03-01..03-03 Fair", "SAT,SUN", "mon-fri", "FRI-SUN",
		"MON#2", "FRIL", "TUE,THU#1", "11-THU#4 Thanksgiving", "05-MONL",
	} {
		calendars, listed := orrery.NewCalendars(orrery.Calendar{Name: "days", Dates: []string{entry}}), 0
		for day := time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC); day.Year() < 2028; day = day.AddDate(0, 0, 1) {
			_, want := calendars.On("days", orrery.DateOf(day, time.UTC))
			if lists(entry, day) != want {
				t.Fatalf("%q on %s: want %v", entry, day.Format(time.DateOnly), want)
			}
			if want {
				listed++
			}
		}
		if listed == 0 {
			t.Errorf("%q has no date", entry)
		}
	}
}
