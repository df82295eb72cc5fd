package rehearsecmd

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
	"github.com/orrery-scheduler/orrery/cmd/internal/recording/recordingtest"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/rehearse"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

var noon = time.Date(2027, 1, 31, 12, 0, 0, 0, time.UTC)

// Runs that differ from the forecast are listed, and fail the command if --agree demands more.
func TestForecastMismatchesAreListed(t *testing.T) {
	score := &rehearse.Score{
		Runs:   4,
		Agree:  3,
		Late:   time.Minute,
		Differ: []rehearse.Difference{{Job: "ran after all", Due: noon, Started: noon}},
	}
	var shown strings.Builder
	err := writeChecked(&shown, score)
	if err != nil ||
		!strings.Contains(shown.String(), "ran after all  2027-01-31 12:00:00Z  -          2027-01-31 12:00:00Z\n") {
		t.Errorf("%v\n%s", err, &shown)
	}
	for percent, fails := range map[float64]bool{0: false, 75: false, 75.1: true} {
		if err := checkAgreement(score, percent); (err != nil) != fails {
			t.Errorf("at least %g %%: %v", percent, err)
		}
	}
}

// A recording has every due time exactly once, even those that left the history, and across a server restart.
func TestARecordingHasEachDueTime(t *testing.T) {
	const text = "members 1 server\nlasts 4m\njob a cron \"0 * * * * *\" takes 90s overlap skip history 1\njob b cron \"30 * * * * *\" fails always history 1\njob c manually\nat 65s run c\nat 100s crash m1 for 2s\n"
	s, err := scenario.Parse("day", []byte(text))
	if err != nil {
		t.Fatal(err)
	}
	saved, result := recordingtest.Record(t, s, "test")
	file := filepath.Join(t.TempDir(), "day.recording")
	if err := os.WriteFile(file, saved, 0o600); err != nil {
		t.Fatal(err)
	}
	h, start, err := readRecording(file)
	if err != nil || start.Sub(result.History.Start).Abs() > time.Minute {
		t.Fatalf("it begins at %s: %v", start, err)
	}
	var got []string
	for _, p := range h.Past {
		if p.Due.Before(result.History.Start.Add(4 * time.Minute)) {
			text := p.Job + p.Due.UTC().Format(" 04:05 ") + string(p.Reason)
			if late := p.Started.Sub(p.Due); !p.Started.IsZero() && (late < 0 || late > 10*time.Second) {
				t.Errorf("%s started %s late", text, late)
			}
			got = append(got, text)
		}
	}
	slices.Sort(got)
	if got := strings.Join(got, ", "); got != "a 01:00 , a 02:00 overlap, a 03:00 , b 00:30 exit, b 01:30 exit, b 02:30 exit, b 03:30 exit" {
		t.Errorf("it has %s", got)
	}
	if _, _, err := readRecording("rehearse_test.go"); err == nil {
		t.Error("any file will do")
	}
}
