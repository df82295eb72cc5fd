package agent

import (
	"bytes"
	"context"
	"log/slog"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/syslog"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
)

const (
	// auditFacility is syslog's facility "log audit".
	auditFacility = 13

	// maxAuditValue shortens paths and errors, which clients control, so that a message fits the 8 KiB that receivers
	// accept by default. In bytes.
	maxAuditValue = 1 << 10

	// auditFlush is how long a stopping agent tries to send what is queued.
	auditFlush = 2 * time.Second
)

// withAudit returns a logger that also sends its audit lines to audit-to, if that is set.
func (m *clusterMember) withAudit(log *slog.Logger) *slog.Logger {
	address, err := syslog.ParseAddress(m.cfg.AuditTo)
	if err != nil { // the configuration was checked, so audit-to is empty
		return log
	}
	forwarder := syslog.Forward(
		syslog.Receiver{Address: address, Network: m.opts.Network, TLS: m.cfg.AuditTLS}, m.logger("audit"),
	)
	m.onClose(func() error { forwarder.Close(auditFlush); return nil })
	shorten := func(_ []string, a slog.Attr) slog.Attr {
		if a.Value.Kind() == slog.KindString {
			a.Value = slog.StringValue(text.Shorten(a.Value.String(), maxAuditValue))
		}
		return a
	}
	audit := slog.NewJSONHandler(auditWriter{forwarder}, &slog.HandlerOptions{ReplaceAttr: shorten})
	return slog.New(auditTee{log.Handler(), audit.WithAttrs([]slog.Attr{slog.String("member", m.name)})})
}

// auditTee copies audit lines to a second handler. The API writes audit lines to its own logger, never to a
// derived logger.
type auditTee struct {
	slog.Handler
	audit slog.Handler
}

func (t auditTee) Handle(ctx context.Context, line slog.Record) error {
	if line.Message == "audit" {
		_ = t.audit.Handle(ctx, line) // its writer cannot fail
	}
	return t.Handler.Handle(ctx, line)
}

// auditWriter sends each write as one message.
type auditWriter struct{ to *syslog.Forwarder }

func (w auditWriter) Write(line []byte) (int, error) {
	w.to.Send(syslog.Header{
		Facility: auditFacility,
		Severity: syslog.Info,
		At:       time.Now(),
		App:      "orrery",
		Kind:     "audit",
	}, bytes.TrimSpace(line))
	return len(line), nil
}
