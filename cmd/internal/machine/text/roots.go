package text

import (
	"bytes"
	"crypto/x509"
	"encoding/pem"
	"fmt"
)

// ReadRoots reads CA certificates with [ReadPEM], and skips those that are damaged. For the path "" it returns nil,
// which package tls takes for the system's.
func ReadRoots(path string) (*x509.CertPool, error) {
	roots, _, err := readRoots(path)
	return roots, err
}

// ReadWholeRoots is [ReadRoots] for a file that may be half-written: a damaged PEM block is an error.
func ReadWholeRoots(path string) (*x509.CertPool, error) {
	roots, damaged, err := readRoots(path)
	if damaged > 0 {
		return nil, fmt.Errorf("%s: a certificate is cut off or damaged: expected complete PEM blocks", path)
	}
	return roots, err
}

func readRoots(path string) (roots *x509.CertPool, damaged int, err error) {
	if path == "" {
		return nil, 0, nil
	}
	certs, err := ReadPEM(path)
	if err != nil {
		return nil, 0, err
	}
	roots = x509.NewCertPool()
	if !roots.AppendCertsFromPEM(certs) {
		return nil, 0, fmt.Errorf("%s: no certificate found: expected PEM", path)
	}
	for line := range bytes.Lines(certs) {
		if bytes.HasPrefix(line, []byte("-----BEGIN")) {
			damaged++
		}
	}
	for block, rest := pem.Decode(certs); block != nil; block, rest = pem.Decode(rest) {
		damaged--
	}
	return roots, damaged, nil
}
