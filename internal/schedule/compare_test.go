package schedule

import (
	"testing"
	"time"
)

func TestOnlyDueSince(t *testing.T) {
	at := func(day, hour int) time.Time { return time.Date(2024, time.March, day, hour, 0, 0, 0, time.UTC) }
	head, now := at(2, 8), at(4, 12)
	for name, c := range map[string]struct {
		text string
		day  int
		want time.Time
	}{
		"the head":                     {"0 8 * * *", 2, at(2, 8)},
		"between two held dates":       {"0 8 * * *", 3, at(3, 8)},
		"the latest":                   {"0 8 * * *", 4, at(4, 8)},
		"decided already":              {"0 8 * * *", 1, time.Time{}},
		"still ahead":                  {"0 8 * * *", 5, time.Time{}},
		"the date has a later time":    {"0 8,20 * * *", 4, time.Time{}},
		"the date has an earlier time": {"0 8,20 * * *", 3, time.Time{}},
	} {
		s, err := Parse(Spec{Text: c.text, Zone: "UTC"})
		if err != nil {
			t.Fatal(err)
		}
		if got := OnlyDueSince(s, NewDate(2024, time.March, c.day), head, now); !got.Equal(c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
