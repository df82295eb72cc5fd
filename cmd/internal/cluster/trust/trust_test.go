package trust_test

import (
	"bytes"
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"math/big"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/trust"
	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/witness"
)

func keyOf(b byte) []byte { return bytes.Repeat([]byte{b}, 32) }

func fromKey(t *testing.T, key byte, member string) *trust.Trust {
	t.Helper()
	tr, err := trust.FromKey(keyOf(key), member)
	if err != nil {
		t.Fatal(err)
	}
	return tr
}

// handshake connects a client and a server and exchanges a byte. It returns the error of each side.
func handshake(t *testing.T, client, server *tls.Config) (seen tls.ConnectionState, clientErr, serverErr error) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	done := make(chan error, 1)
	go func() {
		raw, err := l.Accept()
		if err == nil {
			defer raw.Close()
			s := tls.Server(raw, server)
			if err = s.Handshake(); err == nil {
				_, err = s.Write([]byte{1})
			}
			seen = s.ConnectionState()
		}
		done <- err
	}()
	raw, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer raw.Close()
	c := tls.Client(raw, client)
	if clientErr = c.Handshake(); clientErr == nil {
		_, clientErr = c.Read(make([]byte, 1))
	}
	raw.Close()
	serverErr = <-done // before seen is read
	return seen, clientErr, serverErr
}

func TestMembersOfOneKeyTrustEachOther(t *testing.T) {
	for _, name := range []string{
		"a", "Node_7", "b.example.com", "ünïcode", "with space/slash", strings.Repeat("x", 128),
	} {
		a, b := fromKey(t, 1, name), fromKey(t, 1, "b")
		seen, err1, err2 := handshake(t, a.Client("b", "h2"), b.Server("http/1.1", "h2"))
		if err1 != nil || err2 != nil {
			t.Fatalf("%s: client %v, server %v", name, err1, err2)
		}
		cert := seen.PeerCertificates[0]
		got := trust.MemberOf(cert)
		if got != name || a.Member() != name || cert.Subject.CommonName != name || cert.URIs[0].Path != "/"+name {
			t.Errorf("the server met %q, who calls itself %q, want %q", got, a.Member(), name)
		}
		if seen.NegotiatedProtocol != "h2" || seen.Version != tls.VersionTLS13 {
			t.Errorf("they speak %q by version %x", seen.NegotiatedProtocol, seen.Version)
		}
	}
	_, err1, err2 := handshake(t, fromKey(t, 1, "a").Client(""), fromKey(t, 1, "b").Server())
	if err1 != nil || err2 != nil {
		t.Errorf("a client of any member: %v, %v", err1, err2)
	}
}

// Sessions are not resumed without a certificate, which may have been withdrawn.
func TestNoSessionResumption(t *testing.T) {
	client, server := fromKey(t, 1, "a").Client("b"), fromKey(t, 1, "b").Server()
	client.ServerName = "b"
	client.ClientSessionCache = tls.NewLRUClientSessionCache(1)
	for range 2 {
		if seen, err1, err2 := handshake(t, client, server); err1 != nil || err2 != nil || seen.DidResume {
			t.Errorf("client %v, server %v, resumed: %t", err1, err2, seen.DidResume)
		}
	}
}

func TestRefusedPeers(t *testing.T) {
	a := fromKey(t, 1, "a")
	b := fromKey(t, 1, "b")
	stranger := fromKey(t, 2, "a")
	bare := b.Client("b")
	bare.GetClientCertificate = nil
	old := a.Client("b")
	old.MinVersion = tls.VersionTLS12
	old.MaxVersion = tls.VersionTLS12

	for name, c := range map[string]struct {
		client, server *tls.Config
		refuser        string
		want           string
	}{
		"another key, by the server": {stranger.Client(""), lenient(b.Server()), "client", "not from this cluster"},
		"another key, by the client": {lenient(stranger.Client("b")), b.Server(), "server", "not from this cluster"},
		"no certificate":             {bare, b.Server(), "server", "certificate"},
		"another member than wanted": {
			a.Client("c"), b.Server(), "client", `belongs to member "b", expected member "c"`,
		},
		"an older TLS": {old, b.Server(), "server", "version"},
	} {
		t.Run(name, func(t *testing.T) {
			_, clientErr, serverErr := handshake(t, c.client, c.server)
			err := map[string]error{"client": clientErr, "server": serverErr}[c.refuser]
			if err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("the %s says %v, want it to say %q", c.refuser, err, c.want)
			}
		})
	}
}

// lenient verifies nothing itself, to see what the other side does.
func lenient(c *tls.Config) *tls.Config {
	c = c.Clone()
	c.VerifyConnection = nil
	return c
}

func TestACertificateIsRenewedInTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := fromKey(t, 1, "a"), fromKey(t, 1, "b")
		client, server := a.Client("b"), b.Server()
		first, _, _ := handshake(t, client, server)
		for day := range 30 {
			time.Sleep(25 * time.Hour)
			seen, err1, err2 := handshake(t, client, server)
			if err1 != nil || err2 != nil {
				t.Fatalf("day %d: client %v, server %v", day, err1, err2)
			}
			if seen.PeerCertificates[0].Equal(first.PeerCertificates[0]) {
				t.Fatalf("day %d: still the first certificate", day)
			}
		}
		next, _, _ := handshake(t, client, server)
		again, _, _ := handshake(t, client, server)
		if !next.PeerCertificates[0].Equal(again.PeerCertificates[0]) {
			t.Error("a new certificate for each connection, want one for hours")
		}
	})
}

// A member whose clock is behind by hours meets one whose clock is right.
func TestClocksMayDiffer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		early := fromKey(t, 1, "early")
		shown, err := early.Client("").GetClientCertificate(nil)
		if err != nil {
			t.Fatal(err)
		}
		for _, off := range []time.Duration{-11 * time.Hour, 11 * time.Hour} {
			now := time.Now().Add(off)
			if shown.Leaf.NotBefore.After(now) || shown.Leaf.NotAfter.Before(now) {
				t.Errorf("not valid for a clock that is off by %v", off)
			}
		}
	})
}

func TestInsecureHasNoTLS(t *testing.T) {
	i := trust.Insecure()
	if i.Secure() || i.Server() != nil || i.Client("b") != nil || i.Member() != "" || i.Reload() != nil {
		t.Errorf("insecure: %v %v %v %q", i.Secure(), i.Server(), i.Client("b"), i.Member())
	}
}

func TestAKeyOfAnotherLengthIsRefused(t *testing.T) {
	for _, key := range [][]byte{nil, make([]byte, 16), make([]byte, 33)} {
		if _, err := trust.FromKey(key, "a"); err == nil || !strings.Contains(err.Error(), "expected 32") {
			t.Errorf("%d bytes: %v", len(key), err)
		}
	}
	if _, err := trust.FromKey(keyOf(1), ""); err == nil {
		t.Error("a member without a name was given a certificate")
	}
}

// authority writes a CA and certificates of members into a folder.
func authority(t *testing.T, members ...string) string {
	t.Helper()
	dir := t.TempDir()
	if _, _, err := trust.WriteCA(dir, time.Hour); err != nil {
		t.Fatal(err)
	}
	for _, m := range members {
		_, _, err := trust.WriteCert(dir, dir, trust.Certificate{
			Member: m,
			Hosts:  []string{"localhost", "127.0.0.1"},
			Valid:  time.Hour,
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func fromFiles(dir, member string) (*trust.Trust, error) {
	in := func(name string) string { return filepath.Join(dir, name) }
	return trust.FromFiles(in("ca.pem"), in(member+".pem"), in(member+"-key.pem"))
}

func TestFiles(t *testing.T) {
	dir := authority(t, "a", "b")
	a, err := fromFiles(dir, "a")
	if err != nil {
		t.Fatal(err)
	}
	b, err := fromFiles(dir, "b")
	if err != nil {
		t.Fatal(err)
	}
	seen, err1, err2 := handshake(t, a.Client("b"), b.Server())
	if err1 != nil || err2 != nil {
		t.Fatalf("client %v, server %v", err1, err2)
	}
	cert := seen.PeerCertificates[0]
	if a.Member() != "a" || trust.MemberOf(cert) != "a" {
		t.Errorf("a is %q, and %q to others", a.Member(), trust.MemberOf(cert))
	}
	if err := cert.VerifyHostname("localhost"); err != nil {
		t.Error(err)
	}
	if err := cert.VerifyHostname("127.0.0.1"); err != nil {
		t.Error(err)
	}
	ca, err := tls.LoadX509KeyPair(filepath.Join(dir, "ca.pem"), filepath.Join(dir, "ca-key.pem"))
	if err != nil || !ca.Leaf.MaxPathLenZero {
		t.Errorf("the CA may make others: %v", err)
	}
	for _, c := range []*x509.Certificate{cert, ca.Leaf} {
		if age := time.Since(c.NotBefore).Round(time.Hour); age != 24*time.Hour {
			t.Errorf("%s is valid since %v, want a day, for clocks that are behind", c.Subject, age)
		}
	}
	if _, err1, err2 := handshake(t, fromKey(t, 1, "a").Client("b"), b.Server()); err1 == nil && err2 == nil {
		t.Error("a certificate of a key was taken by a CA of files")
	}
}

func TestFilesArePrivateAndNeverOverwritten(t *testing.T) {
	dir := authority(t, "a")
	witness.ClosesFiles(t, dir)
	before := map[string]string{}
	for _, name := range []string{"ca.pem", "ca-key.pem", "a.pem", "a-key.pem"} {
		info, err := os.Stat(filepath.Join(dir, name))
		if err != nil || info.Mode().Perm() != 0o600 {
			t.Errorf("%s has mode %v, %v", name, info.Mode(), err)
		}
		text, _ := os.ReadFile(filepath.Join(dir, name))
		before[name] = string(text)
	}
	if _, _, err := trust.WriteCA(dir, time.Hour); !os.IsExist(err) {
		t.Errorf("a second CA: %v", err)
	}
	if _, _, err := trust.WriteCert(dir, dir, trust.Certificate{Member: "a", Valid: time.Hour}); !os.IsExist(err) {
		t.Errorf("a second certificate: %v", err)
	}
	for name, want := range before {
		if text, _ := os.ReadFile(filepath.Join(dir, name)); string(text) != want {
			t.Errorf("%s has changed", name)
		}
	}
	for _, member := range []string{"", "ca", "../a", `a\b`} {
		_, _, err := trust.WriteCert(dir, t.TempDir(), trust.Certificate{Member: member, Valid: time.Hour})
		if err == nil {
			t.Errorf("member %q got files", member)
		}
	}
	_, _, err := trust.WriteCert(t.TempDir(), dir, trust.Certificate{Member: "b", Valid: time.Hour})
	if err == nil || !strings.Contains(err.Error(), "create one with `orrery tls ca`") {
		t.Errorf("without a CA: %v", err)
	}
	if _, _, err := trust.WriteCert(dir, dir, trust.Certificate{
		Member: "b",
		Hosts:  []string{"ü"},
		Valid:  time.Hour,
	}); err == nil ||
		!strings.Contains(err.Error(), `member "b"`) {
		t.Errorf("for a host that cannot be in a certificate: %v", err)
	}
}

// Trust ends when the certificate or its CA expires, whichever is first.
func TestExpiry(t *testing.T) {
	for _, tt := range []struct {
		ca, cert time.Duration
		want     trust.Expiry
	}{
		{48 * time.Hour, time.Hour, trust.Expiry{At: time.Now().Add(time.Hour)}},
		{time.Hour, 48 * time.Hour, trust.Expiry{At: time.Now().Add(time.Hour), CA: true}},
	} {
		dir := t.TempDir()
		ca, _, err := trust.WriteCA(dir, tt.ca)
		if err != nil {
			t.Fatal(err)
		}
		cert, key, err := trust.WriteCert(dir, dir, trust.Certificate{Member: "a", Valid: tt.cert})
		if err != nil {
			t.Fatal(err)
		}
		tr, err := trust.FromFiles(ca, cert, key)
		if err != nil {
			t.Fatal(err)
		}
		if end := tr.Expiry(); end.CA != tt.want.CA || end.At.Sub(tt.want.At).Abs() > time.Minute {
			t.Errorf("a CA for %v, a certificate for %v: %+v, want %+v", tt.ca, tt.cert, end, tt.want)
		}
	}
}

func TestReloadTakesAllOrNothing(t *testing.T) {
	dir, other := authority(t, "a", "b"), authority(t, "a")
	a, err := fromFiles(dir, "a")
	if err != nil {
		t.Fatal(err)
	}
	b, _ := fromFiles(dir, "b")
	client, server := a.Client("b"), b.Server() // made once, they follow
	works := func() bool {
		_, err1, err2 := handshake(t, client, server)
		return err1 == nil && err2 == nil
	}
	replace := func(from, name string) {
		text, err := os.ReadFile(filepath.Join(from, name))
		if err == nil {
			err = os.WriteFile(filepath.Join(dir, name), text, 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if !works() {
		t.Fatal("a and b do not handshake")
	}

	replace(other, "a.pem") // its key and its CA are still the old ones
	if err := a.Reload(); err == nil || !strings.Contains(err.Error(), "a.pem") {
		t.Errorf("certificate without its key: %v", err)
	}
	replace(other, "a-key.pem")
	if err := a.Reload(); err == nil || !strings.Contains(err.Error(), "ca.pem") {
		t.Errorf("certificate of another CA: %v", err)
	}
	if !works() {
		t.Error("a bad file was taken")
	}

	replace(other, "ca.pem") // now all is of the other CA
	if !works() {
		t.Error("files were read without a Reload")
	}
	if err := a.Reload(); err != nil {
		t.Fatal(err)
	}
	if works() {
		t.Error("the new CA was not taken")
	}
}

// A replaced source stays in effect across reloads.
func TestReplaceSurvivesReload(t *testing.T) {
	a, b := fromKey(t, 1, "a"), fromKey(t, 2, "b")
	client := a.Client("b")
	a.Replace(fromKey(t, 2, "a"))
	for _, when := range []string{"at once", "after it was read again"} {
		if _, err1, err2 := handshake(t, client, b.Server()); err1 != nil || err2 != nil {
			t.Errorf("%s: client %v, server %v", when, err1, err2)
		}
		if err := a.Reload(); err != nil {
			t.Fatal(err)
		}
	}
}

// Files may have a byte order mark and CRLF line endings.
func TestWindowsFiles(t *testing.T) {
	dir := authority(t, "a", "b")
	for _, name := range []string{"ca.pem", "a.pem", "a-key.pem"} {
		text, err := os.ReadFile(filepath.Join(dir, name))
		if err == nil {
			err = os.WriteFile(
				filepath.Join(dir, name), []byte("\ufeff"+strings.ReplaceAll(string(text), "\n", "\r\n")), 0o600,
			)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	a, err := fromFiles(dir, "a")
	if err != nil || a.Member() != "a" {
		t.Errorf("%v", err)
	}
}

func TestBadFiles(t *testing.T) {
	dir := authority(t, "a")
	in := func(name string) string { return filepath.Join(dir, name) }
	if err := os.WriteFile(in("junk.pem"), []byte("junk"), 0o600); err != nil {
		t.Fatal(err)
	}
	for name, files := range map[string][4]string{
		"no CA":          {in("none.pem"), in("a.pem"), in("a-key.pem"), "none.pem: no such file"},
		"CA not PEM":     {in("junk.pem"), in("a.pem"), in("a-key.pem"), "junk.pem contains no PEM certificate"},
		"no certificate": {in("ca.pem"), in("none.pem"), in("a-key.pem"), "none.pem"},
		"key of another": {in("ca.pem"), in("a.pem"), in("ca-key.pem"), "ca-key.pem"},
	} {
		_, err := trust.FromFiles(files[0], files[1], files[2])
		if err == nil || !strings.Contains(err.Error(), files[3]) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestNamesOfForeignCertificates(t *testing.T) {
	named := func(uri, common string, dns ...string) *x509.Certificate {
		u, err := url.Parse(uri)
		if err != nil {
			t.Fatal(err)
		}
		return &x509.Certificate{URIs: []*url.URL{u}, Subject: pkix.Name{CommonName: common}, DNSNames: dns}
	}
	for want, cert := range map[string]*x509.Certificate{
		"":      {},
		"d":     {DNSNames: []string{"d", "e"}},
		"m/1":   named("orrery://member/m%2F1", "c", "d"),
		"short": named("orrery://member/", "short", "d"),
		"host":  named("orrery://node/m", "host", "d"),
		"web":   named("https://member/m", "web", "d"),
		"path":  named("orrery://member", "path"),
	} {
		if got := trust.MemberOf(cert); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// Existing connections need to be authenticated again only if a file has changed.
func TestReplaceReportsChanges(t *testing.T) {
	dir := authority(t, "a")
	moved := t.TempDir()
	other := authority(t, "a")
	if _, _, err := trust.WriteCert(dir, moved, trust.Certificate{Member: "a", Valid: time.Hour}); err != nil {
		t.Fatal(err)
	}
	both := filepath.Join(moved, "both.pem")
	var authorities []byte
	for _, of := range []string{dir, other} {
		text, err := os.ReadFile(filepath.Join(of, "ca.pem"))
		if err != nil {
			t.Fatal(err)
		}
		authorities = append(authorities, text...)
	}
	if err := os.WriteFile(both, authorities, 0o600); err != nil {
		t.Fatal(err)
	}
	from := func(ca, certs string) *trust.Trust {
		tr, err := trust.FromFiles(ca, filepath.Join(certs, "a.pem"), filepath.Join(certs, "a-key.pem"))
		if err != nil {
			t.Fatal(err)
		}
		return tr
	}
	ca := filepath.Join(dir, "ca.pem")
	for name, c := range map[string]struct {
		was, is *trust.Trust
		changed bool
	}{
		"the same files":      {from(ca, dir), from(ca, dir), false},
		"another certificate": {from(ca, dir), from(ca, moved), true},
		"one more authority":  {from(ca, dir), from(both, dir), true},
		"a renewal":           {fromKey(t, 1, "a"), fromKey(t, 1, "a"), false},
		"no certificates":     {trust.Insecure(), trust.Insecure(), false},
	} {
		if got := c.was.Replace(c.is); got != c.changed {
			t.Errorf("%s: reconnect: %t", name, got)
		}
	}
}

// Only a CA issues certificates, and a failure leaves no half of a pair.
func TestOnlyAnAuthorityIssues(t *testing.T) {
	dir, fake := authority(t, "a"), t.TempDir()
	for from, to := range map[string]string{"a.pem": "ca.pem", "a-key.pem": "ca-key.pem"} {
		text, err := os.ReadFile(filepath.Join(dir, from))
		if err == nil {
			err = os.WriteFile(filepath.Join(fake, to), text, 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	c := trust.Certificate{Member: "b", Valid: time.Hour}
	if _, _, err := trust.WriteCert(fake, fake, c); err == nil || !strings.Contains(err.Error(), "expected a CA") {
		t.Errorf("a member issues a certificate: %v", err)
	}
	if err := os.Mkdir(filepath.Join(fake, "b.pem"), 0o700); err != nil {
		t.Fatal(err)
	}
	if _, _, err := trust.WriteCert(dir, fake, c); err == nil {
		t.Error("a folder was replaced")
	}
	if _, err := os.Stat(filepath.Join(fake, "b-key.pem")); !os.IsNotExist(err) {
		t.Errorf("a key without its certificate is left: %v", err)
	}
}

// foreign is a certificate that another program has made.
type foreign struct {
	cert *x509.Certificate
	key  crypto.Signer
}

// sign makes a certificate for a key.
func (f foreign) sign(t *testing.T, key crypto.Signer, c x509.Certificate) foreign {
	t.Helper()
	c.SerialNumber = big.NewInt(1)
	c.NotBefore = time.Now().Add(-time.Hour)
	c.NotAfter = time.Now().Add(time.Hour)
	c.BasicConstraintsValid = true
	if f.cert == nil { // by itself
		f = foreign{&c, key}
	}
	der, err := x509.CreateCertificate(rand.Reader, &c, f.cert, key.Public(), f.key)
	if err != nil {
		t.Fatal(err)
	}
	cert, err := x509.ParseCertificate(der)
	if err != nil {
		t.Fatal(err)
	}
	return foreign{cert, key}
}

// save writes the key, and the certificate with others behind it.
func (f foreign) save(t *testing.T, cert, key string, others ...[]byte) {
	t.Helper()
	der, err := x509.MarshalPKCS8PrivateKey(f.key)
	text := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: f.cert.Raw})
	for _, other := range others {
		text = append(text, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: other})...)
	}
	if err := errors.Join(err,
		os.WriteFile(cert, text, 0o600),
		os.WriteFile(key, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}), 0o600),
	); err != nil {
		t.Fatal(err)
	}
}

// Certificates from other tools work, typically a company's CA with an intermediate.
func TestCertificatesOfOtherPrograms(t *testing.T) {
	key := func() crypto.Signer {
		k, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
		if err != nil {
			t.Fatal(err)
		}
		return k
	}
	dir := t.TempDir()
	in := func(name string) string { return filepath.Join(dir, name) }
	ca := x509.Certificate{Subject: pkix.Name{CommonName: "a company"}, IsCA: true, KeyUsage: x509.KeyUsageCertSign}
	root := foreign{}.sign(t, key(), ca)
	root.save(t, in("ca.pem"), in("ca-key.pem"))
	ca.Subject.CommonName = "its department"
	intermediates := root.sign(t, key(), ca)
	both := []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}
	for name, c := range map[string]struct {
		cert   x509.Certificate
		others [][]byte
		want   string // "": it is taken
	}{
		"with all between": {
			x509.Certificate{DNSNames: []string{"a"}, ExtKeyUsage: both}, [][]byte{intermediates.cert.Raw}, "",
		},
		"without": {x509.Certificate{DNSNames: []string{"a"}, ExtKeyUsage: both}, nil, "unknown authority"},
		"with a damaged one": {
			x509.Certificate{DNSNames: []string{"a"}, ExtKeyUsage: both},
			[][]byte{[]byte("damaged")},
			"does not work with the CA",
		},
		"of nobody": {
			x509.Certificate{ExtKeyUsage: both}, [][]byte{intermediates.cert.Raw}, "it names no member",
		},
		"for servers alone": {
			x509.Certificate{DNSNames: []string{"a"}, ExtKeyUsage: both[:1]},
			[][]byte{intermediates.cert.Raw},
			"incompatible key usage",
		},
	} {
		intermediates.sign(t, key(), c.cert).save(t, in("a.pem"), in("a-key.pem"), c.others...)
		a, err := fromFiles(dir, "a")
		if c.want != "" {
			if err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("%s: %v, want %s", name, err, c.want)
			}
		} else if _, err1, err2 := handshake(t, a.Client("a"), a.Server()); err != nil || err1 != nil || err2 != nil {
			t.Errorf("%s: %v; client %v, server %v", name, err, err1, err2)
		}
	}

	_, private, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	foreign{}.sign(t, private, ca).save(t, in("ca.pem"), in("ca-key.pem"))
	if _, _, err := trust.WriteCert(dir, dir, trust.Certificate{Member: "b", Valid: time.Hour}); err == nil ||
		!strings.Contains(err.Error(), "expected a CA with an ECDSA key") {
		t.Errorf("a CA with another kind of key: %v", err)
	}
}
