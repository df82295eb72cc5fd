package agent_test

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/trust"
)

// A certificate that expires soon is reported until its file is replaced.
func TestCertificateExpiryWarning(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	ca, _, err := trust.WriteCA(dir, 365*24*time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	issue := func(days time.Duration) (cert, key string) {
		cert, key, err := trust.WriteCert(dir, t.TempDir(), trust.Certificate{
			Member: "n1",
			Valid:  days * 24 * time.Hour,
		})
		if err != nil {
			t.Fatal(err)
		}
		return cert, key
	}
	cert, key := issue(29)
	cfg := devConfig(t, "--tls-ca-file", ca, "--tls-cert-file", cert, "--tls-key-file", key)
	r := start(t, cfg)
	const problem = "server n1 needs a new certificate: tls-cert-file expires on "
	if text := r.must("GET", "/v1/status", nil); !strings.Contains(text, problem) {
		t.Errorf("status: %s", text)
	}
	warnings := func() int { return strings.Count(r.log.String(), "certificate expires soon or has expired") }
	r.until("a warning", func() bool { return warnings() == 1 })
	r.reload <- cfg
	r.until("a warning at the reload", func() bool { return warnings() == 2 })

	newCert, newKey := issue(31)
	if err := os.Rename(newKey, key); err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(newCert, cert); err != nil {
		t.Fatal(err)
	}
	r.reload <- cfg
	r.until("a status without it", func() bool { return !strings.Contains(r.must("GET", "/v1/status", nil), problem) })
	if warnings() != 2 {
		t.Errorf("%d warnings, want 2", warnings())
	}
}
