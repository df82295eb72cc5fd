// Package notify sends two kinds of notifications.
//
// Events are about single executions. They wait in the state's outbox, and the Notifier of package actors queues and
// retries them: see [Sender.Notify].
//
// Incidents are the entries of the cluster's status. Each receiver is sent the difference from what it was last told: see
// [Sender.Lead], and package incident.
package notify

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"hash/fnv"
	"io"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/cause"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/resend"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/clusterid"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/gate"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

const (
	// requestTimeout is the timeout for a whole notification: two seconds less than the
	// Notifier's.
	requestTimeout = 8 * time.Second

	// maxInFlight bounds the concurrent requests to twice those of a Notifier, as some may
	// remain from an earlier leadership.
	maxInFlight = 128

	// maxRedirects allows a redirect to another host name, and one to a path.
	maxRedirects = 3
)

// HeaderNotification contains the number of a notification, which all retries share, under any
// leader. Idempotency-Key is also shared by the job's own webhook and those of the members.
const HeaderNotification = "X-Orrery-Notification"

// Hooks are the receivers in the member's configuration, for the executions of all jobs.
type Hooks struct {
	Before, After job.Webhook
	OnlyFailure   bool // After only gets failures and losses
	Mail          Mail
	Services      []Service
	When          job.News // events to notify about; 0: all but slow executions
	Cluster       string   // name of the cluster in alerts; "": its id
	Link          string   // public URL of the API, for links in messages; "": none

	ScopesMayReach []Exception
}

// hasMailOrServices reports whether there are receivers other than webhooks.
func (h Hooks) hasMailOrServices() bool { return h.Mail.Host != "" || len(h.Services) > 0 }

// Wants returns what the cluster must put into the outbox while this member leads.
func (h Hooks) Wants() job.ClusterNotify {
	pings := slices.ContainsFunc(h.Services, func(s Service) bool { return s.kind.pings })
	wants := job.ClusterNotify{Before: h.Before.URL != "" || pings, When: h.When}
	switch {
	case h.hasMailOrServices(): // receivers of failures also get the recoveries
		wants.After = job.NotifyEndsAll
	case h.After.URL == "":
	case h.OnlyFailure:
		wants.After = job.NotifyEndsFailure
	default:
		wants.After = job.NotifyEndsAll
	}
	return wants
}

// CheckPayload checks a payload. The error has code Invalid. "" means the default summary and
// is valid.
func CheckPayload(text string) error { return job.CheckPayload("payload", text) }

// ParseHeaders parses headers in the form "Name: value". The error names the first invalid one,
// without its value.
func ParseHeaders(lines []string) (map[string]string, error) {
	headers := make(map[string]string, len(lines))
	for i, line := range lines {
		name, value, ok := strings.Cut(line, ":")
		if name = strings.TrimSpace(name); !ok || name == "" {
			return nil, check.Invalidf(`header %d: expected "Name: value"`, i+1)
		}
		headers[name] = strings.TrimSpace(value)
		only := job.Webhook{URL: "http://localhost", Headers: map[string]string{name: headers[name]}}
		if err := only.Validate(""); err != nil {
			parts := check.PartsOf(err)
			key := strings.TrimPrefix(parts.Field, ".headers")
			return nil, check.Invalidf("header %d: %s%s%s", i+1, key, parts.Separator, parts.Complaint)
		}
	}
	return headers, nil
}

// Config configures a Sender.
type Config struct {
	Self    string
	Network network.Network
	Hooks   Hooks
	Log     *slog.Logger

	// Ask queries the local state.
	Ask func(ctx context.Context, r *orrerypb.Request) (*orrerypb.Response, error)

	// OpenSecret decrypts a secret of the cluster. Its errors contain no value. nil: there are
	// no secrets.
	OpenSecret func(name string, sealed []byte) (string, error)

	// Deliver sends an answer to the Notifier. It must not block.
	Deliver func(msg any)

	// Cluster returns the id of the cluster, or "" until it is known. nil: there is none.
	Cluster func() string

	// Leads reports whether this member leads. Only [Sender.Lead] needs it.
	Leads func() bool

	// Term returns the term in which this member leads, or 0. nil: refusals are not kept for the next leader.
	Term func() uint64

	// Told is what this server has told receivers without a leader, as last given to SaveTold. SaveTold keeps it across
	// restarts, and may be nil.
	Told     []*orrerypb.RecordTold
	SaveTold func([]*orrerypb.RecordTold)
}

// Sender implements actors.Notify: it calls webhooks and services, and sends mail.
type Sender struct {
	cfg      Config
	hooks    atomic.Pointer[Hooks]
	client   httpClient
	confined httpClient     // for the webhooks and receivers of scopes
	roots    *x509.CertPool // for mail servers; nil: the system's
	failures failures
	handover handover
	holds    holds
	inFlight chan struct{}
	answered func(*http.Response) // sees each response of a test; nil: this is none
	isTrial  bool                 // it only sends examples
	mailing  chan struct{}        // has a value for each connection to the mail server

	leading, following couriers
	withoutLeader      *localLedger
	hasSubscribers     atomic.Bool
	changed            chan struct{}
	chatPause          time.Duration

	ctx    context.Context
	cancel context.CancelFunc
	mu     sync.Mutex // prevents Add while Close waits
	work   sync.WaitGroup
}

// New returns a Sender. Close it when done.
func New(cfg Config) *Sender {
	s := &Sender{cfg: cfg, failures: failures{log: cfg.Log}, inFlight: make(chan struct{}, maxInFlight)}
	s.handover.turn = make(chan struct{}, 1)
	s.mailing = make(chan struct{}, maxMailConnections)
	s.leading, s.following = couriers{}, couriers{}
	s.withoutLeader = newLocalLedger(cfg.Told, cfg.SaveTold)
	s.changed = make(chan struct{}, 1)
	s.chatPause = chatPause
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.client, s.confined = newHTTPClient(cfg, nil), newHTTPClient(cfg, s.checkAddress)
	s.Reload(cfg.Hooks)
	return s
}

// loggingTransport repeats a request once if a shared connection breaks under it, and logs that. The Notifier would
// repeat it too, but later, and perhaps on the next connection that a firewall has forgotten.
type loggingTransport struct {
	*resend.Transport
	log *slog.Logger
}

// RoundTrip implements [http.RoundTripper].
func (t loggingTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	response, repeated, err := t.Send(r)
	if repeated { // the URL may be secret
		t.log.Info("notification got no response, and was sent again on a new connection",
			"notification", r.Header.Get(HeaderNotification))
	}
	return response, err
}

// clusterName returns the name of the cluster in alerts; "" if it has none yet.
func (s *Sender) clusterName() string {
	return cmp.Or(s.hooks.Load().Cluster, clusterid.Origin(s.clusterID()))
}

// clusterID returns the id of the cluster; "" if it has none yet.
func (s *Sender) clusterID() string {
	if s.cfg.Cluster == nil {
		return ""
	}
	return s.cfg.Cluster()
}

// Reload replaces the configured receivers. Requests in progress are not affected.
func (s *Sender) Reload(h Hooks) {
	s.hooks.Store(&h)
	s.confined.transport.Pool.CloseIdleConnections() // their exception may be gone
}

// Close cancels requests in progress; the next leader repeats them.
func (s *Sender) Close() {
	s.mu.Lock()
	s.cancel()
	s.mu.Unlock()
	s.work.Wait()
	s.client.transport.Pool.CloseIdleConnections()
	s.confined.transport.Pool.CloseIdleConnections()
}

// Notify sends a notification to the receiver of its Delivery, and answers with actors.NotifyDone. If the notification has
// no such receiver, and no webhook of its own, Notify answers with those that it has. It answers exactly once, unless the
// Sender is closed first, and does not block.
func (s *Sender) Notify(n *orrerypb.Notification) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ctx.Err() != nil {
		return
	}
	select {
	case s.inFlight <- struct{}{}:
	default:
		s.cfg.Deliver(s.resultOf(n, fmt.Errorf("too many notifications in progress (%d)", maxInFlight)))
		return
	}
	s.work.Go(func() {
		defer func() { <-s.inFlight }()
		answer := s.answer(n)
		if done, _ := answer.(actors.NotifyDone); done.Final { // before the event leaves the outbox
			s.recordRefusals(s.ctx)
		}
		if s.ctx.Err() == nil {
			s.cfg.Deliver(answer)
		}
	})
}

// answer handles a notification, and returns the answer for the Notifier.
func (s *Sender) answer(n *orrerypb.Notification) any {
	ctx, cancel := context.WithTimeout(s.ctx, requestTimeout)
	defer cancel()
	s.recallRefusals(ctx)
	if isAnswered, err := s.isAnswered(ctx, n); err != nil || isAnswered {
		return s.resultOf(n, err)
	}
	if n.GetWebhook() != nil {
		s.noteEvent(n)
		return s.resultOf(n, s.sendOwn(ctx, n))
	}
	targets, err := s.targets(ctx, n)
	if err != nil {
		return s.resultOf(n, err)
	}
	for _, t := range targets {
		if t.gets && t.Receiver == n.GetDelivery().GetReceiver() {
			return s.resultOf(n, t.send(ctx))
		}
	}
	s.noteEvent(n)
	return routedTo(n, targets)
}

// sendOwn sends a notification to the job's own webhook.
func (s *Sender) sendOwn(ctx context.Context, n *orrerypb.Notification) error {
	to := destination{webhook: hash(n.GetWebhook().GetUrl())}
	return s.failures.tried(n, to, s.send(ctx, n, wire.ToWebhook(n.GetWebhook())))
}

// resultOf returns the result of a try. An error with code Invalid is final.
func (s *Sender) resultOf(n *orrerypb.Notification, err error) actors.NotifyDone {
	done := actors.NotifyDone{ID: n.GetId(), Try: n.GetDelivery().GetTry()}
	if err == nil {
		return done
	}
	done.Err = err.Error()
	done.Final = check.CodeOf(err) == check.Invalid
	if retry, ok := errors.AsType[retryAfter](err); ok {
		done.Wait = retry.delay()
	}
	s.cfg.Log.Debug(
		"notification not delivered", "job", n.GetJob(), "execution", n.GetExecution(), "kind", n.GetKind(), "error", err,
	)
	return done
}

// send makes the request for a notification.
func (s *Sender) send(ctx context.Context, n *orrerypb.Notification, hook job.Webhook) error {
	via := s.clientFor(n.GetWebhook() != nil && n.GetScope() != "")
	return s.exchange(ctx, via, hook, nil, func() (*http.Request, error) { return s.request(ctx, n, hook) })
}

// post sends a report to a service.
func (s *Sender) post(ctx context.Context, service Service, r *report, m message) error {
	accepted, lacksCheck := service.accepts, false
	if s.isTrial {
		accepted = func(status int) bool { lacksCheck = service.accepts(status); return false }
	}
	err := s.exchange(ctx, s.clientFor(service.scope != nil), service.receiver(), accepted, func() (*http.Request, error) {
		service.cluster = s.clusterName()
		return s.requestOf(ctx, service.hook(r, m), r.id, r.Execution, cmp.Or(r.suffix, r.Kind))
	})
	if lacksCheck {
		return fmt.Errorf("%w: the ping key is wrong, or there is no check %s; create one, or add ?create=1", err, TriedJob)
	}
	return err
}

// exchange makes a request. accepted, which may be nil, reports which other statuses count as success. An error with code
// Invalid is final, and a [retryAfter] says when to try again. Errors only show the host of a URL, as the rest may be secret.
func (s *Sender) exchange(
	ctx context.Context, via httpClient, hook job.Webhook, accepted func(status int) bool, build func() (*http.Request, error),
) error {
	if err := s.holds.check(hook.URL); err != nil {
		return err
	}
	request, err := build()
	if err != nil {
		return err
	}
	response, err := via.do(request.WithContext(ctx))
	if err != nil {
		err = withoutAddress(err)
		if hook.IsSecret() {
			err = withoutHost(err)
		}
		return fmt.Errorf("post to %s: %w", hook.Receiver(), err)
	}
	defer response.Body.Close()
	if s.answered != nil {
		s.answered(response)
	}
	_, _ = io.CopyN(io.Discard, response.Body, 64<<10) // so the connection can be reused
	err = statusError(hook.Receiver(), response)
	if err == nil || (accepted != nil && accepted(response.StatusCode)) {
		return nil
	}
	if wait := network.RetryAfter(response); wait > 0 && check.CodeOf(err) != check.Invalid {
		return s.holds.begin(hook.URL, err, wait)
	}
	return err
}

// hash tells texts apart, and is too short to give a secret away.
func hash(text string) uint32 {
	h := fnv.New32a()
	_, _ = io.WriteString(h, text)
	return h.Sum32()
}

func (s *Sender) request(ctx context.Context, n *orrerypb.Notification, hook job.Webhook) (*http.Request, error) {
	notice, _, err := s.notice(ctx, n)
	if err != nil {
		return nil, err
	}
	secrets, err := s.secrets(n, hook)
	if err != nil {
		return nil, err
	}
	hook, err = hook.FillSecrets(notice, secrets)
	if err != nil {
		return nil, option.AdviseScope(err, n.GetScope())
	}
	return s.requestOf(ctx, hook, n.GetId(), n.GetExecution(), keySuffix(n))
}

// keySuffix tells the notifications of one execution apart. An end that corrects a loss is no duplicate of it.
func keySuffix(n *orrerypb.Notification) string {
	if kindOf(n) == store.NotificationAfter && n.GetRecord().GetFormerOutcome() != 0 {
		return kindOf(n) + "-" + execution.Outcome(n.GetOutcome()).String()
	}
	if n.GetKind() == gate.NotificationAsked {
		return kindOf(n) + "-" + n.GetRecord().GetApproval().GetDigest()
	}
	return kindOf(n)
}

// requestOf returns the request for the filled-in webhook of a notification. Its idempotency key
// includes the cluster, since every cluster numbers its executions from 1.
func (s *Sender) requestOf(
	ctx context.Context, hook job.Webhook, id, execution uint64, kind string,
) (*http.Request, error) {
	request, err := newRequest(ctx, hook)
	if err == nil {
		key := fmt.Sprintf("%d-%s", execution, kind)
		if kind == store.NotificationLate { // it has no execution
			key = fmt.Sprintf("%d-%s", id, kind)
		}
		if cluster := s.clusterID(); cluster != "" {
			key = cluster + "-" + key
		}
		setDefault(request.Header, "Idempotency-Key", key)
		setDefault(request.Header, HeaderNotification, strconv.FormatUint(id, 10))
	}
	return request, err
}

// newRequest returns the request for a filled-in webhook.
func newRequest(ctx context.Context, hook job.Webhook) (*http.Request, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, hook.URL, strings.NewReader(hook.Payload))
	if err != nil {
		return nil, check.Invalidf("invalid webhook URL")
	}
	header := request.Header
	for key, value := range hook.Headers {
		header.Set(key, value)
	}
	setDefault(header, "User-Agent", "orrery")
	request.Host = header.Get("Host")
	header.Del("Host")
	return request, nil
}

// isTakenBack reports whether an execution no longer has the end that a notification is about.
func isTakenBack(n *orrerypb.Notification, x *orrerypb.ExecutionRecord) bool {
	return kindOf(n) == store.NotificationAfter && x.GetFormerOutcome() != 0 && x.GetOutcome() != n.GetOutcome()
}

// record returns the execution and the response that has its values, or nil if it is no longer kept.
func (s *Sender) record(
	ctx context.Context, n *orrerypb.Notification,
) (*orrerypb.ExecutionRecord, *orrerypb.Response, error) {
	response, err := s.cfg.Ask(ctx, &orrerypb.Request{Body: &orrerypb.Request_GetExecution{
		GetExecution: &orrerypb.GetExecutionRequest{Id: n.GetExecution()},
	}})
	if err != nil {
		// Not wrapped, so delivery is retried after any error.
		return nil, nil, fmt.Errorf("read execution %d: %s", n.GetExecution(), err)
	}
	switch answer := response.GetAnswer(); {
	case len(response.GetExecutions()) == 1 && isTakenBack(n, response.GetExecutions()[0]):
		return n.GetRecord(), response, nil
	case len(response.GetExecutions()) == 1:
		return response.GetExecutions()[0], response, nil
	case check.Code(answer.GetCode()) == check.NotFound:
		return nil, nil, nil
	default:
		return nil, nil, fmt.Errorf("read execution %d: %s", n.GetExecution(), answer.GetText())
	}
}

// notice returns the template data for a notification, and its execution if that is still kept.
func (s *Sender) notice(
	ctx context.Context, n *orrerypb.Notification,
) (job.Notice, *orrerypb.ExecutionRecord, error) {
	record, response, err := s.record(ctx, n)
	notice := noticeOf(n, record, s.cfg.Self)
	notice.Values = valuesOf(n, response.GetValues())
	if n.GetKind() == gate.NotificationAsked {
		addQuestion(&notice, record, response.GetAskedItems(), s.hooks.Load().Link)
	}
	return notice, record, err
}

// secrets decrypts the secrets in a webhook. Errors are never final, as secrets can be set
// again.
func (s *Sender) secrets(n *orrerypb.Notification, hook job.Webhook) (map[string]string, error) {
	opened := map[string]string{}
	for _, name := range hook.SecretNames() {
		sealed, isSet := n.GetSecrets()[name]
		switch {
		case !isSet || s.cfg.OpenSecret == nil:
			continue // reported when the webhook is filled in
		case len(sealed) == 0:
			return nil, fmt.Errorf("secret %q is restricted to jobs written by an admin", name)
		}
		value, err := s.cfg.OpenSecret(name, sealed)
		if err != nil {
			return nil, fmt.Errorf("%s", err)
		}
		opened[name] = value
	}
	return opened, nil
}

func setDefault(header http.Header, key, value string) {
	if header.Get(key) == "" {
		header.Set(key, value)
	}
}

// statusError returns the error for a response that is not 2xx. It is final if the request itself is
// wrong. Wrong settings, here or at the receiver, can be fixed, so those errors are not final.
func statusError(name string, r *http.Response) error {
	switch status := r.StatusCode; {
	case status >= 200 && status < 300:
		return nil
	case status >= 300 && status < 400:
		return fmt.Errorf("%s answered %s: only 307 and 308 to the same host are followed, up to %d times",
			name, r.Status, maxRedirects)
	case status < 500 && !isRetryable(status):
		return check.Invalidf("%s answered %s", name, r.Status)
	}
	return fmt.Errorf("%s answered %s", name, r.Status)
}

func isRetryable(status int) bool {
	switch status {
	case http.StatusUnauthorized, http.StatusForbidden, http.StatusNotFound,
		http.StatusRequestTimeout, http.StatusTooEarly, http.StatusTooManyRequests:
		return true
	}
	return false
}

// checkRedirect only follows redirects that keep the request unchanged and do not reveal its
// headers, which may be secret, to another host.
func checkRedirect(next *http.Request, before []*http.Request) error {
	first := before[0]
	sameHost := (next.URL.Scheme == first.URL.Scheme && next.URL.Host == first.URL.Host) ||
		(next.URL.Scheme == "https" && first.URL.Scheme == "http" && next.URL.Hostname() == first.URL.Hostname())
	if len(before) > maxRedirects || next.Method != http.MethodPost || !sameHost {
		return http.ErrUseLastResponse
	}
	return nil
}

// withoutAddress removes the address from a client error.
func withoutAddress(err error) error {
	err = cause.WithoutURL(err)
	if errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf("no answer within %s", requestTimeout)
	}
	return err
}

// withoutHost removes the host from a client error if it is secret.
func withoutHost(err error) error {
	if dns, ok := errors.AsType[*net.DNSError](err); ok {
		return errors.New(dns.Err)
	}
	if op, ok := errors.AsType[*net.OpError](err); ok {
		return op.Err
	}
	if _, ok := errors.AsType[x509.HostnameError](err); ok {
		return errors.New("its certificate is for another host")
	}
	return err
}
