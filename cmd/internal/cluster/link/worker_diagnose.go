package link

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net/http"
	"net/url"
	"strconv"
)

// checkTunnel explains a forward proxy's answer to CONNECT. It does not show the proxy's password.
func checkTunnel(_ context.Context, proxy *url.URL, r *http.Request, response *http.Response) error {
	status := oneLine(response.Status)
	switch {
	case response.StatusCode == http.StatusOK:
		return nil
	case response.StatusCode == http.StatusProxyAuthRequired:
		return refuse(reasonProxy, "the proxy %s answers %s: set HTTPS_PROXY to %s://USER:PASSWORD@%[1]s",
			proxy.Host, status, proxy.Scheme)
	case isTemporary(response.StatusCode):
		return refuse(reasonUnreachable, "the proxy %s answers %s: check that it can reach %s",
			proxy.Host, status, r.Host)
	default:
		return refuse(reasonProxy, "the proxy %s refuses CONNECT with %s: allow %s there, or list the host in NO_PROXY",
			proxy.Host, status, r.Host)
	}
}

func isTemporary(status int) bool {
	return (status >= 500 && status != http.StatusNotImplemented) ||
		status == http.StatusTooManyRequests ||
		status == http.StatusRequestTimeout
}

// diagnoseError explains why a request got no response.
func diagnoseError(err error) *refusal {
	if refused, ok := errors.AsType[*refusal](err); ok {
		return refused
	}
	if failed, ok := errors.AsType[*url.Error](err); ok {
		err = failed.Err // without the URL
	}
	cause := oneLine(err.Error())
	switch {
	case errors.As(err, new(x509.UnknownAuthorityError)), errors.As(err, new(x509.SystemRootsError)):
		return refuse(reasonTLS, "its certificate is signed by an unknown authority: set connect-ca-file to a file with the certificate of that CA")
	case errors.As(err, new(x509.HostnameError)):
		return refuse(reasonTLS, "%s: use a name of that certificate in connect, or add this one to it", cause)
	case errors.As(err, new(*tls.CertificateVerificationError)):
		return refuse(reasonTLS, "%s: renew the certificate, or correct the clock of this machine", cause)
	case errors.Is(err, http.ErrSchemeMismatch), errors.As(err, new(tls.RecordHeaderError)):
		return refuse(
			reasonTLS,
			"this port does not serve HTTPS: set tls-http-cert-file on the members, or use a proxy that ends TLS",
		)
	case errors.Is(err, context.DeadlineExceeded):
		return refuse(
			reasonUnreachable, "no answer within %v: check the firewall, and whether this network needs HTTPS_PROXY",
			dialTimeout,
		)
	default:
		return refuse(reasonUnreachable, "%s: check the address, and that the cluster is running", cause)
	}
}

// diagnoseResponse explains a response that is not a success.
func diagnoseResponse(r *http.Response) *refusal {
	switch reason, status := Reason(r.Header.Get(HeaderRefusal)), oneLine(r.Status); {
	case reason != "":
		body, _ := io.ReadAll(io.LimitReader(r.Body, maxAnswer))           // a part is better than nothing
		latest, _ := strconv.ParseUint(r.Header.Get(headerLatest), 10, 64) // most have none
		return &refusal{reason, oneLine(string(body)), latest}
	case isTemporary(r.StatusCode):
		return refuse(reasonUnreachable, "it answers %s: check that the cluster behind this address is running", status)
	case r.Header.Get("Location") != "":
		return refuse(reasonNotServed, "it redirects to %.100q, where the worker does not send its key: set connect to the final URL, or exempt %s from the proxy's login",
			r.Header.Get("Location"), Path)
	case r.StatusCode == http.StatusNotFound:
		return refuse(
			reasonNotServed,
			"it does not serve %s: upgrade all members to a release with remote workers, or correct the URL",
			Path,
		)
	default:
		return refuse(
			reasonNotServed,
			"it answers %s, which is not from Orrery: correct the URL, or make the proxy pass %s on, without a login",
			status,
			Path,
		)
	}
}
