package text

import (
	"crypto/x509"
	"fmt"
)

// ReadRoots reads CA certificates with [ReadPEM]. For the path "" it returns nil, which package tls takes for the
// system's.
func ReadRoots(path string) (*x509.CertPool, error) {
	if path == "" {
		return nil, nil
	}
	certs, err := ReadPEM(path)
	if err != nil {
		return nil, err
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(certs) {
		return nil, fmt.Errorf("%s: no certificate found: expected PEM", path)
	}
	return roots, nil
}
