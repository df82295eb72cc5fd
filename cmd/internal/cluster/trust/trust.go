// Package trust authenticates members of the cluster to each other with mutual TLS 1.3. Their certificates
// come from a CA that is derived from the shared secret, or from one that the operator maintains in files.
package trust

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"math/big"
	"net/url"
	"sync"
	"sync/atomic"
	"time"
)

// Trust holds a member's certificate and the CAs that it trusts. It is safe for concurrent use. TLS
// configurations created from it pick up the changes made by Reload.
type Trust struct {
	secure  bool
	mu      sync.Mutex // serializes calls of source
	source  func() (*identity, error)
	current atomic.Pointer[identity]
}

// identity is a certificate with the trusted CAs, replaced on renewal.
type identity struct {
	roots  *x509.CertPool
	cert   *tls.Certificate // with Leaf set
	issued time.Time        // zero: read from files and only renewed by Reload
	end    Expiry           // set only if read from files
}

// newTrust fails if the source does.
func newTrust(source func() (*identity, error)) (*Trust, error) {
	t := &Trust{secure: true, source: source}
	if err := t.Reload(); err != nil {
		return nil, err
	}
	return t, nil
}

// Insecure disables TLS: anyone who can reach the port is accepted as a member.
func Insecure() *Trust { return new(Trust) }

// Secure reports whether TLS is enabled.
func (t *Trust) Secure() bool { return t.secure }

// Member returns the name in this member's certificate, or "" if insecure.
func (t *Trust) Member() string {
	if !t.Secure() {
		return ""
	}
	return MemberOf(t.identity().cert.Leaf)
}

// ExpiryNotice is how long before a certificate expires the members, remote workers and `orrery status` begin to warn.
// It leaves time to order a new certificate and to install it at many sites. The web interface and the alerting rules
// cannot import this constant, so a test compares their copies with it.
const ExpiryNotice = 30 * 24 * time.Hour

// Expiry is when other members stop accepting this one, unless its files are renewed.
type Expiry struct {
	At time.Time // zero: never, as certificates are renewed without files
	CA bool      // the CA expires then, not just the member's certificate
}

// Expiry returns when the current certificate or its CA expires.
func (t *Trust) Expiry() Expiry {
	if !t.Secure() {
		return Expiry{}
	}
	return t.current.Load().end
}

// Reload reads the files again or, without files, issues a new certificate. On error nothing changes.
func (t *Trust) Reload() error {
	if !t.Secure() {
		return nil
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	id, err := t.source()
	if err != nil {
		return err
	}
	t.current.Store(id)
	return nil
}

// Replace replaces the certificate and the CAs of t, and of TLS configurations created from it, with those
// of other. Both must be secure, or neither. It reports whether existing connections would now be
// authenticated differently; a mere renewal does not count.
func (t *Trust) Replace(other *Trust) (changed bool) {
	if !t.Secure() {
		return false
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	was, is := t.current.Load(), other.current.Load()
	t.source = other.source
	t.current.Store(is)
	return is.issued.IsZero() && (!is.cert.Leaf.Equal(was.cert.Leaf) || !is.roots.Equal(was.roots))
}

// identity returns the current identity, renewed if needed.
func (t *Trust) identity() *identity {
	id := t.current.Load()
	if !id.issued.IsZero() && time.Since(id.issued).Abs() > renewEvery {
		_ = t.Reload() // the old certificate is still valid for long, and the next handshake tries again
		id = t.current.Load()
	}
	return id
}

// Server returns the TLS configuration for accepting connections of members that speak one of the
// protocols, or nil if insecure.
func (t *Trust) Server(protocols ...string) *tls.Config {
	if !t.Secure() {
		return nil
	}
	return &tls.Config{
		MinVersion:             tls.VersionTLS13,
		NextProtos:             protocols,
		ClientAuth:             tls.RequireAnyClientCert, // verified below, against the current CAs
		SessionTicketsDisabled: true,                     // every connection must present a certificate
		GetCertificate:         func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return t.identity().cert, nil },
		VerifyConnection: func(s tls.ConnectionState) error {
			return t.verify(s, x509.ExtKeyUsageClientAuth, "")
		},
	}
}

// Client returns the TLS configuration for connecting to the named member, or to any if member is "". It is
// nil if insecure.
func (t *Trust) Client(member string, protocols ...string) *tls.Config {
	if !t.Secure() {
		return nil
	}
	return &tls.Config{
		MinVersion:         tls.VersionTLS13,
		NextProtos:         protocols,
		InsecureSkipVerify: true, // member names are not host names; verified below
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			return t.identity().cert, nil
		},
		VerifyConnection: func(s tls.ConnectionState) error {
			return t.verify(s, x509.ExtKeyUsageServerAuth, member)
		},
	}
}

// verify requires a certificate of the cluster and, unless member is "", of that member.
func (t *Trust) verify(s tls.ConnectionState, usage x509.ExtKeyUsage, member string) error {
	name := MemberOf(s.PeerCertificates[0]) // TLS requires one
	if err := t.identity().verify(s.PeerCertificates, usage); err != nil {
		return fmt.Errorf(
			"the certificate of %q is not from this cluster (different `encrypt` key or CA, or a wrong clock?): %w",
			name, err,
		)
	}
	switch {
	case name == "":
		return errors.New("the certificate names no member: expected the member's name as common name or DNS name")
	case member != "" && member != name:
		return fmt.Errorf("the certificate belongs to member %q, expected member %q", name, member)
	}
	return nil
}

// verify requires a chain from the first certificate to a trusted root.
func (id *identity) verify(chain []*x509.Certificate, usage x509.ExtKeyUsage) error {
	_, err := id.chains(chain, usage)
	return err
}

// chains returns all chains from the first certificate to a trusted root.
func (id *identity) chains(chain []*x509.Certificate, usage x509.ExtKeyUsage) ([][]*x509.Certificate, error) {
	intermediates := x509.NewCertPool()
	for _, c := range chain[1:] {
		intermediates.AddCert(c)
	}
	return chain[0].Verify(x509.VerifyOptions{
		Roots:         id.roots,
		Intermediates: intermediates,
		KeyUsages:     []x509.ExtKeyUsage{usage},
	})
}

// MemberOf returns the name of the member that a certificate belongs to: from its URI orrery://member/NAME,
// else its common name, else its first DNS name. It is "" if there is none.
func MemberOf(cert *x509.Certificate) string {
	for _, u := range cert.URIs {
		if u.Scheme == memberURI.Scheme && u.Host == memberURI.Host && len(u.Path) > 1 {
			return u.Path[1:]
		}
	}
	if cert.Subject.CommonName == "" && len(cert.DNSNames) > 0 {
		return cert.DNSNames[0]
	}
	return cert.Subject.CommonName
}

// memberURI allows member names that are not valid host names.
var memberURI = url.URL{Scheme: "orrery", Host: "member", Path: "/"}

// A certificate issued in memory is valid from a day before to a day after its creation. It is renewed
// every 12 hours, or when the clock jumps by as much, so clocks may differ by 12 hours. A shorter
// validity would not improve security, since anyone with the key can issue certificates.
const (
	issuedFor  = 24 * time.Hour
	renewEvery = 12 * time.Hour
)

// keySize is the length of the secret in bytes.
const keySize = 32

// FromKey derives the cluster's CA from the 32-byte secret shared by all members and issues this member's
// certificate in memory.
func FromKey(key []byte, member string) (*Trust, error) {
	if len(key) != keySize {
		return nil, fmt.Errorf("the `encrypt` key has %d bytes: expected %d, as created by `orrery keygen`",
			len(key), keySize)
	}
	if member == "" {
		return nil, fmt.Errorf("a member's certificate needs the member's name")
	}
	ca, err := deriveCA(key)
	if err != nil {
		return nil, fmt.Errorf("derive the cluster's CA: %w", err)
	}
	roots := x509.NewCertPool()
	roots.AddCert(ca.cert)
	return newTrust(func() (*identity, error) {
		now := time.Now().Round(0) // wall clock only, so that correcting it renews the certificate
		cert, err := ca.issue(memberCertificate(member, now.Add(-issuedFor), now.Add(issuedFor)))
		if err != nil {
			return nil, fmt.Errorf("issue the certificate of member %q: %w", member, err)
		}
		return &identity{roots: roots, cert: cert, issued: now}, nil
	})
}

// authority is a CA with its key.
type authority struct {
	cert *x509.Certificate
	key  *ecdsa.PrivateKey
}

// deriveCA derives the key and name of the CA, which depend only on the secret. The certificate's signature
// varies, but a root's signature is never verified.
func deriveCA(secret []byte) (*authority, error) {
	// The extra 16 bytes make the result uniform modulo the order of the curve, to within 2⁻¹²⁸ (FIPS
	// 186-5, A.2.1).
	const label = "orrery cluster CA, P-256, 1"
	b, err := hkdf.Key(sha256.New, secret, nil, label, 32+16)
	if err != nil {
		return nil, err
	}
	curve := elliptic.P256()
	one := big.NewInt(1)
	d := new(big.Int).SetBytes(b)
	d.Mod(d, new(big.Int).Sub(curve.Params().N, one)).Add(d, one)
	key, err := ecdsa.ParseRawPrivateKey(curve, d.FillBytes(make([]byte, 32)))
	if err != nil {
		return nil, err
	}
	// It is always valid, like the secret.
	return newCA(key, time.Unix(0, 0), time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC))
}

// newCA creates a self-signed CA.
func newCA(key *ecdsa.PrivateKey, notBefore, notAfter time.Time) (*authority, error) {
	t := &x509.Certificate{
		Subject:   pkix.Name{CommonName: "orrery cluster CA"},
		NotBefore: notBefore, NotAfter: notAfter,
		IsCA: true, BasicConstraintsValid: true, MaxPathLenZero: true,
		KeyUsage: x509.KeyUsageCertSign,
	}
	cert, err := sign(t, t, key, key)
	return &authority{cert, key}, err
}

// sign makes the certificate of a key from template t.
func sign(t, by *x509.Certificate, key, with *ecdsa.PrivateKey) (*x509.Certificate, error) {
	der, err := x509.CreateCertificate(rand.Reader, t, by, key.Public(), with)
	if err != nil {
		return nil, err
	}
	return x509.ParseCertificate(der)
}

func newKey() *ecdsa.PrivateKey {
	key, _ := ecdsa.GenerateKey(elliptic.P256(), rand.Reader) // never fails with this reader
	return key
}

// memberCertificate returns the template for a member's certificate. Members are both clients and servers.
func memberCertificate(member string, notBefore, notAfter time.Time) *x509.Certificate {
	uri := memberURI
	uri.Path += member
	return &x509.Certificate{
		Subject:   pkix.Name{CommonName: member},
		URIs:      []*url.URL{&uri},
		NotBefore: notBefore, NotAfter: notAfter,
		KeyUsage:    x509.KeyUsageDigitalSignature,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
}

// issue creates a key and issues a certificate for it from template t.
func (ca *authority) issue(t *x509.Certificate) (*tls.Certificate, error) {
	key := newKey()
	leaf, err := sign(t, ca.cert, key, ca.key)
	if err != nil {
		return nil, err
	}
	return &tls.Certificate{Certificate: [][]byte{leaf.Raw}, PrivateKey: key, Leaf: leaf}, nil
}
