package httpapi

import (
	"net/http"
	"reflect"
	"sync"
	"time"

	"github.com/danielgtaylor/huma/v2"
)

// Document is the OpenAPI document as a value.
var Document = sync.OnceValue(func() *huma.OpenAPI { return document("test") })

// UnderWay is how many calls are being answered.
func (a *API) UnderWay() int {
	a.active.mu.Lock()
	defer a.active.mu.Unlock()
	return len(a.active.calls)
}

// Guessers is how many addresses are known for wrong tokens.
func (a *API) Guessers() int {
	a.guesses.wrong.mu.Lock()
	defer a.guesses.wrong.mu.Unlock()
	return len(a.guesses.wrong.clients)
}

// Noted has the operations that few may ask for, by id, and as what each is written down before
// it is done; "": it is not.
func Noted() map[string]string {
	noted := map[string]string{}
	for _, op := range operations {
		if op.scope > ScopeRead {
			noted[op.id] = op.auditAction
		}
	}
	return noted
}

// Operation is a line of the table.
type Operation struct {
	Method, Path string
	Scope        Scope
}

// Operations is the whole table.
func Operations() (all []Operation) {
	for _, op := range operations {
		all = append(all, Operation{op.method, op.path, op.scope})
	}
	return all
}

// AnswerTypes are those of all answers in JSON.
func AnswerTypes() (all []reflect.Type) {
	for _, op := range operations {
		if op.response != nil {
			all = append(all, op.response)
		}
	}
	return all
}

// CookieUntil is the cookie of a token that ends then, as a browser sends it that asks at host.
func (a *API) CookieUntil(t Token, host string, until time.Time) string {
	cookie := a.sessions.cookie(&http.Request{Host: host}, caller{name: t.Name, token: t.hash, until: until}, overPlaintext)
	return cookie.Name + "=" + cookie.Value
}

// Answering has a handler answer as operations do.
func Answering(h http.HandlerFunc) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		a := newResponseWriter(w, r)
		defer a.release()
		h(a, r)
		a.end()
	})
}
