package notify

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	"github.com/orrery-scheduler/orrery/cmd/internal/explain"
	"github.com/orrery-scheduler/orrery/cmd/internal/network"
	"github.com/orrery-scheduler/orrery/cmd/internal/text"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// story is the report of an execution for people and services.
type story struct {
	orrery.Notice
	id       uint64      // of the notification
	uid      uint64      // of the job
	at       time.Time   // time of the event
	news     orrery.News // 0: none
	recovers orrery.News // what the success resolves
	why      string      // sentences
	member   string      // that it is about; "": none
	owner    string      // owner_email of its job; "": none, or the job is gone
	always   bool        // the job reports everything
	among    string      // how many of its members ended like the execution; "": one did
}

// where says on which members it is about; "" if that is unknown.
func (t *story) where() string {
	if t.among != "" {
		return " on " + t.among
	}
	if t.member != "" {
		return " on " + t.member
	}
	return ""
}

// storyOf collects the data for a report. Its errors are temporary.
func (s *Sender) storyOf(ctx context.Context, n *orrerypb.Notification) (*story, error) {
	record, err := s.record(ctx, n)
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
	t := &story{
		Notice: noticeOf(n, record, s.cfg.Self), id: n.GetId(), uid: n.GetUid(), at: wire.Time(n.GetAtNs()),
		news: newsOf(n), recovers: orrery.News(n.GetRecovers()),
		owner: job.OwnerEmail, always: job.Notify.On == orrery.NotifyAlways,
	}
	t.member = t.NodeName
	switch t.news {
	case orrery.NewsMissed:
		t.why = whyMissed(n, record, then)
	case orrery.NewsSlow:
		t.why = whySlow(n.GetRecord().GetWatch())
	default:
		t.why = whyOf(record, then)
		if t.Members != "" && (t.why == "" || len(record.GetSlots()) > partsExplained) {
			t.why = "It " + t.Members + "."
		}
		t.among = amongOf(record, orrery.Outcome(n.GetOutcome()))
	}
	return t, nil
}

// job returns a job with its former versions, or nil if it is gone.
func (s *Sender) job(ctx context.Context, name string, uid uint64) (*orrerypb.JobView, error) {
	response, err := s.cfg.Ask(ctx, &orrerypb.Request{Body: &orrerypb.Request_GetJob{GetJob: &orrerypb.GetJobRequest{Name: name, Former: true}}})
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
		text = fmt.Sprintf("It was due from %s to %s. ", clock(due), clock(last))
	case due != 0:
		text = fmt.Sprintf("It was due at %s. ", clock(due))
	}
	if orrery.Reason(n.GetReason()) == orrery.ReasonUnplaced {
		return text + whyUnplaced(job)
	}
	if record == n.GetRecord() { // as it was before that was decided
		record = &orrerypb.ExecutionRecord{Outcome: uint32(orrery.OutcomeSkipped), Reason: n.GetReason()}
	}
	return text + explain.FromRecord(record, job).Text
}

// whyUnplaced says which members were missing. Who is alive now is not known here.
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

func clock(ns int64) string { return wire.Time(ns).UTC().Format("2006-01-02 15:04:05Z") }

func whySlow(w *orrerypb.Watch) string {
	text := fmt.Sprintf("It has run for more than %s", time.Duration(w.GetForNs()).Round(time.Second))
	if w.GetUsual() {
		return text + ", which is longer than usual. It still runs."
	}
	return text + ", which is its slow_after. It still runs."
}

// whyOf explains how an execution ended, if its record still says.
func whyOf(record *orrerypb.ExecutionRecord, job orrery.Job) string {
	untold := func(slot *orrerypb.SlotRecord) bool { return len(slot.GetAttempts()) == 0 }
	if record == nil || slices.ContainsFunc(record.GetSlots(), untold) {
		return ""
	}
	return explain.FromRecord(record, job).Text
}

// matters reports whether this may interest people who only want news of problems and
// recoveries.
func (t *story) matters() bool { return t.news != 0 || t.always }

// bad reports whether something went wrong.
func (t *story) bad() bool { return t.news&newsBad != 0 }

// cause returns the key by which executions are combined in one message.
func (t *story) cause() string {
	if t.news == orrery.NewsFailure || t.news == 0 {
		return t.Outcome + " " + t.Reason
	}
	return t.News + " " + t.Reason
}

// headline describes the event in one line.
func (t *story) headline() string {
	how := t.Outcome
	switch {
	case t.news == orrery.NewsMissed:
		return oneLine(t.JobName+" did not begin", 200)
	case t.news == orrery.NewsSlow:
		how = "is slow"
	case t.news == orrery.NewsRecovery && t.recovers == orrery.NewsSlow:
		how = "succeeded after all"
	case t.news == orrery.NewsRecovery:
		how = "works again"
	case t.Outcome == orrery.OutcomeLost.String(), t.Outcome == orrery.OutcomeCancelled.String():
		how = "was " + how
	}
	return oneLine(t.JobName+" "+how+t.where(), 200)
}

// line describes this execution in a message about several.
func (t *story) line() string {
	text := fmt.Sprintf("%s, execution %d", t.headline(), t.Execution)
	if lines := strings.Split(strings.TrimSpace(plain(t.Output)), "\n"); t.news == orrery.NewsFailure && lines[len(lines)-1] != "" {
		text += ": " + lines[len(lines)-1]
	}
	return oneLine(text, 300)
}

// message is a text for people about an execution, and those combined with it.
type message struct {
	title  string // one line
	good   bool
	why    string
	output string   // the last lines; "": none
	others []string // one line each
	link   string   // to the web interface; "": none
}

// othersListed is the maximum number of others in a message.
const othersListed = 20

// message formats a report. link is the public address of the API.
func (t *story) message(others []string, link string) message {
	m := message{title: t.headline(), good: !t.bad(), why: t.why, output: t.written(), link: t.link(link)}
	if len(others) > 0 {
		m.title = fmt.Sprintf("%s, and %d more", m.title, len(others))
	}
	m.others = others[:min(len(others), othersListed)]
	if left := len(others) - len(m.others); left > 0 {
		m.others = append(slices.Clone(m.others), fmt.Sprintf("and %d more", left))
	}
	return m
}

// written returns the end of the job's own output, without the exit status that why already tells.
func (t *story) written() string {
	if t.Success {
		return strings.TrimRight(plain(t.Output), "\n ")
	}
	text := strings.TrimRight(plain(string(spool.Written([]byte(t.Output)))), "\n ")
	if text == fmt.Sprintf("exit status %d", t.ExitCode) {
		return ""
	}
	return text
}

func (t *story) link(address string) string {
	if address == "" || t.Execution == 0 {
		return address
	}
	return fmt.Sprintf("%s/ui/#/executions/%d", strings.TrimRight(address, "/"), t.Execution)
}

// body returns the message without its title.
func (m message) body() string {
	var parts []string
	for _, part := range []string{m.why, m.told("Its last output:", m.output), m.told("Likewise:", strings.Join(m.others, "\n")), m.link} {
		if part != "" {
			parts = append(parts, part)
		}
	}
	return strings.Join(parts, "\n\n")
}

func (message) told(head, text string) string {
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
func oneLine(text string, most int) string {
	return cut(strings.Join(strings.Fields(plain(text)), " "), most)
}

// cut shortens a text to the given number of bytes, and marks that.
func cut(s string, most int) string {
	if len(s) <= most {
		return s
	}
	return text.Shorten(s, max(0, most-len("…")))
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
	triedWhy    = "Nothing is wrong: somebody ran orrery notify test."
	triedOutput = "These would be the last lines of its output."
)

// triedNews are the news for which there are examples. The recovery comes last and ends the
// alerts raised by the others.
var triedNews = []orrery.News{orrery.NewsFailure, orrery.NewsMissed, orrery.NewsSlow, orrery.NewsRecovery}

// Try sends examples to each receiver in turn: some news to people, and a start and a success
// to services that monitor jobs. Mail goes to the address to, or to the sender if it is "".
func Try(ctx context.Context, net network.Network, hooks Hooks, self, to string, news orrery.News) []Tried {
	s := New(Config{
		Self: self, Network: net, Hooks: hooks, Log: slog.New(slog.DiscardHandler),
		Ask: func(context.Context, *orrerypb.Request) (*orrerypb.Response, error) {
			return &orrerypb.Response{Answer: &orrerypb.Answer{Code: string(orrery.NotFound)}}, nil // an example has none
		},
	})
	defer s.Close()
	var all []Tried
	try := func(name, of string, examples []*orrerypb.Notification, tell func(ctx context.Context, n *orrerypb.Notification) error) {
		tried := Tried{Receiver: name, Of: of}
		for _, n := range examples {
			ctx, cancel := context.WithTimeout(ctx, requestTimeout)
			tried.Err = tell(ctx, n)
			if cancel(); tried.Err != nil {
				break
			}
		}
		all = append(all, tried)
	}
	var ofNews []*orrerypb.Notification
	for _, one := range triedNews {
		if news&one != 0 {
			ofNews = append(ofNews, example(one, self))
		}
	}
	start := &orrerypb.Notification{Kind: store.NotificationBefore, Job: TriedJob, AtNs: time.Now().UnixNano()}
	if hook := hooks.Before; hook.URL != "" {
		try("pre-webhook-endpoint "+hook.Receiver(), "a start", []*orrerypb.Notification{start}, func(ctx context.Context, n *orrerypb.Notification) error {
			return s.send(ctx, n, hook)
		})
	}
	if hook := hooks.After; hook.URL != "" {
		try("webhook-endpoint "+hook.Receiver(), news.String(), ofNews, func(ctx context.Context, n *orrerypb.Notification) error { return s.send(ctx, n, hook) })
	}
	if m := hooks.Mail; m.Host != "" {
		if to == "" {
			to = m.sender()
		}
		try("mail "+m.receiver()+" to "+to, news.String(), ofNews, func(ctx context.Context, n *orrerypb.Notification) error {
			t := s.exampleStory(ctx, n)
			t.owner = to
			return s.mail(ctx, m, t, hooks.Link)
		})
	}
	for _, service := range hooks.Services {
		of, examples := news.String(), ofNews
		if service.kind.pings { // a failure would raise an alert that somebody must resolve
			of, examples = "a start and a success", []*orrerypb.Notification{start, example(orrery.NewsRecovery, self)}
		}
		try(service.Name+" "+orrery.Webhook{URL: service.url}.Receiver(), of, examples, func(ctx context.Context, n *orrerypb.Notification) error {
			return s.serve(ctx, service, s.exampleStory(ctx, n), hooks.Link)
		})
	}
	return all
}

// example returns a notification as the leader would find it in the outbox.
func example(news orrery.News, self string) *orrerypb.Notification {
	now := time.Now().UnixNano()
	n := &orrerypb.Notification{Kind: store.NotificationAfter, Job: TriedJob, AtNs: now}
	result := &orrerypb.Result{Output: []byte(triedOutput)}
	switch news {
	case orrery.NewsFailure:
		n.Outcome, n.Reason = uint32(orrery.OutcomeFailed), "test"
	case orrery.NewsRecovery:
		n.Outcome, n.Recovers = uint32(orrery.OutcomeSucceeded), uint32(newsBad)
	case orrery.NewsMissed:
		n.Kind, n.Reason = store.NotificationMissed, "test"
		return n
	case orrery.NewsSlow:
		n.Kind = store.NotificationSlow
	}
	n.Record = &orrerypb.ExecutionRecord{JobName: TriedJob, StartedNs: now, Outcome: n.Outcome, Slots: []*orrerypb.SlotRecord{{
		N: 1, Member: self, Outcome: n.Outcome, Attempts: []*orrerypb.AttemptRecord{{N: 1, Member: self, Outcome: n.Outcome, Result: result}},
	}}}
	return n
}

func (s *Sender) exampleStory(ctx context.Context, n *orrerypb.Notification) *story {
	t, _ := s.storyOf(ctx, n) // only the state could fail
	t.why = triedWhy
	t.FinishedAt = t.FinishedAt.Add(-goodNewsAfter) // otherwise good news would wait
	return t
}
