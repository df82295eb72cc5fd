package orrerytest

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/live"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

const examplePing = "https://orrery.example.com/ping/KEY"

func TestWatchWritesCrontabsThatKeepTheirNames(t *testing.T) {
	current, err := user.Current()
	if err != nil {
		t.Fatal(err)
	}
	dir, me := t.TempDir(), current.Username
	for name, text := range map[string]string{
		"cron.d/shop":    "0 3 * * * root backup\n",
		"crontabs/" + me: "@daily backup",
		"other/shop":     "@daily x\n",
		"shop":           "@daily y\n",
	} {
		_ = os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o700)
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	t.Chdir(dir)
	for _, tt := range []struct {
		args string
		code int
		want string
	}{
		{
			"cron.d crontabs --prefix db1- --watch new --ping " + examplePing,
			exit.OK,
			`(?s)name: db1-shop-backup.*executor: elsewhere.*name: db1-backup.*` +
				me + `: the last line did not end with a newline`,
		},
		{"new/cron.d new/crontabs --job db1-backup", exit.OK, `^name: db1-backup\n(?:[^-].*\n)*su: ` + me + `\n`},
		{"new/cron.d --job backup", exit.NotFound, "expected one of db1-shop-backup"},
		{"shop --watch . --ping " + examplePing, exit.Usage, "would overwrite shop"},
		{"shop other/shop --watch new --ping " + examplePing, exit.Usage, "would both be written to new/shop"},
		{"shop --watch new --ping https://orrery.example.com/ping/", exit.Usage, "/ping/KEY"},
		{"shop --watch new", exit.Usage, "needs --ping"},
		{"shop --ping " + examplePing, exit.Usage, "needs --watch"},
	} {
		stdout, stderr, code := run(t, "", strings.Fields("job import crontab "+tt.args)...)
		if code != tt.code || !regexp.MustCompile(tt.want).MatchString(stdout+stderr) ||
			strings.Contains(stdout, "ORRERY") {
			t.Errorf("%s: exit code %d, want %d and %s:\n%s%s", tt.args, code, tt.code, tt.want, stdout, stderr)
		}
	}
	if info, err := os.Stat("new/crontabs/" + me); err != nil || info.Mode() != 0o600 {
		t.Errorf("the copy of a private crontab: %v, %v", info, err)
	}
}

// cronWithOwnFiles runs cron on the crontabs in $1/cron.d alone. Its mail goes to $1/mail-ADDRESS.
const cronWithOwnFiles = `
mount -t tmpfs tmpfs /run
mount -t tmpfs tmpfs /var/spool/cron
: >/run/crontab
mount --bind /run/crontab /etc/crontab
mount --bind "$1/cron.d" /etc/cron.d
[ ! -e /dev/log ] || mount --bind /dev/null /dev/log
cp /usr/sbin/cron /run/cron
mount -t tmpfs tmpfs /usr/sbin
printf '#!/bin/sh\nfor to; do :; done\nsed "1,/^$/d" >/run/$$ && mv /run/$$ "%s/mail-$to"\n' "$1" >/usr/sbin/sendmail
chmod +x /usr/sbin/sendmail
exec /run/cron -f`

// Cron runs a crontab and its watched copy side by side, and must mail the same output for both.
func TestCronReportsItsRuns_long(t *testing.T) {
	longtest.Only(t)
	if _, err := os.Stat("/usr/sbin/cron"); err != nil {
		longtest.Missing(t, "cron", err)
	}
	if err := exec.Command("unshare", "--mount", "--pid", "--fork", "true").Run(); err != nil {
		longtest.Missing(t, "namespaces", err)
	}
	g := newGuarded(t, "ping")
	crontab := func(copy string) string {
		return strings.ReplaceAll(`MAILTO=COPY-percent
* * * * * root cat; printf '\%s\n' "100\%" $SHELL; env | grep -c ORRERY; true%first%second
SHELL=/bin/bash
MAILTO=COPY-failure
* * * * * root ulimit -n; echo ${BASH_VERSION:+bash} $SHELL; echo disk full >&2; sh -c 'exit 3'
`, "COPY", copy)
	}
	if err := os.Mkdir(filepath.Join(g.dir, "cron.d"), 0o755); err != nil {
		t.Fatal(err)
	}
	g.write("cron.d/plain", crontab("plain"))
	g.write(
		"watched", "ORRERY_JOB=dump\n"+strings.Replace(crontab("watched"), "SHELL=", "ORRERY_JOB=upload\nSHELL=", 1),
	)
	watch := exec.Command(
		g.program, "job", "import", "crontab", "watched", "--watch", "cron.d",
		"--ping", g.url+"/ping/ping", "--apply", "--addr", g.addr,
	)
	watch.Dir = g.dir
	if out, err := watch.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	g.apply(`{name: report, parent_job: dump, command: "echo after the dump"}`)

	cron := exec.CommandContext(
		t.Context(), "unshare", "--mount", "--pid", "--fork", "--kill-child",
		"sh", "-ec", cronWithOwnFiles, "sh", g.dir,
	)
	cron.Stderr = t.Output()
	if err := cron.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cron.Wait() })
	ctx, cancel := context.WithTimeout(t.Context(), 150*time.Second) // cron starts with the next minute
	defer cancel()
	for name, want := range map[string]string{
		"percent": `^first\nsecond\n?100%\n/bin/sh\n0\n$`,
		"failure": `^\d+\nbash /bin/bash\ndisk full\n$`,
	} {
		if err := live.Poll(ctx, 100*time.Millisecond, func() error {
			plain, _ := os.ReadFile(filepath.Join(g.dir, "mail-plain-"+name))
			watched, _ := os.ReadFile(filepath.Join(g.dir, "mail-watched-"+name))
			if !regexp.MustCompile(want).Match(plain) || string(watched) != string(plain) {
				return fmt.Errorf("cron mailed %q, and %q when watched", plain, watched)
			}
			return nil
		}); err != nil {
			t.Fatal(err)
		}
	}
	g.until("execution list dump", `succeeded.*schedule`)
	g.until("logs --failed upload", "disk full")
	g.until("logs report", "after the dump")

	g.do("job import crontab --job upload --apply "+filepath.Join(g.dir, "cron.d", "watched"), `update +upload`)
	g.do("job get upload", "shell: /bin/bash")
	g.do("logs --failed upload", "disk full")
	g.ping("ping/upload", "")
	g.poll(func() error { _, err := g.try("", "status", exit.Failed, "upload may be running twice"); return err })
}

func (g guarded) ping(path, output string) {
	response, err := http.Post(g.url+"/ping/"+path, "text/plain", strings.NewReader(output))
	if err != nil {
		g.Fatal(err)
	}
	response.Body.Close()
}

func TestImportedChecksAcceptTheirPings_long(t *testing.T) {
	g := newGuarded(t, "ping")
	g.pipe("", "job import healthchecks testdata/checks.json --apply", exit.Failed, "1 skipped")
	for path, job := range map[string]string{"5b1e7c52-9d1a-4a53-8f0e-2c7a41d0e6b9": "db-dump", "ping/sync": "sync"} {
		g.ping(path+"/fail", "disk full")
		g.until("logs --failed "+job, "disk full")
	}
}

func TestElsewhereExamplesAreValid(t *testing.T) { validExamples(t, "start/elsewhere.md") }
