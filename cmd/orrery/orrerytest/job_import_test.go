package orrerytest

import (
	"os"
	"os/user"
	"path/filepath"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
)

// validate, plan and apply accept the output of import.
func TestImportCrontab(t *testing.T) {
	t.Setenv("TZ", "Europe/Berlin")
	me, err := user.Current()
	if err != nil {
		t.Fatal(err)
	}
	out, stderr, code := run(t, "PATH=/opt/bin:/bin\nMAILTO=\"ops@example.org, ann@example.org\"\n# Nightly, before the backup.\n30 2 * * 1-5 dump --day=$(date +\\%F) > /dev/null 2>&1\n61 * * * * never\n",
		"job", "import", "crontab", "-")
	if code != exit.OK {
		t.Fatalf("exit code %d: %s", code, stderr)
	}
	for _, want := range []string{
		"name: dump", "30 2 * * 1-5", "timezone: Europe/Berlin", "date +%F) > /dev/null 2>&1",
		"Nightly, before the backup.", "cwd: " + me.HomeDir, "su: " + me.Username, "/opt/bin:/bin",
	} {
		if !strings.Contains(out, want) {
			t.Errorf("%q is not in\n%s", want, out)
		}
	}
	for _, want := range []string{
		"assuming Europe/Berlin",
		"output and failures are mailed to ann@example.org, ops@example.org",
		"stdin:5: is skipped: ",
		"each job may run on any member",
	} {
		if !strings.Contains(stderr, want) {
			t.Errorf("%q is not in\n%s", want, stderr)
		}
	}
	if _, stderr, code := run(t, out, "job", "validate", "-f", "-"); code != exit.OK {
		t.Errorf("validate ends with %d: %s", code, stderr)
	}
}

// With --apply, skipped jobs cause a non-zero exit code; comments do not.
func TestImportReportsSkippedJobs(t *testing.T) {
	agent := newFakeAgent(t)
	for crontab, want := range map[string]int{
		"* * * * * date\n61 * * * * never\n":    exit.Failed,
		"* * * * * date\nnonsense\n":            exit.Failed,
		"* * * * * date\n# 5 * * * * not now\n": exit.OK,
	} {
		_, stderr, code := run(t, crontab, "job", "import", "crontab", "-", "--apply", "--addr", agent.server.URL)
		if code != want || strings.Contains(stderr, "orrery: 1 skipped") != (want == exit.Failed) {
			t.Errorf("%q: exit code %d, want %d: %s", crontab, code, want, stderr)
		}
	}
}

// Problems are sorted by line, whichever stage found them.
func TestImportSortsProblemsByLine(t *testing.T) {
	_, stderr, _ := run(t, "61 * * * * never\nnonsense\n62 * * * * never\n", "job", "import", "crontab", "-")
	first := strings.Index(stderr, "stdin:1: ")
	second := strings.Index(stderr, "stdin:2: ")
	third := strings.Index(stderr, "stdin:3: ")
	if first < 0 || second < first || third < second {
		t.Errorf("it prints\n%s", stderr)
	}
}

// A folder is read as cron reads it: with users, and without backups.
func TestImportSystemCrontabs(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "cron.d")
	if err := os.Mkdir(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{
		"php":          "09,39 * * * * root [ -x /usr/lib/php/sessionclean ] && /usr/lib/php/sessionclean\n",
		"web":          "@daily www-data a\n@daily root b\n",
		"php.dpkg-old": "* * * * * root old\n",
		"latin":        "# gr\xf6\xdfe\n@daily root latin\n",
		".placeholder": "",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	out, stderr, code := run(
		t, "", "job", "import", "crontab", dir, "--tag", "role=web", "--timezone", "UTC", "-o", "json",
	)
	for _, want := range []string{`"name": "php-sessionclean"`, `"su": "root"`, `"role": "web"`} {
		if code != exit.OK || !strings.Contains(out, want) {
			t.Errorf("exit code %d, %q is not in\n%s", code, want, out)
		}
	}
	for _, want := range []string{
		"php.dpkg-old: skipped",
		"save the text as UTF-8: file skipped",
		"instead of `test … && …` in php-sessionclean",
		"jobs still run as root, www-data: ",
	} {
		if !strings.Contains(stderr, want) || strings.Contains(out, "old") {
			t.Errorf("want %q in\n%s", want, stderr)
		}
	}
}
