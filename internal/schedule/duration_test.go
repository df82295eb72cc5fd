package schedule

import (
	"testing"
	"time"
)

func TestParseDuration(t *testing.T) {
	for text, want := range map[string]time.Duration{
		"90s":       90 * time.Second,
		"1h30m":     90 * time.Minute,
		"5 min":     5 * time.Minute,
		"1500 ms":   1500 * time.Millisecond,
		"1d":        24 * time.Hour,
		"2 weeks":   14 * 24 * time.Hour,
		"PT5M":      5 * time.Minute,
		"P1DT2H":    26 * time.Hour,
		"1.5 hours": 90 * time.Minute,
		"1H30M":     90 * time.Minute,
		"0":         0,
		"0s":        0,
		" 3 secs ":  3 * time.Second,
		"-5m":       -5 * time.Minute,
	} {
		if got, err := ParseDuration(text); got != want || err != nil {
			t.Errorf("%q is %v, %v; want %v", text, got, err, want)
		}
	}
	for _, text := range []string{"", "5", "soon", "1 month", "P1Y", "5 m 3", "1h-5m", "1e3s", "m", "3M", "1 M"} {
		if got, err := ParseDuration(text); err == nil {
			t.Errorf("%q is %v; want an error", text, got)
		}
	}
}
