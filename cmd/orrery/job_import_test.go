//go:build !wasip1

package main

import (
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strings"
	"testing"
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
	if code != exitOK {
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
		"cron mailed the output to ann@example.org, ops@example.org: set mail-host",
		"stdin:5: is skipped: ",
		"each job may run on any member",
	} {
		if !strings.Contains(stderr, want) {
			t.Errorf("%q is not in\n%s", want, stderr)
		}
	}
	if _, stderr, code := run(t, out, "job", "validate", "-f", "-"); code != exitOK {
		t.Errorf("validate ends with %d: %s", code, stderr)
	}
}

// With --apply, skipped jobs cause a non-zero exit code; comments do not.
func TestImportReportsSkippedJobs(t *testing.T) {
	agent := newFakeAgent(t)
	for crontab, want := range map[string]int{
		"* * * * * date\n61 * * * * never\n":    exitFailed,
		"* * * * * date\nnonsense\n":            exitFailed,
		"* * * * * date\n# 5 * * * * not now\n": exitOK,
	} {
		_, stderr, code := run(t, crontab, "job", "import", "crontab", "-", "--apply", "--addr", agent.server.URL)
		if code != want || strings.Contains(stderr, "orrery: 1 skipped") != (want == exitFailed) ||
			strings.Contains(stderr, "mailed") {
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
		if code != exitOK || !strings.Contains(out, want) {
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

// A guessed user column gets a note. The output of crontab -l has no such column.
func TestHasUsers(t *testing.T) {
	for _, c := range []struct {
		file, text string
		want       bool
		note       string
	}{
		{"-", "17 * * * * root cd / && run-parts /etc/cron.hourly", true, ""},
		{"-", "17 * * * * cd / && run-parts /etc/cron.hourly", false, ""},
		{"copy", "@daily root test -x a\n@daily nobody-here sh b", true, ""},
		{"-", "@daily nobody /srv/data", false, "--user-column yes"},
		{"copy", "@daily nobody /srv/data", true, "--user-column no"},
		{"copy", "@daily nobody-here /opt/x", false, "--user-column yes"},
		{"/etc/cron.d/x", "@daily deploy x", true, ""},
	} {
		var found imported
		got := found.hasUsers(c.file, c.text)
		notes := strings.Join(found.notes, "\n")
		if got != c.want || !strings.Contains(notes, c.note) || (c.note == "" && notes != "") {
			t.Errorf("%s, %q: %t with the note %q; want %t, %q", c.file, c.text, got, notes, c.want, c.note)
		}
	}
}

// cron keeps one crontab for each user.
func TestOwnerOf(t *testing.T) {
	for file, want := range map[string]string{
		"/var/spool/cron/crontabs/alice": "alice",
		"/var/spool/cron/bob":            "bob",
		"/var/cron/tabs/carol":           "carol",
		"/var/spool/cron/crontabs/root":  "root",
	} {
		if got := ownerOf(file); got != want {
			t.Errorf("%s: %q, want %q", file, got, want)
		}
	}
}

func TestJoinFirst(t *testing.T) {
	if got := joinFirst(slices.Repeat([]string{"a"}, 12)); got != "a, a, a, a, a, a, a, a, a, a and 2 more" {
		t.Error(got)
	}
}
