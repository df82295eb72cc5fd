package trust

import (
	"crypto/ecdsa"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
)

// FromFiles reads a CA, a certificate and its key from PEM files. The certificate must be issued by the CA
// for both clients and servers, and name the member: see [MemberOf].
func FromFiles(ca, cert, key string) (*Trust, error) {
	return newTrust(func() (*identity, error) { return readIdentity(ca, cert, key) })
}

func readIdentity(ca, cert, key string) (*identity, error) {
	blocks, err := text.ReadPEM(ca)
	if err != nil {
		return nil, fmt.Errorf("read the cluster's CA: %w", err)
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(blocks) {
		return nil, fmt.Errorf("read the cluster's CA: %s contains no PEM certificate", ca)
	}
	pair, err := text.ReadKeyPair(cert, key)
	if err != nil {
		return nil, fmt.Errorf("read the member's certificate %s with key %s: %w", cert, key, err)
	}
	id := &identity{roots: roots, cert: &pair}
	if err := id.check(); err != nil {
		return nil, fmt.Errorf("the certificate in %s does not work with the CA in %s: %w", cert, ca, err)
	}
	return id, nil
}

// check verifies the certificate as other members will.
func (id *identity) check() error {
	chain := make([]*x509.Certificate, len(id.cert.Certificate))
	for i, der := range id.cert.Certificate {
		var err error
		chain[i], err = x509.ParseCertificate(der)
		if err != nil {
			return err
		}
	}
	if MemberOf(chain[0]) == "" {
		return errors.New("it names no member: expected the member's name as common name or DNS name")
	}
	for _, usage := range []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth} {
		chains, err := id.chains(chain, usage)
		if err != nil {
			return err
		}
		id.end = expiryOf(chains)
	}
	return nil
}

// expiryOf returns the expiry of the chain that is valid longest.
func expiryOf(chains [][]*x509.Certificate) (last Expiry) {
	for _, chain := range chains {
		end := Expiry{At: chain[0].NotAfter}
		for i, c := range chain {
			if c.NotAfter.Before(end.At) {
				end = Expiry{c.NotAfter, i == len(chain)-1}
			}
		}
		if end.At.After(last.At) {
			last = end
		}
	}
	return last
}

// Files of a CA.
const (
	caFile    = "ca.pem"
	caKeyFile = "ca-key.pem"
)

// WriteCA creates a CA in an existing directory without overwriting files. It returns the paths of the
// certificate and the key.
func WriteCA(dir string, valid time.Duration) (cert, key string, err error) {
	private, now := newKey(), time.Now()
	ca, err := newCA(private, now.Add(-issuedFor), now.Add(valid))
	if err != nil {
		return "", "", fmt.Errorf("create a CA: %w", err)
	}
	cert, key = filepath.Join(dir, caFile), filepath.Join(dir, caKeyFile)
	return cert, key, writePair(cert, key, ca.cert.Raw, private)
}

// Certificate describes a certificate to issue with WriteCert.
type Certificate struct {
	Member string
	Hosts  []string // DNS names and IP addresses, needed if the certificate is also used for the API
	Valid  time.Duration
}

// WriteCert issues a member's certificate with the CA that WriteCA created in caDir, and writes it and its
// key to dir without overwriting files. It returns their paths.
func WriteCert(caDir, dir string, c Certificate) (cert, key string, err error) {
	if c.Member == "" || c.Member == "ca" || strings.ContainsAny(c.Member, `/\`) {
		return "", "", fmt.Errorf(
			"member %q: expected the node-name of a member, without slashes and other than \"ca\"",
			c.Member,
		)
	}
	ca, err := readCA(caDir)
	if err != nil {
		return "", "", err
	}
	now := time.Now()
	template := memberCertificate(c.Member, now.Add(-issuedFor), now.Add(c.Valid))
	for _, host := range c.Hosts {
		if ip := net.ParseIP(host); ip != nil {
			template.IPAddresses = append(template.IPAddresses, ip)
		} else {
			template.DNSNames = append(template.DNSNames, host)
		}
	}
	issued, err := ca.issue(template)
	if err != nil {
		return "", "", fmt.Errorf("issue the certificate of member %q: %w", c.Member, err)
	}
	cert, key = filepath.Join(dir, c.Member+".pem"), filepath.Join(dir, c.Member+"-key.pem")
	return cert, key, writePair(cert, key, issued.Leaf.Raw, issued.PrivateKey.(*ecdsa.PrivateKey))
}

func readCA(dir string) (*authority, error) {
	pair, err := text.ReadKeyPair(filepath.Join(dir, caFile), filepath.Join(dir, caKeyFile))
	if err != nil {
		return nil, fmt.Errorf("read the CA in %s (create one with `orrery tls ca`): %w", dir, err)
	}
	key, ok := pair.PrivateKey.(*ecdsa.PrivateKey)
	if !ok || !pair.Leaf.IsCA {
		return nil, fmt.Errorf("read the CA in %s: expected a CA with an ECDSA key, as created by `orrery tls ca`", dir)
	}
	return &authority{pair.Leaf, key}, nil
}

// writePair writes both files or neither.
func writePair(certPath, keyPath string, cert []byte, key *ecdsa.PrivateKey) error {
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return err
	}
	if err := writeNew(keyPath, &pem.Block{Type: "PRIVATE KEY", Bytes: der}); err != nil {
		return err
	}
	if err := writeNew(certPath, &pem.Block{Type: "CERTIFICATE", Bytes: cert}); err != nil {
		return errors.Join(err, os.Remove(keyPath))
	}
	return nil
}

func writeNew(path string, block *pem.Block) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	if err := errors.Join(pem.Encode(f, block), f.Close()); err != nil {
		return errors.Join(err, os.Remove(path))
	}
	return nil
}
