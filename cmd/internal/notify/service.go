package notify

import (
	"cmp"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/receiver"
	"github.com/orrery-scheduler/orrery/store"
)

// Service is a receiver with a known format, which needs no template.
type Service struct {
	Name string
	url  string
	key  string // "": none
	kind *serviceKind

	incidents bool // it gets incidents instead of events

	scope *access.Scope // that defines it; nil: the member's configuration does
	alias string        // secret://NAME, if url came from there

	stored receiver.ID // under which the cluster stores it; url and key are then still sealed

	cluster string // name of this cluster; "": unknown
}

// serviceKind describes how to notify a service.
type serviceKind struct {
	name    string
	preset  string // its URL; "": the user must give one
	needKey bool

	// pings means that it monitors each job itself, and gets every start and end.
	pings bool
	// expires means that it resolves alerts that are not repeated.
	expires bool

	// These return the request to post, whose URL defaults to that of the service. A chat takes a message about events
	// or incidents. Any other service has its own form for each of the two that it can get.
	chat    func(s Service, m message) job.Webhook
	ofEvent func(s Service, r *report, m message) job.Webhook
	ofNews  func(s Service, n news) job.Webhook
}

// The services that take no such request.
const (
	mailService      = "mail"      // an address, through the configured mail server
	heartbeatService = "heartbeat" // a check that expects a ping for as long as the cluster schedules
)

// forPeople reports whether people read the service's messages as they come.
func (k *serviceKind) forPeople() bool { return k.chat != nil || k.name == mailService }

// takesEvents reports whether the service can get events. Otherwise it always gets incidents.
func (k *serviceKind) takesEvents() bool { return k.chat != nil || k.ofEvent != nil }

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
	{name: "slack", chat: slack},
	{name: "teams", chat: teams},
	{name: "discord", chat: discord},
	{name: "ntfy", chat: ntfy},
	{name: mailService},
	{name: "pagerduty", preset: "https://events.pagerduty.com/v2/enqueue", needKey: true, ofNews: pagerDuty},
	{name: "alertmanager", expires: true, ofNews: alertmanager},
	{name: "healthchecks", pings: true, ofEvent: healthchecks},
	{name: "cronitor", pings: true, ofEvent: cronitor},
	{name: heartbeatService},
	{name: receiver.Webhook, ofEvent: webhook, ofNews: incidentWebhook},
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

// serviceNamed returns a service without its address. The name may end in [receiver.IncidentsSuffix]. The error lists the
// names.
func serviceNamed(name string) (Service, error) {
	name, wantsIncidents := strings.CutSuffix(name, receiver.IncidentsSuffix)
	switch kind := kindNamed(name); {
	case kind == nil:
		return Service{}, fmt.Errorf("expected a line that begins with one of %s", strings.Join(ServiceNames(), ", "))
	case wantsIncidents && (kind.pings || name == heartbeatService):
		return Service{}, fmt.Errorf("%s cannot receive incidents: expected a chat service, mail or webhook", name)
	default:
		return Service{Name: name, kind: kind, incidents: wantsIncidents || !kind.takesEvents()}, nil
	}
}

// ParseServices parses services in the form "NAME URL" or "NAME URL KEY". Errors omit URLs and
// keys, which are secret.
func ParseServices(lines []string) ([]Service, error) { return parseServices(lines, false) }

func parseServices(lines []string, secrets bool) ([]Service, error) {
	if len(lines) > receiver.Max {
		return nil, check.Invalidf("%d services: expected at most %d", len(lines), receiver.Max)
	}
	var all []Service
	for i, line := range lines {
		s, err := parseService(strings.Fields(line), secrets)
		if err != nil {
			return nil, check.Invalidf("%d: %v", i+1, err)
		}
		all = append(all, s)
	}
	return all, nil
}

func parseService(fields []string, secrets bool) (Service, error) {
	if len(fields) == 0 {
		return Service{}, fmt.Errorf(`expected "NAME URL", such as "ntfy https://ntfy.sh/topic"`)
	}
	s, err := serviceNamed(strings.ToLower(fields[0]))
	if err != nil {
		return Service{}, err
	}
	rest := fields[1:]
	if s.Name == mailService {
		s.url, err = parseMailbox(rest)
		return s, err
	}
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
	case secrets && s.Name == heartbeatService:
		return Service{}, fmt.Errorf("%s: this service monitors the whole cluster, so it cannot be set for a scope; "+
			"add it to the cluster's receivers", s.Name)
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

// host returns where the service is, without anything secret.
func (s Service) host() string {
	if s.Name == mailService {
		return s.url
	}
	return s.receiver().Receiver()
}

// hook returns the filled-in request for a report.
func (s Service) hook(r *report, m message) job.Webhook {
	if s.kind.chat != nil {
		return s.complete(s.kind.chat(s, m))
	}
	return s.complete(s.kind.ofEvent(s, r, m))
}

// hookOfNews returns the filled-in request for changes of incidents.
func (s Service) hookOfNews(n news) job.Webhook {
	if s.kind.chat != nil {
		return s.complete(s.kind.chat(s, n.message()))
	}
	return s.complete(s.kind.ofNews(s, n))
}

// withBearer adds the service's key to a request, if it has one.
func (s Service) withBearer(h job.Webhook) job.Webhook {
	if s.key == "" {
		return h
	}
	if h.Headers == nil {
		h.Headers = map[string]string{}
	}
	h.Headers["Authorization"] = "Bearer " + s.key
	return h
}

// complete gives a request the service's URL and the type JSON, unless it has its own.
func (s Service) complete(h job.Webhook) job.Webhook {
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

func payload(value any) job.Webhook {
	text, err := json.Marshal(value)
	if err != nil {
		panic("notify: " + err.Error()) // strings and numbers can always be encoded
	}
	return job.Webhook{Payload: string(text)}
}

// webhook posts the summary that other webhooks get without a payload.
func webhook(s Service, r *report, _ message) job.Webhook {
	h, err := job.Webhook{}.Fill(r.Notice)
	if err != nil {
		panic("notify: " + err.Error()) // there is no template that could fail
	}
	return s.withBearer(h)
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
func healthchecks(s Service, r *report, m message) job.Webhook {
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
	h := job.Webhook{URL: u.String(), Headers: map[string]string{"Content-Type": "text/plain; charset=utf-8"}}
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
func cronitor(s Service, r *report, m message) job.Webhook {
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
	return job.Webhook{URL: u.String()}
}
