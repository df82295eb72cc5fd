package httpapi

import (
	"cmp"
	"context"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi/auth"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/access"
)

// Document is the OpenAPI document as a value.
var Document = sync.OnceValue(func() *huma.OpenAPI { return document("test") })

// UnderWay returns the number of calls in progress.
func (a *API) UnderWay() int {
	a.Auth.active.mu.Lock()
	defer a.Auth.active.mu.Unlock()
	return len(a.Auth.active.calls)
}

// Guessers returns the number of addresses that are tracked for wrong tokens.
func (a *API) Guessers() int {
	a.Auth.guesses.wrong.mu.Lock()
	defer a.Auth.guesses.wrong.mu.Unlock()
	return len(a.Auth.guesses.wrong.clients)
}

// AuditActions maps the id of each privileged operation to its audit action, or to "" if it has none.
func AuditActions() map[string]string {
	noted := map[string]string{}
	for _, op := range operations {
		if op.needs.role > access.RoleRead {
			noted[op.id] = op.auditAction
		}
	}
	return noted
}

// Operation is a row of the table.
type Operation struct {
	ID, Method, Path  string
	Role              access.Role
	Writes, TakesText bool // the latter: its body has no keys
	Public, Cluster   bool // it needs no token; it needs the role in the whole cluster
}

var methods = []string{"GET", "PUT", "PATCH", "POST", "DELETE"}

// Operations is the whole table: the reads first, so that a test has not yet changed what they show.
func Operations() (all []Operation) {
	for _, op := range operations {
		all = append(all, Operation{
			op.id, op.method, op.path, op.needs.role, op.writes(),
			slices.Contains([]bodyKind{bodyOutput, bodyStream, bodyHolidays}, op.body), op.needs == public, op.needs.reach == allScopes,
		})
	}
	slices.SortStableFunc(all, func(x, y Operation) int {
		return cmp.Or(slices.Index(methods, x.Method)-slices.Index(methods, y.Method), strings.Compare(x.Path, y.Path))
	})
	return all
}

// ResponseTypes returns the types of all JSON responses.
func ResponseTypes() (all []reflect.Type) {
	for _, op := range operations {
		if op.response != nil {
			all = append(all, op.response)
		}
	}
	return all
}

// CookieUntil returns the session cookie for a token, expiry and host.
func (a *API) CookieUntil(t auth.Token, host string, until time.Time) string {
	cookie := a.Auth.sessions.cookie(&http.Request{Host: host}, caller{
		Caller: gateway.Caller{Name: t.Name},
		token:  t.Hash,
		until:  until,
	}, overPlaintext)
	return cookie.Name + "=" + cookie.Value
}

// Answering wraps a handler like an operation.
func Answering(h http.HandlerFunc) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		a := newResponseWriter(w, r)
		defer a.release()
		h(a, r)
		a.end()
	})
}

// CreateLogin stores a login, as after a person has authenticated.
func (a *API) CreateLogin(token, person string, groups []string, until time.Time) error {
	hash := auth.HashToken(token)
	return a.gateway.AsMember(context.Background()).
		CreateLogin(hash[:], gateway.Caller{Name: person, Groups: groups}, until)
}

// ExpiredPass returns an exchanged token whose time is over.
func (a *API) ExpiredPass() string {
	return a.Auth.sessions.sealPass(pass{Name: "old", Expires: time.Now()})
}
