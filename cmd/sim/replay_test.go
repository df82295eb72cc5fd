package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/usage"
	"github.com/orrery-scheduler/orrery/cmd/internal/recording/recordingtest"
	"github.com/orrery-scheduler/orrery/internal/heavytest"
)

// recorded runs a scenario and returns the file with its members' recordings.
func recorded(t *testing.T, text string) string {
	t.Helper()
	s := parse(t, "recorded", []byte(text))
	saved, _ := recordingtest.Record(t, s, usage.Release(version))
	file := filepath.Join(t.TempDir(), "incident.recording")
	if err := os.WriteFile(file, saved, 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

const incident = "members 3 servers, 1 agent\nlasts 1m\njob backup every 5s takes 1s\nat 30s crash leader for 10s\n"

// A failure in a recording is reported, appears in the HTML report, and recurs in the generated scenario.
func TestIncidentIsCheckedReportedAndReproduced(t *testing.T) {
	for text, code := range map[string]int{incident: 0, incident + "knob forget-due\n": 1} {
		file := recorded(t, text)
		written := strings.TrimSuffix(file, ".recording")
		got := call(t, "", "replay", file, "--scenario", written)
		if got.code != code || !strings.Contains(got.out, "with the same decisions") ||
			strings.Contains(got.out, "BROKEN") != (code == 1) {
			t.Errorf("sim replay: exit code %d, want %d\n%s%s", got.code, code, got.out, got.err)
		}
		if got := call(t, "", "run", written); got.code != code {
			t.Errorf("sim run of the scenario: exit code %d, want %d\n%s%s", got.code, code, got.out, got.err)
		}
		page := string(reportOf(t, file))
		if !strings.Contains(page, "incident.recording") ||
			strings.Contains(page, "BROKEN every-due-decided-once") != (code == 1) {
			t.Errorf("the page does not say what was broken:\n%.2000s", page)
		}
	}
}

func TestRecordingErrors(t *testing.T) {
	file := recorded(t, incident)
	for want, args := range map[string][]string{
		"do not apply to a recording":  {"report", file, "--seed", "7"},
		"the recording has only m1":    {"replay", file, "--member", "m9"},
		"[knob scenario] were all set": {"replay", file, "--knob", "forget-due", "--scenario", "x"},
		"write the scenario":           {"replay", file, "--scenario", filepath.Join(file, "x")},
		"name a scenario":              {"report"},
		"no such scenario":             {"report", file + "x"},
		"name one scenario, not 2":     {"report", "scenarios/retry", "scenarios/chain"},
	} {
		if got := call(t, "", args...); got.code != 2 || !strings.Contains(got.err, want) {
			t.Errorf("sim %v: exit code %d, want 2 and %q in\n%s", args, got.code, want, got.err)
		}
	}
}

// Old recordings can be traced, and replay names the release that can replay them.
func TestRecordingsOfOlderReleases(t *testing.T) {
	const file = "../internal/recording/testdata/48d6b2b.recording"
	got := call(t, "", "trace", file, "--job", "report", "--kind", "emit")
	if got.code != 0 || strings.Count(got.out, "AttemptEnded") != 9 ||
		!strings.Contains(got.out, "ExitCode=3") || strings.Count(got.err, "recorded by release 48d6b2b") != 1 {
		t.Errorf("sim trace: exit code %d\n%s%s", got.code, got.out, got.err)
	}
	if page := string(reportOf(t, file)); !strings.Contains(page, "only the rules of this release") {
		t.Errorf("the page:\n%.2000s", page)
	}
	if got := call(t, "", "replay", file); got.code != 2 ||
		!strings.Contains(got.err, "replay it with the sim of that release") {
		t.Errorf("sim replay: exit code %d\n%s%s", got.code, got.out, got.err)
	}
}

// The second preview left out the entries that a server had proposed, so that of its single server shows no jobs.
func TestTheSavedRecordingOfEachReleaseIsReportedAndTraced_heavy(t *testing.T) {
	heavytest.Only(t)
	for _, release := range []string{"1.0.0", "1.1.0", "1.2.0", "1.3.0"} {
		dir := t.TempDir()
		packed := "../internal/convert/testdata/releases/" + release + ".tar.gz"
		if err := exec.Command("tar", "-xzf", packed, "--no-same-owner", "-C", dir, "./saved.recording").Run(); err != nil {
			t.Fatal(err)
		}
		file := filepath.Join(dir, "saved.recording")
		if got := call(t, "", "trace", file, "--job", "broken"); got.code != 0 || !strings.Contains(got.out, "execution_closed") {
			t.Errorf("%s: sim trace: exit code %d\n%s%s", release, got.code, got.out, got.err)
		}
		if page := string(reportOf(t, file)); !strings.Contains(page, "flaky") {
			t.Errorf("%s: the page:\n%.2000s", release, page)
		}
	}
}
