package notify

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/mail"
	"net/netip"
	"os"
	"strconv"
	"strings"
	"time"

	gomail "github.com/wneessen/go-mail"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
)

// Mail configures mail to the owners of jobs. Without a host none is sent.
type Mail struct {
	Host          string
	Port          int // 0: 587 with a user, else 25
	Username      string
	Password      string
	From          string // "": orrery@ and this host
	Payload       string // template of the body; "": the default
	SubjectPrefix string
	OnlyFailure   bool // only report failures, losses and recoveries
	Incidents     bool // owners get the incidents of their jobs instead of events
	RequireTLS    bool // send only over TLS, to a server whose certificate is valid for Host

	secure bool // use TLS from the start on any port
}

const (
	portTLS    = 465 // uses TLS from the start
	portSubmit = 587
	portRelay  = 25
	maxSubject = 250 // bytes of a subject; mail clients show fewer

	// maxMailConnections is as many as Microsoft 365 allows a client at once.
	maxMailConnections = 3

	// mailTimeout is how long a mail server may take, as RFC 5321 allows for the end of the data. A
	// client that gives up earlier may send an accepted mail twice.
	mailTimeout = 10 * time.Minute
)

// receiver returns the server's address for logs.
func (m Mail) receiver() string { return "smtp://" + m.address() }

func (m Mail) address() string {
	port := cmp.Or(m.Port, portRelay)
	if m.Port == 0 && m.Username != "" {
		port = portSubmit
	}
	return net.JoinHostPort(m.Host, strconv.Itoa(port))
}

func (m Mail) sender() string {
	if m.From != "" {
		return m.From
	}
	host, _ := os.Hostname()
	return "orrery@" + cmp.Or(host, "localhost")
}

// owners parses the addresses in owner_email. One without a domain gets the sender's.
func (m Mail) owners(text string) ([]string, error) {
	texts, err := job.MailAddresses(text)
	if err != nil {
		return nil, check.Invalidf("owner_email %v", err)
	}
	var all []string
	for _, text := range texts {
		if !strings.Contains(text, "@") {
			sender := m.sender()
			text += strings.TrimRight(sender[strings.LastIndexByte(sender, '@'):], "> ")
		}
		all = append(all, text)
	}
	return all, nil
}

// mailTo returns the service that mails an address.
func mailTo(address string) Service {
	return Service{Name: mailService, kind: kindNamed(mailService), url: address, incidents: true}
}

// parseMailbox returns the one address in the words after the service mail.
func parseMailbox(words []string) (string, error) {
	if len(words) == 1 {
		if a, err := mail.ParseAddress(strings.TrimPrefix(words[0], "mailto:")); err == nil && !strings.Contains(a.Address, " ") {
			return a.Address, nil
		}
	}
	return "", errors.New("mail: expected one address, such as ops@example.org")
}

// compose creates the mail with a report's message.
func (m Mail) compose(r *report, text message, address string) (*gomail.Msg, error) {
	body, err := m.text(r, text)
	if err != nil {
		return nil, err
	}
	// A retry that sums up more is another mail, which no server may take for a duplicate.
	id := fmt.Sprintf("%d.%d.%d.%d.%08x", r.id, r.Execution, r.at.UnixNano(), len(text.others), hash(address))
	return m.letter(id, []*mail.Address{{Address: address}}, m.subject(r, len(text.others)), body)
}

// mailReport mails a report's message to one address. It takes as long as the mail server.
func (s *Sender) mailReport(address string, r *report, text message) error {
	m := s.hooks.Load().Mail
	msg, err := m.compose(r, text, address)
	if err != nil {
		return err
	}
	return s.sendMail(s.ctx, m, msg)
}

// letter creates a mail. A retry has the same id, so that mail servers can recognize it.
func (m Mail) letter(id string, recipients []*mail.Address, subject, body string) (*gomail.Msg, error) {
	from, err := mail.ParseAddress(m.sender())
	if err != nil {
		return nil, fmt.Errorf("mail-from: invalid email address")
	}
	msg := gomail.NewMsg(gomail.WithNoDefaultUserAgent())
	msg.FromMailAddress(from)
	msg.ToMailAddress(recipients...)
	msg.Subject(subject)
	msg.SetDate()
	msg.SetMessageIDWithValue(id + ".orrery" + from.Address[strings.LastIndexByte(from.Address, '@'):])
	msg.SetGenHeader("Auto-Submitted", "auto-generated") // prevents automatic replies
	msg.SetBodyString(gomail.TypeTextPlain, body)
	return msg, nil
}

// mailNews mails changes of incidents to one address.
func (s *Sender) mailNews(ctx context.Context, address string, n news) error {
	m, text := s.hooks.Load().Mail, n.message()
	id := fmt.Sprintf("%s.%08x", n.key(s.clusterID()), hash(address))
	subject := oneLine(m.SubjectPrefix+text.title, maxSubject)
	msg, err := m.letter(id, []*mail.Address{{Address: address}}, subject, text.title+"\n\n"+text.body()+"\n")
	if err != nil {
		return err
	}
	return s.sendMail(ctx, m, msg)
}

// sendMail sends a mail. It may wait mailTimeout for a connection, and as long again for the server.
func (s *Sender) sendMail(ctx context.Context, m Mail, msg *gomail.Msg) error {
	if m.Host == "" {
		return fmt.Errorf("%s has no mail server: set mail-host on every server", s.cfg.Self)
	}
	select {
	case s.mailing <- struct{}{}:
		defer func() { <-s.mailing }()
	case <-time.After(mailTimeout):
		return fmt.Errorf("%s: it has been busy with other mail for %s", m.receiver(), mailTimeout)
	case <-ctx.Done():
		return ctx.Err()
	}
	ctx, cancel := context.WithTimeout(ctx, mailTimeout)
	defer cancel()
	return m.send(ctx, s.cfg.Network, s.roots, msg)
}

// subject follows Dkron's format, which users filter their mail by.
func (m Mail) subject(r *report, others int) string {
	how := "Failed"
	switch {
	case r.asks():
		return oneLine(m.SubjectPrefix+r.headline(), maxSubject)
	case r.Success && r.likeCron && r.Output != "":
		how = "Output"
	case r.Success:
		how = "Success"
	case r.event == job.NewsMissed:
		how = "Missed"
	case r.event == job.NewsSlow:
		how = "Slow"
	case r.event == job.NewsStuck:
		how = "Stuck"
	case r.event == job.NewsLate:
		how = "Late"
	}
	subject := fmt.Sprintf("%s%s %s execution report", m.SubjectPrefix, how, r.JobName)
	if others > 0 {
		subject = fmt.Sprintf("%s%s %s and %d more, execution report",
			m.SubjectPrefix, how, cut(r.JobName, 100), others)
	}
	return oneLine(subject, maxSubject)
}

func (m Mail) text(r *report, text message) (string, error) {
	if m.Payload == "" || r.asks() { // a template for ends would lack the link
		return text.title + "\n\n" + text.body() + "\n", nil
	}
	filled, err := job.Webhook{Payload: m.Payload}.Fill(r.Notice)
	if err != nil {
		return "", fmt.Errorf("mail-%w", err)
	}
	body := plain(filled.Payload)
	if len(text.others) > 0 {
		body += "\n\n" + text.aboutOthers()
	}
	return body, nil
}

// send sends a mail, with TLS if the server offers it. The certificate is only verified where that
// protects something: a password, or all mail with RequireTLS. Otherwise an attacker could simply
// not offer TLS. An error with code Invalid is final.
func (m Mail) send(ctx context.Context, dial network.Network, roots *x509.CertPool, msg *gomail.Msg) error {
	config := &tls.Config{ServerName: m.Host, RootCAs: roots, MinVersion: tls.VersionTLS12}
	implicitTLS := m.Port == portTLS || m.secure
	config.InsecureSkipVerify = !m.RequireTLS && !implicitTLS && (m.Username == "" || m.isLocal())
	policy := gomail.TLSOpportunistic
	if m.RequireTLS && !implicitTLS {
		policy = gomail.TLSMandatory
	}
	stop := func() bool { return true }
	options := []gomail.Option{
		gomail.WithTLSPolicy(policy),
		gomail.WithTLSConfig(config),
		gomail.WithTimeout(mailTimeout),
		gomail.WithoutNoop(),
		gomail.WithDialContextFunc(func(dialing context.Context, _, _ string) (net.Conn, error) {
			dialing, cancel := context.WithTimeout(dialing, requestTimeout)
			defer cancel()
			conn, err := dial.Dial(dialing, m.address())
			if err != nil {
				return nil, err
			}
			// The library waits for answers without a timeout.
			stop = context.AfterFunc(ctx, func() { _ = conn.Close() })
			if !implicitTLS {
				return conn, nil
			}
			return handshake(dialing, tls.Client(conn, config))
		}),
	}
	if m.Username != "" {
		options = append(options,
			gomail.WithSMTPAuth(m.auth()),
			gomail.WithUsername(m.Username),
			gomail.WithPassword(m.Password),
		)
	}
	client, err := gomail.NewClient(m.Host, options...)
	if err != nil {
		return err
	}
	err = deliver(ctx, client, msg)
	stop()
	return m.classify(ctx, err)
}

func handshake(ctx context.Context, conn *tls.Conn) (net.Conn, error) {
	if err := conn.HandshakeContext(ctx); err != nil {
		_ = conn.Close()
		return nil, err
	}
	return conn, nil
}

// deliver sends a mail. Errors after the server has accepted it are ignored, or it would be
// sent twice.
func deliver(ctx context.Context, client *gomail.Client, msg *gomail.Msg) error {
	conn, err := client.DialToSMTPClientWithContext(ctx)
	if err != nil {
		return err
	}
	err = client.SendWithSMTPClient(conn, msg)
	_ = client.CloseWithSMTPClient(conn)
	_ = conn.Close()
	if msg.IsDelivered() { // the library also reports a failure of the RSET that follows
		return nil
	}
	return err
}

// auth selects the authentication method. A plain-text password is only sent to this machine.
func (m Mail) auth() gomail.SMTPAuthType {
	if m.isLocal() {
		return gomail.SMTPAuthPlainNoEnc
	}
	return gomail.SMTPAuthAutoDiscover
}

// isLocal reports whether the mail server is on this machine.
func (m Mail) isLocal() bool {
	ip, err := netip.ParseAddr(m.Host)
	return m.Host == "localhost" || (err == nil && ip.IsLoopback())
}

// classify describes an error without the password. If the server rejects a mail, that is final.
func (m Mail) classify(ctx context.Context, err error) error {
	if err == nil {
		return nil
	}
	text := strings.TrimSpace(err.Error())
	if m.Password != "" {
		text = strings.ReplaceAll(text, m.Password, "…")
	}
	refused, isRefused := errors.AsType[*gomail.SendError](err)
	switch {
	case ctx.Err() != nil || errors.Is(err, os.ErrDeadlineExceeded):
		return fmt.Errorf("%s: no answer within %s", m.receiver(), mailTimeout)
	case errors.Is(err, gomail.ErrNoSupportedAuthDiscovered):
		return fmt.Errorf("%s offers no secure way to send the password: expected a server with STARTTLS, or port %d",
			m.receiver(), portTLS)
	case isRefused && refused.ErrorCode() >= 500:
		return check.Invalidf("%s rejected the mail: %s", m.receiver(), oneLine(text, 300))
	}
	return fmt.Errorf("%s: %s", m.receiver(), oneLine(text, 300))
}
