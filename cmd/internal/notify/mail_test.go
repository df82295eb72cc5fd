package notify

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network"
	"github.com/orrery-scheduler/orrery/cmd/internal/notify/mailtest"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

func TestMailPorts(t *testing.T) {
	for want, m := range map[string]Mail{
		"h:25":      {Host: "h"},
		"h:587":     {Host: "h", Username: "jobs"},
		"[::1]:465": {Host: "::1", Port: 465, Username: "jobs"},
	} {
		if got := m.address(); got != want {
			t.Errorf("%+v is at %s, want %s", m, got, want)
		}
	}
}

func TestSubjectsAndTexts(t *testing.T) {
	for want, s := range map[string]report{
		"Success a execution report": {Notice: job.Notice{Success: true}},
		"Failed a execution report":  {event: job.NewsFailure},
		"Missed a execution report":  {event: job.NewsMissed},
		"Slow a execution report":    {event: job.NewsSlow},
	} {
		s.JobName = "a"
		if (Mail{}).subject(&s, 0) != want {
			t.Errorf("%q, want %q", Mail{}.subject(&s, 0), want)
		}
	}
	s := report{Notice: job.Notice{JobName: "a"}}
	text, err := (Mail{Payload: "{{.JobName}} ended"}).text(&s, withOthers(s.message(""), "b failed"))
	if err != nil || text != "a ended\n\nAlso affected:\nb failed" {
		t.Errorf("%q, %v", text, err)
	}
	many := strings.Repeat("ann@example.org,", job.MaxOwners-1)
	for name, test := range map[string]struct {
		mail  Mail
		to    string
		want  string // "": it is written
		final bool
	}{
		"as many as may be": {Mail{}, many + "bob@example.org", "", false},
		"one more": {
			Mail{}, many + "bob@example.org,eve@example.org", "owner_email has 11 addresses", true,
		},
		"an unreadable sender": {Mail{From: "jobs"}, "ann@example.org", "mail-from", false},
		"an unreadable text":   {Mail{Payload: "{{.Nothing}}"}, "ann@example.org", "mail-payload", true},
	} {
		to, err := test.mail.owners(test.to)
		if err == nil {
			_, err = test.mail.compose(&s, s.message(""), to[0])
		}
		if (err == nil) != (test.want == "") ||
			(err != nil &&
				(!strings.Contains(err.Error(), test.want) || (check.CodeOf(err) == check.Invalid) != test.final)) {
			t.Errorf("%s: %v, want %q, final %t", name, err, test.want, test.final)
		}
	}
}

// The message says when a missed run was due, once or over a period, and why it did not start as far
// as the notification knows.
func TestWhyMissed(t *testing.T) {
	n := &orrerypb.Notification{
		Kind:   store.NotificationMissed,
		Reason: string(execution.ReasonOverlap),
		Record: &orrerypb.ExecutionRecord{DueNs: ended.UnixNano(), Blocker: 5},
	}
	const why = "It was skipped because execution  of the job had not ended."
	for to, want := range map[int64]string{
		0: "It was due at 2026-01-02 03:04:05Z. " + why, ended.UnixNano(): "It was due at 2026-01-02 03:04:05Z. " + why,
		ended.Add(time.Hour).UnixNano(): "It was due from 2026-01-02 03:04:05Z to 2026-01-02 04:04:05Z. " + why,
	} {
		n.Record.SkippedToNs = to
		if got := whyMissed(n, n.Record, job.Job{}); got != want {
			t.Errorf("%q\nwant %q", got, want)
		}
	}
	for usual, want := range map[bool]string{
		true:  "than 2m0s, which is longer than usual.",
		false: "than 2m0s, its slow_after limit.",
	} {
		if got := whySlow(&orrerypb.Watch{ForNs: int64(2 * time.Minute), Usual: usual}); !strings.Contains(got, want) {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

// Links lead to the execution, or to the start page if there is none.
func TestLinks(t *testing.T) {
	for execution, want := range map[uint64]string{0: "https://o/", 7: "https://o/ui/#/executions/7"} {
		s := report{Notice: job.Notice{Execution: execution}}
		if got := s.link("https://o/"); got != want || s.link("") != "" {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

func TestTerminalSequencesAreRemoved(t *testing.T) {
	for text, want := range map[string]string{
		"10 %\r20 %\r\nend": "10 %\n20 %\nend",
		"\x1b[1;31mred\x1b[0m\x07\x7f\u0080\u009f\u00a0 \t~": "red\u00a0 \t~",
		"a\xffb": "a\ufffdb",
	} {
		if got := plain(text); got != want {
			t.Errorf("%q becomes %q, want %q", text, got, want)
		}
	}
	for limit, want := range map[int]string{6: "üüü", 5: "ü…", 4: "…", 0: "…"} {
		if got := cut("üüü", limit); got != want {
			t.Errorf("in %d bytes: %q, want %q", limit, got, want)
		}
	}
}

// An error in reading the state is never final.
func TestUnreadableStateIsRetried(t *testing.T) {
	server := mailtest.New(t, mailtest.Options{})
	whole := state(owned("ann@example.org"))
	for _, of := range []string{"execution", "job"} {
		for name, answer := range map[string]struct {
			*orrerypb.Response
			error
		}{
			"an error": {nil, check.Invalidf("broken")},
			"a refusal": {
				&orrerypb.Response{Answer: &orrerypb.Answer{Code: string(check.Invalid), Text: "broken"}}, nil,
			},
		} {
			h := open(
				t,
				Hooks{Mail: Mail{Host: server.Host, Port: server.Port}},
				func(ctx context.Context, r *orrerypb.Request) (*orrerypb.Response, error) {
					if (r.GetGetJob() != nil) == (of == "job") {
						return answer.Response, answer.error
					}
					return whole(ctx, r)
				},
			)
			done := h.notify(end(7, execution.OutcomeFailed))
			if done.Final || !strings.HasPrefix(done.Err, "read "+of) || !strings.HasSuffix(done.Err, "broken") {
				t.Errorf("%s about the %s: %+v", name, of, done)
			}
		}
	}
	h := mailer(t, server, Mail{}, owned("ann@example.org"))
	another := end(7, execution.OutcomeFailed)
	another.Uid = 9 // of a job that had the name before
	if done := h.notify(another); done.Err != "" || len(server.Letters()) != 0 {
		t.Errorf("the owner of another job was notified: %+v, %v", done, server.Letters())
	}
}

// Errors hide secret hosts, but still say what is wrong.
func TestErrorsHideSecretHosts(t *testing.T) {
	for _, err := range []error{
		&net.DNSError{Err: "no such host", Name: "s3cret"},
		&net.OpError{Op: "dial", Addr: &net.UnixAddr{Name: "s3cret"}, Err: errors.New("refused")},
		x509.HostnameError{Certificate: &x509.Certificate{}, Host: "s3cret"},
	} {
		if got := withoutHost(fmt.Errorf("post: %w", err)).Error(); strings.Contains(got, "s3cret") || got == "" {
			t.Errorf("%q", got)
		}
	}
}

// Try sends an example of each event, to the sender unless another address is given.
func TestTryAllEvents(t *testing.T) {
	server := mailtest.New(t, mailtest.Options{})
	url, got := listen(t, nil)
	hooks := Hooks{
		Before: job.Webhook{URL: url + "/before"},
		Mail:   Mail{Host: server.Host, Port: server.Port, From: "jobs@example.org"},
	}
	for _, tried := range Try(t.Context(), network.System(), hooks, "here", "", problems|job.NewsRecovery) {
		if tried.Err != nil {
			t.Errorf("%+v", tried)
		}
	}
	var subjects []string
	for _, l := range server.Letters() {
		subjects = append(subjects, strings.Fields(l.Subject)[0]+" "+l.To[0])
	}
	const to = " jobs@example.org"
	want := "Failed" + to + ", Missed" + to + ", Slow" + to + ", Late" + to + ", Success" + to
	if strings.Join(subjects, ", ") != want || len(got()) != 1 || got()[0].path != "/before" {
		t.Errorf("mailed %q, received %v", subjects, got())
	}
}

// One refused address does not keep the mail from the others.
func TestOneRefusedAddress(t *testing.T) {
	server := mailtest.New(t, mailtest.Options{
		Answers: map[string]string{"RCPT eve@example.org": "550 5.1.1 no such user"},
	})
	h := mailer(t, server, Mail{}, owned("ann@example.org; eve@example.org, ops"))
	if done := h.notify(end(7, execution.OutcomeFailed)); !done.Final || !strings.Contains(done.Err, "no such user") {
		t.Errorf("%+v", done)
	}
	var to []string
	for _, l := range server.Letters() {
		to = append(to, strings.Join(l.To, " "))
	}
	if want := "ann@example.org, ops@example.org"; strings.Join(to, ", ") != want {
		t.Errorf("mailed %q, want %s", to, want)
	}
	if left := h.Undelivered(); len(left) != 1 || !strings.Contains(left[0].Err, "no such user") {
		t.Errorf("the status lists %+v", left)
	}
	h.cfg.Ask = state(owned("ann@example.org, eva@example.org"))
	if left := h.Undelivered(); len(left) > 0 {
		t.Errorf("after the address was corrected, the status lists %+v", left)
	}
}

// The Notifier would try again, and so double a mail, if it waited less long than the Sender.
func TestTheNotifierWaitsForASlowMailServer(t *testing.T) {
	h := mailer(t, mailtest.New(t, mailtest.Options{}), Mail{}, owned("ann@example.org"))
	routes := h.routes(end(7, execution.OutcomeFailed))
	if len(routes) != 1 || routes[0].Timeout <= 2*mailTimeout+requestTimeout {
		t.Errorf("%+v", routes)
	}
}

// The server's certificate is verified if a password is sent, but not where TLS is optional anyway.
func TestMailCertificateVerification(t *testing.T) {
	server := mailtest.New(t, mailtest.Options{StartTLS: true})
	for name, test := range map[string]struct {
		mail Mail
		sent bool
	}{
		"opportunistic": {Mail{}, true},
		"required":      {Mail{RequireTLS: true}, false},
	} {
		test.mail.Host = server.Host
		test.mail.Port = server.Port
		test.mail.From = "jobs@example.org"
		msg, err := test.mail.compose(&report{}, message{}, "ann@example.org")
		if err != nil {
			t.Fatal(err)
		}
		if err = test.mail.send(t.Context(), network.System(), nil, msg); (err == nil) != test.sent {
			t.Errorf("%s: %v", name, err)
		}
	}
	if letters := server.Letters(); len(letters) != 1 || !letters[0].Secure {
		t.Errorf("received %+v", letters)
	}
}

func TestSlugsOfOtherScripts(t *testing.T) {
	if slug("Backup.db-1") != "backup-db-1" ||
		slug("отчёты") == slug("деньги") ||
		len(slug("отчёты")) != len("------")+9 {
		t.Errorf("%q, %q, %q", slug("Backup.db-1"), slug("отчёты"), slug("деньги"))
	}
}
