package notify

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network/networktest"
	"github.com/orrery-scheduler/orrery/cmd/internal/notify/mailtest"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/receiver"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// state answers a Sender's queries for an execution and its job.
func state(j job.Job) func(context.Context, *orrerypb.Request) (*orrerypb.Response, error) {
	return func(_ context.Context, r *orrerypb.Request) (*orrerypb.Response, error) {
		response := &orrerypb.Response{Answer: &orrerypb.Answer{}}
		switch {
		case r.GetGetJob() != nil, r.GetListJobs() != nil:
			response.Jobs = []*orrerypb.JobView{{Record: &orrerypb.JobRecord{Uid: 1, Job: wire.FromJob(j)}}}
		default:
			_, record := failed("\x1b[31mdisk\x1b[0m full <@everyone>\n")
			response.Executions = []*orrerypb.ExecutionRecord{record}
		}
		return response, nil
	}
}

func owned(by string) job.Job { return job.Job{Name: "backup", OwnerEmail: by} }

// end returns a notification for the configured receivers.
func end(id uint64, how execution.Outcome) *orrerypb.Notification {
	n, _ := failed("")
	n.Id = id
	n.Execution = 35 + id
	n.Outcome = uint32(how)
	if how == execution.OutcomeSucceeded {
		n.Reason = ""
	}
	return n
}

// recovered returns the first success after a problem.
func recovered(id uint64, event job.News) *orrerypb.Notification {
	n := end(id, execution.OutcomeSucceeded)
	n.Recovers = uint32(event)
	return n
}

// withOthers adds lines about other jobs to a message.
func withOthers(m message, lines ...string) message {
	m.title = fmt.Sprintf("%s, and %d more", m.title, len(lines))
	for _, line := range lines {
		job, _, _ := strings.Cut(line, " ")
		m.addOther(job, line)
	}
	return m
}

// mailer returns an office that sends mail through a server.
func mailer(t *testing.T, server *mailtest.Server, m Mail, j job.Job) *harness {
	m.Host = server.Host
	m.Port = server.Port
	m.From = "Jobs <jobs@example.org>"
	h := open(t, Hooks{Mail: m, Link: "https://orrery.example.org/"}, state(j))
	h.roots = server.Roots
	return h
}

func TestTheOwnerIsMailed(t *testing.T) {
	for name, test := range map[string]struct {
		server mailtest.Options
		mail   Mail
	}{
		"in the clear": {mailtest.Options{}, Mail{}},
		"STARTTLS and a password": {
			mailtest.Options{StartTLS: true, Password: "s3cret"}, Mail{Username: "jobs", Password: "s3cret"},
		},
		"TLS from the first byte": {
			mailtest.Options{TLS: true, Password: "s3cret"}, Mail{Username: "jobs", Password: "s3cret", secure: true},
		},
		"an own text and a prefix": {
			mailtest.Options{}, Mail{SubjectPrefix: "[night] ", Payload: "{{.JobName}} has {{.ExitCode}}"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			server := mailtest.New(t, test.server)
			h := mailer(t, server, test.mail, owned("ann@example.org, Bob <bob@example.org>"))
			if done := h.notify(end(7, execution.OutcomeFailed)); done.Err != "" || len(server.Letters()) != 2 {
				t.Fatalf("%+v, received %v", done, server.Letters())
			}
			l := server.Letters()[0]
			if !slices.Equal(slices.Concat(l.To, server.Letters()[1].To), []string{"ann@example.org", "bob@example.org"}) ||
				l.Header.Get("Auto-Submitted") != "auto-generated" ||
				l.Header.Get("Message-ID") == "" {
				t.Errorf("received %+v", l)
			}
			if l.Secure != (test.server.TLS || test.server.StartTLS) ||
				(test.mail.Username != "" && l.Login != "jobs:s3cret") {
				t.Errorf("secure %t, login %q", l.Secure, l.Login)
			}
			subject := test.mail.SubjectPrefix + "Failed backup execution report"
			text := "backup failed on m2\n\nIt succeeded on m1 with attempt 2 of 2. Attempt 2 of 2 failed on m2.\n\nLast output:\ndisk full <@everyone>\n\n" +
				"https://orrery.example.org/ui/#/executions/42\n"
			if test.mail.Payload != "" {
				text = "backup has 3\n"
			}
			if l.Subject != subject || l.Text != text {
				t.Errorf("subject %q, text\n%s\nwant %q,\n%s", l.Subject, l.Text, subject, text)
			}
		})
	}
}

// A job that was edited since is explained as it was, so retries that were added later are not
// mentioned.
func TestEditedJobIsExplainedAsItWas(t *testing.T) {
	server := mailtest.New(t, mailtest.Options{})
	now := owned("ann@example.org")
	now.Retry.Max = 5
	ask := state(now)
	h := open(
		t,
		Hooks{Mail: Mail{Host: server.Host, Port: server.Port, From: "jobs@example.org"}},
		func(ctx context.Context, r *orrerypb.Request) (*orrerypb.Response, error) {
			response, err := ask(ctx, r)
			for _, view := range response.GetJobs() {
				view.Record.Version = 2
				if r.GetGetJob().GetFormer() {
					view.Former = []*orrerypb.JobRecord{{Job: wire.FromJob(job.Job{Name: "backup"})}}
				}
			}
			return response, err
		},
	)
	h.roots = server.Roots
	if done := h.notify(end(7, execution.OutcomeFailed)); done.Err != "" || len(server.Letters()) != 1 {
		t.Fatalf("%+v, received %v", done, server.Letters())
	}
	if text := server.Letters()[0].Text; !strings.Contains(text, "Attempt 2 of 2 failed on m2") {
		t.Errorf("received\n%s", text)
	}
}

// Whatever a job is called, it cannot add a header, a recipient or a line.
func TestJobNameCannotInjectHeaders(t *testing.T) {
	server := mailtest.New(t, mailtest.Options{})
	h := mailer(t, server, Mail{SubjectPrefix: "a\r\nX-Evil: 1\r\n"}, owned("ann@example.org"))
	n := end(7, execution.OutcomeFailed)
	n.Job = "näme\r\nBcc: evil@example.org\r\n\r\n.\r\nQUIT"
	if done := h.notify(n); done.Err != "" || len(server.Letters()) != 1 {
		t.Fatalf("%+v, received %v", done, server.Letters())
	}
	l := server.Letters()[0]
	if l.Header.Get("Bcc") != "" || l.Header.Get("X-Evil") != "" || len(l.To) != 1 ||
		!strings.Contains(l.Subject, "näme Bcc: evil@example.org") {
		t.Errorf("received %+v", l)
	}
	h = mailer(t, server, Mail{}, owned("ann@example.org\r\nBcc: evil@example.org"))
	done := h.notify(end(8, execution.OutcomeFailed))
	if !done.Final || !strings.Contains(done.Err, "expected email addresses") {
		t.Errorf("an address of two lines: %+v", done)
	}
}

func TestMailServersThatFail(t *testing.T) {
	for name, test := range map[string]struct {
		server mailtest.Options
		want   string
		final  bool
	}{
		"refuses the password": {mailtest.Options{StartTLS: true, Password: "other"}, "wrong password", false},
		"is full": {
			mailtest.Options{Answers: map[string]string{"DATA": "452 4.3.1 no space left"}}, "no space left", false,
		},
		"unknown recipient": {
			mailtest.Options{Answers: map[string]string{"RCPT": "550 5.1.1 no such user"}}, "no such user", true,
		},
		"is closed": {
			mailtest.Options{Answers: map[string]string{"GREETING": "421 closed for the night"}},
			"closed for the night",
			false,
		},
	} {
		t.Run(name, func(t *testing.T) {
			server := mailtest.New(t, test.server)
			h := mailer(t, server, Mail{Username: "jobs", Password: "s3cret"}, owned("ann@example.org"))
			done := h.notify(end(7, execution.OutcomeFailed))
			if !strings.Contains(done.Err, test.want) || done.Final != test.final {
				t.Errorf("%+v, want %q, final %t", done, test.want, test.final)
			}
			if strings.Contains(done.Err+h.log.String(), "s3cret") {
				t.Errorf("shows the password: %s\n%s", done.Err, h.log.String())
			}
		})
	}
	gone := Mail{Host: "127.0.0.1", Port: 1}
	_, gone.Port = hostPort(t, networktest.Address(t))
	h := open(t, Hooks{Mail: gone}, state(owned("ann@example.org")))
	if done := h.notify(end(7, execution.OutcomeFailed)); done.Final || !strings.Contains(done.Err, "refused") {
		t.Errorf("one that is away: %+v", done)
	}
}

func hostPort(t *testing.T, address string) (host string, port int) {
	t.Helper()
	if _, err := fmt.Sscanf(strings.Replace(address, ":", " ", 1), "%s %d", &host, &port); err != nil {
		t.Fatal(err)
	}
	return host, port
}

// A server that never answers is not waited for longer than a request may take.
func TestSilentMailServerTimesOut(t *testing.T) {
	for _, at := range []string{"GREETING", "EHLO", "DATA", "TEXT"} {
		server := mailtest.New(t, mailtest.Options{Answers: map[string]string{at: "-"}})
		m := Mail{Host: server.Host, Port: server.Port, From: "jobs@example.org"}
		msg, err := m.compose(&report{}, message{}, "ann@example.org")
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
		if err := m.send(ctx, network.System(), nil, msg); err == nil ||
			!strings.Contains(err.Error(), "no answer") {
			t.Errorf("silent at %s: %v", at, err)
		}
		cancel()
	}
}

func TestASummaryNamesEveryJob(t *testing.T) {
	server := mailtest.New(t, mailtest.Options{})
	h := mailer(t, server, Mail{}, owned("ann@example.org"))
	var others []*orrerypb.Notification
	for id := range uint64(98) {
		others = append(others, end(id+2, execution.OutcomeFailed))
	}
	others[97].Job = "payroll"
	h.notify(end(1, execution.OutcomeFailed), others...)
	h.notify(end(1, execution.OutcomeFailed), recovered(2, job.NewsFailure), end(3, execution.OutcomeFailed))
	letters := server.Letters()
	if len(letters) != 2 || letters[0].Subject != "Failed backup and 98 more, execution report" ||
		!strings.Contains(letters[0].Text, "Also affected:\nbackup failed on m2, execution 37") ||
		!strings.Contains(letters[0].Text, "\nand 78 more: backup, payroll\n") {
		t.Fatalf("%d mails, the first: %+v", len(letters), letters[0])
	}
	if !strings.Contains(letters[1].Text, "Other events:\nbackup has recovered") {
		t.Errorf("a recovery among failures:\n%s", letters[1].Text)
	}
	if id := letters[0].Header.Get("Message-ID"); id == letters[1].Header.Get("Message-ID") {
		t.Errorf("two different mails have the id %s", id)
	}
}

func services(t *testing.T, lines ...string) []Service {
	t.Helper()
	all, err := ParseServices(lines)
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// TestServiceFormats checks what each service gets for a failure and its recovery.
func TestServiceFormats(t *testing.T) {
	for name, test := range map[string]struct {
		line, path, failure, recovery string
	}{
		"slack": {
			"slack %s/hook",
			"/hook",
			`{"mrkdwn":false,"text":":red_circle: backup failed on m2\n`,
			`{"mrkdwn":false,"text":":large_green_circle: backup has recovered`,
		},
		"teams": {
			"teams %s/hook",
			"/hook",
			`{"attachments":[{"content":{"$schema":"http://adaptivecards.io/schemas/adaptive-card.json","actions":[{"title":"Open","type":"Action.OpenUrl","url":"https://o/ui/#/executions/42"}]`,
			`"color":"Good"`,
		},
		"discord": {
			"discord %s/hook",
			"/hook",
			`{"allowed_mentions":{"parse":[]},"content":"backup failed on m2\n`,
			`"content":"backup has recovered`,
		},
		"ntfy":         {"ntfy %s/topic tk_1", "/topic", "It succeeded on m1", ""},
		"healthchecks": {"healthchecks %s/KEY", "/KEY/backup/fail", "Attempt 2 of 2 failed on m2.", ""},
		"cronitor":     {"cronitor %s/p/KEY", "/p/KEY/backup", "", ""},
	} {
		t.Run(name, func(t *testing.T) {
			url, got := listen(t, nil)
			h := open(t, Hooks{Services: services(t, fmt.Sprintf(test.line, url)), Link: "https://o"}, state(owned("")))
			for i, n := range []*orrerypb.Notification{end(7, execution.OutcomeFailed), recovered(8, job.NewsFailure)} {
				if done := h.notify(n); done.Err != "" || len(got()) != i+1 {
					t.Fatalf("%+v, received %v", done, got())
				}
			}
			failure, recovery := got()[0], got()[1]
			if failure.path != test.path || !strings.Contains(failure.body, test.failure) ||
				!strings.Contains(recovery.body, test.recovery) {
				t.Errorf("received %s\n%s\nand then\n%s", failure.path, failure.body, recovery.body)
			}
			kind := failure.header.Get("Content-Type")
			if kind == "application/json" && failure.body != "" && !json.Valid([]byte(failure.body)) {
				t.Errorf("no JSON: %s", failure.body)
			}
		})
	}
}

// Services for failures get no successes. Services that monitor jobs get every start and end.
func TestWhichServicesGetWhichEvents(t *testing.T) {
	url, got := listen(t, func(w http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.URL.Path, "/none") {
			w.WriteHeader(http.StatusNotFound)
		}
	})
	hooks := Hooks{Services: services(t, "slack "+url+"/slack", "healthchecks "+url+"/hc", "healthchecks "+url+"/none")}
	h := open(t, hooks, state(owned("")))
	start := end(7, execution.OutcomeNone)
	start.Kind = "before"
	for _, n := range []*orrerypb.Notification{start, end(8, execution.OutcomeSucceeded)} {
		if done := h.notify(n); done.Err != "" {
			t.Errorf("%+v", done)
		}
	}
	var paths []string
	for _, r := range got() {
		paths = append(paths, r.path)
	}
	slices.Sort(paths)
	want := []string{"/hc/backup", "/hc/backup/start", "/none/backup", "/none/backup/start"}
	if !slices.Equal(paths, want) {
		t.Errorf("notified %q, want %q", paths, want)
	}
	if wants := hooks.Wants(); !wants.Before || wants.After != job.NotifyEndsAll {
		t.Errorf("the cluster is asked for %+v", wants)
	}
}

// The ids of receivers are stored and recorded. They stay the same when the list of receivers changes.
func TestRoutes(t *testing.T) {
	mail := Mail{Host: "mail.test"}
	hooks := Hooks{
		After: job.Webhook{URL: "http://h/s3cret"}, Mail: mail,
		Services: services(t, "ntfy http://h/s3cret", "ntfy http://h/s3cret2", "healthchecks http://h/s3cret"),
	}
	h := open(t, hooks, state(owned("s3cret@example.org, ann@example.org")))
	n := end(7, execution.OutcomeFailed)
	before := h.routes(n)
	ids := map[string]bool{}
	for _, route := range before {
		ids[route.Receiver] = true
	}
	if len(ids) != 6 || strings.Contains(fmt.Sprint(before), "s3cret") || !before[5].Monitors || before[4].Cause == "" {
		t.Fatalf("%+v", before)
	}
	hooks.Services = hooks.Services[1:]
	h.Reload(hooks)
	if after := h.routes(n); !slices.Equal(after, slices.Concat(before[:3], before[4:])) {
		t.Errorf("without the first service: %+v", after)
	}
	n.Delivery = &orrerypb.Delivery{Receiver: before[3].Receiver}
	if after := h.routes(n); len(after) != 5 {
		t.Errorf("for the receiver that is gone: %+v", after)
	}
}

// No service is sent more than it accepts, however long the texts are.
func TestMessagesKeepToTheLimits(t *testing.T) {
	long := report{
		Notice: job.Notice{JobName: strings.Repeat("n", 250), Output: strings.Repeat("<ü>\n", 3000)},
		why:    strings.Repeat("why ", 500),
		event:  job.NewsFailure,
	}
	var others []string
	for range 100 {
		others = append(others, strings.Repeat("o", 300))
	}
	m := withOthers(long.message("https://o"), others...)
	for name, limit := range map[string]int{
		"slack":   4000,
		"discord": 2000,
		"teams":   28 << 10,
		"ntfy":    4096,
	} {
		s := services(t, name+" http://h KEY")[0]
		body := s.hook(&long, m).Payload
		var said struct{ Text, Content string }
		_ = json.Unmarshal([]byte(body), &said)
		if text := said.Text + said.Content; text != "" {
			body = text
		}
		if len(body) > limit {
			t.Errorf("%s is sent %d bytes: at most %d", name, len(body), limit)
		}
	}
}

func TestInvalidServices(t *testing.T) {
	for line, want := range map[string]string{
		"":                             `1: expected "NAME URL", such as "ntfy https://ntfy.sh/topic"`,
		"slak https://s3cret":          "1: expected a line that begins with one of slack, teams, ",
		"slack":                        "1: slack: expected a URL",
		"slack s3cret":                 "1: slack: expected a URL",
		"pagerduty":                    "1: pagerduty: expected a key",
		"ntfy http://s3cret a s3cret2": "1: ntfy: expected at most a name, a URL and a key",
	} {
		_, err := ParseServices([]string{line})
		if err == nil || !strings.HasPrefix(err.Error(), want) || strings.Contains(err.Error(), "s3cret") {
			t.Errorf("%q: %v, want %q", line, err, want)
		}
	}
	limit := slices.Repeat([]string{"pagerduty KEY"}, receiver.Max)
	services(t, limit...)
	if _, err := ParseServices(append(limit, limit[0])); err == nil {
		t.Errorf("%d services are taken", len(limit)+1)
	}
	if s := services(t, "pagerduty KEY")[0]; s.url != "https://events.pagerduty.com/v2/enqueue" || s.key != "KEY" {
		t.Errorf("read %+v", s)
	}
}

func TestTry(t *testing.T) {
	server := mailtest.New(t, mailtest.Options{})
	url, got := listen(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/gone" {
			w.WriteHeader(http.StatusForbidden)
		}
	})
	hooks := Hooks{
		After: job.Webhook{URL: url + "/after"}, Mail: Mail{Host: server.Host, Port: server.Port},
		Services: services(t, "slack "+url+"/gone", "healthchecks "+url+"/hc"),
	}
	tried := Try(t.Context(), network.System(), hooks, "here", "me@example.org", job.NewsFailure)
	var failed []string
	for _, one := range tried {
		if one.Err != nil {
			failed = append(failed, one.Receiver+": "+one.Err.Error())
		}
	}
	want := "slack " + url + ": " + url + " answered 403 Forbidden"
	if len(tried) != 4 || len(failed) != 1 || failed[0] != want {
		t.Errorf("%+v", tried)
	}
	letters := server.Letters()
	if len(letters) != 1 || letters[0].To[0] != "me@example.org" ||
		!strings.Contains(letters[0].Text, "Nothing is wrong") {
		t.Errorf("mailed %+v", letters)
	}
	if len(got()) != 4 {
		t.Errorf("received %v", got())
	}
}

// Missed and slow runs are reported in the format of each service that distinguishes alerts.
func TestServicesGetMissedAndSlow(t *testing.T) {
	missed, slow := end(7, execution.OutcomeNone), end(8, execution.OutcomeNone)
	missed.Kind = store.NotificationMissed
	missed.Reason = string(execution.ReasonMisfire)
	slow.Kind = store.NotificationSlow
	slow.Reason = ""
	slow.Record = &orrerypb.ExecutionRecord{
		Watch: &orrerypb.Watch{ForNs: int64(40 * time.Minute), Usual: true, Slow: true},
	}
	for line, want := range map[string][3]string{
		"slack %s": {
			`":red_circle: backup did not start\n`,
			`":red_circle: backup is slow on m1\nIt has run for more than 40m0s, which is longer than usual.`,
			"backup has recovered",
		},
		"healthchecks %s/KEY": {"It succeeded on m1", "It is still running.", ""},
		"cronitor %s/KEY":     {},
	} {
		t.Run(line, func(t *testing.T) {
			url, got := listen(t, nil)
			h := open(t, Hooks{Services: services(t, fmt.Sprintf(line, url))}, state(owned("")))
			for i, n := range []*orrerypb.Notification{missed, slow, recovered(9, job.NewsMissed|job.NewsSlow)} {
				if done := h.notify(n); done.Err != "" || len(got()) != i+1 {
					t.Fatalf("%+v, received %v", done, got())
				}
				if body := got()[i].body; !strings.Contains(body, want[i]) {
					t.Errorf("%s: received\n%s\nwant\n%s", n.GetKind(), body, want[i])
				}
			}
		})
	}
}

// For a job with notify.when, services that monitor executions get everything, and others only the
// selected events.
func TestAudienceOfJobWithNotifyWhen(t *testing.T) {
	url, got := listen(t, nil)
	hooks := Hooks{
		After:    job.Webhook{URL: url + "/hook"},
		Services: services(t, "ntfy "+url+"/ntfy", "cronitor "+url+"/cronitor"),
	}
	h := open(t, hooks, state(owned("")))
	for audience, want := range map[job.Audience][]string{
		job.AudienceAll:      {"/cronitor/backup", "/hook", "/ntfy"},
		job.AudienceRegular:  {"/cronitor/backup", "/hook"},
		job.AudienceWatchers: {"/cronitor/backup"},
	} {
		n, before := end(20+uint64(audience), execution.OutcomeFailed), len(got())
		n.Audience = uint32(audience)
		n.Reason = fmt.Sprint(audience)
		if done := h.notify(n); done.Err != "" {
			t.Fatalf("%+v", done)
		}
		var paths []string
		for _, r := range got()[before:] {
			paths = append(paths, r.path)
		}
		slices.Sort(paths)
		if !slices.Equal(paths, want) {
			t.Errorf("audience %d: notified %q, want %q", audience, paths, want)
		}
	}
}

// A missed run names the members that it needs, but never claims that none is alive, which the sender
// does not know.
func TestMissedRunNamesRequiredTags(t *testing.T) {
	n := &orrerypb.Notification{Kind: store.NotificationMissed, Reason: string(execution.ReasonUnplaced)}
	waits := &orrerypb.ExecutionRecord{Ready: true, Reason: n.Reason}
	skipped := &orrerypb.ExecutionRecord{State: uint32(execution.StateClosed), Reason: n.Reason}
	const stillWaits = " It has not been skipped, and starts when it has a member."
	for want, tags := range map[string]map[string]string{
		"No member was up and had a free slot in time.":                          nil,
		"No member with disk=fast, role=web was up and had a free slot in time.": {"role": "web:2", "disk": "fast"},
	} {
		if got := whyMissed(n, waits, job.Job{Tags: tags}); got != want+stillWaits {
			t.Errorf("%v: %q, want %q", tags, got, want+stillWaits)
		}
		if got := whyMissed(n, skipped, job.Job{Tags: tags}); got != want {
			t.Errorf("%v, skipped: %q, want %q", tags, got, want)
		}
	}
	late := &orrerypb.ExecutionRecord{
		State:   uint32(execution.StateClosed),
		Outcome: uint32(execution.OutcomeFailed),
		Reason:  string(execution.ReasonStartDeadline),
	}
	if got := whyOf(late, job.Job{}); got == "" || strings.Contains(got, "alive") {
		t.Errorf("too late to start: %q", got)
	}
}
