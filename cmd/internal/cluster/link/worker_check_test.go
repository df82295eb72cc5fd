package link

import (
	"cmp"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"io"
	"log"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/trust"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
)

const day = 24 * time.Hour

// office is a connected worker that trusts the self-signed certificate of its balancer.
type office struct {
	*world
	worker *agent
	line   path
	caFile string
	served atomic.Pointer[tls.Certificate]
	full   atomic.Bool // the balancer takes no more requests
}

func inOffice(t *testing.T, left time.Duration, test func(*office)) {
	inWorld(t, func(w *world) {
		o := &office{world: w, worker: &agent{}, caFile: filepath.Join(t.TempDir(), "ca.pem")}
		o.line.Memory = w.net
		o.served.Store(o.issue(left))
		o.trust(asPEM(o.served.Load()))
		l, err := w.net.Listen(w.Context(), "127.0.0.1:443")
		o.must(err)
		balancer := &http.Server{Handler: o, ErrorLog: log.New(io.Discard, "", 0)}
		go balancer.Serve(tls.NewListener(l, &tls.Config{
			GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return o.served.Load(), nil },
		}))
		w.Cleanup(func() { balancer.Close() })
		roots, err := text.ReadRoots(o.caFile)
		o.must(err)
		o.worker.Worker = NewWorker(WorkerConfig{
			URL: &url.URL{Scheme: "https", Host: "127.0.0.1"}, Network: &o.line,
			Roots: roots, ReadRoots: func() (*x509.CertPool, error) { return text.ReadWholeRoots(o.caFile) },
			Name: "w1", Incarnation: 1, Key: testKey, Admission: Admission{"c1", 7},
			Log: slog.New(slog.NewTextHandler(&o.worker.log, nil)), Post: func(string, any) {},
		})
		go o.worker.Run(w.Context())
		w.within(time.Minute, "two links", o.worker.linked)
		test(o)
	})
}

func (o *office) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch {
	case o.full.Load():
		w.WriteHeader(http.StatusInternalServerError)
	case ServerOf(r) == "s2":
		o.s2.ServeHTTP(w, r)
	default:
		o.s1.ServeHTTP(w, r)
	}
}

func (o *office) must(err error) {
	o.Helper()
	if err != nil {
		o.Fatal(err)
	}
}

func (o *office) issue(left time.Duration) *tls.Certificate {
	public, private, err := ed25519.GenerateKey(nil)
	o.must(err)
	about := &x509.Certificate{
		NotBefore:   time.Now().Add(-365 * day),
		NotAfter:    time.Now().Add(left).Truncate(time.Second),
		IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
	}
	der, err := x509.CreateCertificate(rand.Reader, about, about, public, private)
	o.must(err)
	return &tls.Certificate{Certificate: [][]byte{der}, PrivateKey: private, Leaf: about}
}

func asPEM(c *tls.Certificate) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.Certificate[0]}))
}

func (o *office) trust(content string) { o.must(os.WriteFile(o.caFile, []byte(content), 0o600)) }

// reconnects breaks the links, and waits for new ones.
func (o *office) reconnects() {
	o.Helper()
	before := o.worker.counts.opened.Load()
	o.line.flushes.Add(1)
	o.within(time.Minute, "new links", func() bool {
		return o.worker.counts.opened.Load() >= before+2 && o.worker.linked()
	})
}

// warns fails unless, after a time, the warning has a text that was logged once. "" stands for no warning.
func (o *office) warns(after time.Duration, want string, wantRisk bool) {
	o.Helper()
	time.Sleep(after + time.Second)
	got, atRisk := o.worker.Warning()
	if !strings.Contains(got, want) || (got == "") != (want == "") || atRisk != wantRisk {
		o.Fatalf("warning %q, at risk: %v; want %q, %v", got, atRisk, want, wantRisk)
	}
	if log := o.worker.log.String(); want != "" && strings.Count(log, want) != 1 {
		o.Fatalf("want one line with %q:\n%s", want, log)
	}
}

func TestARenewalNeedsNoRestart(t *testing.T) {
	inOffice(t, 100*day, func(o *office) {
		o.served.Store(o.issue(365 * day))
		o.trust(asPEM(o.served.Load()))
		o.reconnects()
	})
}

func TestABrokenCAFileKeepsTheLastGoodOne(t *testing.T) {
	inOffice(t, 100*day, func(o *office) {
		good := asPEM(o.issue(day)) + asPEM(o.served.Load())
		for want, content := range map[string]string{"no certificate found": "", "cut off": good[:len(good)-50]} {
			o.trust(content)
			o.reconnects()
			o.warns(0, want, true)
			o.trust(good)
			o.warns(recheckEvery, "", false)
		}
	})
}

func TestAnExpiryIsReportedUntilTheRenewal(t *testing.T) {
	inOffice(t, trust.ExpiryNotice+5*time.Minute, func(o *office) {
		serverKnows := func() bool {
			o.s2.mu.Lock()
			defer o.s2.mu.Unlock()
			return o.s2.admitted["w1"].profile.TrustEnds.Equal(o.served.Load().Leaf.NotAfter)
		}
		o.within(time.Second, "the expiry at the server", serverKnows)
		o.warns(0, "", false)
		next := o.issue(365 * day)
		o.trust(asPEM(o.served.Load()) + asPEM(next))
		o.warns(10*time.Minute, "the certificate of 127.0.0.1 expires on", false)
		o.served.Store(next)
		o.warns(recheckEvery, "", false)
		o.within(time.Second, "the new expiry at the server", serverKnows)
		if n := o.worker.counts.opened.Load(); n != 2 {
			o.Errorf("%d links were opened, want only the first two", n)
		}
	})
}

func TestAConnectedWorkerNoticesThatItsNextDialWouldFail(t *testing.T) {
	inOffice(t, 100*day, func(o *office) {
		o.served.Store(o.issue(365 * day))
		o.warns(checkEvery+recheckEvery, "unknown authority", true)
		o.trust(asPEM(o.served.Load()))
		o.warns(recheckEvery, "", false)

		o.full.Store(true)
		o.worker.CheckNow()
		o.warns(0, "", false)
		o.warns(quietChecks*recheckEvery, "it answers 500", true)
	})
	inOffice(t, 100*day, func(o *office) {
		o.trust(asPEM(o.issue(365 * day)))
		o.warns(recheckEvery, "unknown authority", true)
	})
	inOffice(t, time.Minute, func(o *office) { o.warns(10*time.Minute, "certificate has expired", true) })
}

func TestTheExpiryDoesNotOverfillAProfile(t *testing.T) {
	var full Profile
	full.Version = strings.Repeat("x", maxProfile-len(marshal(full)))
	w := NewWorker(WorkerConfig{Profile: full})
	w.setExpiry(expiry{at: time.Now()})
	if err := w.Profile().Check(); err != nil {
		t.Error(err)
	}
}

func TestWhichExpiryCounts(t *testing.T) {
	now := time.Now()
	cert := func(life, left time.Duration) *x509.Certificate {
		return &x509.Certificate{NotBefore: now.Add((left - life) * day), NotAfter: now.Add(left * day)}
	}
	type chains = [][]*x509.Certificate
	leaf := cert(365, 200)
	root, oldRoot := cert(3650, 3000), cert(3650, 20)
	for name, c := range map[string]struct {
		chains chains
		days   time.Duration // 0: none
	}{
		"the leaf":                     {chains{{leaf, root}}, 200},
		"a CA that ends first":         {chains{{leaf, oldRoot}}, 20},
		"the better of two chains":     {chains{{leaf, oldRoot}, {leaf, root}}, 200},
		"short-lived, due for renewal": {chains{{cert(90, 29), root}}, 0},
		"short-lived and late":         {chains{{cert(90, 14), root}}, 14},
		"a short-lived intermediate":   {chains{{cert(1, 1), cert(7, 2), root}}, 0},
		"short-lived, with an old CA":  {chains{{cert(1, 1), oldRoot}}, 20},
	} {
		if got := cmp.Or(firstExpiry(c.chains, now).at, now).Sub(now) / day; got != c.days {
			t.Errorf("%s: in %d days, want %d", name, got, c.days)
		}
	}
}
