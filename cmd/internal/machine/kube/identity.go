package kube

import (
	"context"
	"crypto/tls"
	"encoding/base64"
	"errors"
	"fmt"
	"strings"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
)

// maxToken is the maximum size of a token file in bytes. Proxies refuse far shorter headers.
const maxToken = 64 << 10

// identity is where a client's credentials come from.
type identity interface {
	current(ctx context.Context) (credentials, error)

	// refused notes that the server has not accepted them.
	refused()
}

// credentials prove who sends a request. Each part may be empty.
type credentials struct {
	token string
	pair  keyPair
}

func (c credentials) validate() error {
	if strings.ContainsFunc(c.token, func(r rune) bool { return r <= ' ' || r > '~' }) {
		return errors.New("the token contains spaces, line ends or special characters: expected only the token")
	}
	_, err := c.pair.parse()
	return err
}

// keyPair is a client certificate and its key, in PEM.
type keyPair struct{ certificate, key string }

// parse returns an empty certificate for an empty pair.
func (p keyPair) parse() (*tls.Certificate, error) {
	if p == (keyPair{}) {
		return &tls.Certificate{}, nil
	}
	parsed, err := tls.X509KeyPair([]byte(p.certificate), []byte(p.key))
	if err != nil {
		return nil, fmt.Errorf("client certificate: %w: expected a certificate and its key, in PEM", err)
	}
	return &parsed, nil
}

// stored is an identity in a kubeconfig or in files, which others may renew.
type stored struct {
	token            string
	tokenFile        string // overrides token, as for kubectl
	certificate, key pemSource
}

func (stored) refused() {} // nothing is cached

func (s stored) current(context.Context) (credentials, error) { return s.read() }

func (s stored) read() (credentials, error) {
	token, err := s.readToken()
	if err != nil {
		return credentials{}, err
	}
	certificate, err := s.certificate.read()
	if err != nil {
		return credentials{}, err
	}
	key, err := s.key.read()
	return credentials{token, keyPair{string(certificate), string(key)}}, err
}

func (s stored) readToken() (string, error) {
	if s.tokenFile == "" {
		return strings.TrimSpace(s.token), nil
	}
	data, err := text.ReadFile(s.tokenFile, maxToken)
	if err != nil {
		return "", fmt.Errorf("read the token for Kubernetes: %w", err)
	}
	token := text.Unquoted(string(data))
	if token == "" {
		return "", fmt.Errorf("%s is empty: expected a token for Kubernetes", s.tokenFile)
	}
	return token, nil
}

// pemSource is a pair of keys in a kubeconfig: NAME for a file, and NAME-data for its content in base64.
type pemSource struct{ name, file, data string }

// read returns nothing if neither key is set.
func (s pemSource) read() ([]byte, error) {
	if s.file == "" {
		data, err := base64.StdEncoding.DecodeString(strings.Join(strings.Fields(s.data), ""))
		if err != nil {
			return nil, fmt.Errorf("%s-data: expected a PEM file in base64", s.name)
		}
		return data, nil
	}
	if s.data != "" {
		return nil, fmt.Errorf("%s and %[1]s-data are both set: expected only one of them", s.name)
	}
	data, err := text.ReadPEM(s.file)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", s.name, err)
	}
	if len(data) == 0 {
		return nil, fmt.Errorf("%s: %s is empty: expected PEM", s.name, s.file)
	}
	return data, nil
}
