package orrerytest

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"golang.org/x/text/encoding/japanese"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
)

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
	s := newMemorySession(t)
	zone, date := noonZone()
	ics := "BEGIN:VCALENDAR\r\nBEGIN:VEVENT\r\nDTSTART;VALUE=DATE:%s\r\nDTEND;VALUE=DATE:%s\r\nSUMMARY:Founders Day\r\nEND:VEVENT\r\nEND:VCALENDAR\r\n"
	compact := strings.NewReplacer("-", "").Replace
	s.pipe(
		fmt.Sprintf(ics, compact(date(1)), compact(date(2))),
		"calendar import - --name closed --apply",
		exit.OK,
		`create +calendar closed`,
	)
	s.apply(`{name: daily, schedule: "0 8 * * *", timezone: ` + zone + `, days: {except: [closed]}, command: "true"}`)
	s.do("job next daily -n 1", date(2)+`\n`)
	s.do("calendar list", `closed .* daily`)
	s.pipe("", "calendar delete closed", exit.Conflict, "daily")

	edit := "{calendar: closed, dates: [" + date(1) + ".." + date(3) + "]}"
	s.pipe(
		edit, "job plan -f - --diff", exit.Failed, `update +calendar closed`, `(?m)^daily +20`, `(?m)^-.*Founders Day`,
	)
	s.do("job next daily -n 1", date(2)+`\n`)
	s.apply(edit, "due times of 1 job")
	s.do("job next daily -n 1", date(4)+`\n`)

	s.apply(s.do("calendar get closed 1"))
	s.do("job next daily -n 1", date(2)+`\n`)
	s.do("pause set weekly --schedule '0 1 * * SUN' --for 4h --members role=db")
	s.do(
		"pause set later --from 2199-01-01T00:00 --for 2h --timezone Europe/Berlin --jobs daily",
		"until 2199-01-01 02:00 CET",
	)
	s.do("pause delete later")
	s.do("calendar versions closed", `(?m)^3 .*\n2 .*\n1 `)
	s.pipe(s.do("job export"), "job plan -f -", exit.OK, "unchanged: 3 definitions")
	s.pipe(s.do("job export -o json"), "job plan -f -", exit.OK, "unchanged: 3 definitions")
	s.pipe(
		"name: typo\nschedule: '@daily'\ncommand: 'true'\ndays: {except: [closd]}",
		"job apply -f -",
		exit.Usage,
		`stdin:4`,
		`did you mean "?closed`,
	)
}

func TestStatusWarnsOfACalendarThatRanOut(t *testing.T) {
	s := newMemorySession(t)
	s.apply(`[{calendar: old, dates: [2020-01-01]}, {name: daily, schedule: "@daily", days: {except: [old]}, command: "true"}]`)
	s.poll(func() error { _, err := s.try("", "status", exit.Failed, `calendar "?old`); return err })
	s.do("job next daily", `warning: .*old`)
}

// A failed import makes the report late, and its rerun by hand releases the report.
func TestALateReportIsAnnouncedAndReleased_long(t *testing.T) {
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
		case <-time.After(patience):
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

func TestHolidaysAreReadAsTheyAreEncoded(t *testing.T) {
	shiftJIS, _ := japanese.ShiftJIS.NewEncoder().String("国民の祝日・休日月日,国民の祝日・休日名称\r\n2027/1/1,元日\r\n")
	for _, file := range []string{
		shiftJIS,
		"BEGIN:VCALENDAR\nBEGIN:VEVENT\nDTSTART:20270101\nSUMMARY:\xe5\r\n \x85\x83日\nEND:VEVENT\nEND:VCALENDAR",
	} {
		out, stderr, _ := run(t, file, "calendar", "import", "-", "--name", "japan")
		if !strings.Contains(out, "2027-01-01 元日") {
			t.Errorf("%q: %s%s", file, out, stderr)
		}
	}
}
