package orrerytest

import (
	"bytes"
	"context"
	"encoding/xml"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
	"github.com/orrery-scheduler/orrery/store/storetest"
)

// A change is worse if it makes a job miss its finish_by, but not if a pause skips runs as planned.
func TestRehearseWithCalendarsAndPauses(t *testing.T) {
	const jobs = "testdata/situations/early-warning.yml"
	for name, c := range map[string]struct {
		with, want string
		code       int
	}{
		"a pause that delays": {
			"{pause: p, schedule: '0 1 * * *', timezone: Asia/Shanghai, for: 5h}", "OVERDUE", exit.Failed,
		},
		"a pause in good time": {
			"{pause: p, schedule: '0 1 * * *', timezone: Asia/Shanghai, for: 2h}",
			"after:  All 3 runs start within 1m.",
			exit.OK,
		},
		"a calendar": {
			"[{calendar: c, dates: [03-09]}, {name: new, schedule: '@hourly', days: {except: c}, command: x}]",
			"after:  All 3 runs",
			exit.OK,
		},
	} {
		stdout, stderr, code := run(
			t, c.with, "rehearse", "--file", jobs, "--with", "-", "--takes", "1h",
			"--day", "2027-03-09", "--timezone", "Asia/Shanghai",
		)
		if code != c.code || !strings.Contains(stdout, c.want) {
			t.Errorf("%s: exit code %d:\n%s%s", name, code, stdout, stderr)
		}
	}
}

// The example in docs/jobs/rehearsal.md must match the command's output.
func TestDocumentedRehearsal_golden(t *testing.T) {
	t.Chdir("../..")
	const page = "docs/jobs/rehearsal.md"
	text, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	parts := strings.Split(string(text), "```console\n$ orrery ")
	for i, part := range parts[1:] {
		shown, rest, _ := strings.Cut(part, "```")
		command, _, _ := strings.Cut(shown, "\n")
		stdout, stderr, code := run(t, "", strings.Fields(command)...)
		if code != 0 {
			t.Fatalf("orrery %s: exit code %d: %s", command, code, stderr)
		}
		parts[i+1] = command + "\n" + stdout + "```" + rest
	}
	got := strings.Join(parts, "```console\n$ orrery ")
	if *update {
		if err := os.WriteFile(page, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	if got != string(text) || len(parts) < 2 {
		t.Errorf("%s does not show what is printed; run with -update and look at the difference", page)
	}
}

func TestRehearseErrors(t *testing.T) {
	t.Setenv("ORRERY_ADDR", "http://127.0.0.1:1")
	const crontab, members = "testdata/rehearsal/shop.crontab", "testdata/rehearsal/members.yml"
	for want, args := range map[string]string{
		"--snapshot, --file and --crontab cannot be combined":           "--crontab a --snapshot b",
		"--snapshot needs --members":                                    "--snapshot b",
		`--day "monday": expected yesterday, today, tomorrow or a date`: "--crontab " + crontab + " --day monday",
		`--from "2": expected a time of day such as 22:00`:              "--crontab " + crontab + " --from 2",
		`--takes "x": expected a duration such as 90s`:                  "--crontab " + crontab + " --takes x",
		`--takes "nothing*=1m": matches no job`:                         "--crontab " + crontab + " --takes nothing*=1m",
		"expected a list of members": "--crontab " +
			crontab + " --members " + os.DevNull,
		"--seeds 0: expected 1 to 1000":   "--seeds 0",
		"--for 400d: expected 1m to 366d": "--for 400d",
		`--output "svgg": expected`:       "-o svgg",
	} {
		_, stderr, code := run(t, "", append([]string{"rehearse"}, strings.Fields(args)...)...)
		if code != exit.Usage || !strings.Contains(stderr, want) {
			t.Errorf("rehearse %s: exit code %d: %s", args, code, stderr)
		}
	}
	_, stderr, code := run(t, "", "rehearse", "--crontab", crontab, "--members", members, "--for", "1h", "-o", "json")
	if code != 0 {
		t.Errorf("exit code %d: %s", code, stderr)
	}
}

// A change that makes runs late fails the command. One that spreads them out passes, and is what --suggest prints.
func TestRehearseComparesChanges(t *testing.T) {
	day := []string{
		"rehearse",
		"--crontab",
		"testdata/rehearsal/shop.crontab",
		"--members",
		"testdata/rehearsal/members.yml",
		"--takes",
		"10s",
		"--takes",
		"pg-dump-*=20m",
		"--timezone",
		"Europe/Berlin",
		"--day",
		"2027-03-09",
		"--from",
		"01:00",
		"--for",
		"6h",
	}
	with := func(args ...string) []string { return append(slices.Clone(day), args...) }
	better, stderr, code := run(t, "", with("--suggest", "--move", "pg-dump-*=3h")...)
	if code != 0 || !strings.Contains(stderr, "when the clocks change, on 2027-03-28") {
		t.Fatalf("exit code %d: %s", code, stderr)
	}
	if stdout, stderr, code := run(t, better, with("--with", "-")...); code != 0 ||
		!strings.Contains(stdout, "after:  All ") {
		t.Errorf("the suggestion: exit code %d: %s%s", code, stdout, stderr)
	}
	own := "name: a\nschedule: 0 2 * * *\nexecutor: shell\nexecutor_config: {command: date}\nmetadata: {orrery/move: %s}\n"
	files := []string{
		"rehearse", "-f", "-", "--members", "testdata/rehearsal/members.yml", "--takes", "1h",
		"--day", "2027-03-09", "--from", "01:00", "--for", "3h", "--suggest",
	}
	crowd := ""
	for i := range 12 {
		crowd += "---\n" + strings.Replace(fmt.Sprintf(own, "1h30m"), "name: a", fmt.Sprint("name: a", i), 1)
	}
	if stdout, stderr, code := run(t, crowd, files...); code != 0 || !strings.Contains(stdout, `orrery/move: "1h30m"`) {
		t.Errorf("a suggestion from the jobs' metadata: exit code %d: %s%s", code, stdout, stderr)
	}
	if _, stderr, code := run(t, fmt.Sprintf(own, "soon"), files...); code != exit.Usage ||
		!strings.Contains(stderr, `job "a": metadata orrery/move "soon": expected a duration such as 2h`) {
		t.Errorf("an invalid limit: exit code %d: %s", code, stderr)
	}
	if _, stderr, code := run(t, "", with("--without", "db2")...); code != exit.Failed ||
		!strings.Contains(stderr, "with the change") {
		t.Errorf("without a member: exit code %d: %s", code, stderr)
	}
	if stdout, stderr, code := run(t, "", with("--fault", "02:10 power-loss leader for 30m")...); code != 0 ||
		!strings.Contains(stdout, "after:  ") {
		t.Errorf("with a fault: exit code %d: %s", code, stderr)
	}
	stopped, stop := context.WithCancel(t.Context())
	stop()
	var out, errs bytes.Buffer
	if code := runWith(stopped, with("--without", "db2"), strings.NewReader(""), &out, &errs); code == 0 ||
		out.Len() > 0 || !strings.Contains(errs.String(), "stopped") {
		t.Errorf("stopped: exit code %d: %s%s", code, &out, &errs)
	}
	for _, format := range []string{"svg", "html"} {
		stdout, stderr, code := run(t, "", with("-o", format)...)
		if code != 0 ||
			strings.HasPrefix(stdout, "<svg") != (format == "svg") ||
			xml.Unmarshal(
				[]byte(stdout[strings.Index(stdout, "<svg"):strings.Index(stdout, "</svg>")+6]), new(any),
			) != nil {
			t.Errorf("%s: exit code %d: %s", format, code, stderr)
		}
	}
	for want, args := range map[string][]string{
		"--suggest: no job may be moved":              {"--suggest"},
		"there is no member \"db3\": did you mean db": {"--without", "db3"},
		"there is no member \"db9\"":                  {"--fault", "02:10 power-loss db9"},
		"fire: expected power-loss, partition":        {"--fault", "02:10 fire db1"},
		"this time is after the end of the rehearsal": {"--fault", "08:10 power-loss db1"},
		"--check cannot be combined with --file":      {"--check"},
	} {
		if _, stderr, code := run(t, "", with(args...)...); code != exit.Usage || !strings.Contains(stderr, want) {
			t.Errorf("%v: exit code %d: %s", args, code, stderr)
		}
	}
}

// The history is partial: of three jobs that run every minute, only one has the scheduled due times.
func TestAPastDayIsComparedWithItsHistory(t *testing.T) {
	longtest.Avoid(t, "@daily", time.Minute) // each command asks which day yesterday was
	midnight := time.Now().UTC().Truncate(24 * time.Hour)
	state, err := storetest.Busy(3, 60, midnight)
	if err != nil {
		t.Fatal(err)
	}
	defer state.Close()
	agent := newFakeAgent(t)
	agent.snapshot = snapshotOfState(state)
	t.Setenv("ORRERY_ADDR", agent.server.URL)
	members := filepath.Join(t.TempDir(), "members.yml")
	if err := os.WriteFile(
		members, []byte("- {name: m1, slots: 9, server: true, tags: {role: worker}}\n"), 0o600,
	); err != nil {
		t.Fatal(err)
	}
	for flags, want := range map[string]struct {
		text string
		code int
	}{
		"--score":                {"All 50 runs started within 1m.\nThe history has 50 of 150 runs of that day: a job keeps its latest 20, or as many as history says. A recording may have all (--recording).\n\n", exit.OK},
		"--score --agree 100":    {"\nforecast  50    -", exit.OK},
		"--score -o json":        {`"baseline": {`, exit.OK},
		"--check --late 5s":      {"50 of 50 runs in the history matched the forecast: they started within 5s of the predicted time, or did not start in either.\n", exit.OK},
		"--check -o json":        {`"sentence": "50 of 50 runs in the history matched the forecast`, exit.OK},
		"--check --day tomorrow": {"--check: ", exit.Usage},
		"--check --score":        {"--check and --score cannot be combined", exit.Usage},
		"--score --without m1": {
			"--score cannot be combined with changes, because the day has passed", exit.Usage,
		},
		"--recording x":                 {"--recording needs --check or --score", exit.Usage},
		"--score --recording x":         {"x: no such file", exit.Failed},
		"--agree 90":                    {"--agree needs --check or --score", exit.Usage},
		"--score --agree 101":           {"--agree 101: expected 0 to 100 percent", exit.Usage},
		"--score --takes nothing=1m":    {`--takes "nothing=1m": matches no job`, exit.Usage},
		"--score --snapshot " + members: {members + ": ", exit.Usage},
		"--score --crontab " + members: {
			"--score cannot be combined with --file or --crontab: it needs the jobs of a cluster", exit.Usage,
		},
	} {
		args := append([]string{"rehearse", "--members", members, "--from", "23:05", "--for", "50m"},
			strings.Fields(flags)...)
		stdout, stderr, code := run(t, "", args...)
		if code != want.code || !strings.Contains(stdout+stderr, want.text) {
			t.Errorf("%s: exit code %d, want %d and %q:\n%s%s", flags, code, want.code, want.text, stdout, stderr)
		}
	}
	stopped, stop := context.WithCancel(t.Context())
	stop()
	var out, stderr bytes.Buffer
	code := runWith(stopped, []string{"rehearse", "--score"}, strings.NewReader(""), &out, &stderr)
	if code == 0 || out.Len() > 0 {
		t.Errorf("stopped: exit code %d: %s%s", code, &out, &stderr)
	}
}

// By default, the cluster's jobs and members are rehearsed.
func TestRehearseSources(t *testing.T) {
	agent := newFakeAgent(t)
	agent.snapshot = snapshotOf(t, 3)
	t.Setenv("ORRERY_ADDR", agent.server.URL)
	file := filepath.Join(t.TempDir(), "state")
	if err := os.WriteFile(file, agent.snapshot, 0o600); err != nil {
		t.Fatal(err)
	}
	const members = " --members testdata/rehearsal/members.yml"
	for args, want := range map[string]struct {
		text string
		code int
	}{
		"--day 2027-03-09": {"All 3 runs start within 1m", exit.OK},
		"--day 2027-03-09 --snapshot " + file + members:    {"All 3 runs start within 1m", exit.OK},
		"--day 2027-03-09 -f -":                            {"assuming one member with ", exit.OK},
		"--day 2027-03-09 --without three":                 {`there is no member "three"`, exit.Usage},
		"--check":                                          {"the history has no runs of that day", exit.NotFound},
		"--check --snapshot " + file:                       {"the history has no runs of that day", exit.NotFound},
		"--check --snapshot " + file + "-gone":             {"no such file", exit.Failed},
		"--check --snapshot " + file + " -o svg":           {"expected table, json or yaml with --check", exit.Usage},
		"--snapshot testdata/commands.txt" + members:       {"testdata/commands.txt: ", exit.Usage},
		"--snapshot " + file + "-gone" + members:           {"no such file", exit.Failed},
		"--members " + file:                                {file + ":", exit.Usage},
		"--members " + file + "-gone":                      {"no such file", exit.Failed},
		"-f testdata/wrong/type.yml":                       {"testdata/wrong/type.yml:", exit.Usage},
		"-f testdata/nowhere":                              {"no such file", exit.Failed},
		"--crontab testdata/nowhere":                       {"no such file", exit.Failed},
		"--check --day monday":                             {`--day "monday": expected`, exit.Usage},
		"--timezone Mars/Olympus":                          {"--timezone: ", exit.Usage},
		"--addr http://127.0.0.1:1 --patience 1ms":         {"start one, or set --addr", exit.Unavailable},
		"--addr http://127.0.0.1:1 --patience 1ms --check": {"start one, or set --addr", exit.Unavailable},
	} {
		stdout, stderr, code := run(t,
			"name: a\nschedule: \"@daily\"\nexecutor: shell\nexecutor_config: {command: date}\n",
			append([]string{"rehearse"}, strings.Fields(args)...)...,
		)
		if code != want.code || !strings.Contains(stdout+stderr, want.text) {
			t.Errorf("%s: exit code %d, want %d and %q:\n%s%s", args, code, want.code, want.text, stdout, stderr)
		}
	}
}
