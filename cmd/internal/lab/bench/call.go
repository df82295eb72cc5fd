//go:build linux

package bench

import (
	"context"
	"net/http"
	"strings"
)

// Call is the kind of request that jobs make. The zero value is [HTTPGet].
type Call string

// The kinds of calls.
const (
	HTTPGet       Call = "http-get"        // without TLS or a body
	HTTPSPost     Call = "https-post"      // with a small JSON body, to a receiver that has only HTTP/1.1
	H2Post        Call = "h2-post"         // the same, to a receiver that also has HTTP/2
	KeepAlivePost Call = "keep-alive-post" // like HTTPSPost, from jobs that ask to reuse connections
)

// Secure reports whether the call uses TLS. Only members that the bench starts trust its certificate.
func (c Call) Secure() bool { return c == HTTPSPost || c == H2Post || c == KeepAlivePost }

// postBody is as long as a typical webhook's.
const postBody = `{"event":"report.due","account":"4711","format":"pdf","recipients":["ops@example.com"]}`

// options returns the options with which the http executor makes the call.
func (c Call) options(url string) map[string]string {
	if !c.Secure() {
		return map[string]string{"method": "GET", "url": url}
	}
	options := map[string]string{
		"method":  "POST",
		"url":     url,
		"headers": `["Content-Type: application/json"]`,
		"body":    postBody,
	}
	if c == KeepAlivePost {
		options["keepAlive"] = "true"
	}
	return options
}

// request returns the same call for a bare loop. The URL must be valid.
func (c Call) request(ctx context.Context, url string) *http.Request {
	if !c.Secure() {
		r, _ := http.NewRequestWithContext(ctx, "GET", url, nil)
		return r
	}
	r, _ := http.NewRequestWithContext(ctx, "POST", url, strings.NewReader(postBody))
	r.Header.Set("Content-Type", "application/json")
	return r
}

// protocols returns those that the call's receiver offers.
func (c Call) protocols() *http.Protocols {
	var p http.Protocols
	p.SetHTTP1(true)
	p.SetHTTP2(c == H2Post)
	return &p
}
