package exit

import (
	"cmp"
	"errors"
	"fmt"
	"io"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/internal/check"
)

// The exit codes of orrery. Scripts rely on them, so their meanings never change.
const (
	OK          = 0
	Failed      = 1
	Usage       = 2
	NotFound    = 3
	Denied      = 4
	Conflict    = 5
	Unavailable = 6
	Unknown     = 7 // the change may or may not have been made
)

// codedError is an error with an exit code. err is nil if the output already explains it.
type codedError struct {
	code int
	err  error
}

// With returns an error that makes the program print err and end with an exit code. The result is never nil: with a nil
// err it is the same as [Silently].
func With(code int, err error) error { return codedError{code, err} }

// Silently returns an error that ends the program with an exit code and prints nothing. It is for a command whose
// output already explains the failure, as that of `orrery status` does.
func Silently(code int) error { return codedError{code: code} }

func (e codedError) Error() string {
	if e.err == nil {
		return ""
	}
	return e.err.Error()
}

func (e codedError) Unwrap() error { return e.err }

// Usagef formats an error as [fmt.Errorf] does, and gives it the exit code [Usage].
func Usagef(format string, args ...any) error {
	return With(Usage, fmt.Errorf(format, args...))
}

// Report prints the message of err to stderr, unless the message is empty, and returns the exit code. That is [OK] for
// nil, and the chosen code for an error from this package. For other errors it follows from their [check.Code], with
// [Failed] as the fallback.
func Report(err error, stderr io.Writer) int {
	if err == nil {
		return OK
	}
	if text := err.Error(); text != "" {
		fmt.Fprintln(stderr, "orrery:", text)
	}
	if own, ok := errors.AsType[codedError](err); ok {
		return own.code
	}
	return cmp.Or(byErrorCode[check.CodeOf(err)], Failed)
}

var byErrorCode = map[check.Code]int{
	check.Invalid: Usage, check.NotFound: NotFound, client.Denied: Denied, check.Conflict: Conflict,
	check.Unavailable: Unavailable, check.Unknown: Unknown,
}
