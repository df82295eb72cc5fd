//go:build linux

package kubetest

import (
	"context"
	"math/rand/v2"
	"net/url"
	"sync"
	"time"
)

// Request is what a [Rule] sees of a request.
type Request struct {
	Verb     string // as in a Role: create, get, list, watch, update, patch, delete
	Resource string // as in a Role: pods, pods/log, secrets; "" outside a namespace
	Name     string // "" for create, list and watch
	Query    url.Values
	Body     string
}

// Is reports whether the request has the verb and the resource. "" matches any.
func (r Request) Is(verb, resource string) bool {
	return (verb == "" || verb == r.Verb) && (resource == "" || resource == r.Resource)
}

// Rule chooses the fate of each request. A proxy calls it for one request at a time, so it must not wait.
type Rule func(Request) Fate

// Fate is what happens to a request and its answer.
type Fate struct{ request, answer leg }

// leg is the fate of one direction.
type leg struct {
	hold  *Hold
	delay time.Duration
	lost  bool
}

// The fates without a wait. The client notices a loss at once, as a broken stream.
var (
	Pass        = Fate{}
	LoseRequest = Fate{request: leg{lost: true}} // the server never sees it
	LoseAnswer  = Fate{answer: leg{lost: true}}  // the server has acted
)

// HoldRequest delivers the request when h is released, even if the client has gone.
func HoldRequest(h *Hold) Fate { return Fate{request: leg{hold: h}} }

// HoldAnswer lets the server act, and delivers its answer when h is released.
func HoldAnswer(h *Hold) Fate { return Fate{answer: leg{hold: h}} }

// Hold keeps requests or answers back.
type Hold struct{ reached, released, answered event }

// NewHold returns a hold that is not released.
func NewHold() *Hold { return &Hold{newEvent(), newEvent(), newEvent()} }

// Reached is closed when the first request or answer is held.
func (h *Hold) Reached() <-chan struct{} { return h.reached.done }

// Release lets all pass, now and later. It may be called again.
func (h *Hold) Release() { h.released.fire() }

// Answered is closed when the server has answered the first request with this hold.
func (h *Hold) Answered() <-chan struct{} { return h.answered.done }

type event struct {
	done chan struct{}
	fire func()
}

func newEvent() event {
	done := make(chan struct{})
	return event{done, sync.OnceFunc(func() { close(done) })}
}

// travel waits as long as the leg takes, and reports whether the message arrives.
func (l leg) travel(ctx context.Context) bool {
	if l.hold != nil {
		l.hold.reached.fire()
		select {
		case <-l.hold.released.done:
		case <-ctx.Done():
		}
	}
	return pause(ctx, l.delay) && !l.lost
}

// Once gives a fate to the first request that [Request.Is] matches, and passes all others.
func Once(verb, resource string, fate Fate) Rule {
	used := false
	return func(r Request) Fate {
		if used || !r.Is(verb, resource) {
			return Pass
		}
		used = true
		return fate
	}
}

// Random loses each request, and each answer, with a probability from 0 to 1, and delays each by up to maxDelay. The
// same seed gives the same sequence of fates.
func Random(seed uint64, loss float64, maxDelay time.Duration) Rule {
	chance := rand.New(rand.NewPCG(seed, 0))
	draw := func() leg {
		return leg{lost: chance.Float64() < loss, delay: time.Duration(chance.Float64() * float64(maxDelay))}
	}
	return func(Request) Fate { return Fate{draw(), draw()} }
}
