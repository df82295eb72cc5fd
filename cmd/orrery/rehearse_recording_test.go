//go:build !wasip1

package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/recording/recordingtest"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// TestARecordingHasEachDueTime, also those that a job no longer keeps, and after a restart of the server each once.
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
	h, begins, err := readRecording(file)
	if err != nil || begins.Sub(result.History.Start).Abs() > time.Minute {
		t.Fatalf("it begins at %s: %v", begins, err)
	}
	var got []string
	for _, p := range h.Past {
		if p.Due.Before(result.History.Start.Add(4 * time.Minute)) {
			text := p.Job + p.Due.UTC().Format(" 04:05 ") + string(p.Reason)
			if late := p.Begun.Sub(p.Due); !p.Begun.IsZero() && (late < 0 || late > 10*time.Second) {
				t.Errorf("%s began %s late", text, late)
			}
			got = append(got, text)
		}
	}
	slices.Sort(got)
	if got := strings.Join(got, ", "); got != "a 01:00 , a 02:00 overlap, a 03:00 , b 00:30 exit, b 01:30 exit, b 02:30 exit, b 03:30 exit" {
		t.Errorf("it has %s", got)
	}
	if _, _, err := readRecording("testdata/commands.txt"); err == nil {
		t.Error("any file will do")
	}
}
