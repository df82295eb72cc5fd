//go:build linux

package kubetest

import (
	"bytes"
	"context"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
)

// Proxy stands between an account and the API server. It passes everything until it gets a rule. Its methods may be
// called at any time, even by the rule.
type Proxy struct {
	ctx      context.Context // ends with the test
	upstream string
	server   *httptest.Server
	ruling   sync.Mutex // held while the rule is called

	mu            sync.Mutex
	rule          Rule
	away          bool
	cut           context.Context // ends at the next [Proxy.Away]
	cutNow        func()
	counts        map[[2]string]int // by verb and resource
	watches, peak int
}

func startProxy(t T, c *Cluster) *Proxy {
	ctx, cancel := context.WithCancel(context.Background())
	p := &Proxy{ctx: ctx, upstream: c.URL, counts: map[[2]string]int{}}
	p.cut, p.cutNow = context.WithCancel(ctx)
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	p.server = c.certificate.serve(t, listener, http.HandlerFunc(p.serve))
	t.Cleanup(p.server.Client().CloseIdleConnections)
	t.Cleanup(cancel)
	return p
}

// SetRule sets the rule for later requests. With nil, all pass.
func (p *Proxy) SetRule(rule Rule) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.rule = rule
}

// Away breaks all open calls and streams, and loses all requests until [Proxy.Back]. Held requests stay held.
func (p *Proxy) Away() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.away = true
	p.cutNow()
	p.cut, p.cutNow = context.WithCancel(p.ctx)
}

// Back undoes [Proxy.Away].
func (p *Proxy) Back() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.away = false
}

// Count returns how many requests have arrived that [Request.Is] matches, whatever their fate.
func (p *Proxy) Count(verb, resource string) (sum int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for key, count := range p.counts {
		if (Request{Verb: key[0], Resource: key[1]}).Is(verb, resource) {
			sum += count
		}
	}
	return sum
}

// Watches returns how many watches are open, and the most that were open at once.
func (p *Proxy) Watches() (open, peak int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.watches, p.peak
}

func (p *Proxy) addWatches(n int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.watches += n
	p.peak = max(p.peak, p.watches)
}

func (p *Proxy) decide(r Request) (fate Fate, cut context.Context) {
	p.ruling.Lock()
	defer p.ruling.Unlock()
	p.mu.Lock()
	p.counts[[2]string{r.Verb, r.Resource}]++
	rule, away := p.rule, p.away
	cut = p.cut
	p.mu.Unlock()
	switch {
	case away:
		return LoseRequest, cut
	case rule == nil:
		return Pass, cut
	}
	return rule(r), cut
}

func (p *Proxy) serve(w http.ResponseWriter, r *http.Request) {
	if !p.relay(w, r) {
		panic(http.ErrAbortHandler)
	}
}

// relay reports whether the client got the whole answer.
func (p *Proxy) relay(w http.ResponseWriter, r *http.Request) bool {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return false
	}
	out, err := http.NewRequestWithContext(p.ctx, r.Method, p.upstream+r.RequestURI, bytes.NewReader(body))
	if err != nil {
		return false
	}
	out.Header = r.Header.Clone()
	request := describe(r, body)
	fate, cut := p.decide(request)
	client, leave := context.WithCancel(cut)
	defer leave()
	context.AfterFunc(r.Context(), leave)
	answers := make(chan *http.Response, 1)
	go func() { answers <- p.deliver(client, out, fate) }()
	var answer *http.Response
	select {
	case answer = <-answers:
	case <-client.Done():
	}
	if answer == nil || !fate.answer.travel(client) {
		return false
	}
	if request.Verb == "watch" && answer.StatusCode == http.StatusOK {
		p.addWatches(1)
		defer p.addWatches(-1)
	}
	maps.Copy(w.Header(), answer.Header)
	w.WriteHeader(answer.StatusCode)
	w.(http.Flusher).Flush()
	_, err = io.Copy(flushing{w}, answer.Body)
	return err == nil
}

// deliver returns the server's answer, or nil. The end of client closes the answer, but does not stop the request.
func (p *Proxy) deliver(client context.Context, r *http.Request, fate Fate) *http.Response {
	if !fate.request.travel(p.ctx) {
		return nil
	}
	answer, err := p.server.Client().Transport.RoundTrip(r) // the API server has the same certificate
	if err != nil {
		return nil
	}
	context.AfterFunc(client, func() { answer.Body.Close() })
	for _, hold := range []*Hold{fate.request.hold, fate.answer.hold} {
		if hold != nil {
			hold.answered.fire()
		}
	}
	return answer
}

type flushing struct{ w http.ResponseWriter }

func (f flushing) Write(data []byte) (int, error) {
	defer f.w.(http.Flusher).Flush()
	return f.w.Write(data)
}

func describe(r *http.Request, body []byte) Request {
	request := Request{Verb: strings.ToLower(r.Method), Query: r.URL.Query(), Body: string(body)}
	_, rest, _ := strings.Cut(r.URL.Path, "/namespaces/")
	var parts [4]string // namespace, resource, name, subresource
	copy(parts[:], strings.Split(rest, "/"))
	request.Resource = strings.TrimSuffix(parts[1]+"/"+parts[3], "/")
	request.Name = parts[2]
	switch {
	case r.Method == http.MethodPost:
		request.Verb = "create"
	case r.Method == http.MethodPut:
		request.Verb = "update"
	case request.Query.Has("watch"):
		request.Verb = "watch"
	case r.Method == http.MethodGet && request.Name == "":
		request.Verb = "list"
	}
	return request
}
