package agent

import (
	"context"
	"fmt"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/agent/observe"
	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/trust"
)

// certificate is a certificate from a file, which the operator must renew.
type certificate struct {
	key    string // the configuration key that names the file
	file   string
	expiry time.Time
}

// String returns a warning about the expiry. It omits the path, as health checks need no token.
func (c certificate) String() string {
	verb := "expires"
	if time.Now().After(c.expiry) {
		verb = "expired"
	}
	return fmt.Sprintf("%s %s on %s: renew it, and reload the agent",
		c.key, verb, c.expiry.UTC().Format("2006-01-02 15:04 MST"))
}

// certificates returns the certificates in use that come from files.
func (m *clusterMember) certificates() (all []certificate) {
	cfg := m.current.Load()
	if end := m.trust.Expiry(); end.CA {
		all = append(all, certificate{"tls-ca-file", cfg.TLSCAFile, end.At})
	} else if !end.At.IsZero() {
		all = append(all, certificate{"tls-cert-file", cfg.TLSCertFile, end.At})
	}
	if cert := m.web.cert.Load(); cert != nil && cert.Leaf != nil {
		all = append(all, certificate{"tls-http-cert-file", cfg.TLSHTTPCertFile, cert.Leaf.NotAfter})
	}
	return all
}

// expiringCertificates returns the certificates that are due for renewal.
func (m *clusterMember) expiringCertificates() (soon []certificate) {
	for _, c := range m.certificates() {
		if time.Until(c.expiry) < trust.ExpiryNotice {
			soon = append(soon, c)
		}
	}
	return soon
}

func (m *clusterMember) warnExpiring() {
	for _, c := range m.expiringCertificates() {
		m.log.Warn("certificate expires soon or has expired: replace the file and reload the agent",
			"key", c.key, "file", c.file, "ends", c.expiry.UTC())
	}
}

// watchCertificates warns now and then daily, until ctx ends.
func (m *clusterMember) watchCertificates(ctx context.Context) {
	if len(m.certificates()) == 0 { // a reload cannot turn TLS on
		return
	}
	tick := time.NewTicker(24 * time.Hour)
	defer tick.Stop()
	for {
		m.warnExpiring()
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
	}
}

func (m *clusterMember) measureCertificates(set observe.Set) {
	for _, c := range m.certificates() {
		set(
			"orrery_certificate_end_timestamp_seconds",
			"Expiry time of a certificate from a file.",
			false,
			float64(c.expiry.Unix()),
			"key",
			c.key,
		)
	}
}
