package gateway

import (
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// Refusal is an error with the facts that a client can act on.
type Refusal struct {
	Cause *check.Error

	Mistakes   []api.Mistake // in the submitted definitions
	Dependents []string      // what prevents a deletion
	Override   string        // see api.Problem.Override
	At         *int          // position of the mistake in a checked text, in UTF-16 units; nil: unknown

	// DkronText is the text for Dkron's clients, which look for its phrases; "": that of Cause.
	DkronText string

	// For Orrery's own clients: advice to append to the text, and when to retry; 0 is soon.
	Advice     string
	RetryAfter time.Duration
}

func (r *Refusal) Error() string { return r.Cause.Text }
func (r *Refusal) Unwrap() error { return r.Cause }

var (
	// ErrClientGone ends work for a disconnected client.
	ErrClientGone error = check.Errorf(check.Unavailable, "the client disconnected")

	// ErrWritesPaused rejects a write during a pause. Only an operator ends it, so clients should not
	// retry every second.
	ErrWritesPaused error = &Refusal{
		Cause:  check.Errorf(check.Unavailable, store.WritesPausedText),
		Advice: ": run orrery resume --writes to allow them again", RetryAfter: time.Minute,
	}
)

// answerError returns the error in an answer, or nil on success.
func answerError(a *orrerypb.Answer) error {
	switch {
	case a.GetCode() == "":
		return nil
	case a.GetWritesPaused():
		return ErrWritesPaused
	}
	return check.Errorf(check.Code(a.GetCode()), "%s", a.GetText())
}
