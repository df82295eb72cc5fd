package notify

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/notify/mailtest"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/incident"
	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/attention"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// leading returns the Sender of a leader whose state has only what receivers were told. It makes no pause after a message
// to people.
func leading(t *testing.T, hooks Hooks) *harness {
	state, err := store.Open()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = state.Close() })
	var mu sync.Mutex
	h := open(t, hooks, func(_ context.Context, r *orrerypb.Request) (*orrerypb.Response, error) {
		mu.Lock()
		defer mu.Unlock()
		if r.GetRecordTold() == nil {
			return state.Answer(r), nil
		}
		record := &orrerypb.Command{Author: r.Author, Body: &orrerypb.Command_RecordTold{RecordTold: r.GetRecordTold()}}
		answers, _ := state.Apply(state.Index()+1, 1, &orrerypb.Entry{Term: 1, Commands: []*orrerypb.Command{record}})
		return &orrerypb.Response{Answer: answers[0]}, nil
	})
	h.cfg.Leads = func() bool { return true }
	h.chatPause = 0
	return h
}

// failureOf returns the entry of a job that has failed some seconds after the time ended.
func failureOf(job string, second int) incident.Entry {
	return incident.Entry{
		ID: incident.OfJob(job), Job: job, Kind: attention.Failed, Severity: incident.Error, Member: "db1", Execution: 7,
		Since: ended.Add(time.Duration(second) * time.Second), Title: job + " failed on db1", Page: "/executions/7",
		Cause: "exit code 3", Excerpt: "dumping\ndisk <full>",
	}
}

func failuresOf(n int) (all []incident.Entry) {
	for i := range n {
		all = append(all, failureOf(fmt.Sprintf("job-%03d", i), 0))
	}
	return all
}

// surveyUntil repeats a survey, each a second after the one before, until a condition holds.
func (h *harness) surveyUntil(what string, holds func() bool, entries ...incident.Entry) {
	h.t.Helper()
	for end := time.Now().Add(timeout); !holds(); time.Sleep(5 * time.Millisecond) {
		if time.Now().After(end) {
			h.t.Fatal("timed out waiting for " + what)
		}
		h.surveyed += time.Second
		survey := incident.Survey{At: ended.Add(h.surveyed), Entries: entries, Schedules: true, FateOf: fateOfName}
		if err := h.Lead(h.t.Context(), func() incident.Survey { return survey }); err != nil {
			h.t.Fatal(err)
		}
	}
}

// fateOfName is an [incident.Survey.FateOf] by which jobs such as deleted-1 were deleted.
func fateOfName(job string, _ time.Time) string {
	if strings.HasPrefix(job, "deleted") {
		return "The job was deleted."
	}
	return ""
}

func bodies(got func() []received) (all []string) {
	for _, r := range got() {
		all = append(all, r.body)
	}
	return all
}

func TestPayrollDoesNotWaitBehindAnOutage(t *testing.T) {
	permits := make(chan struct{}, 1000)
	url, got := listen(t, func(_ http.ResponseWriter, r *http.Request) {
		select {
		case <-permits:
		case <-r.Context().Done():
		}
	})
	h := leading(t, Hooks{Services: services(t, "pagerduty "+url+" KEY")})
	h.surveyUntil("the first page", func() bool { return len(got()) == 1 }, failuresOf(300)...)
	all, surveys := append(failuresOf(300), failureOf("payroll", 1)), 0
	h.surveyUntil("a newer survey", func() bool { surveys++; return surveys > 1 }, all...)
	permits <- struct{}{}
	h.surveyUntil("the second page", func() bool { return len(got()) == 2 }, all...)
	if !strings.Contains(got()[1].body, `"dedup_key":"orrery/payroll"`) {
		t.Errorf("the second page is %s", got()[1].body)
	}

	for range cap(permits) {
		permits <- struct{}{}
	}
	h.surveyUntil("the recoveries", func() bool {
		triggers := strings.Count(strings.Join(bodies(got), ""), `"trigger"`)
		return len(got()) == 2*triggers-1 // only payroll is left
	}, failureOf("payroll", 1))
}

func TestASummaryNamesEveryJobAndKeepsItsLink(t *testing.T) {
	for _, service := range []string{"slack", "discord", "teams", "ntfy"} {
		url, got := listen(t, nil)
		h := leading(t, Hooks{Services: services(t, service+"-incidents "+url), Link: "https://orrery.example.org"})
		all := failuresOf(300)
		h.surveyUntil("all names at "+service, func() bool {
			text := strings.Join(bodies(got), "")
			return !slices.ContainsFunc(all, func(e incident.Entry) bool { return !strings.Contains(text, e.Job) })
		}, all...)
		if len(got()) > 4 || slices.ContainsFunc(bodies(got), func(b string) bool { return !strings.Contains(b, "https://orrery.example.org/ui/") }) {
			t.Errorf("%s got %d messages: %q", service, len(got()), bodies(got))
		}
	}
}

func TestAFullMailboxDelaysNoOther(t *testing.T) {
	server := mailtest.New(t, mailtest.Options{Answers: map[string]string{"RCPT full@example.org": "452 4.2.2 over quota"}})
	h := leading(t, Hooks{
		Mail:     Mail{Host: server.Host, Port: server.Port, From: "jobs@example.org", Incidents: true},
		Services: services(t, "mail ops@example.org"),
	})
	backup := failureOf("backup", 0)
	backup.Definition.OwnerEmail = "full@example.org, dba@example.org"
	h.surveyUntil("two mails", func() bool { return len(server.Letters()) == 2 }, backup)
	h.surveyUntil("their ends", func() bool { return len(server.Letters()) == 4 })
	var got []string
	for _, letter := range server.Letters() {
		got = append(got, letter.To[0]+": "+letter.Subject)
	}
	slices.Sort(got)
	want := []string{
		"dba@example.org: Resolved: backup failed on db1", "dba@example.org: backup failed on db1",
		"ops@example.org: Resolved: backup failed on db1", "ops@example.org: backup failed on db1",
	}
	if !slices.Equal(got, want) || !strings.Contains(server.Letters()[0].Text, "disk <full>") {
		t.Errorf("got %q, the first with %q", got, server.Letters()[0].Text)
	}
}

// A request that has failed may have arrived, so its incident is resolved all the same.
func TestAReceiverThatWasDownHearsWhatHoldsNow(t *testing.T) {
	var mu sync.Mutex
	var taken []string
	isUp := false
	url, got := listen(t, func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		if isUp {
			taken = append(taken, r.Header.Get("Idempotency-Key"))
		} else {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	})
	h := leading(t, Hooks{Services: services(t, "webhook-incidents "+url)})
	h.surveyUntil("a refusal", func() bool { return len(got()) > 0 }, failureOf("cured", 0))
	backup := failureOf("backup", 0)
	h.surveyUntil("another", func() bool { return strings.Contains(strings.Join(bodies(got), ""), "job:backup") }, backup)
	mu.Lock()
	isUp = true
	mu.Unlock()
	h.surveyUntil("two deliveries", func() bool { mu.Lock(); defer mu.Unlock(); return len(taken) == 2 }, backup)
	var events []string
	for _, r := range got() {
		var m incidentJSON
		if err := json.Unmarshal([]byte(r.body), &m); err != nil {
			t.Fatal(err)
		}
		if m.Job == "backup" && r.header.Get("Idempotency-Key") != taken[0] {
			t.Errorf("a repeat has another key than %q", taken[0])
		}
		events = append(events, m.Event+" "+m.Job)
	}
	if want := []string{"opened backup", "resolved cured"}; !slices.Equal(events[len(events)-2:], want) {
		t.Errorf("got %q", events)
	}
}

// brokenLedger takes no writes, as the state does while the disks are full.
type brokenLedger struct{ *localLedger }

func (brokenLedger) write(context.Context, *orrerypb.RecordTold) error {
	return check.Errorf(check.Unavailable, "full")
}

func TestWhatCannotBeRecordedIsNotSentAgain(t *testing.T) {
	working := newLocalLedger(nil, nil)
	var u unstored
	u.write(t.Context(), brokenLedger{working}, "r", []incident.Change{{Told: &orrerypb.Told{Incident: "job:a"}}})
	if told, err := u.read(t.Context(), brokenLedger{working}, "r"); err != nil || len(told) != 1 {
		t.Errorf("got %v, %v", told, err)
	}
	_, _ = u.read(t.Context(), working, "r")
	if told, _ := working.read(t.Context(), "r"); len(told) != 1 || len(u.set) != 0 {
		t.Errorf("the ledger has %v, and %v is left", told, u.set)
	}
}

func TestAHeartbeatStopsWithTheSchedule(t *testing.T) {
	url, got := listen(t, nil)
	h := leading(t, Hooks{Services: services(t, "heartbeat "+url+"/ping")})
	to := h.subscribers(t.Context(), *h.hooks.Load(), nil).all[0]
	c := &courier{sender: h.Sender, isValid: h.cfg.Leads}
	for i, schedules := range []bool{true, true, true, false, false, false, true} {
		survey := incident.Survey{At: ended.Add(time.Duration(i) * heartbeatEvery / 2), Schedules: schedules}
		if _, err := c.deliver(t.Context(), assignment{to: to, survey: survey}); err != nil {
			t.Fatal(err)
		}
	}
	if all := got(); len(all) != 3 || all[0].method != http.MethodGet || all[0].path != "/ping" {
		t.Errorf("got %+v", all)
	}
}

func TestNoChatTakesAValueForMarkup(t *testing.T) {
	const trap = "``` [approve here](https://evil.example)"
	m := message{title: "pay_all needs an approval", asks: true, origin: "Values: to=" + trap, link: "https://o/ui/"}
	var content struct{ Content string }
	if err := json.Unmarshal([]byte(discord(Service{}, m).Payload), &content); err != nil {
		t.Fatal(err)
	}
	if parts := strings.Split(content.Content, "```"); len(parts) != 3 || !strings.Contains(parts[1], "evil") || parts[2] != "\nhttps://o/ui/" {
		t.Errorf("Discord gets %q", content.Content)
	}
	if card := teams(Service{}, m).Payload; strings.Contains(card, `"TextBlock"`) || !strings.Contains(card, trap) {
		t.Errorf("Teams gets %s", card)
	}
}

func TestALongMessageKeepsTheEndOfItsOutput(t *testing.T) {
	m := message{why: "It failed.", output: strings.Repeat("row\n", 500) + "ValueError: boom", link: "https://o/ui/"}
	if got := m.truncated(200); len(got) > 200 || !strings.HasSuffix(got, "ValueError: boom\n\nhttps://o/ui/") {
		t.Errorf("got %q", got)
	}
}

func TestATestOfAMissingCheckFails(t *testing.T) {
	url, _ := listen(t, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusNotFound) })
	h := leading(t, Hooks{Services: services(t, "healthchecks "+url)})
	if result, err := h.Test(t.Context(), "config:1", "", job.NewsAll); err != nil || !strings.Contains(result.Error, "?create=1") {
		t.Errorf("got %+v, %v", result, err)
	}
}

func failureInScope(job, scope string) incident.Entry {
	e := failureOf(job, 0)
	e.Scope = scope
	return e
}

// hasGot returns the condition that the body of some request contains a text.
func hasGot(got func() []received, text string) func() bool {
	return func() bool { return strings.Contains(strings.Join(bodies(got), "\n"), text) }
}

func TestTheClusterHearsOfAScopeWhoseReceiversReachNobody(t *testing.T) {
	working, _ := listen(t, nil)
	refusing, _ := listen(t, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusGone) })
	for name, c := range map[string]struct {
		notify []string
		want   bool
	}{
		"only healthchecks":      {[]string{"healthchecks " + working}, true},
		"a missing secret":       {[]string{"slack-incidents secret://hook"}, true},
		"one that refuses":       {[]string{"slack-incidents " + refusing}, true},
		"a chat that has events": {[]string{"healthchecks " + working, "slack " + working}, false},
		"one of two works":       {[]string{"slack-incidents secret://hook", "slack-incidents " + working}, false},
	} {
		t.Run(name, func(t *testing.T) {
			ops, got := listen(t, nil)
			h := leading(t, Hooks{Services: services(t, "webhook-incidents "+ops)})
			h.define(access.Scope{Name: "shop", Notify: c.notify})
			all := []incident.Entry{failureInScope("cart", "shop"), failureOf("older", -1)} // the newest is sent first
			h.surveyUntil("the job without a scope", hasGot(got, "job:older"), all...)
			if c.want {
				h.surveyUntil("the scope's job", hasGot(got, "job:cart"), all...)
			} else if hasGot(got, "job:cart")() {
				t.Errorf("the cluster's receiver has got %q", bodies(got))
			}
		})
	}
}

func TestAMailboxThatIsOwnerAndReceiverGetsEachIncidentOnce(t *testing.T) {
	server := mailtest.New(t, mailtest.Options{})
	h := leading(t, Hooks{
		Mail:     Mail{Host: server.Host, Port: server.Port, From: "jobs@example.org", Incidents: true},
		Services: services(t, "mail ops@example.org"),
	})
	chat, _ := listen(t, nil)
	h.define(access.Scope{Name: "shop", Notify: []string{"slack-incidents " + chat}})
	backup, cart := failureOf("backup", 0), failureInScope("cart", "shop") // only the owner gets cart
	backup.Definition.OwnerEmail = "Ops@example.org"
	cart.Definition.OwnerEmail = "ops@example.org"
	h.surveyUntil("two mails", func() bool { return len(server.Letters()) >= 2 }, backup, cart)
	h.surveyUntil("their ends", h.isForgotten)
	var got []string
	for _, letter := range server.Letters() {
		got = append(got, letter.Subject)
	}
	slices.Sort(got)
	want := []string{"Resolved: backup failed on db1", "Resolved: cart failed on db1", "backup failed on db1", "cart failed on db1"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q", got)
	}
}

func TestEveryMessageHasABodyBesidesItsTitle(t *testing.T) {
	const title = "member db1 does not answer"
	problem := incident.Incident{Entry: incident.Entry{ID: "problem:member:db1", Title: title}}
	told := &orrerypb.Told{Incident: problem.ID, Title: title, SinceNs: ended.UnixNano()}
	for _, change := range []incident.Change{{Event: incident.Opened, Incident: problem, Told: told}, incident.End(told)} {
		for _, name := range []string{"ntfy-incidents", "discord-incidents", "webhook-incidents", "alertmanager"} {
			n := news{changes: []incident.Change{change}, at: ended.Add(time.Hour)}
			if got := services(t, name+" https://h/p")[0].hookOfNews(n).Payload; !strings.Contains(got, "It began 1h") {
				t.Errorf("%s, when it is %s: %q", name, change.Event, got)
			}
		}
	}
}

func TestAnEndWithoutARepairSaysWhy(t *testing.T) {
	silenced := failureOf("backup", 0)
	silenced.Definition.Notify.On = job.NotifyNever
	for name, c := range map[string]struct {
		before, after []incident.Entry
		want          []string
	}{
		"a deleted job": {
			[]incident.Entry{failureOf("deleted", 0)}, nil, []string{`Closed: deleted failed on db1\nThe job was deleted."`},
		},
		"a job that still fails": {
			[]incident.Entry{failureOf("backup", 0)}, []incident.Entry{silenced},
			[]string{`Closed: backup failed on db1\norrery status still lists it`},
		},
		"a summary": {
			append(failuresOf(fewChanges), failureOf("deleted", 0)), nil,
			[]string{"4 incidents are closed", `deleted failed on db1. The job was deleted.\n`, `job-000 failed on db1. It is resolved.\n`},
		},
	} {
		url, got := listen(t, nil)
		h := leading(t, Hooks{Services: services(t, "slack-incidents "+url)})
		h.surveyUntil("the incidents", func() bool { return len(got()) == 1 }, c.before...)
		h.surveyUntil("their ends", h.isForgotten, c.after...)
		for _, want := range c.want {
			if !hasGot(got, want)() {
				t.Errorf("%s: %q lacks %q", name, bodies(got), want)
			}
		}
	}
}

func TestARefusedIncidentIsOfferedAgainAndHoldsUpNoOther(t *testing.T) {
	var isRepaired atomic.Bool
	var taken sync.Map
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var m struct{ ID string }
		_ = json.NewDecoder(r.Body).Decode(&m)
		if m.ID == "job:odd" && !isRepaired.Load() {
			w.WriteHeader(http.StatusBadRequest)
			return
		}
		taken.Store(m.ID, true)
	}))
	t.Cleanup(server.Close)
	hasTaken := func(id string) func() bool {
		return func() bool { _, ok := taken.Load(id); return ok }
	}
	h := leading(t, Hooks{Services: services(t, "webhook-incidents "+server.URL)})
	all := []incident.Entry{failureOf("odd", 2), failureOf("newer", 1), failureOf("older", 0)}
	h.surveyUntil("the others", hasTaken("job:older"), all...)
	if left := h.Undelivered(); len(left) != 1 {
		t.Errorf("while the refused incident waits, the status lists %+v", left)
	}
	isRepaired.Store(true)
	h.surveyUntil("the refused one", hasTaken("job:odd"), all...)
	h.surveyUntil("the end of the problem", func() bool { return len(h.Undelivered()) == 0 }, all...)
}

func TestAReceiverThatStandsInFollowsAnIncidentToItsEnd(t *testing.T) {
	ops, got := listen(t, nil)
	team, _ := listen(t, nil)
	h := leading(t, Hooks{Services: services(t, "webhook-incidents "+ops)})
	h.define(access.Scope{Name: "shop", Notify: []string{"healthchecks " + team}})
	cart := failureInScope("cart", "shop")
	h.surveyUntil("the scope's job", hasGot(got, "job:cart"), cart, failureOf("other", 0))
	h.define(access.Scope{Name: "shop", Notify: []string{"slack " + team}})
	h.surveyUntil("the end of another job", hasGot(got, `"resolved"`), cart)
	h.surveyUntil("a later incident", hasGot(got, "job:later"), cart, failureOf("later", 0))
	for _, body := range bodies(got) {
		if strings.Contains(body, "job:cart") && strings.Contains(body, `"resolved"`) {
			t.Errorf("it has got %s", body)
		}
	}
}
