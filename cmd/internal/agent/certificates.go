package agent

import (
	"context"
	"fmt"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/observe"
)

// warnedBefore is how long before its end a certificate is reported: enough for people who have to order a new one.
const warnedBefore = 30 * 24 * time.Hour

// certificate is one that the operator renews.
type certificate struct {
	key  string // that names its file
	file string
	end  time.Time
}

// String says what is wrong with one that ends soon, without the path: anyone may ask whether a member is alive.
func (c certificate) String() string {
	verb := "ends"
	if time.Now().After(c.end) {
		verb = "ended"
	}
	return fmt.Sprintf("the one in %s %s on %s: renew it, and reload the agent", c.key, verb, c.end.UTC().Format("2006-01-02 15:04 MST"))
}

// certificates returns those in use that come from files.
func (m *member) certificates() (all []certificate) {
	is := m.inForce.Load()
	if end := m.trust.Expiry(); end.CA {
		all = append(all, certificate{"tls-ca-file", is.TLSCAFile, end.At})
	} else if !end.At.IsZero() {
		all = append(all, certificate{"tls-cert-file", is.TLSCertFile, end.At})
	}
	if cert := m.web.cert.Load(); cert != nil && cert.Leaf != nil {
		all = append(all, certificate{"tls-http-cert-file", is.TLSHTTPCertFile, cert.Leaf.NotAfter})
	}
	return all
}

// endSoon returns the certificates that are to be renewed now.
func (m *member) endSoon() (soon []certificate) {
	for _, c := range m.certificates() {
		if time.Until(c.end) < warnedBefore {
			soon = append(soon, c)
		}
	}
	return soon
}

func (m *member) warnOfCertificates() {
	for _, c := range m.endSoon() {
		m.log.Warn("a certificate needs to be renewed: replace the file, and reload the agent", "key", c.key, "file", c.file, "ends", c.end.UTC())
	}
}

// watchCertificates warns at once and every day, until ctx ends.
func (m *member) watchCertificates(ctx context.Context) {
	if len(m.certificates()) == 0 { // a reload brings none
		return
	}
	tick := time.NewTicker(24 * time.Hour)
	defer tick.Stop()
	for {
		m.warnOfCertificates()
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
	}
}

func (m *member) measureCertificates(set observe.Set) {
	for _, c := range m.certificates() {
		set("orrery_certificate_end_timestamp_seconds", "When a certificate from a file ends.", false, float64(c.end.Unix()), "key", c.key)
	}
}
