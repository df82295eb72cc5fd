// Package cronshell stands in for the shell of a crontab. It runs each command in the former shell, and reports its
// start and end to a cluster. The command never waits for a ping and never learns how it went.
package cronshell

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"strings"
	"time"
)

// patience is how long a ping is retried. It covers an election, and is shorter than the 30 s within which the
// cluster recognizes a repeated ping. Tests shorten it.
var patience = 20 * time.Second

// pinger reports one run.
type pinger struct {
	url    string // of the job, without a signal
	run    string // pairs the start with the end
	caFile string // "": the system's certificates
}

// ping sends a signal, such as start or an exit code, until it is answered or patience runs out.
func (p pinger) ping(ctx context.Context, signal string, output []byte) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	transport := http.DefaultTransport.(*http.Transport).Clone()
	transport.DisableKeepAlives = true
	if p.caFile != "" {
		certs, err := os.ReadFile(p.caFile)
		if err != nil {
			return err
		}
		transport.TLSClientConfig = &tls.Config{RootCAs: x509.NewCertPool()}
		transport.TLSClientConfig.RootCAs.AppendCertsFromPEM(certs) // without any, verification fails
	}
	for {
		// The next connection may reach another member.
		retry, err := p.try(ctx, &http.Client{Transport: transport, Timeout: patience / 4}, signal, output)
		if !retry {
			return err
		}
		select {
		case <-time.After(patience / 20):
		case <-ctx.Done():
			return err
		}
	}
}

func (p pinger) try(ctx context.Context, c *http.Client, signal string, output []byte) (retry bool, err error) {
	request, err := http.NewRequestWithContext(
		ctx, http.MethodPost, p.url+"/"+signal+"?rid="+p.run, bytes.NewReader(output),
	)
	if err != nil {
		return false, errors.Unwrap(err) // without the URL, which contains the key
	}
	response, err := c.Do(request)
	if failed, ok := errors.AsType[*url.Error](err); ok {
		return true, failed.Err
	}
	defer response.Body.Close()
	if response.StatusCode == http.StatusOK {
		return false, nil
	}
	text, _ := io.ReadAll(io.LimitReader(response.Body, 500)) // enough for the cluster's explanation
	retry = response.StatusCode >= 500 || response.StatusCode == http.StatusTooManyRequests
	return retry, fmt.Errorf("%s: %s", response.Status, strings.TrimSpace(string(text)))
}
