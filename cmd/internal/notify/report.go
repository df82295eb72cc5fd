package notify

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/explain"
	jobs "github.com/orrery-scheduler/orrery/internal/job"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// report describes an execution for mail and services.
type report struct {
	orrery.Notice
	suffix      string      // of its idempotency key
	id          uint64      // of the notification
	uid         uint64      // of the job
	at          time.Time   // time of the event
	event       orrery.News // 0: none
	recovers    orrery.News // the problems that this success resolves
	why         string      // the explanation, in sentences
	member      string      // where it ran; "": nowhere
	owner       string      // owner_email of its job; "": none, or the job is gone
	always      bool        // the job reports everything
	memberCount string      // how many members share the outcome; "": only one

	job      orrery.Job  // as it is now, with its defaults
	problems orrery.News // that the job has now
}

// where returns " on " and the member or members, or "" if they are unknown.
func (r *report) where() string {
	if r.memberCount != "" {
		return " on " + r.memberCount
	}
	if r.member != "" {
		return " on " + r.member
	}
	return ""
}

// reportOf collects the data for a report. Its errors are temporary.
func (s *Sender) reportOf(ctx context.Context, n *orrerypb.Notification) (*report, error) {
	notice, record, err := s.notice(ctx, n)
	if err != nil {
		return nil, err
	}
	if record == nil {
		record = n.GetRecord()
	}
	view, err := s.job(ctx, n.GetJob(), n.GetUid())
	if err != nil {
		return nil, err
	}
	var job, then orrery.Job // now, and when the execution was created
	if view != nil {
		job, then = wire.ToJob(view.GetRecord().GetJob()), explain.JobThen(view, record)
	}
	r := &report{
		Notice: notice, id: n.GetId(), uid: n.GetUid(), at: wire.Time(n.GetAtNs()),
		event: eventOf(n), recovers: orrery.News(n.GetRecovers()),
		owner: job.OwnerEmail, always: job.Notify.On == orrery.NotifyAlways,
	}
	if state := view.GetState(); state != nil {
		r.job = job.WithDefaults(orrery.ClusterConfig{})
		r.problems = store.TroubleOf(state)
	}
	r.suffix = keySuffix(n)
	r.member = r.NodeName
	if r.asks() {
		r.why = r.Output
		return r, nil
	}
	switch r.event {
	case orrery.NewsMissed:
		r.why = whyMissed(n, record, then)
	case orrery.NewsSlow:
		r.why = whySlow(n.GetRecord().GetWatch())
	case jobs.NewsStuck:
		r.why = explain.StuckAndCure(n.GetStuck(), r.at)
	case orrery.NewsLate:
		r.why = whyLate(r.Notice, n.GetForecast())
	default:
		r.why = whyOf(record, then)
		if r.Members != "" && !api.HasItems(record) && (r.why == "" || len(record.GetSlots()) > maxPartsExplained) {
			r.why = "It " + r.Members + "."
		}
		r.memberCount = countMembers(record, orrery.Outcome(n.GetOutcome()))
	}
	return r, nil
}

// job returns a job with its former versions, or nil if it is gone.
func (s *Sender) job(ctx context.Context, name string, uid uint64) (*orrerypb.JobView, error) {
	response, err := s.cfg.Ask(ctx, &orrerypb.Request{
		Body: &orrerypb.Request_GetJob{GetJob: &orrerypb.GetJobRequest{Name: name, Former: true}},
	})
	if err != nil {
		return nil, fmt.Errorf("read job %s: %s", name, err)
	}
	if answer := response.GetAnswer(); answer.GetCode() != "" && orrery.Code(answer.GetCode()) != orrery.NotFound {
		return nil, fmt.Errorf("read job %s: %s", name, answer.GetText())
	}
	if len(response.GetJobs()) != 1 || response.GetJobs()[0].GetRecord().GetUid() != uid {
		return nil, nil
	}
	return response.GetJobs()[0], nil
}

// whyMissed says when an execution was due that did not start, and why.
func whyMissed(n *orrerypb.Notification, record *orrerypb.ExecutionRecord, job orrery.Job) string {
	due, last := record.GetDueNs(), record.GetSkippedToNs()
	text := ""
	switch {
	case last > due:
		text = fmt.Sprintf("It was due from %s to %s. ", formatTime(due), formatTime(last))
	case due != 0:
		text = fmt.Sprintf("It was due at %s. ", formatTime(due))
	}
	if orrery.Reason(n.GetReason()) == orrery.ReasonUnplaced {
		return text + whyUnplaced(job)
	}
	if record == n.GetRecord() { // the notification's copy predates the decision
		record = &orrerypb.ExecutionRecord{Outcome: uint32(orrery.OutcomeSkipped), Reason: n.GetReason()}
	}
	return text + explain.FromRecord(record, job).Text
}

// whyUnplaced says which members the job needs. Which are alive is not known here.
func whyUnplaced(job orrery.Job) string {
	var tags []string
	for _, name := range slices.Sorted(maps.Keys(job.Tags)) {
		value, _, _ := strings.Cut(job.Tags[name], ":") // without the number of members
		tags = append(tags, name+"="+value)
	}
	if tags == nil {
		return "No member was available in time."
	}
	return "No member with " + strings.Join(tags, ", ") + " was available in time."
}

func formatTime(ns int64) string { return wire.Time(ns).UTC().Format("2006-01-02 15:04:05Z") }

func whySlow(w *orrerypb.Watch) string {
	text := fmt.Sprintf("It has run for more than %s", time.Duration(w.GetForNs()).Round(time.Second))
	if w.GetUsual() {
		return text + ", which is longer than usual. It is still running."
	}
	return text + ", its slow_after limit. It is still running."
}

// whyLate says when a job is expected to end, and what holds it up.
func whyLate(n orrery.Notice, f *orrerypb.Forecast) string {
	text := fmt.Sprintf("Its run for %s has to end by %s, ", n.Date, formatTime(f.GetByNs()))
	switch {
	case f.GetExpectedNs() == 0:
		text += "but will not end unless " + n.Culprit + " is run again."
	case n.ExpectedEnd.Sub(n.FinishBy) < time.Second: // the latest start has only just passed
		text += "but has fallen behind."
	default:
		text += "but is expected at " + formatTime(f.GetExpectedNs()) + " or later."
	}
	if len(f.GetPath()) > 1 {
		text += fmt.Sprintf(" It is held up by %s: %s.", n.Culprit, n.Path)
	}
	if unknown := f.GetUnmeasured(); len(unknown) > 0 {
		text += " Too few runs are known to allow any time for " + strings.Join(unknown, ", ") + "."
	}
	return text
}

// whyOf explains how an execution ended, if its record still says.
func whyOf(record *orrerypb.ExecutionRecord, job orrery.Job) string {
	noAttempts := func(slot *orrerypb.SlotRecord) bool { return len(slot.GetAttempts()) == 0 }
	if record == nil || (!api.HasItems(record) && slices.ContainsFunc(record.GetSlots(), noAttempts)) {
		return ""
	}
	return explain.FromRecord(record, job).Text
}

// isNotable reports whether the report goes to receivers that do not want every end.
func (r *report) isNotable() bool { return r.event != 0 || r.always || r.asks() }

// isProblem reports whether something went wrong.
func (r *report) isProblem() bool { return r.event&problems != 0 }

// precedesRecovery reports whether a report is good news about a job that has problems now, and whose recovery from
// them will be reported. Such news must not be a receiver's last word.
func (r *report) precedesRecovery(wants orrery.ClusterNotify) bool {
	if r.isProblem() || r.problems == 0 {
		return false
	}
	_, members := r.job.Receivers(wants, orrery.Occasion{Ended: orrery.OutcomeSucceeded, Recovers: r.problems})
	return members == orrery.AudienceAll
}

// cause returns the key by which executions are combined in one message.
func (r *report) cause() string {
	if r.asks() {
		return r.suffix
	}
	if r.event == orrery.NewsFailure || r.event == 0 {
		return r.Outcome + " " + r.Reason
	}
	return r.News + " " + r.Reason
}

// headline describes the event in one line.
func (r *report) headline() string {
	how := r.Outcome
	switch {
	case r.asks():
		return oneLine(r.JobName+" needs an approval", 200)
	case r.Reason == string(orrery.ReasonIncomplete):
		return oneLine(r.JobName+" is incomplete", 200)
	case r.Reason == string(orrery.ReasonRejected):
		how = "was rejected"
	case r.event == orrery.NewsMissed:
		return oneLine(r.JobName+" did not start", 200)
	case r.event == orrery.NewsSlow:
		how = "is slow"
	case r.event == jobs.NewsStuck:
		how = "is stuck"
	case r.event == orrery.NewsLate:
		how = "will not finish in time"
	case r.event == orrery.NewsRecovery && r.recovers != 0 && r.recovers&^(orrery.NewsSlow|orrery.NewsLate) == 0:
		how = "finished successfully"
	case r.event == orrery.NewsRecovery:
		how = "has recovered"
	case r.Outcome == orrery.OutcomeLost.String(), r.Outcome == orrery.OutcomeCancelled.String():
		how = "was " + how
	}
	return oneLine(r.JobName+" "+how+r.where(), 200)
}

// line describes this execution in a message about several.
func (r *report) line() string {
	if r.event == orrery.NewsLate { // it has no execution
		return oneLine(r.LateText(time.UTC), 300)
	}
	text := fmt.Sprintf("%s, execution %d", r.headline(), r.Execution)
	if origin := cmp.Or(r.File, r.ValuesText(), r.Key); origin != "" {
		text += " (" + oneLine(origin, 100) + ")"
	}
	if r.Date != "" {
		text += ", for " + r.Date
	}
	lines := strings.Split(strings.TrimSpace(plain(r.Output)), "\n")
	if r.event == orrery.NewsFailure && lines[len(lines)-1] != "" {
		text += ": " + lines[len(lines)-1]
	}
	return oneLine(text, 300)
}

// message is the text about an execution and those batched with it.
type message struct {
	title  string // one line
	good   bool
	asks   bool // for an approval; it overrides good
	why    string
	origin string   // the execution's date, its file or key, and its values; "": none
	output string   // the last lines; "": none
	others []string // one line each
	link   string   // to the web interface; "": none
}

// maxOthers is the maximum number of others in a message.
const maxOthers = 20

// message formats a report. link is the public address of the API.
func (r *report) message(others []string, link string) message {
	m := message{
		title:  r.headline(),
		good:   !r.isProblem(),
		asks:   r.asks(),
		why:    r.why,
		origin: r.origin(),
		output: r.ownOutput(),
		link:   r.link(link),
	}
	if len(others) > 0 {
		m.title = fmt.Sprintf("%s, and %d more", m.title, len(others))
	}
	m.others = others[:min(len(others), maxOthers)]
	if left := len(others) - len(m.others); left > 0 {
		m.others = append(slices.Clone(m.others), fmt.Sprintf("and %d more", left))
	}
	return m
}

// maxOrigin bounds each line of an origin, which leaves room for the output in a chat message.
const maxOrigin = 400

// origin tells this execution from others of its job: by its date, its file or key, and its values.
func (r *report) origin() string {
	var lines []string
	if r.Date != "" && r.event != orrery.NewsLate { // whyLate names it
		lines = append(lines, "Date: "+r.Date)
	}
	if r.File != "" {
		lines = append(lines, oneLine("File: "+r.File, maxOrigin))
	} else if r.Key != "" {
		lines = append(lines, oneLine("Key: "+r.Key, maxOrigin))
	}
	if values := r.ValuesText(); values != "" {
		lines = append(lines, cut("Values: "+values, maxOrigin))
	}
	return strings.Join(lines, "\n")
}

// ownOutput returns the end of the job's own output, without the exit status, which the field why already has.
func (r *report) ownOutput() string {
	if r.asks() {
		return ""
	}
	if r.Success {
		return strings.TrimRight(plain(r.Output), "\n ")
	}
	text := strings.TrimRight(plain(string(spool.Written([]byte(r.Output)))), "\n ")
	if text == fmt.Sprintf("exit status %d", r.ExitCode) {
		return ""
	}
	return text
}

func (r *report) link(address string) string {
	if address != "" && r.event == orrery.NewsLate {
		return strings.TrimRight(address, "/") + "/ui/#/jobs/" + url.PathEscape(r.JobName)
	}
	if address == "" || r.Execution == 0 {
		return address
	}
	return fmt.Sprintf("%s/ui/#/executions/%d", strings.TrimRight(address, "/"), r.Execution)
}

// body returns the message without its title.
func (m message) body() string {
	var parts []string
	for _, part := range []string{
		m.why,
		m.origin,
		m.section("Last output:", m.output),
		m.section("Also affected:", strings.Join(m.others, "\n")),
		m.link,
	} {
		if part != "" {
			parts = append(parts, part)
		}
	}
	return strings.Join(parts, "\n\n")
}

func (message) section(head, text string) string {
	if text == "" {
		return ""
	}
	return head + "\n" + text
}

// colours matches terminal escape sequences.
var colours = regexp.MustCompile(`\x1b\[[0-9;?]*[ -/]*[@-~]`)

// plain removes what only terminals can display.
func plain(text string) string {
	text = strings.ReplaceAll(colours.ReplaceAllString(strings.ToValidUTF8(text, "\ufffd"), ""), "\r\n", "\n")
	return strings.Map(func(r rune) rune {
		switch {
		case r == '\r':
			return '\n'
		case r < ' ' && r != '\n' && r != '\t', r >= 0x7f && r < 0xa0:
			return -1
		}
		return r
	}, text)
}

// oneLine returns a text for a header or a title.
func oneLine(text string, limit int) string {
	return cut(strings.Join(strings.Fields(plain(text)), " "), limit)
}

// cut shortens a text to the given number of bytes, and marks that.
func cut(s string, limit int) string {
	if len(s) <= limit {
		return s
	}
	return text.Shorten(s, max(0, limit-len("…")))
}

// Tried is the result of sending examples to one receiver.
type Tried struct {
	Receiver string // without secrets
	Of       string // the kinds of examples
	Err      error  // nil: it accepted all of them
}

// TriedJob is the name of the job in examples.
const TriedJob = "orrery-notify-test"

const (
	exampleWhy    = "This is a test from orrery notify test. Nothing is wrong."
	exampleOutput = "The last lines of the job's output appear here."
)

// exampleEvents are the events for which there are examples. The recovery comes last and resolves
// the alerts raised by the others.
var exampleEvents = []orrery.News{
	orrery.NewsFailure, orrery.NewsMissed, orrery.NewsSlow, orrery.NewsLate, orrery.NewsRecovery,
}

// Try sends examples to one receiver after another: the given events, or a start and a success to services
// that monitor jobs. Mail goes to the address to, or to the sender if it is "".
func Try(ctx context.Context, net network.Network, hooks Hooks, self, to string, events orrery.News) []Tried {
	s := newTrial(net, hooks, self)
	defer s.Close()
	return s.try(ctx, to, events)
}

// newTrial returns a Sender for examples. It shares no pauses or batches with the real one.
func newTrial(net network.Network, hooks Hooks, self string) *Sender {
	return New(Config{
		Self: self, Network: net, Hooks: hooks, Log: slog.New(slog.DiscardHandler),
		Ask: func(context.Context, *orrerypb.Request) (*orrerypb.Response, error) {
			// An example has none.
			return &orrerypb.Response{Answer: &orrerypb.Answer{Code: string(orrery.NotFound)}}, nil
		},
	})
}

func (s *Sender) try(ctx context.Context, to string, events orrery.News) []Tried {
	hooks, self := s.hooks.Load(), s.cfg.Self
	var all []Tried
	try := func(
		name, of string,
		examples []*orrerypb.Notification,
		send func(ctx context.Context, n *orrerypb.Notification) error,
	) {
		tried := Tried{Receiver: name, Of: of}
		for _, n := range examples {
			ctx, cancel := context.WithTimeout(ctx, requestTimeout)
			tried.Err = send(ctx, n)
			cancel()
			if tried.Err != nil {
				break
			}
		}
		all = append(all, tried)
	}
	var ofEvents []*orrerypb.Notification
	for _, one := range exampleEvents {
		if events&one != 0 {
			ofEvents = append(ofEvents, example(one, self))
		}
	}
	start := &orrerypb.Notification{Kind: store.NotificationBefore, Job: TriedJob, AtNs: time.Now().UnixNano()}
	if hook := hooks.Before; hook.URL != "" {
		try(
			"pre-webhook-endpoint "+hook.Receiver(),
			"a start",
			[]*orrerypb.Notification{start},
			func(ctx context.Context, n *orrerypb.Notification) error {
				return s.send(ctx, n, hook)
			},
		)
	}
	if hook := hooks.After; hook.URL != "" {
		try(
			"webhook-endpoint "+hook.Receiver(),
			events.String(),
			ofEvents,
			func(ctx context.Context, n *orrerypb.Notification) error { return s.send(ctx, n, hook) },
		)
	}
	if m := hooks.Mail; m.Host != "" {
		if to == "" {
			to = m.sender()
		}
		try(
			"mail "+m.receiver()+" to "+to,
			events.String(),
			ofEvents,
			func(ctx context.Context, n *orrerypb.Notification) error {
				r := s.exampleReport(ctx, n)
				r.owner = to
				return s.mail(ctx, m, r, hooks.Link, unobserved)
			},
		)
	}
	for _, service := range hooks.Services {
		of, examples := events.String(), ofEvents
		if service.kind.pings { // a failure would raise an alert that must be resolved manually
			of, examples = "a start and a success", []*orrerypb.Notification{start, example(orrery.NewsRecovery, self)}
		}
		try(
			service.Name+" "+orrery.Webhook{URL: service.url}.Receiver(),
			of,
			examples,
			func(ctx context.Context, n *orrerypb.Notification) error {
				return s.notifyService(ctx, service, s.exampleReport(ctx, n), hooks.Link, unobserved)
			},
		)
	}
	return all
}

// example returns a notification as the leader would find it in the outbox.
func example(event orrery.News, self string) *orrerypb.Notification {
	now := time.Now().UnixNano()
	n := &orrerypb.Notification{Kind: store.NotificationAfter, Job: TriedJob, AtNs: now}
	result := &orrerypb.Result{Output: []byte(exampleOutput)}
	switch event {
	case orrery.NewsFailure:
		n.Outcome = uint32(orrery.OutcomeFailed)
		n.Reason = "test"
	case orrery.NewsRecovery:
		n.Outcome = uint32(orrery.OutcomeSucceeded)
		n.Recovers = uint32(problems &^ jobs.NewsStuck) // which has no example
	case orrery.NewsMissed:
		n.Kind = store.NotificationMissed
		n.Reason = "test"
		return n
	case orrery.NewsLate:
		n.Kind = store.NotificationLate
		n.Forecast = &orrerypb.Forecast{ByNs: now, ExpectedNs: now + int64(time.Hour), Path: []string{TriedJob}}
		return n
	case orrery.NewsSlow:
		n.Kind = store.NotificationSlow
	}
	n.Record = &orrerypb.ExecutionRecord{
		JobName:   TriedJob,
		StartedNs: now,
		Outcome:   n.Outcome,
		Slots: []*orrerypb.SlotRecord{{
			N:        1,
			Member:   self,
			Outcome:  n.Outcome,
			Attempts: []*orrerypb.AttemptRecord{{N: 1, Member: self, Outcome: n.Outcome, Result: result}},
		}},
	}
	return n
}

func (s *Sender) exampleReport(ctx context.Context, n *orrerypb.Notification) *report {
	r, _ := s.reportOf(ctx, n) // only the state could fail
	r.why = exampleWhy
	r.FinishedAt = r.FinishedAt.Add(-recoveryDelay) // otherwise the recovery would be delayed
	return r
}
