// Package resend takes over from net/http the decision of when an HTTP request is sent again.
//
// If a reused connection breaks, [http.Transport] repeats a GET, and any request with an Idempotency-Key, on each of
// its idle connections in turn. Over HTTP/2 it repeats any request that the server has refused, up to seven times. It
// has no option against either, and reports neither.
//
// Only [Send] repeats a request. A connection pool, such as [Transport], gives Send functions that try the request once
// and report how far it got.
package resend

import (
	"errors"
	"fmt"
	"net/http"
)

// ErrNoResponse means that the server may have carried out a request, but has closed its connection or reset its
// stream.
var ErrNoResponse = errors.New("the server closed the connection without a response")

// Try is the result of one try to send a request, during which the request was written at most once. Either Response or
// Err is set.
type Try struct {
	Response *http.Response
	Err      error
	Fate     Fate
}

// Fate says how far a request got in one try, which decides whether the request may be sent again.
type Fate int

// The fates of a try.
const (
	Final       Fate = iota // there is a response, or an error that a new connection would not cure
	Unconnected             // no connection could be obtained
	Unsent                  // the connection failed before the request was written
	Refused                 // an HTTP/2 server said that it had not begun the request
	Unanswered              // the request may have arrived, and a new connection may bring a response
)

// Repeat says whether a request was written a second time, and why.
type Repeat int

// The reasons for a repeat.
const (
	NotRepeated     Repeat = iota
	AfterRefusal           // the first try had no effect
	AfterNoResponse        // the request may have arrived twice
)

// Tries gives [Send] the functions that make the first and the second try of a request, and says whether the server may
// safely receive the request twice.
type Tries struct {
	First  func(*http.Request) Try // sends the request once, and may reuse a connection
	Second func(*http.Request) Try // sends the request once, on a newly opened connection

	// MayArriveTwice allows a second try even if the first may have had an effect.
	MayArriveTwice bool
}

// Send sends r as an [http.RoundTripper] would, and tries at most twice. The Repeat result says whether r was written
// twice, and is valid even with an error. There is no second try if r is cancelled, or has a body but no GetBody.
func Send(r *http.Request, tries Tries) (*http.Response, Repeat, error) {
	first := tries.First(r)
	var repeat Repeat
	switch {
	case first.Fate == Unsent:
		repeat = NotRepeated
	case first.Fate == Refused:
		repeat = AfterRefusal
	case first.Fate == Unanswered && tries.MayArriveTwice:
		repeat = AfterNoResponse
	default:
		return first.Response, NotRepeated, first.Err
	}
	again := rewound(r)
	if again == nil {
		return nil, NotRepeated, first.Err
	}
	second := tries.Second(again)
	written := second.Fate != Unconnected && second.Fate != Unsent
	if !written {
		repeat = NotRepeated
	}
	if first.Fate == Unanswered { // the second error must not suggest that nothing has arrived
		switch {
		case !written:
			second.Err = fmt.Errorf("%w, and then: %w", ErrNoResponse, second.Err)
		case second.Fate == Refused:
			second.Err = ErrNoResponse
		}
	}
	return second.Response, repeat, second.Err
}

// rewound returns r ready to be sent again, with its body at the start. It returns nil if r was cancelled, or if the
// body cannot be read twice.
func rewound(r *http.Request) *http.Request {
	switch {
	case r.Context().Err() != nil:
		return nil
	case r.Body == nil || r.Body == http.NoBody:
		return r
	case r.GetBody == nil:
		return nil
	}
	body, err := r.GetBody()
	if err != nil {
		return nil
	}
	again := *r
	again.Body = body
	return &again
}
