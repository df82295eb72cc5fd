package orrerytest

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestValidateShowsATerminalTheZoneOfTheJob(t *testing.T) {
	file := filepath.Join(t.TempDir(), "job.yml")
	const job = `{name: a, schedule: "0 30 2 * * * 2100", timezone: Europe/Berlin, command: date}`
	if err := os.WriteFile(file, []byte(job), 0o600); err != nil {
		t.Fatal(err)
	}
	piped, _, _ := run(t, "", "job", "validate", "-f", file)
	shown := onScreen(t, "job", "validate", "-f", file)
	if !strings.Contains(piped, "01:30:00Z") || !strings.Contains(shown, "02:30:00 CET") {
		t.Errorf("a pipe gets:\n%s\na terminal:\n%s", piped, shown)
	}
}
