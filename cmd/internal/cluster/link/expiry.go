package link

import (
	"crypto/x509"
	"fmt"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/trust"
)

const (
	// A certificate that lives for at most shortLife is taken to be renewed by a program. Those usually renew when a
	// third of its life is left, so it is late only when 1/lateShare is.
	shortLife = 100 * 24 * time.Hour
	lateShare = 6
)

// expiry is the end of a certificate that a worker needs. The zero value: there is none to report.
type expiry struct {
	at   time.Time
	what string // the certificate, for the subject of a sentence
}

// firstExpiry returns the first expiry in the verified chain that lasts longest. While that is of a short-lived
// certificate that is not late, it returns only one that is due for a warning.
func firstExpiry(chains [][]*x509.Certificate, now time.Time) expiry {
	byEnd := func(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) }
	best := slices.MaxFunc(chains, func(a, b []*x509.Certificate) int {
		return byEnd(slices.MinFunc(a, byEnd), slices.MinFunc(b, byEnd))
	})
	for i, cert := range slices.SortedStableFunc(slices.Values(best), byEnd) {
		life, left := cert.NotAfter.Sub(cert.NotBefore), cert.NotAfter.Sub(now)
		switch {
		case life <= shortLife && left > life/lateShare, i > 0 && left > trust.ExpiryNotice:
			continue
		case cert == best[0]:
			return expiry{cert.NotAfter, "the certificate"}
		default:
			return expiry{cert.NotAfter, fmt.Sprintf("the CA %.100q", cert.Subject)}
		}
	}
	return expiry{}
}

// warning returns a line about the expiry at a host, or "" while it is far.
func (e expiry) warning(host string) string {
	left, verb := time.Until(e.at), "expires"
	if e.at.IsZero() || left > trust.ExpiryNotice {
		return ""
	}
	if left < 0 {
		verb = "expired"
	}
	return fmt.Sprintf("%s of %s %s on %s: renew it; if it is in connect-ca-file, add the new one there first",
		e.what, host, verb, e.at.UTC().Format("2006-01-02 15:04 MST"))
}
