package notify

import (
	"cmp"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"mime"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/receiver"
	"github.com/orrery-scheduler/orrery/store"
)

// Service is a receiver with a known format, which needs no template.
type Service struct {
	Name string
	url  string
	key  string // "": none
	kind *serviceKind

	scope *orrery.Scope // that defines it; nil: the member's configuration does
	alias string        // secret://NAME, if url came from there

	stored string // the name under which the cluster stores it; url and key are then still sealed

	cluster string // name of this cluster; "": unknown
}

// serviceKind describes how to notify a service.
type serviceKind struct {
	name    string
	preset  string // its URL; "": the user must give one
	needKey bool

	// pings means that it monitors each job itself, and gets every start and end.
	pings bool
	// alerts means that it groups alerts and closes them on recovery.
	alerts bool
	// expires means that it resolves alerts that are not repeated.
	expires bool

	// request returns the request to post. Its URL defaults to that of the service.
	request func(s Service, r *report, m message) orrery.Webhook
}

// Limits of the services, from their documentation.
const (
	slackText       = 4000  // recommended characters of a text
	discordText     = 2000  // characters of the content
	teamsText       = 20000 // of 28 KB for a whole message
	ntfyText        = 4096  // bytes; a longer message becomes an attachment
	pagerDutyTitle  = 1024  // characters of a summary
	pagerDutyKey    = 255   // characters of a dedup_key
	cronitorMessage = 2000  // characters
)

var serviceKinds = []*serviceKind{
	{name: "slack", request: slack},
	{name: "teams", request: teams},
	{name: "discord", request: discord},
	{name: "ntfy", request: ntfy},
	{
		name:    "pagerduty",
		preset:  "https://events.pagerduty.com/v2/enqueue",
		needKey: true,
		alerts:  true,
		request: pagerDuty,
	},
	{name: "alertmanager", alerts: true, expires: true, request: alertmanager},
	{name: "healthchecks", pings: true, request: healthchecks},
	{name: "cronitor", pings: true, request: cronitor},
	{name: receiver.Webhook, request: webhook},
}

// ServiceNames returns the names of the known services.
func ServiceNames() (names []string) {
	for _, kind := range serviceKinds {
		names = append(names, kind.name)
	}
	return names
}

// kindNamed returns a kind of service, or nil.
func kindNamed(name string) *serviceKind {
	if at := slices.Index(ServiceNames(), name); at >= 0 {
		return serviceKinds[at]
	}
	return nil
}

// ParseServices parses services in the form "NAME URL" or "NAME URL KEY". Errors omit URLs and
// keys, which are secret.
func ParseServices(lines []string) ([]Service, error) { return parseServices(lines, false) }

func parseServices(lines []string, secrets bool) ([]Service, error) {
	if len(lines) > receiver.Max {
		return nil, orrery.Invalidf("%d services: expected at most %d", len(lines), receiver.Max)
	}
	var all []Service
	for i, line := range lines {
		s, err := parseService(strings.Fields(line), secrets)
		if err != nil {
			return nil, orrery.Invalidf("%d: %v", i+1, err)
		}
		all = append(all, s)
	}
	return all, nil
}

func parseService(fields []string, secrets bool) (Service, error) {
	if len(fields) == 0 {
		return Service{}, fmt.Errorf(`expected "NAME URL", such as "ntfy https://ntfy.sh/topic"`)
	}
	kind := kindNamed(strings.ToLower(fields[0]))
	if kind == nil {
		return Service{}, fmt.Errorf("expected a line that begins with one of %s", strings.Join(ServiceNames(), ", "))
	}
	s, rest := Service{Name: kind.name, kind: kind}, fields[1:]
	s.url = s.kind.preset
	if len(rest) > 0 &&
		(s.url == "" || len(rest) > 1 || (strings.Contains(rest[0], "://") && secretName(rest[0]) == "")) {
		s.url = rest[0]
		rest = rest[1:]
	}
	if len(rest) > 0 {
		s.key = rest[0]
		rest = rest[1:]
	}
	switch {
	case !secrets && secretName(s.url)+secretName(s.key) != "":
		return Service{}, fmt.Errorf("%s: only a scope can refer to a secret; expected the value itself", s.Name)
	case !isHTTP(s.url) && secretName(s.url) == "":
		return Service{}, fmt.Errorf("%s: expected a URL that begins with http:// or https:// and names a host", s.Name)
	case s.kind.needKey && s.key == "":
		return Service{}, fmt.Errorf("%s: expected a key after the name or the URL", s.Name)
	case len(rest) > 0:
		return Service{}, fmt.Errorf("%s: expected at most a name, a URL and a key", s.Name)
	}
	return s, nil
}

func isHTTP(address string) bool {
	u, err := url.Parse(address)
	return err == nil && (u.Scheme == "http" || u.Scheme == "https") && u.Hostname() != ""
}

// hook returns the filled-in request for a report.
func (s Service) hook(r *report, m message) orrery.Webhook {
	h := s.kind.request(s, r, m)
	h.URL = cmp.Or(h.URL, s.url)
	if h.Headers == nil {
		h.Headers = map[string]string{}
	}
	if h.Headers["Content-Type"] == "" {
		h.Headers["Content-Type"] = "application/json"
	}
	return h
}

// accepts reports whether a response is acceptable although it is not a success: jobs without a
// check are not monitored.
func (s Service) accepts(status int) bool {
	return s.Name == "healthchecks" && status == http.StatusNotFound
}

func payload(value any) orrery.Webhook {
	text, err := json.Marshal(value)
	if err != nil {
		panic("notify: " + err.Error()) // strings and numbers can always be encoded
	}
	return orrery.Webhook{Payload: string(text)}
}

// truncated returns the body of a message, shortening the output first.
func (m message) truncated(limit int) string {
	if over := len(m.body()) - limit; over > 0 {
		m.output = cut(m.output, max(0, len(m.output)-over-len("…")))
	}
	return cut(m.body(), limit)
}

// webhook posts the summary that other webhooks get without a payload.
func webhook(s Service, r *report, _ message) orrery.Webhook {
	h, err := orrery.Webhook{}.Fill(r.Notice)
	if err != nil {
		panic("notify: " + err.Error()) // there is no template that could fail
	}
	if s.key != "" {
		h.Headers["Authorization"] = "Bearer " + s.key
	}
	return h
}

// slackEscapes escapes Slack's special characters, so that a job's output cannot mention users.
var slackEscapes = strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;")

func slack(_ Service, _ *report, m message) orrery.Webhook {
	sign := ":red_circle:"
	if m.good {
		sign = ":large_green_circle:"
	}
	if m.asks {
		sign = ":raised_hand:"
	}
	// Escaping makes a text up to five times longer.
	text := slackEscapes.Replace(m.title + "\n" + m.truncated(slackText/2))
	return payload(map[string]any{"text": sign + " " + cut(text, slackText), "unfurl_links": false})
}

func discord(_ Service, _ *report, m message) orrery.Webhook {
	return payload(map[string]any{
		"content":          m.title + "\n" + m.truncated(discordText-len(m.title)-1),
		"allowed_mentions": map[string]any{"parse": []string{}}, // a job's output must not mention users
	})
}

func teams(_ Service, _ *report, m message) orrery.Webhook {
	colour := "Attention"
	if m.good {
		colour = "Good"
	}
	if m.asks {
		colour = "Accent"
	}
	link := m.link
	m.link = ""
	card := map[string]any{
		"$schema": "http://adaptivecards.io/schemas/adaptive-card.json", "type": "AdaptiveCard", "version": "1.4",
		"body": []any{
			map[string]any{"type": "TextBlock", "text": m.title, "weight": "Bolder", "color": colour, "wrap": true},
			map[string]any{
				"type": "TextBlock",
				"text": strings.ReplaceAll(m.truncated(teamsText/2), "\n", "\n\n"),
				"wrap": true,
			},
		},
	}
	if link != "" {
		card["actions"] = []any{map[string]any{"type": "Action.OpenUrl", "title": "Open", "url": link}}
	}
	return payload(map[string]any{"type": "message", "attachments": []any{
		map[string]any{"contentType": "application/vnd.microsoft.card.adaptive", "content": card},
	}})
}

func ntfy(s Service, _ *report, m message) orrery.Webhook {
	h := orrery.Webhook{Headers: map[string]string{
		"Content-Type": "text/plain; charset=utf-8",
		"Title":        mime.BEncoding.Encode("utf-8", m.title),
		"Tags":         "rotating_light",
		"Priority":     "high",
	}}
	if m.asks {
		h.Headers["Tags"] = "raised_hand"
	} else if m.good {
		h.Headers["Tags"] = "white_check_mark"
		h.Headers["Priority"] = "default"
	}
	if m.link != "" {
		h.Headers["Click"] = m.link
	}
	if s.key != "" {
		h.Headers["Authorization"] = "Bearer " + s.key
	}
	h.Payload = m.truncated(ntfyText)
	return h
}

// incident returns PagerDuty's key for the incident of a job. Clusters that share an account may have
// jobs of the same name.
func (s Service) incident(job string) string {
	if s.cluster != "" {
		job = s.cluster + "/" + job
	}
	return cut("orrery/"+job, pagerDutyKey)
}

func pagerDuty(s Service, r *report, m message) orrery.Webhook {
	event := map[string]any{"routing_key": s.key, "dedup_key": s.incident(r.JobName), "event_action": "resolve"}
	if r.isProblem() {
		severity := "error"
		if r.event == orrery.NewsSlow {
			severity = "warning"
		}
		event["event_action"] = "trigger"
		event["client"] = "Orrery"
		if m.link != "" {
			event["client_url"] = m.link
		}
		event["payload"] = map[string]any{
			"summary":        cut(m.title+": "+m.why, pagerDutyTitle),
			"source":         cmp.Or(r.member, r.ReportingNode),
			"severity":       severity,
			"component":      r.JobName,
			"group":          s.cluster,
			"timestamp":      r.at.Format(time.RFC3339),
			"custom_details": map[string]any{"why": m.why, "output": m.output, "execution": r.Execution},
		}
	}
	return payload(event)
}

// at returns an address below that of the service, with its query.
func (s Service) at(parts ...string) *url.URL {
	u, err := url.Parse(s.url)
	if err != nil {
		panic("notify: cannot parse a validated URL: " + s.Name)
	}
	for i, part := range parts {
		parts[i] = url.PathEscape(part)
	}
	return u.JoinPath(parts...)
}

// healthchecks notifies the check whose slug is the name of the job.
func healthchecks(s Service, r *report, m message) orrery.Webhook {
	parts := []string{slug(r.JobName)}
	switch {
	case r.Kind == store.NotificationBefore:
		parts = append(parts, "start")
	case !r.Success:
		parts = append(parts, "fail")
	}
	u := s.at(parts...)
	query := u.Query()
	// Distinguishes overlapping runs.
	query.Set("rid", fmt.Sprintf("%08x-0000-4000-8000-%012x", uint32(r.Execution>>48), r.Execution&(1<<48-1)))
	u.RawQuery = query.Encode()
	h := orrery.Webhook{URL: u.String(), Headers: map[string]string{"Content-Type": "text/plain; charset=utf-8"}}
	if r.Kind != store.NotificationBefore {
		h.Payload = m.body()
	}
	return h
}

// slug converts a name to the characters allowed in a slug. Names in other scripts would all be
// dashes, so a checksum distinguishes them.
func slug(name string) string {
	foreign := false
	slug := strings.Map(func(r rune) rune {
		if ('a' <= r && r <= 'z') || ('0' <= r && r <= '9') || r == '-' || r == '_' {
			return r
		}
		foreign = foreign || r > unicode.MaxASCII
		return '-'
	}, strings.ToLower(name))
	if !foreign {
		return slug
	}
	return fmt.Sprintf("%s-%08x", slug, crc32.ChecksumIEEE([]byte(name)))
}

// cronitor notifies the monitor whose key is the name of the job; Cronitor creates it if
// necessary.
func cronitor(s Service, r *report, m message) orrery.Webhook {
	u := s.at(r.JobName)
	query := u.Query()
	query.Set("series", strconv.FormatUint(r.Execution, 10))
	switch {
	case r.Kind == store.NotificationBefore:
		query.Set("state", "run")
	case r.Success:
		query.Set("state", "complete")
	default:
		query.Set("state", "fail")
		query.Set("status_code", strconv.Itoa(r.ExitCode))
		query.Set("message", cut(m.why, cronitorMessage))
	}
	if r.member != "" {
		query.Set("host", r.member)
	}
	u.RawQuery = query.Encode()
	return orrery.Webhook{URL: u.String()}
}
