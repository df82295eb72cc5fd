package orrerytest

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/modelcontextprotocol/go-sdk/mcp"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/internal/attention"
)

// diamond is a chain with a join. enrich fails until the session's directory has the file up.
const diamond = `
- {name: export, schedule: "@manually", command: "true"}
- {name: clean, needs: [{job: export}], command: "true"}
- {name: enrich, needs: [{job: export}], command: "test -e DIR/up || { echo no answer; exit 4; }"}
- {name: load, needs: [{job: clean}, {job: enrich}], command: "echo load >> DIR/ran"}
- {name: board, needs: [{job: load}], command: "echo board >> DIR/ran"}`

// untilStatus waits until the status has problems, and prints all the patterns.
func (s session) untilStatus(patterns ...string) {
	s.Helper()
	s.poll(func() error { _, err := s.try("", "status", exit.Failed, patterns...); return err })
}

func (s session) metrics() string {
	s.Helper()
	response, err := http.Get(s.addr + "/metrics")
	if err != nil {
		s.Fatal(err)
	}
	defer response.Body.Close()
	text, _ := io.ReadAll(response.Body)
	return string(text)
}

// assistant returns what a tool of orrery mcp answers.
func (s session) assistant(name string, with arguments) string {
	in, send := io.Pipe()
	answers, out := io.Pipe()
	go runWith(s.Context(), []string{"mcp", "--addr", s.addr, "--patience", "1m"}, in, out, io.Discard)
	c := converse(s.T, &mcp.IOTransport{Reader: answers, Writer: send})
	defer c.Close()
	return c.ask(name, with)
}

func TestEveryKindOfAttentionIsShownEverywhere_long(t *testing.T) {
	s := newSession(t)
	refuses := httptest.NewServer(http.NotFoundHandler())
	defer refuses.Close()
	s.apply(chargeJob)
	s.do("job disable charge")
	s.do("job run charge --key inv-42 -p customer=42")
	snapshot := s.save()
	s.do("job delete charge")
	s.restore(snapshot)
	due := time.Now().UTC().Add(4 * time.Second)
	soon := due.Format("5 4 15 * * *")
	s.apply(diamond + fmt.Sprintf(`
- {name: hours, schedule: %[1]q, timezone: UTC, command: "exit 5"}
- {name: payroll, schedule: %[1]q, timezone: UTC, wait_for: [{job: hours}], finish_by: %[2]q, command: "true"}
- {name: statements, schedule: "@every 1s", pause_after: 2, command: "exit 60"}
- {name: nas, schedule: %[1]q, timezone: UTC, executor: elsewhere, start_deadline: 1s}
- {name: train, schedule: %[1]q, timezone: UTC, tags: {gpu: "yes"}, start_deadline: 1s, command: "true"}
- {name: reindex, schedule: "@manually", overlap: queue, command: "until [ -e DIR/up ]; do sleep 1; done"}
- {name: hangs, schedule: "@manually", notify: {slow_after: 1s}, command: "until [ -e DIR/up ]; do sleep 1; done"}
- {name: dump, schedule: "@manually", executor: shell, executor_config: {command: "true", env: {KEY: "secret://db"}}}
- {name: ship, schedule: "@manually", approval: true, command: "true"}
- {name: head, schedule: "@manually", command: "true"}
- {name: middle, needs: [{job: head}], disabled: true, command: "true"}
- {name: tail, needs: [{job: middle}], command: "true"}
- {name: upload, triggers: [{file: "DIR/missing/*.csv"}], params: {path: {}}, command: "true"}
- {name: tells, schedule: "@manually", notify: {after: {url: %[3]q}}, command: "true"}`, soon, due.Add(2*time.Hour).Format("15:04"), refuses.URL))
	for _, job := range []string{"export", "reindex", "reindex", "tells", "hangs", "ship"} {
		s.do("job run " + job)
	}
	defer s.write("up", "")
	cases := map[attention.Kind]struct{ job, cause, action, command string }{
		attention.Late: {
			"payroll",
			`its finish_by \S+ UTC for \S+ cannot be met, since hours has failed`,
			"retry",
			`execution retry \d+`,
		},
		attention.Paused:       {"statements", "exit code 60", "retry", `execution retry \d+`},
		attention.Held:         {"charge", "1 may have run", "release_bookings", "booking list charge --held"},
		attention.Failed:       {"enrich", "exit code 4", "retry", `execution retry \d+`},
		attention.Missed:       {"nas", "no ping arrived in time", "inspect", "execution why nas"},
		attention.Unplaced:     {"train", "gpu", "edit", "job export train"},
		attention.Stranded:     {"load", "enrich", "retry", `execution retry \d+`},
		attention.Waiting:      {"reindex", "earlier|other", "inspect", `execution why \d+`},
		attention.Stuck:        {"hangs", "slow_after is 1s", "cancel", `execution cancel \d+`},
		attention.Secret:       {"dump", "not set", "set_secret", "secret set"}, // a reader does not learn which
		attention.Approval:     {"ship", "with the role run", "approve", `execution approve \d+`},
		attention.Disabled:     {"middle", "does not reach tail", "enable", "job enable middle"},
		attention.Trigger:      {"upload", "missing", "edit", "job export upload"},
		attention.Notification: {"tells", "404", "edit", "job export tells"},
	}
	s.untilStatus("payroll is late", "tells has a notification")
	s.poll(func() error {
		_, err := s.try("", "status", exit.Failed, "of reindex has waited")
		return err
	})
	places := map[string]string{
		"top":                         s.do("top --once"),
		"job list":                    s.do("job list"),
		"job list --status attention": s.do("job list --status attention"),
		"the tool jobs":               s.assistant("jobs", arguments{"status": "attention"}),
	}
	summaries := map[string]string{
		"status":          s.pipe("", "status", exit.Failed),
		"the tool status": s.assistant("status", nil),
	}
	var status api.Status
	if err := json.Unmarshal([]byte(s.pipe("", "status -o json", exit.Failed)), &status); err != nil {
		t.Fatal(err)
	}
	for _, a := range status.Attention {
		if a.Since.IsZero() {
			t.Errorf("%s (%s) has no start", a.Job, a.Kind)
		}
	}
	metrics := s.metrics()
	for _, kind := range attention.Kinds {
		c := cases[kind]
		expect := func(place, text, pattern string) {
			if c.job == "" || !regexp.MustCompile(pattern).MatchString(text) {
				t.Errorf("%s: %s has no %q:\n%s", kind, place, pattern, text)
			}
		}
		for place, text := range places {
			expect(place, text, fmt.Sprintf(`(?m)^%s .* %s:? .*(%s).*orrery %s`, c.job, kind, c.cause, c.command))
		}
		for place, text := range summaries {
			if kind == attention.Stranded {
				expect(place, text, `job enrich failed .*also stranded: load, board; run orrery `+c.command)
			} else {
				expect(place, text, fmt.Sprintf(`- .*%s .*(%s).*orrery %s`, c.job, c.cause, c.command))
			}
		}
		expect("metrics", metrics, fmt.Sprintf(`orrery_job_attention\{cure=%q,cure_job="\w+",job_name=%q,kind=%q\} 1`,
			c.action, c.job, kind))
	}
	if strings.Contains(places["job list --status attention"], "clean") ||
		strings.Contains(summaries["status"], "has no end") {
		t.Errorf("clean is listed, or the pause of one job is a problem of its own:\n%s\n%s",
			places["job list --status attention"], summaries["status"])
	}

	s.do("job acknowledge charge hours payroll statements enrich nas train reindex upload tells hangs dump middle ship --note known")
	s.do("status", "all is well", `KNOWN +nas \(missed\): acknowledged by .*: known`)
	s.do("job list --status attention -o json", `^\[\]`)
	s.do("job list --status acknowledged", `load .* stranded .*acknowledged by`)
	if metrics := s.metrics(); regexp.MustCompile(
		`(?m)^orrery_jobs?_(needing_)?attention.* [1-9]`,
	).MatchString(metrics) || !strings.Contains(metrics, `job_name="nas",kind="missed"} 0`) {
		t.Errorf("after all was acknowledged, the metrics are:\n%s", metrics)
	}
}

func TestAnAcknowledgementEndsWithItsProblem_long(t *testing.T) {
	s := newSession(t)
	s.apply(`{name: feed, schedule: "@manually", command: "test -e DIR/$ORRERY_EXECUTION"}`)
	fail := func() { s.Helper(); s.pipe("", "job run feed --wait", exit.Failed) }
	s.pipe("", "job acknowledge feed", exit.Conflict, "nothing to acknowledge")
	s.pipe("", "job acknowledge fed", exit.NotFound)
	fail()
	s.pipe("", "job acknowledge feed --for 9999h", exit.Usage, "at most 92 days")
	s.pipe("", "job acknowledge feed --note "+strings.Repeat("x", 501), exit.Usage, "at most 500")
	s.do("job acknowledge feed --note 'ticket 7'", `feed \(failed\): acknowledged by .*: ticket 7`)
	s.do("audit", `acknowledge +.*feed`)
	fail()
	s.do("status") // the same streak
	s.do("job acknowledge feed --undo")
	s.pipe("", "status", exit.Failed, "job feed failed")

	s.do("job acknowledge feed --for 1ms")
	s.do("status") // it has expired, but nothing has happened since
	fail()
	s.pipe("", "status", exit.Failed, "job feed failed")

	s.do("job acknowledge feed")
	s.write("4", "")
	s.do("job run feed --wait")
	fail()
	s.pipe("", "status", exit.Failed, "job feed failed")
	s.do("job disable feed")
	s.do("status")
}

func TestARunAloneLeavesAJoinStranded_long(t *testing.T) {
	s := newSession(t)
	s.apply(diamond)
	s.do("job run export")
	broken := s.latest("enrich", "failed")
	retry := "orrery execution retry " + broken + `\b`
	s.untilStatus("also stranded: load, board; run " + retry)
	s.do("execution why load", "To continue the chain that stopped at enrich, run "+retry)

	s.pipe("", "job run enrich --wait", exit.Failed, "does not start load, board: .*"+retry)
	s.pipe("", "status", exit.Failed, "job enrich failed .*"+retry) // not of the run that has failed alone
	s.write("up", "")
	s.do("job run enrich --wait", retry)
	done := "orrery execution done " + broken + `\b`
	s.pipe("", "status", exit.Failed, "job (load|board) is stranded: its chain stopped at enrich.*"+done)
	s.do("execution why load", `clean succeeded in the chain of execution 1, as execution \d; enrich succeeded on its own`, done)

	s.do("execution done " + broken)
	s.untilFile("ran", "load", "board")
	s.until("status", "all is well")
}

func TestAJobWithoutAMemberIsReportedBeforeItIsDue(t *testing.T) {
	s := newMemorySession(t)
	s.apply(`
- {name: by-hand, schedule: "@manually", tags: {gpu: "yes"}, command: "true"}
- {name: rare, schedule: "@every 100h", tags: {gpu: "yes"}, command: "true"}
- {name: train, schedule: "@every 10h", tags: {gpu: "yes"}, command: "true"}`)
	s.untilStatus("1 thing needs attention", "job train cannot run at its next due time: no member has gpu=yes")
	s.apply(`{name: train, schedule: "@every 10h", command: "true"}`)
	s.do("status")
}

func TestAJobBehindASlowOneIsLate_long(t *testing.T) {
	s := newSession(t)
	by := time.Now().UTC().Add(65 * time.Second).Truncate(time.Minute)
	due := by.Add(-time.Second)
	s.apply(fmt.Sprintf(`
- {name: export, schedule: %[1]q, timezone: UTC, command: "until [ -e DIR/up ]; do sleep 1; done"}
- {name: payroll, schedule: %[1]q, timezone: UTC, wait_for: [{job: export}], finish_by: %[2]q, command: "true"}`,
		due.Format("5 4 15 * * *"), by.Format("15:04")))
	s.poll(func() error { _, err := s.try("", "status", exit.Failed); return err })
	s.untilStatus("job payroll is late: .* has passed; it is held up by export; see what holds up export")
	s.write("up", "")
	s.until("status", "all is well")
}

func TestFailedBookingsNeedAttentionAfterASuccess_long(t *testing.T) {
	s := newSession(t)
	s.apply(`{name: mail, params: {n: {}}, command: "test $n = 2 -o -e DIR/up"}`)
	s.pipe("", "job run mail -p n=1 --key a --wait", exit.Failed)
	s.do("job run mail -p n=2 --key b --wait")
	s.pipe("", "status", exit.Failed, "failed bookings: 1; run orrery booking retry mail --failed")
	s.write("up", "")
	s.do("booking retry mail --failed --wait")
	s.do("status")
}

func TestADeliveredNotificationEndsTheAttention_long(t *testing.T) {
	s := newSession(t)
	var up atomic.Bool
	receiver := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if !up.Load() {
			w.WriteHeader(http.StatusBadGateway)
		}
	}))
	defer receiver.Close()
	s.apply(fmt.Sprintf(
		`{name: tells, schedule: "@manually", notify: {after: {url: "%s/hook?token=hunter2"}}, command: "true"}`,
		receiver.URL,
	))
	s.do("job run tells")
	s.untilStatus("tells has a notification that was not delivered: .*502")
	if text := s.pipe("", "status -o json", exit.Failed); strings.Contains(text, "hunter2") {
		t.Errorf("the status has the webhook's token:\n%s", text)
	}
	up.Store(true)
	s.until("status", "all is well")
}
