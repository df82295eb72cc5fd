package link

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/cause"
)

// checkTunnel explains a forward proxy's answer to CONNECT. It does not show the proxy's password.
func checkTunnel(_ context.Context, proxy *url.URL, r *http.Request, response *http.Response) error {
	status := oneLine(response.Status)
	switch {
	case response.StatusCode == http.StatusOK:
		return nil
	case response.StatusCode == http.StatusProxyAuthRequired:
		return refuse(reasonProxy, "the proxy %s answers %s: %s", proxy.Host, status, loginAdvice(proxy, response))
	case isTemporary(response.StatusCode):
		return refuse(reasonUnreachable, "the proxy %s answers %s: check that it can reach %s",
			proxy.Host, status, r.Host)
	default:
		return refuse(reasonProxy, "the proxy %s refuses CONNECT with %s: allow %s there; "+
			"to dial directly, list the host in NO_PROXY, and set no connect-proxy",
			proxy.Host, status, r.Host)
	}
}

// loginAdvice returns the cure for a proxy's demand to log in.
func loginAdvice(proxy *url.URL, response *http.Response) string {
	offered := strings.Join(response.Header.Values("Proxy-Authenticate"), ", ")
	switch {
	case offered != "" && !strings.Contains(strings.ToLower(offered), "basic"):
		return fmt.Sprintf("it asks for %.60q, and the worker has only Basic authentication: "+
			"allow that there, or exempt this machine from the login", offered)
	case proxy.User == nil:
		return fmt.Sprintf("set connect-proxy to %s://USER@%s, and connect-proxy-password-file",
			proxy.Scheme, proxy.Host)
	default:
		return "correct the user and the password, in connect-proxy and connect-proxy-password-file, or in HTTPS_PROXY"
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
	err = cause.WithoutURL(err)
	reason := oneLine(err.Error())
	failed, _ := errors.AsType[*net.OpError](err)
	switch {
	case failed != nil && failed.Op == "proxyconnect":
		return refuse(reasonUnreachable, "cannot connect to the proxy: %s: check connect-proxy, or else HTTPS_PROXY",
			oneLine(failed.Err.Error()))
	case errors.As(err, new(x509.UnknownAuthorityError)), errors.As(err, new(x509.SystemRootsError)):
		return refuse(reasonTLS, "its certificate is signed by an unknown authority: set connect-ca-file to a file with the certificate of that CA")
	case errors.As(err, new(x509.HostnameError)):
		return refuse(reasonTLS, "%s: use a name of that certificate in connect, or add this one to it", reason)
	case errors.As(err, new(*tls.CertificateVerificationError)):
		return refuse(reasonTLS, "%s: renew the certificate, or correct the clock of this machine", reason)
	case errors.Is(err, http.ErrSchemeMismatch), errors.As(err, new(tls.RecordHeaderError)):
		return refuse(
			reasonTLS,
			"this port does not serve HTTPS: set tls-http-cert-file on the members, or use a proxy that ends TLS",
		)
	case errors.Is(err, context.DeadlineExceeded):
		return refuse(
			reasonUnreachable, "no answer within %v: check the firewall, and whether this network needs connect-proxy",
			dialTimeout,
		)
	default:
		return refuse(reasonUnreachable, "%s: check the address, and that the cluster is running", reason)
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
			"it does not serve %s: correct the URL, or the rules of the proxy",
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
