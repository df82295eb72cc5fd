package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/kballard/go-shellquote"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/live"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

// session types commands against a real agent.
type session struct {
	*testing.T
	addr string
	dir  string // for files that jobs write
}

// newSession starts a cluster of one server.
func newSession(t *testing.T) session {
	longtest.Only(t)
	t.Parallel()
	programs, err := live.Build{}.Make(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	cluster, err := live.New(live.Options{Programs: programs, Servers: 1, Direct: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { cluster.Close() })
	if err := cluster.Start(); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	leader, err := cluster.Ready(ctx)
	if err != nil {
		t.Fatal(err)
	}
	s := session{t, leader.URL(), t.TempDir()}
	s.apply("{calendar: first, dates: [01-01]}") // waits until the new cluster has raised the version of its state
	s.do("calendar delete first")
	return s
}

// try runs a command, and returns its output, or an error unless it exits with code and prints all the patterns.
func (s session) try(stdin, command string, code int, patterns ...string) (string, error) {
	words, err := shellquote.Split(command)
	if err != nil {
		return "", err
	}
	stdout, stderr, got := run(s.T, stdin, append(words, "--addr", s.addr)...)
	if got != code {
		return "", fmt.Errorf("orrery %s: exit code %d, want %d:\n%s%s", command, got, code, stdout, stderr)
	}
	for _, pattern := range patterns {
		if !regexp.MustCompile(pattern).MatchString(stdout + stderr) {
			return "", fmt.Errorf("orrery %s: no %q in:\n%s%s", command, pattern, stdout, stderr)
		}
	}
	return stdout, nil
}

func (s session) pipe(stdin, command string, code int, patterns ...string) string {
	s.Helper()
	stdout, err := s.try(stdin, command, code, patterns...)
	if err != nil {
		s.Fatal(err)
	}
	return stdout
}

func (s session) do(command string, patterns ...string) string {
	s.Helper()
	return s.pipe("", command, exitOK, patterns...)
}

// apply applies definitions in which DIR stands for the session's directory.
func (s session) apply(definitions string, patterns ...string) {
	s.Helper()
	s.pipe(strings.ReplaceAll(definitions, "DIR", s.dir), "job apply -f -", exitOK, patterns...)
}

// until repeats a command until it prints all the patterns.
func (s session) until(command string, patterns ...string) {
	s.Helper()
	s.poll(func() error { _, err := s.try("", command, exitOK, patterns...); return err })
}

// write creates a file in the session's directory.
func (s session) write(name, text string) {
	s.Helper()
	if err := os.WriteFile(filepath.Join(s.dir, name), []byte(text), 0o600); err != nil {
		s.Fatal(err)
	}
}

// untilFile waits until a file that jobs write has the given words.
func (s session) untilFile(name string, words ...string) {
	s.Helper()
	s.poll(func() error {
		text, _ := os.ReadFile(filepath.Join(s.dir, name))
		if got, want := strings.Join(strings.Fields(string(text)), " "), strings.Join(words, " "); got != want {
			return fmt.Errorf("%s has %q, want %q", name, got, want)
		}
		return nil
	})
}

func (s session) poll(try func() error) {
	s.Helper()
	ctx, cancel := context.WithTimeout(s.Context(), time.Minute)
	defer cancel()
	if err := live.Poll(ctx, 100*time.Millisecond, try); err != nil {
		s.Fatal(err)
	}
}

// noonZone returns a time zone in which it is about noon, so that the date stays the same during a test, and
// a function that returns the date some days from today.
func noonZone() (name string, date func(days int) string) {
	now := time.Now().UTC()
	east := 12 - now.Hour()
	return fmt.Sprintf("Etc/GMT%+d", -east), func(days int) string {
		return now.Add(time.Duration(east)*time.Hour).AddDate(0, 0, days).Format(time.DateOnly)
	}
}

func TestACalendarIsImportedEditedAndRestored(t *testing.T) {
	s := newSession(t)
	zone, date := noonZone()
	ics := "BEGIN:VCALENDAR\r\nBEGIN:VEVENT\r\nDTSTART;VALUE=DATE:%s\r\nDTEND;VALUE=DATE:%s\r\nSUMMARY:Founders Day\r\nEND:VEVENT\r\nEND:VCALENDAR\r\n"
	compact := strings.NewReplacer("-", "").Replace
	s.pipe(fmt.Sprintf(ics, compact(date(1)), compact(date(2))), "calendar import - --name closed --apply", exitOK, `create +calendar closed`)
	s.apply(`{name: daily, schedule: "0 8 * * *", timezone: ` + zone + `, days: {except: [closed]}, command: "true"}`)
	s.do("job next daily -n 1", date(2)+`\n`)
	s.do("calendar list", `closed .* daily`)
	s.pipe("", "calendar delete closed", exitConflict, "daily")

	edit := "{calendar: closed, dates: [" + date(1) + ".." + date(3) + "]}"
	s.pipe(edit, "job plan -f - --diff", exitFailed, `update +calendar closed`, `(?m)^daily +20`, `(?m)^-.*Founders Day`)
	s.do("job next daily -n 1", date(2)+`\n`)
	s.apply(edit, "due times of 1 job")
	s.do("job next daily -n 1", date(4)+`\n`)

	s.apply(s.do("calendar get closed 1"))
	s.do("job next daily -n 1", date(2)+`\n`)
	s.do("pause set weekly --schedule '0 1 * * SUN' --for 4h --members role=db")
	s.do("pause set later --from 2199-01-01T00:00 --for 2h --timezone Europe/Berlin --jobs daily", "until 2199-01-01 02:00 CET")
	s.do("pause delete later")
	s.do("calendar versions closed", `(?m)^3 .*\n2 .*\n1 `)
	s.pipe(s.do("job export"), "job plan -f -", exitOK, `none +calendar closed`, `none +pause weekly`, `none +daily`)
	s.pipe(s.do("job export -o json"), "job plan -f -", exitOK, `none +calendar closed`)
	s.pipe("name: typo\nschedule: '@daily'\ncommand: 'true'\ndays: {except: [closd]}", "job apply -f -", exitUsage, `stdin:4`, `did you mean "?closed`)
}

func TestStatusWarnsOfACalendarThatRanOut(t *testing.T) {
	s := newSession(t)
	s.apply(`[{calendar: old, dates: [2020-01-01]}, {name: daily, schedule: "@daily", days: {except: [old]}, command: "true"}]`)
	s.poll(func() error { _, err := s.try("", "status", exitFailed, `calendar "?old`); return err })
	s.do("job next daily", `warning: .*old`)
}

// Lifting a pause runs everything only if the user chooses so.
func TestResumeRunsWhatTheUserChooses(t *testing.T) {
	for name, pause := range map[string]string{"named": "deploy", "global": ""} {
		for _, missed := range []string{"skip", "all"} {
			t.Run(name+"/"+missed, func(t *testing.T) {
				s := newSession(t)
				if pause == "" {
					s.do("pause")
				} else {
					s.do("pause set deploy --for 1h --jobs 'ti*'")
					s.do("status", `PAUSE +deploy pauses`)
				}
				s.apply(`{name: tick, schedule: "* * * * * *", command: "true"}`)
				s.until("resume --dry-run "+pause, `tick +([3-9]|\d\d) `)
				var held api.Held
				if err := json.Unmarshal([]byte(s.do("resume -o json --missed "+missed+" "+pause)), &held); err != nil {
					t.Fatal(err)
				}
				s.until("execution list tick --cause scheduled", "succeeded")
				var all []api.Execution
				if err := json.Unmarshal([]byte(s.do("execution list tick --limit 0 -o json")), &all); err != nil {
					t.Fatal(err)
				}
				ran := 0
				for _, x := range all {
					if !x.Due.After(held.Jobs[0].Last) {
						ran++
					}
				}
				if want := map[string]int{"all": held.Due}[missed]; ran != want || held.Runs != want {
					t.Errorf("of %d missed due times, %d were announced and %d ran, want %d", held.Due, held.Runs, ran, want)
				}
			})
		}
	}
}

func TestSkipAndDisableUntilAreUndoneByResume(t *testing.T) {
	s := newSession(t)
	zone, date := noonZone()
	s.apply(`{name: daily, schedule: "0 8 * * *", timezone: ` + zone + `, command: "true"}`)
	undo := regexp.MustCompile(`orrery (resume \S+)`)
	for command, skipped := range map[string]int{"job skip daily": 1, "job disable daily --until " + date(3) + "T00:00": 2} {
		said := s.do(command, undo.String())
		s.do("job list", "paused")
		if next := s.do("job next daily -n 4"); strings.Count(next, "skipped") != skipped {
			t.Errorf("after %s, want %d skipped:\n%s", command, skipped, next)
		}
		if missed := s.do(undo.FindStringSubmatch(said)[1]); missed != "" {
			t.Errorf("nothing was missed after %s, but resume lists:\n%s", command, missed)
		}
		if next := s.do("job next daily -n 4"); strings.Contains(next, "skipped") {
			t.Errorf("after undoing %s:\n%s", command, next)
		}
	}
}

func TestABackfillPassesItsDatesAlongTheChain(t *testing.T) {
	s := newSession(t)
	s.apply(`
- {name: ledger, schedule: "0 2 * * *", for_date: previous, days: {except: ["SAT,SUN"]}, command: "echo $ORRERY_DATE >> DIR/ledger; test $ORRERY_DATE != 2024-03-05"}
- {name: publish, needs: [{job: ledger}], overlap: queue, command: "echo $ORRERY_DATE >> DIR/publish"}`)
	s.do("job backfill ledger --from 2024-02-29 --to 2024-03-04 --dry-run", `ledger +3 .* 2024-03-01 02:00:00Z +2024-03-05 02:00:00Z`)
	s.do("job backfill ledger --from 2024-02-29 --to 2024-03-04 --latest-first --wait")
	s.untilFile("ledger", "2024-03-04", "2024-03-01", "2024-02-29")
	s.untilFile("publish", "2024-03-04", "2024-03-01", "2024-02-29")
	s.do("job history publish", `DATE\n`, `2024-02-29\n`)
	s.pipe("", "job backfill ledger --from 2024-03-05 --to 2024-03-06 --wait", exitFailed, "1 of 2 runs did not succeed")
	s.pipe("", "job backfill ledger --from 2020-01-01 --to 2024-03-06", exitUsage, "512")
}

func TestACancelledBackfillStrandsNothing(t *testing.T) {
	s := newSession(t)
	s.apply(`{name: slow, schedule: "0 0 1 1 *", command: "sleep 600"}`)
	s.do("job backfill slow --from 2020-01-01 --to 2024-12-31 --parallel 2")
	s.until("job backfill slow -o json", `"running": 2`, `"waiting": 3`)
	s.do("job backfill slow --cancel")
	s.until("job backfill slow -o json", `"running": 2`, `"cancelled": 3`)
	s.do("job backfill slow --cancel --running")
	s.pipe("", "job backfill slow --wait", exitFailed, "5 of 5 runs did not succeed")
	s.do("status", "running or waiting executions: 0")
}

// A failed import makes the report late, and its rerun by hand releases the report.
func TestALateReportIsAnnouncedAndReleased(t *testing.T) {
	s := newSession(t)
	news := make(chan string, 10)
	hook := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		news <- string(body)
	}))
	defer hook.Close()
	expect := func(want string) {
		t.Helper()
		select {
		case got := <-news:
			if !strings.HasPrefix(got, want) {
				t.Fatalf("the webhook got %q, want %q", got, want)
			}
		case <-time.After(time.Minute):
			t.Fatalf("the webhook did not get %q", want)
		}
	}
	zone, date := noonZone()
	location, err := time.LoadLocation(zone)
	if err != nil {
		t.Fatal(err)
	}
	soon := time.Now().Add(5 * time.Second).In(location).Format("5 4 15 * * *")
	s.apply(fmt.Sprintf(`
- {name: import, schedule: %[1]q, timezone: %[2]s, command: "test -e DIR/data"}
- name: report
  schedule: %[1]q
  timezone: %[2]s
  wait_for: [{job: import}]
  finish_by: "20:00"
  command: echo $ORRERY_DATE >> DIR/report
  notify: {when: [late, recovery], after: {url: %[3]q, payload: "{{.News}} {{.Culprit}}"}}`, soon, zone, hook.URL))
	s.do("job next report -n 2", "waits for import", "must start by 20:00")
	expect("late import")
	s.until("execution why report", "import")

	s.write("data", "")
	s.do("job run import --wait --date " + date(-1))
	s.do("execution list report", "queued")
	s.do("job run import --wait")
	s.untilFile("report", date(0))
	expect("recovery")
}
