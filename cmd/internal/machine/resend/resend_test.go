package resend_test

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/net/http2"

	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/resend"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/resend/resendtest"
)

// result is what became of a request.
type result struct {
	body     string
	repeated bool
	err      error
}

// send sends a request with a header for which net/http would repeat any method.
func send(ctx context.Context, through *resend.Transport, method, to, body string) result {
	request, _ := http.NewRequestWithContext(ctx, method, to, strings.NewReader(body))
	request.Header.Set("Idempotency-Key", "7")
	response, repeated, err := through.Send(request)
	if err != nil {
		return result{"", repeated, err}
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	return result{string(text), repeated, err}
}

// crowded returns a transport with many idle connections to a server.
func crowded(t *testing.T, pool *http.Transport, server string) *resend.Transport {
	pool.MaxIdleConnsPerHost = resendtest.Crowd
	transport := resend.New(pool)
	var calls sync.WaitGroup
	for range resendtest.Crowd {
		calls.Go(func() {
			if got := send(t.Context(), transport, "GET", server+"/crowd", ""); got.err != nil {
				t.Error(got.err)
			}
		})
	}
	calls.Wait()
	return transport
}

func TestARequestDoesNotTryEachIdleConnection(t *testing.T) {
	for name, c := range map[string]struct {
		method, path, body string
		proxied            bool
		dropped            int32
		succeeds           bool
	}{
		"a GET":                 {method: "GET", path: "/die", dropped: 2},
		"a GET through a proxy": {method: "GET", path: "/die", proxied: true, dropped: 2},
		"a POST":                {method: "POST", path: "/die", body: "b", dropped: 2},
		"a POST without a body": {method: "POST", path: "/die", dropped: 2},
		"the repeat is on a new one": {
			method: "POST", path: "/stale", body: "b", dropped: 1, succeeds: true,
		},
	} {
		t.Run(name, func(t *testing.T) {
			s, pool := resendtest.New(t), &http.Transport{}
			server := s.URL
			if c.proxied {
				proxy, _ := url.Parse(s.URL)
				pool.Proxy = http.ProxyURL(proxy)
				server = "http://behind.invalid"
			}
			got := send(t.Context(), crowded(t, pool, server), c.method, server+c.path, c.body)
			if s.Dropped.Load() != c.dropped || !got.repeated || (got.err == nil) != c.succeeds {
				t.Errorf("dropped %d times, want %d: %+v", s.Dropped.Load(), c.dropped, got)
			}
			if c.succeeds && got.body != c.body {
				t.Errorf("the body is %q, want %q", got.body, c.body)
			}
		})
	}
}

func TestARequestOnANewConnectionIsNotRepeated(t *testing.T) {
	s := resendtest.New(t)
	got := send(t.Context(), resend.New(&http.Transport{}), "GET", s.URL+"/die", "")
	if s.Dropped.Load() != 1 || got.repeated || got.err == nil {
		t.Errorf("it arrived %d times: %+v", s.Dropped.Load(), got)
	}
}

func TestARepeatThatCannotConnectReportsTheFirstArrival(t *testing.T) {
	s, away := resendtest.New(t), errors.New("the server is away")
	transport := crowded(t, &http.Transport{
		DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
			if s.Dropped.Load() > 0 {
				return nil, away
			}
			return new(net.Dialer).DialContext(ctx, network, address)
		},
	}, s.URL)
	got := send(t.Context(), transport, "GET", s.URL+"/die", "")
	if got.repeated || !errors.Is(got.err, resend.ErrNoResponse) || !errors.Is(got.err, away) {
		t.Errorf("%+v", got)
	}
}

func TestAResetStreamIsRepeatedOnceAtMost(t *testing.T) {
	for _, code := range []http2.ErrCode{http2.ErrCodeProtocol, http2.ErrCodeRefusedStream} {
		for _, body := range []string{"", "b"} {
			const want = 2
			s := resendtest.NewResetting(t, code)
			transport := resend.New(&http.Transport{
				ForceAttemptHTTP2: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true},
			})
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute) // net/http alone would back off for longer
			got := send(ctx, transport, "POST", s.URL, body)
			cancel()
			if s.Dropped.Load() != want || !got.repeated || !errors.Is(got.err, resend.ErrNoResponse) {
				t.Fatalf("%v with %q: it arrived %d times, want %d: %+v", code, body, s.Dropped.Load(), want, got)
			}
		}
	}
}

func TestAnIdleTimeoutUnderAnEmptyResponseDoesNotFailTheCall(t *testing.T) {
	for _, body := range []string{"", "a query"} {
		var written atomic.Int32
		ctx := httptrace.WithClientTrace(t.Context(), &httptrace.ClientTrace{
			WroteHeaders: func() { written.Add(1) },
			PutIdleConn:  func(error) { <-t.Context().Done() }, // the response is never handed over
		})
		transport := resend.New(&http.Transport{IdleConnTimeout: time.Nanosecond})
		got := send(ctx, transport, "HEAD", resendtest.New(t).URL, body)
		if got.err != nil || !got.repeated || written.Load() != 2 {
			t.Errorf("with %q: written %d times: %+v", body, written.Load(), got)
		}
	}
}
