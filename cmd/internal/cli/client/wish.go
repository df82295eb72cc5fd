package client

import (
	"errors"
	"net/url"

	public "github.com/orrery-scheduler/orrery/cmd/client"
)

// Wish says what a start should do if its work may have happened already. The zero value starts it anyway.
type Wish struct {
	Finish    bool // refuse to repeat work
	Confirmed bool // start although the work is in doubt, or an edit has changed its values
	Force     bool // only for a mark as done: no question and no warning about its results
}

func (w Wish) query() url.Values {
	q := url.Values{}
	if w.Finish {
		q.Set("intent", "finish")
	}
	if w.Confirmed {
		q.Set("confirmed", "true")
	}
	if w.Force {
		q.Set("force", "true")
	}
	return q
}

// runOptions returns the options of a new run with this wish. Only a run with Finish can need a confirmation.
func (w Wish) runOptions(more ...public.RunOption) []public.RunOption {
	if w.Finish {
		return append(more, public.Finish())
	}
	return more
}

// OverrideOf returns the api.Problem.Override of a refused start, or "" for any other error.
func OverrideOf(err error) string {
	if f, ok := errors.AsType[*failure](err); ok {
		return f.override
	}
	return ""
}
