package crontab

import (
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestParse(t *testing.T) {
	text := strings.Join([]string{
		`# /etc/crontab: what the system does`,
		``,
		`SHELL = /bin/bash`,
		`PATH="/usr/local/bin:/usr/bin:/bin"`,
		`MAILTO=ops@example.org`,
		``,
		`# Dump the databases.`,
		`# Ask db-team before you move it.`,
		`30 2 * * 1-5	/usr/local/bin/dump --to=/backup/$(date +\%F)`,
		`MAILTO=""`,
		`@daily mail -s "done: 100\%" team%Dear all,%%it ran.`,
		`#15 4 * * * /usr/local/bin/old`,
		`* * * * *`,
		`-*/5 * * * * quiet`,
		`@reboot /usr/bin/agent start`,
	}, "\n")
	entries, problems := Parse(text, false)
	shell, search := Variable{"SHELL", "/bin/bash"}, Variable{"PATH", "/usr/local/bin:/usr/bin:/bin"}
	want := []Entry{
		{
			Line:     9,
			Schedule: "30 2 * * 1-5",
			Command:  "/usr/local/bin/dump --to=/backup/$(date +%F)",
			Comment:  "Dump the databases. Ask db-team before you move it.",
			Env:      []Variable{shell, search, {"MAILTO", "ops@example.org"}},
		},
		{
			Line:     11,
			Schedule: "@daily",
			Command:  `mail -s "done: 100%" team`,
			Input:    "Dear all,\n\nit ran.\n",
			Env:      []Variable{shell, search, {"MAILTO", ""}},
		},
		{Line: 14, Schedule: "*/5 * * * *", Command: "quiet", Env: []Variable{shell, search, {"MAILTO", ""}}},
		{
			Line:     15,
			Schedule: "@reboot",
			Command:  "/usr/bin/agent start",
			Env:      []Variable{shell, search, {"MAILTO", ""}},
		},
	}
	if diff := cmp.Diff(want, entries); diff != "" {
		t.Errorf("entries (-want +got):\n%s", diff)
	}
	wantProblems := []Problem{
		{12, "is commented out and skipped: 15 4 * * * /usr/local/bin/old", false},
		{13, `"* * * * *": expected five fields or a word such as @daily, then a command`, true},
	}
	if diff := cmp.Diff(wantProblems, problems); diff != "" {
		t.Errorf("problems (-want +got):\n%s", diff)
	}
}

func TestParseSystemCrontab(t *testing.T) {
	entries, problems := Parse(
		"17 *\t* * *\troot    cd / && run-parts --report /etc/cron.hourly\n@weekly www-data\n0 3 * * root x\n", true,
	)
	want := []Entry{
		{Line: 1, Schedule: "17 * * * *", User: "root", Command: "cd / && run-parts --report /etc/cron.hourly"},
	}
	if !cmp.Equal(entries, want) {
		t.Errorf("%v", cmp.Diff(want, entries))
	}
	const expected = ": expected five fields or a word such as @daily, then a user and a command"
	diff := cmp.Diff([]Problem{
		{2, `"@weekly www-data"` + expected, true},
		{3, `"0 3 * * root x"` + expected, true},
	}, problems)
	if diff != "" {
		t.Errorf("problems (-want +got):\n%s", diff)
	}
}

// The boilerplate of a new crontab is not a job's description.
func TestBoilerplateIsIgnored(t *testing.T) {
	for _, text := range []string{
		"# For more information see the manual pages of crontab(5) and cron(8)\n# \n# m h  dom mon dow   command\n0 3 * * * backup\n",
		"# Example of job definition:\n# .---------------- minute (0 - 59)\n# |  .------------- hour (0 - 23)\n" +
			"# |  |  |  |  |\n# *  *  *  *  * user-name command to be executed\n0 3 * * * backup\n",
		"# The backups.\n#\n0 3 * * * backup\n",
	} {
		entries, problems := Parse(text, false)
		if len(entries) != 1 || entries[0].Comment != "" || len(problems) != 0 {
			t.Errorf("%+v, %v", entries, problems)
		}
	}
}

// OpenBSD has flags before the command, and a comment may start like a job.
func TestFlagsAndComments(t *testing.T) {
	entries, problems := Parse(
		"# See a.b for c d e.\n# At 12:30 it is d e f.\n# ----\n@daily -n -q -s run -n\n0 0 * * * tail\\\n", false,
	)
	want := []Entry{
		{Line: 4, Schedule: "@daily", Command: "run -n", Comment: "See a.b for c d e. At 12:30 it is d e f."},
		{Line: 5, Schedule: "0 0 * * *", Command: `tail\`},
	}
	if diff := cmp.Diff(want, entries); diff != "" || len(problems) > 0 {
		t.Errorf("%v (-want +got):\n%s", problems, diff)
	}
}

// A variable is not a job, but a command may contain an assignment.
func TestVariable(t *testing.T) {
	for line, want := range map[string]Variable{
		`A=b`:              {"A", "b"},
		`A = 'b c' `:       {"A", "b c"},
		`"A"="it's"`:       {"A", "it's"},
		`"A B"=c`:          {"A B", "c"},
		`A="`:              {"A", `"`},
		`A="b'`:            {"A", `"b'`},
		`CRON_TZ=Asia/Oz`:  {"CRON_TZ", "Asia/Oz"},
		`EMPTY=`:           {"EMPTY", ""},
		`URL=http://a?b=c`: {"URL", "http://a?b=c"},
	} {
		if got, ok := variable(line); !ok || got != want {
			t.Errorf("%s: %v, %t; want %v", line, got, ok, want)
		}
	}
	for _, line := range []string{
		`* * * * * A=b run`, `@daily x=1 y`, `0 5 * * 1 a=b`, `=b`, `two words=b`, `*=b`, `@daily=b`, `0=b`, `9=b`, `A`,
	} {
		if v, ok := variable(line); ok {
			t.Errorf("%s: taken for %v", line, v)
		}
	}
}

func TestNameOf(t *testing.T) {
	for command, want := range map[string]string{
		`/usr/local/bin/backup.sh --full`:                                             "backup",
		`cd /var/www/app && php artisan schedule:run >> /dev/null 2>&1`:               "artisan-schedule-run",
		`/usr/bin/flock -n /tmp/x.lock /opt/sync/run.py --all`:                        "run",
		`flock -n /tmp/x.lock -c "rsync -a /a /b"`:                                    "rsync",
		`test -x /usr/sbin/anacron || ( cd / && run-parts --report /etc/cron.daily )`: "run-parts",
		`[ -x /usr/lib/php/sessionclean ] && /usr/lib/php/sessionclean`:               "sessionclean",
		`bash < /opt/nightly.sh`:                                                      "bash",
		`certbot -q renew`:                                                            "certbot",
		`certbot renew --quiet`:                                                       "certbot-renew",
		`docker exec app ./manage.py clearsessions`:                                   "docker-exec",
		`sudo -u postgres pg_dump app | gzip > /backup/app.gz`:                        "pg_dump-app",
		`BACKUP=1 nice -n 19 /root/nightly`:                                           "nightly",
		`curl -fsS -m 10 https://hc.example.org/ping/1`:                               "call-hc.example.org",
		`curl https://www.shop.example/cron.php`:                                      "call-www.shop.example",
		`/opt/export.json.sh`:                                                         "export.json",
		`python3 -m reports.weekly`:                                                   "reports.weekly",
		`bash -lc 'cd /srv && ./clean-up.sh'`:                                         "clean-up",
		`/usr/bin/env bash /opt/a.sh 2>&1 | logger -t a`:                              "a",
		`echo "unfinished`:                                                            "echo",
		`"$HOME/bin/x y"`:                                                             "x-y",
		`>/tmp/out`:                                                                   "job",
		`curl http://hc.example.org/ping/1`:                                           "call-hc.example.org",
		`mysql < /srv/in.sql`:                                                         "mysql",
		`export A=\"x; nightly`:                                                       "nightly",
		`date >| /tmp/x; weekly`:                                                      "weekly",
		`cd /srv & weekly`:                                                            "weekly",
		`cd /srv &>/dev/null; weekly`:                                                 "weekly",
		`flock /tmp/x.lock run now`:                                                   "run-now",
		`timeout 5 -c`:                                                                "c",
		`sudo -u`:                                                                     "job",
		`/opt/Z9_a.b~c~~`:                                                             "Z9_a.b-c",
		`"..."`:                                                                       "job",
		"/opt/" + strings.Repeat("x", maxNameLength):                                  strings.Repeat("x", maxNameLength),
		"/opt/" + strings.Repeat("x", maxNameLength-1) +
			"-y": strings.Repeat("x", maxNameLength-1),
		``: "job",
	} {
		if got := nameOf(command); got != want {
			t.Errorf("%s: %q, want %q", command, got, want)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add("* * * * * root a%b\\%c\n", true)
	f.Add("'=\n@", false)
	f.Fuzz(func(t *testing.T, text string, system bool) {
		entries, _ := Parse(text, system)
		for _, e := range entries {
			if e.Command == "" && e.Input == "" {
				t.Errorf("line %d runs nothing", e.Line)
			}
			if name := nameOf(e.Command); name == "" || len(name) > maxNameLength {
				t.Errorf("line %d is called %q", e.Line, name)
			}
		}
	})
}

func TestUserColumn(t *testing.T) {
	among := func(words string) func(string) bool {
		return func(word string) bool { return slices.Contains(strings.Fields(words), word) }
	}
	isUser, isProgram := among("root backup man www-data"), among("sh test cd git man php")
	for text, want := range map[string]Column{
		"@daily root test -x a || b\n@daily stranger sh b":         ColumnPresent,
		"@daily git /opt/gc\n@daily root test -x a || b":           ColumnPresent, // a user named like a program
		"@daily Ann.Lee@example.com /opt/x\n@daily root test -x a": ColumnPresent,
		"@daily /opt/forgot-the-user\n@daily root test -x a || b":  ColumnPresent,
		"# m h dom mon dow user\tcommand\n@daily stranger x":       ColumnPresent,
		"# m h dom mon dow user\tcommand\n@daily /opt/x --all":     ColumnAbsent, // the comment was pasted
		"@daily www-data php cron.php":                             ColumnLikely,
		"@daily backup /srv/data":                                  ColumnLikely,
		"@daily backup /srv/data\n@daily /opt/x":                   ColumnAbsent,
		"@daily backup --full":                                     ColumnAbsent,
		"@daily backup > /dev/null":                                ColumnAbsent,
		"@daily backup":                                            ColumnAbsent,
		"@daily root -b -q plot.C":                                 ColumnAbsent,
		"@daily cd / && run-parts /etc/cron.hourly":                ColumnAbsent,
		"@daily stranger /opt/x":                                   ColumnUnclear,
	} {
		if got := UserColumn(text, isUser, isProgram); got != want {
			t.Errorf("%q: %d, want %d", text, got, want)
		}
	}
}

// A line whose fields are shifted would run something else, so it is not converted.
func TestShiftedLinesAreLost(t *testing.T) {
	for line, system := range map[string]bool{
		"0 0 3 * * * backup":           false,
		"0 0 3 * * 1-5 backup":         false,
		"0 0 3 * * ? root backup":      true,
		"0 0 3 * * 1 root backup":      true,
		"0 3 * * * /opt/backup --full": true,
	} {
		if entries, problems := Parse(line, system); entries != nil || len(problems) != 1 || !problems[0].Lost {
			t.Errorf("%s: %+v, %+v", line, entries, problems)
		}
	}
	if entries, problems := Parse("0 3 * * * 7z a x.7z /srv", false); len(entries) != 1 || problems != nil {
		t.Errorf("%+v, %+v", entries, problems)
	}
}

func TestAnEscapedBackslashEscapesNoPercentSign(t *testing.T) {
	if command, input := split(`echo a\\%b`); command != `echo a\\` || input != "b\n" {
		t.Errorf("%q, %q", command, input)
	}
}
