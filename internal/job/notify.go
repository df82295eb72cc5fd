package job

import (
	"cmp"
	"encoding/json"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/option"
)

// Notify configures the notifications about a job's executions. Each notification is delivered
// at least once, unless its receiver is unreachable for a day or more, or the cluster's queue
// is full.
type Notify struct {
	On NotifyOn

	// 0: On decides; otherwise On must be NotifyDefault, and After and alerting receivers get only these events.
	When News

	SlowAfter time.Duration // how long an execution may run before it is NewsSlow; 0: derived from earlier runs
	Before    Webhook       // called when an execution starts: its first attempt is assigned
	After     Webhook       // called when an execution that was not skipped ends, and for the events in When

	// Output has the job's owner mailed every execution that has output, as cron does, and no other success.
	Output bool

	// These two delay the incident of a job whose runs fail or are missed, and no other notification. If both are set,
	// the first one to be reached opens the incident. If neither is, the first such run does.
	AlertAfterFailures int           // failures in a row, at most 1000; 0: not set
	AlertAfter         time.Duration // since the job's last success, or its creation; at most 30 days; 0: not set
}

// Webhook is a request to a receiver. Without a URL, none is sent. Its texts are templates; see
// [Notice].
type Webhook struct {
	URL     string            // http or https
	Headers map[string]string // of the request
	Payload string            // the body; "" is a summary in JSON
}

// NotifyOn selects the executions that are reported, to the job's own webhooks and to those of
// the members.
type NotifyOn uint8

const (
	NotifyDefault NotifyOn = iota // everything to the job's own webhooks; the cluster decides for the members'
	NotifyAlways                  // everything
	NotifyFailure                 // failed and lost executions, and no starts
	NotifyNever                   // nothing
)

// ClusterNotify says what the members' own webhooks receive from jobs that do not say
// otherwise. The zero value means that the members have no webhooks.
type ClusterNotify struct {
	Before bool // starts
	After  NotifyEnds
	When   News // for alerting receivers; 0: see [Job.Receivers]
}

// Validate returns nil, or an Error with code Invalid.
func (c ClusterNotify) Validate() error {
	return cmp.Or(notifyEndNames.Check(c.After), Notify{When: c.When}.checkWhen())
}

// NotifyEnds selects the ends of executions that are reported.
type NotifyEnds uint8

const (
	NotifyEndsNone    NotifyEnds = iota
	NotifyEndsFailure            // that failed or were lost
	NotifyEndsAll
)

// NotifiesStart reports whether the start of an execution is sent to the job's own webhook, and
// to those of the members.
func (n Notify) NotifiesStart(c ClusterNotify) (own, members bool) {
	on := n.On == NotifyDefault || n.On == NotifyAlways
	return on && n.Before.URL != "", on && c.Before
}

// NotifiesEnd is like NotifiesStart, for the end of an execution that was not skipped, in a job
// without When.
func (n Notify) NotifiesEnd(c ClusterNotify, how execution.Outcome) (own, members bool) {
	failed := how == execution.OutcomeFailed || how == execution.OutcomeLost
	on := n.On == NotifyDefault || n.On == NotifyAlways || (n.On == NotifyFailure && failed)
	wanted := c.After == NotifyEndsAll || (c.After == NotifyEndsFailure && (failed || n.On == NotifyAlways))
	return on && n.After.URL != "", on && wanted
}

// maxWebhookBytes bounds the texts of one webhook; a long payload template is 2 KiB. A full
// outbox, each entry with its webhook, takes 80 MB at most.
const maxWebhookBytes = 8 << 10

func (j Job) checkNotify(ClusterConfig) error {
	return cmp.Or(notifyOnNames.Check(j.Notify.On), j.Notify.checkWhen())
}

func (j Job) checkSlowAfter(ClusterConfig) error {
	return check.Duration("notify.slow_after", j.Notify.SlowAfter)
}

// Beyond these bounds, the delay of an incident is more likely a mistake that would silence the job's pager.
const (
	maxAlertAfterFailures = 1000
	maxAlertAfter         = 30 * 24 * time.Hour
)

func (j Job) checkAlertAfterFailures(ClusterConfig) error {
	return check.Count("notify.alert_after_failures", j.Notify.AlertAfterFailures, maxAlertAfterFailures)
}

func (j Job) checkAlertAfter(ClusterConfig) error {
	if j.Notify.AlertAfter > maxAlertAfter {
		return check.Valuef("notify.alert_after", "%s: must be at most 30 days", j.Notify.AlertAfter)
	}
	return check.Duration("notify.alert_after", j.Notify.AlertAfter)
}

func (j Job) checkBefore(ClusterConfig) error { return j.Notify.Before.validate("notify.before") }

func (j Job) checkAfter(ClusterConfig) error { return j.Notify.After.validate("notify.after") }

// Validate checks the webhook in the given field. It returns nil, or an Error with code
// Invalid, which shows no header values: they may be secrets. It is for the members' webhooks:
// only those of jobs may refer to secrets of the cluster.
func (h Webhook) Validate(field string) error {
	if err := h.validate(field); err != nil {
		return err
	}
	return h.checkNoSecrets(field)
}

func (h Webhook) validate(field string) error {
	if err := h.check(field); err != nil || h.URL == "" {
		return err
	}
	if err := checkTemplate(field+".url", h.URL, escapeURL); err != nil {
		return err
	}
	for _, name := range check.SortedKeys(h.Headers) {
		if err := checkTemplate(check.Key(field+".headers", name), h.Headers[name], escapeHeader); err != nil {
			return err
		}
	}
	return checkTemplate(field+".payload", h.Payload, escapeText)
}

// Warnings lists, one per line, valid settings of a job's webhooks that are probably mistakes.
func (n Notify) Warnings() (all []string) {
	for field, hook := range map[string]Webhook{"notify.before": n.Before, "notify.after": n.After} {
		if warning := hook.warning(); warning != "" {
			all = append(all, field+".payload: "+warning)
		}
	}
	if warning := n.warnWhen(); warning != "" {
		all = append(all, warning)
	}
	slices.Sort(all)
	return all
}

// warning finds a body that is declared as JSON but is not.
func (h Webhook) warning() string {
	if h.Payload == "" {
		return ""
	}
	filled, err := h.fill(sampleNotices[1], noSecrets)
	if err != nil {
		return ""
	}
	for name, kind := range filled.Headers {
		if !strings.EqualFold(name, "Content-Type") || !strings.Contains(strings.ToLower(kind), "json") {
			continue
		}
		var value any
		if err := json.Unmarshal([]byte(filled.Payload), &value); err != nil {
			return "is sent as " + kind + " but is not valid JSON: " + err.Error()
		}
	}
	return ""
}

// Receiver returns the scheme, host and port of the address, or secret://NAME if that is a
// secret. It returns "" if the address cannot be parsed.
func (h Webhook) Receiver() string {
	text, _ := option.PlainURL(h.URL)
	u, err := url.Parse(text)
	if err != nil {
		return ""
	}
	return u.Scheme + "://" + u.Host
}

// check checks everything except the templates.
func (h Webhook) check(field string) error {
	if h.URL == "" {
		if len(h.Headers) > 0 || h.Payload != "" {
			return check.Missingf(field+".url", "headers and payload require a URL such as https://example.org/hook")
		}
		return nil
	}
	size := 0
	for _, t := range h.appendTexts(nil, field) {
		size += len(t.text)
	}
	if size > maxWebhookBytes {
		return check.Fieldf(field, "%d bytes of text: must be at most %d", size, maxWebhookBytes)
	}
	if !option.IsHTTPURL(h.URL) {
		return check.Valuef(field+".url", "%s: expected an http:// or https:// URL with a host", check.Quote(h.URL))
	}
	for _, name := range check.SortedKeys(h.Headers) {
		if !headerName(name) {
			return check.Entryf(field+".headers", name, "expected a name of letters, digits and '-'")
		}
		if !option.IsHeaderValue(strings.TrimSpace(h.Headers[name])) {
			return check.Fieldf(
				check.Key(field+".headers", name),
				"the value contains a line break or another control character",
			)
		}
	}
	return nil
}

// CheckPayload checks the payload in the given field, as [Webhook.Validate] does.
func CheckPayload(field, text string) error {
	if err := checkTemplate(field, text, escapeText); err != nil {
		return err
	}
	return Webhook{Payload: text}.checkNoSecrets(field)
}

// headerName accepts the names in common use; some others that RFC 9110 permits are rejected by
// proxies.
func headerName(name string) bool {
	for i := range len(name) {
		if b := name[i]; !check.IsNameByte(b) || b == '.' {
			return false
		}
	}
	return name != ""
}
