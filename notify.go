package orrery

import (
	"cmp"
	"encoding/json"
	"maps"
	"net/url"
	"reflect"
	"slices"
	"strings"
	"time"
)

// Notify configures the notifications about a job's executions. Each notification is delivered
// at least once, unless its receiver is unreachable for a day or more, or the cluster's queue
// is full.
type Notify struct {
	On        NotifyOn
	When      News          // 0: On decides; otherwise On must be NotifyDefault, and After and alerting receivers get only these events
	SlowAfter time.Duration // how long an execution may run before it is NewsSlow; 0: derived from earlier runs
	Before    Webhook       // called when an execution starts: its first attempt is assigned
	After     Webhook       // called when an execution that was not skipped ends, and for the events in When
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
	return cmp.Or(notifyEndNames.check(c.After), Notify{When: c.When}.checkWhen())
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
func (n Notify) NotifiesEnd(c ClusterNotify, how Outcome) (own, members bool) {
	failed := how == OutcomeFailed || how == OutcomeLost
	on := n.On == NotifyDefault || n.On == NotifyAlways || n.On == NotifyFailure && failed
	wanted := c.After == NotifyEndsAll || c.After == NotifyEndsFailure && (failed || n.On == NotifyAlways)
	return on && n.After.URL != "", on && wanted
}

// Deprecated: Use [Notify.NotifiesStart].
func (n Notify) TellsStart(c ClusterNotify) (own, members bool) { return n.NotifiesStart(c) }

// Deprecated: Use [Notify.NotifiesEnd].
func (n Notify) TellsEnd(c ClusterNotify, o Outcome) (own, members bool) { return n.NotifiesEnd(c, o) }

// Deprecated: Use [Notify.Receivers].
func (n Notify) Tells(c ClusterNotify, o Occasion) (bool, Audience) { return n.Receivers(c, o) }

// maxWebhookBytes bounds the texts of one webhook; a long payload template is 2 KiB. A full
// outbox, each entry with its webhook, takes 80 MB at most.
const maxWebhookBytes = 8 << 10

func (j Job) checkNotify(ClusterConfig) error {
	return cmp.Or(notifyOnNames.check(j.Notify.On), j.Notify.checkWhen())
}

func (j Job) checkSlowAfter(ClusterConfig) error {
	return checkDuration("notify.slow_after", j.Notify.SlowAfter)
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
	if err := h.check(field); err != nil {
		return err
	}
	if err := checkTemplate(field+".url", h.URL, escapeURL); err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(h.Headers)) {
		if err := checkTemplate(field+".headers["+quoted(name)+"]", h.Headers[name], escapeHeader); err != nil {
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
	text, _ := h.plainURL()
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
			return Invalidf("%s.url: missing: headers and payload require a URL such as https://example.org/hook", field)
		}
		return nil
	}
	size := 0
	for _, t := range h.appendTexts(nil, field) {
		size += len(t.text)
	}
	if size > maxWebhookBytes {
		return Invalidf("%s: %d bytes of text: must be at most %d", field, size, maxWebhookBytes)
	}
	text, isSecret := h.plainURL()
	u, err := url.Parse(text)
	if err != nil || !isSecret && u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" {
		return Invalidf("%s.url %s: expected an http:// or https:// URL with a host", field, quoted(h.URL))
	}
	for _, name := range slices.Sorted(maps.Keys(h.Headers)) {
		if !headerName(name) {
			return Invalidf("%s.headers %s: expected a name of letters, digits and '-'", field, quoted(name))
		}
		if !headerValue(strings.TrimSpace(h.Headers[name])) {
			return Invalidf("%s.headers[%s]: the value contains a line break or another control character", field, quoted(name))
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

// escapePath and escapeQuery are here because no other file may import net/url.
func escapePath(text string) string  { return url.PathEscape(text) }
func escapeQuery(text string) string { return url.QueryEscape(text) }

// headerName accepts the names in common use; some others that RFC 9110 permits are rejected by
// proxies.
func headerName(name string) bool {
	for i := range len(name) {
		if b := name[i]; !nameByte(b) || b == '.' {
			return false
		}
	}
	return name != ""
}

// headerValue reports whether a header value is free of control characters.
func headerValue(value string) bool {
	for i := range len(value) {
		if b := value[i]; b < ' ' && b != '\t' || b == 0x7f {
			return false
		}
	}
	return true
}

func (h Webhook) appendTexts(all []fieldText, field string) []fieldText {
	if h.URL == "" && h.Payload == "" && len(h.Headers) == 0 {
		return all
	}
	all = append(all, fieldText{field + ".url", "", h.URL}, fieldText{field + ".payload", "", h.Payload})
	return appendPairs(all, field+".headers", h.Headers)
}

// News is a set of alert events: the problems of a job, and its recovery. The zero value is
// empty.
type News uint8

const (
	NewsFailure  News = 1 << iota // an execution failed or was lost
	NewsRecovery                  // the first success after one of the other events
	NewsMissed                    // an execution did not start in time
	NewsSlow                      // an execution takes longer than it should; reported while it runs
	NewsLate                      // a job can no longer be expected to end by its FinishBy; wanted unless the job's When leaves it out

	NewsAll = 1<<iota - 1

	// defaultNews applies if neither the job nor the cluster says otherwise.
	defaultNews = NewsFailure | NewsRecovery
)

// newsNames are the names in job definitions, in bit order.
var newsNames = []string{"failure", "recovery", "missed", "slow", "late"}

// ParseNews parses event names such as failure. Duplicates are allowed.
func ParseNews(names []string) (all News, err error) {
	for _, name := range names {
		i := slices.Index(newsNames, name)
		if i < 0 {
			return 0, Invalidf("%s: expected %s", quoted(name), orList(newsNames))
		}
		all |= 1 << i
	}
	return all, nil
}

// Names is the inverse of ParseNews; it returns nil for the empty set.
func (n News) Names() (names []string) {
	for i, name := range newsNames {
		if n&(1<<i) != 0 {
			names = append(names, name)
		}
	}
	return names
}

// Deprecated: Use [News.Names].
func (n News) Words() []string { return n.Names() }

func (n News) String() string { return strings.Join(n.Names(), ", ") }

// Occasion is a reportable event of an execution: that it ended, did not start, or takes too
// long.
type Occasion struct {
	News     News    // two if both apply: an execution failed because it could not start
	Recovers News    // for a success: earlier problems that it resolves
	Ended    Outcome // OutcomeNone: not about an end
}

// wants reports whether n includes any event in o.
func (n News) wants(o Occasion) bool {
	return n&o.News != 0 || n&NewsRecovery != 0 && n&o.Recovers != 0
}

// Audience says which of the members' own receivers are notified.
type Audience uint8

const (
	AudienceAll      Audience = iota
	AudienceRegular           // all except those that only get alerts
	AudienceWatchers          // only those that track every execution themselves
	AudienceNone
)

// StartAudience returns which of the members' receivers are notified of the start of an
// execution, if NotifiesStart says that any are.
func (n Notify) StartAudience() Audience {
	if n.When != 0 {
		return AudienceWatchers
	}
	return AudienceAll
}

// Receivers reports whether the job's own webhook is notified of an occasion, and which of the
// members' receivers are. [Job.Receivers] adds the defaults for missed runs.
func (n Notify) Receivers(c ClusterNotify, o Occasion) (own bool, members Audience) {
	members = AudienceNone
	wants := cmp.Or(n.When, cmp.Or(c.When, defaultNews)|NewsLate).wants(o)
	switch {
	case n.When != 0:
		own = n.After.URL != "" && wants
		switch {
		case wants && (c.After == NotifyEndsAll || c.After == NotifyEndsFailure && o.News != 0):
			members = AudienceAll
		case o.Ended != OutcomeNone && c.After == NotifyEndsAll:
			members = AudienceWatchers
		}
	case o.Ended == OutcomeNone:
		late := o.News&NewsLate != 0 && n.On != NotifyNever
		own = late && n.After.URL != ""
		if on := n.On == NotifyDefault || n.On == NotifyAlways || late; on && wants && c.After != NotifyEndsNone {
			members = AudienceAll
		}
	default:
		var toMembers bool
		own, toMembers = n.NotifiesEnd(c, o.Ended)
		if toMembers {
			members = AudienceRegular
			if wants || n.On == NotifyAlways {
				members = AudienceAll
			}
		}
	}
	return own, members
}

// Slow returns how long an execution may run before it is reported as slow; 0 means no limit.
// longest is the duration that most recent executions stayed within, or 0 if unknown; usual
// reports that the result was derived from it.
func (n Notify) Slow(longest time.Duration) (after time.Duration, usual bool) {
	switch {
	case n.SlowAfter > 0:
		return n.SlowAfter, false
	case longest > 0:
		return max((slowFactor * longest).Round(time.Minute), minSlow), true
	}
	return 0, false
}

const (
	// slowFactor is how many times longer than most a slow execution takes. Many jobs grow by
	// half on a busy day, but few double.
	slowFactor = 2

	// minSlow is the minimum, for jobs that take seconds: one run of a minute is not worth an
	// alert.
	minSlow = 10 * time.Minute
)

func (n Notify) checkWhen() error {
	switch {
	case n.When > NewsAll:
		return Invalidf("notify.when: %d is not a valid set of events", uint8(n.When))
	case n.When != 0 && n.On != NotifyDefault:
		return Invalidf("notify.on %s conflicts with notify.when; set only one of them", n.On)
	}
	return nil
}

func (n Notify) warnWhen() string {
	switch {
	case n.When == NewsRecovery:
		return "notify.when: recovery is only sent after another event; add failure, missed or slow"
	case n.SlowAfter > 0 && n.When != 0 && n.When&NewsSlow == 0:
		return "notify.slow_after has no effect: add slow to notify.when"
	}
	return ""
}

// Notice is the data for a webhook's templates, which are Go templates: its address, header
// values and payload can use {{.JobName}} and the other fields. The first group has Dkron's
// names.
type Notice struct {
	Report        string // a human-readable summary
	JobName       string
	ReportingNode string // the leader
	StartTime     time.Time
	FinishedAt    time.Time // zero: still running
	Success       bool
	NodeName      string
	Output        string // the tail that the record keeps; of each member, if several had this outcome

	Kind      string // before, after, missed, slow or late
	News      string // failure, recovery, missed, slow or late; "": not an alert
	Execution uint64
	Outcome   string // none before its end
	Reason    string
	Cause     string
	Due       time.Time // zero: it was not scheduled
	Members   string    // the outcome on each of several members; "": it ran on one
	Attempt   int
	ExitCode  int    // 0 only for a success or a start; 255: unknown
	Date      string // that the run is for, such as 2027-05-06; "": none

	// Only with the kind late:
	FinishBy    time.Time // the promised end
	ExpectedEnd time.Time // zero: none is expected, as the culprit has failed or is not due
	Culprit     string    // the job that missed its latest start, or failed
	Path        string    // from the culprit to the job: "import → ledger → report"
}

// LateText says in one sentence why a job is late, with times of day in a zone.
func (n Notice) LateText(zone *time.Location) string {
	const layout = "Mon 15:04"
	text := n.JobName + " will not finish by " + n.FinishBy.In(zone).Format(layout+" MST")
	if !n.ExpectedEnd.IsZero() {
		text += ": expected " + n.ExpectedEnd.In(zone).Format(layout)
	}
	if n.Culprit != "" && n.Culprit != n.JobName {
		text += ", held up by " + n.Culprit + " (" + n.Path + ")"
	}
	return text
}

// noticeFields are the field names that templates can use.
var noticeFields = func() (names []string) {
	for _, field := range reflect.VisibleFields(reflect.TypeFor[Notice]()) {
		names = append(names, field.Name)
	}
	return names
}()

// summary is the default body: all fields except the report; members, date and those of late only if set.
func (n Notice) summary() string {
	instant := func(t time.Time) any {
		if t.IsZero() {
			return nil
		}
		return t
	}
	all := map[string]any{
		"kind": n.Kind, "news": n.News, "job": n.JobName, "execution": n.Execution, "outcome": n.Outcome, "reason": n.Reason, "cause": n.Cause,
		"due": instant(n.Due), "started_at": instant(n.StartTime), "finished_at": instant(n.FinishedAt),
		"member": n.NodeName, "attempt": n.Attempt, "exit_code": n.ExitCode, "output": n.Output,
	}
	if n.Members != "" {
		all["members"] = n.Members
	}
	if n.Date != "" {
		all["date"] = n.Date
	}
	if !n.FinishBy.IsZero() {
		all["finish_by"], all["expected_end"], all["culprit"], all["path"] = n.FinishBy, instant(n.ExpectedEnd), n.Culprit, n.Path
	}
	return string(toJSON(all))
}

// formType is the content type of a form.
const formType = "application/x-www-form-urlencoded"

// Fill is [Webhook.FillSecrets] for a webhook without secrets.
func (h Webhook) Fill(n Notice) (Webhook, error) { return h.FillSecrets(n, nil) }

// FillSecrets returns the webhook with all templates executed, each value escaped for its
// context, and a Content-Type header. Without a payload, the body is a JSON summary. The error
// has code NotFound if a secret is missing, and Invalid if the payload cannot be executed. An
// address or header whose template fails, which Validate rejects, is left unchanged.
func (h Webhook) FillSecrets(n Notice, secrets map[string]string) (Webhook, error) {
	return h.fill(n, secretsIn(secrets))
}

func (h Webhook) fill(n Notice, secrets secretValues) (filled Webhook, err error) {
	filled = Webhook{Headers: map[string]string{}, Payload: n.summary()}
	if filled.URL, err = fillLine(h.URL, escapeURL, n, secrets); err != nil {
		return Webhook{}, Errorf(CodeOf(err), "url: %v", err)
	}
	given := "" // content type
	for name, value := range h.Headers {
		if filled.Headers[name], err = fillLine(value, escapeHeader, n, secrets); err != nil {
			return Webhook{}, Errorf(CodeOf(err), "headers[%s]: %v", quoted(name), err)
		}
		if strings.EqualFold(name, "Content-Type") {
			given = filled.Headers[name]
		}
	}
	kind := "application/json"
	if h.Payload != "" {
		if filled.Payload, kind, err = h.fillPayload(n, secrets, given); err != nil {
			return Webhook{}, err
		}
	}
	if given == "" {
		filled.Headers["Content-Type"] = kind
	}
	return filled, nil
}

// fillPayload returns the body and its content type. given is the content type that the webhook
// declares.
func (h Webhook) fillPayload(n Notice, secrets secretValues, given string) (text, kind string, err error) {
	kind = "text/plain; charset=utf-8"
	if whole := secretWhole.FindStringSubmatch(h.Payload); whole != nil {
		if text, err = secrets(whole[1]); err == nil && json.Valid([]byte(text)) {
			kind = "application/json"
		}
		return text, kind, err
	}
	at := escapeText
	if strings.HasPrefix(strings.ToLower(given), formType) {
		at = escapeForm
	}
	f, err := parseTemplate("payload", h.Payload, at)
	if err != nil {
		return "", "", err
	}
	if f.json {
		kind = "application/json"
	}
	if err := f.resolveSecrets(secrets); err != nil {
		return "", "", Errorf(CodeOf(err), "payload: %v", err)
	}
	text, err = f.fill(n)
	return text, kind, err
}

// fillLine executes the template of an address or a header. If that fails, the text is left
// unchanged, unless a secret is missing.
func fillLine(text string, at escaping, n Notice, secrets secretValues) (string, error) {
	if whole := secretWhole.FindStringSubmatch(text); whole != nil {
		value, err := secrets(whole[1])
		return strings.TrimSpace(value), err
	}
	if strings.Contains(text, "{{") {
		if f, err := parseTemplate("webhook", text, at); err == nil {
			if err := f.resolveSecrets(secrets); err != nil {
				return "", err
			}
			if line, err := f.fill(n); err == nil {
				return line, nil
			}
		}
	}
	return strings.TrimSpace(text), nil
}

// toJSON encodes a value as JSON. Invalid UTF-8 is replaced.
func toJSON(value any) rawJSON {
	text, err := compactJSON(value)
	if err != nil {
		return "null" // unreachable: every template value can be encoded
	}
	return rawJSON(text)
}

// rawJSON is a value that is already JSON.
type rawJSON string
