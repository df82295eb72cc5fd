package notify

import (
	"flag"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	gomail "github.com/wneessen/go-mail"

	"github.com/orrery-scheduler/orrery/cmd/internal/service/incident"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

var update = flag.Bool("update", false, "rewrite what services are sent, in testdata")

// TestServiceRequests_golden compares the request for each service and event with testdata/services.txt.
func TestServiceRequests_golden(t *testing.T) {
	const path = "testdata/services.txt"
	stories := []report{
		{Notice: job.Notice{Kind: store.NotificationBefore, Outcome: "none"}},
		{Notice: job.Notice{Outcome: "succeeded", Success: true}, always: true},
		{
			Notice: job.Notice{Outcome: "failed", ExitCode: 3, Output: "disk <full>\n"},
			event:  job.NewsFailure,
			why:    "Attempt 1 of 1 failed.",
		},
		{Notice: job.Notice{Outcome: "lost", ExitCode: 255}, event: job.NewsFailure, why: "m2 was silent."},
		{Notice: job.Notice{Outcome: "skipped"}, event: job.NewsMissed, why: "No member was available."},
		{Notice: job.Notice{Outcome: "none"}, event: job.NewsSlow, why: "It is still running."},
		{
			Notice:   job.Notice{Outcome: "succeeded", Success: true},
			event:    job.NewsRecovery,
			recovers: job.NewsFailure | job.NewsMissed,
		},
		{
			Notice:   job.Notice{Outcome: "succeeded", Success: true},
			event:    job.NewsRecovery,
			recovers: job.NewsSlow,
		},
	}
	var got strings.Builder
	for _, kind := range serviceKinds {
		for _, line := range []string{kind.name + " https://h/p?q=1 KEY", kind.name + " https://h/alerts/"} {
			all, err := ParseServices([]string{line})
			if err != nil || !kind.takesEvents() {
				continue
			}
			for _, s := range stories {
				if (s.Kind == store.NotificationBefore && !kind.pings) || (all[0].key == "" && s.ExitCode != 3) {
					continue // they get nothing, or the same request
				}
				s.JobName = "Back_up 1"
				s.Execution = 1<<50 + 42
				s.at = ended
				link := ""
				if all[0].key != "" {
					s.member = "m2"
					link = "https://o/"
					all[0].cluster = "main"
				}
				h := all[0].hook(&s, withOthers(s.message(link), "other failed"))
				printRequest(&got, line+", when it "+s.headline(), h)
			}
		}
	}
	printIncidents(t, &got)
	if *update {
		if err := os.WriteFile(path, []byte(got.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(strings.Split(string(want), "\n"), strings.Split(got.String(), "\n")); diff != "" {
		t.Errorf("rewrite %s with -update if this is meant (-want +got):\n%s", path, diff)
	}
}

func printRequest(to io.Writer, about string, h job.Webhook) {
	fmt.Fprintf(to, "%s\n%s\n", about, h.URL)
	for _, name := range slices.Sorted(maps.Keys(h.Headers)) {
		fmt.Fprintf(to, "%s: %s\n", name, h.Headers[name])
	}
	fmt.Fprintf(to, "%s\n\n", h.Payload)
}

// printIncidents prints the requests for the life of a job's incident and of a problem's.
func printIncidents(t *testing.T, to io.Writer) {
	backup := incident.Incident{Entry: failureOf("backup", 0), Kinds: []string{"failed"}}
	member := incident.Incident{
		Entry: incident.Entry{ID: "problem:member:db1", Severity: incident.Error, Since: ended, Title: "member db1 does not answer"},
		Below: failuresOf(2),
	}
	for _, name := range []string{"slack-incidents", "webhook-incidents", "pagerduty", "alertmanager"} {
		service := services(t, name+" https://h/p KEY")[0]
		service.cluster = "main"
		for _, one := range []incident.Incident{backup, member} {
			var tracker incident.Tracker
			var told []*orrerypb.Told
			for day, present := range [][]incident.Incident{{one}, {one}, nil, nil} {
				at := ended.Add(time.Minute).AddDate(0, 0, day)
				for _, change := range tracker.Changes(incident.Survey{At: at}, present, told) {
					h := service.hookOfNews(news{[]incident.Change{change}, at, "https://o/", "m3"})
					printRequest(to, fmt.Sprintf("%s, when %s is %s", name, one.ID, change.Event), h)
					told = []*orrerypb.Told{change.Told}
				}
			}
		}
	}
}

// A message quotes only the job's own output: the sentence before it says how it ended.
func TestOwnOutput(t *testing.T) {
	for output, want := range map[string]string{
		"exit status 3; output:\nno space\n":        "no space",
		"exit status 3\n":                           "",
		"cwd \"/x\": no such file or directory\n":   "cwd \"/x\": no such file or directory",
		"a\nexit status 3; output:\nnot our line\n": "a\nexit status 3; output:\nnot our line",
	} {
		s := report{Notice: job.Notice{Outcome: "failed", ExitCode: 3, Output: output}, event: job.NewsFailure}
		if got := s.message("").output; got != want {
			t.Errorf("%q: quotes %q, want %q", output, got, want)
		}
	}
	s := report{Notice: job.Notice{Success: true, Output: "exit status 0; output:\nx"}}
	if got := s.message("").output; got != s.Output {
		t.Errorf("a success quotes %q", got)
	}
}

// A job without a check at healthchecks is not monitored; every other refusal is an error.
func TestAcceptedStatuses(t *testing.T) {
	for _, kind := range serviceKinds {
		for status, want := range map[int]bool{404: kind.name == "healthchecks", 403: false, 500: false} {
			if got := (Service{Name: kind.name}).accepts(status); got != want {
				t.Errorf("%s answers %d, and that is taken: %t", kind.name, status, got)
			}
		}
	}
}

// A password is only sent in plain text to this machine.
func TestPasswordsInPlainText(t *testing.T) {
	for host, want := range map[string]bool{
		"localhost":        true,
		"127.0.0.1":        true,
		"::1":              true,
		"10.0.0.1":         false,
		"mail.example.org": false,
		"":                 false,
	} {
		if got := (Mail{Host: host}).auth() == gomail.SMTPAuthPlainNoEnc; got != want {
			t.Errorf("%s gets it in plain text: %t", host, got)
		}
	}
}
