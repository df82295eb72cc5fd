package kube

import (
	"cmp"
	"context"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
)

const (
	maxRefusal = 1 << 20 // bytes: a Status may quote a whole object
	maxForeign = 200     // bytes that are quoted of an answer that is not a Status
)

// Refusal is an answer with a status of 300 or more. After one of 500 or more, a write may still have had its effect.
type Refusal struct {
	Code    int    // of HTTP
	Reason  string // such as AlreadyExists; "" if Kubernetes gave none, or a proxy has answered
	Message string // never empty
}

func (r *Refusal) Error() string { return r.Message }

// CodeOf returns the code of the [*Refusal] in err. It is 0 without one: then the request's effect is unknown.
func CodeOf(err error) int {
	if refusal, ok := errors.AsType[*Refusal](err); ok {
		return refusal.Code
	}
	return 0
}

func refusalOf(response *http.Response) *Refusal {
	data, _ := io.ReadAll(io.LimitReader(response.Body, maxRefusal)) // the code is an answer even without a body
	var status struct{ Reason, Message string }
	_ = json.Unmarshal(data, &status) // a proxy's answer is not a Status
	r := &Refusal{Code: response.StatusCode, Reason: status.Reason, Message: cmp.Or(status.Message, response.Status)}
	foreign := strings.Join(strings.Fields(string(data)), " ")
	switch {
	case r.Code < http.StatusBadRequest:
		r.Message += ": redirects are not followed: name the API server itself in the kubeconfig"
	case r.Code == http.StatusUnauthorized:
		r.Message += ": the token or client certificate is missing, expired or of another cluster: renew it"
	case status.Message == "" && foreign != "":
		r.Message += ": " + text.Shorten(foreign, maxForeign)
	}
	return r
}

// timeoutError is the client's own deadline.
type timeoutError struct{ after time.Duration }

func (e timeoutError) Error() string { return "no answer within " + text.FormatDuration(e.after) }
func (timeoutError) Unwrap() error   { return context.DeadlineExceeded }

// unanswered adds the server, and a cure if one is known, to the failure of a request.
func (c *Client) unanswered(ctx context.Context, err error) error {
	_, untrusted := errors.AsType[x509.UnknownAuthorityError](err)
	_, misnamed := errors.AsType[x509.HostnameError](err)
	switch {
	case ctx.Err() != nil:
		err = context.Cause(ctx)
	case untrusted:
		err = fmt.Errorf("%w: set the cluster's CA as certificate-authority in a kubeconfig", err)
	case misnamed:
		err = fmt.Errorf("%w: set a name of the certificate as tls-server-name in a kubeconfig", err)
	}
	return fmt.Errorf("the Kubernetes API at %s: %w", c.server.Host, err)
}
