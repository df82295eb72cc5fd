package job

import (
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/option"
)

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

	Kind      string // before, after, missed, slow, late, stuck or approval
	News      string // failure, recovery, missed, slow or late; "": not an alert
	Execution uint64
	Outcome   string // none before its end
	Reason    string
	Cause     string
	Due       time.Time // zero: it was not scheduled
	Members   string    // the outcome on each of several members; "": it ran on one
	Attempt   int
	ExitCode  int    // 0 only for a success, a start or a question; 255: unknown
	Date      string // that the run is for, such as 2027-05-06; "": none

	Values *Values // the run's parameters; nil: none. Templates write {{.Values}} or {{.Values.NAME}}
	Key    string  // of the booking, call, message or file that started it or its chain; "": none
	File   string  // the path of that file

	Link string // only with the kind approval, whose Output is the question: the run's page; "": unknown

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

// shownValues are values by name. They print as one line.
type shownValues map[string]string

func (v shownValues) String() string {
	var all []string
	for _, name := range slices.Sorted(maps.Keys(v)) {
		text := v[name]
		if quoted := strconv.Quote(text); text == "" || strings.ContainsAny(text, " ,") || len(quoted) != len(text)+2 {
			text = quoted
		}
		all = append(all, name+"="+text)
	}
	return strings.Join(all, ", ")
}

// shownValues returns the run's values, with secret ones masked.
func (n Notice) shownValues() shownValues {
	shown := shownValues{}
	if n.Values == nil {
		return shown
	}
	for _, v := range *n.Values {
		shown[v.Name] = v.Text
		if v.Secret {
			shown[v.Name] = option.Redacted
		}
	}
	return shown
}

// ValuesText returns the run's values in one line, with secret ones masked, or "".
func (n Notice) ValuesText() string { return n.shownValues().String() }

// noticeFields are the field names that templates can use.
var noticeFields = func() (names []string) {
	for _, field := range reflect.VisibleFields(reflect.TypeFor[Notice]()) {
		names = append(names, field.Name)
	}
	return names
}()

// summary is the default body: all fields except the report; members, date, values, key, file, link and those of
// late only if set.
func (n Notice) summary() string {
	instant := func(t time.Time) any {
		if t.IsZero() {
			return nil
		}
		return t
	}
	all := map[string]any{
		"kind":        n.Kind,
		"news":        n.News,
		"job":         n.JobName,
		"execution":   n.Execution,
		"outcome":     n.Outcome,
		"reason":      n.Reason,
		"cause":       n.Cause,
		"due":         instant(n.Due),
		"started_at":  instant(n.StartTime),
		"finished_at": instant(n.FinishedAt),
		"member":      n.NodeName,
		"attempt":     n.Attempt,
		"exit_code":   n.ExitCode,
		"output":      n.Output,
	}
	if n.Members != "" {
		all["members"] = n.Members
	}
	if n.Date != "" {
		all["date"] = n.Date
	}
	if values := n.shownValues(); len(values) > 0 {
		all["values"] = values
	}
	if n.Key != "" {
		all["key"] = n.Key
	}
	if n.File != "" {
		all["file"] = n.File
	}
	if n.Link != "" {
		all["link"] = n.Link
	}
	if !n.FinishBy.IsZero() {
		all["finish_by"] = n.FinishBy
		all["expected_end"] = instant(n.ExpectedEnd)
		all["culprit"] = n.Culprit
		all["path"] = n.Path
	}
	return string(toJSON(all))
}

// Fill is [Webhook.FillSecrets] for a webhook without secrets.
func (h Webhook) Fill(n Notice) (Webhook, error) { return h.FillSecrets(n, nil) }

// FillSecrets returns the webhook with all templates executed, each value escaped for its
// context, and a Content-Type header. Without a payload, the body is a JSON summary. The error
// has code NotFound if a secret is missing, and Invalid if the payload cannot be executed. An
// address or header whose template fails, which Validate rejects, is left unchanged.
func (h Webhook) FillSecrets(n Notice, secrets map[string]string) (Webhook, error) {
	return h.fill(n, option.SecretsIn(secrets))
}

func (h Webhook) fill(n Notice, secrets option.Lookup) (filled Webhook, err error) {
	filled = Webhook{Headers: map[string]string{}, Payload: n.summary()}
	filled.URL, err = fillLine(h.URL, escapeURL, n, secrets)
	if err != nil {
		return Webhook{}, check.Errorf(check.CodeOf(err), "url: %v", err)
	}
	given := "" // content type
	for name, value := range h.Headers {
		filled.Headers[name], err = fillLine(value, escapeHeader, n, secrets)
		if err != nil {
			return Webhook{}, check.Errorf(check.CodeOf(err), "headers[%s]: %v", check.Quote(name), err)
		}
		if strings.EqualFold(name, "Content-Type") {
			given = filled.Headers[name]
		}
	}
	kind := "application/json"
	if h.Payload != "" {
		filled.Payload, kind, err = h.fillPayload(n, secrets, given)
		if err != nil {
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
func (h Webhook) fillPayload(n Notice, secrets option.Lookup, given string) (text, kind string, err error) {
	kind = "text/plain; charset=utf-8"
	if name := option.WholeSecret(h.Payload); name != "" {
		if text, err = secrets(name); err == nil && json.Valid([]byte(text)) {
			kind = "application/json"
		}
		return text, kind, err
	}
	at := escapeText
	if strings.HasPrefix(strings.ToLower(given), option.FormType) {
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
		return "", "", check.Errorf(check.CodeOf(err), "payload: %v", err)
	}
	text, err = f.fill(n)
	return text, kind, err
}

// fillLine executes the template of an address or a header. If that fails, the text is left
// unchanged, unless a secret is missing.
func fillLine(text string, at escaping, n Notice, secrets option.Lookup) (string, error) {
	if name := option.WholeSecret(text); name != "" {
		value, err := secrets(name)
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
	text, err := option.CompactJSON(value)
	if err != nil {
		return "null" // unreachable: every template value can be encoded
	}
	return rawJSON(text)
}

// rawJSON is a value that is already JSON.
type rawJSON string
