package check

import (
	"errors"
	"fmt"
)

// Code classifies an error by what the caller can do about it. The set is closed: the HTTP API
// maps each code to a status, the command line to an exit code.
type Code string

const (
	Invalid     Code = "invalid"     // the request can never succeed
	NotFound    Code = "not_found"   // no such job, execution or member
	Forbidden   Code = "forbidden"   // the caller lacks a role
	Conflict    Code = "conflict"    // the object changed; read it and try again
	Unavailable Code = "unavailable" // no leader now; nothing was done; try again
	Unknown     Code = "unknown"     // it may or may not have been done; read before retrying
	Internal    Code = "internal"    // a bug
)

// Error is the one error type that crosses package boundaries.
type Error struct {
	Code Code
	Text string // lower case, no full stop: the action, its object and the reason

	field   Field // see FieldOf
	missing bool  // see IsMissing
	parts   Parts // see PartsOf; zero if Text does not begin with a field
}

func (e *Error) Error() string { return e.Text }

// Errorf returns an Error with the given code.
func Errorf(code Code, format string, args ...any) *Error {
	return &Error{Code: code, Text: fmt.Sprintf(format, args...)}
}

// Invalidf returns an Error with code Invalid. The text says what was wrong, where, and what
// would be accepted.
func Invalidf(format string, args ...any) *Error { return Errorf(Invalid, format, args...) }

// CodeOf returns the code of the first Error in err's chain: "" for nil, Internal if there is
// none.
func CodeOf(err error) Code {
	if err == nil {
		return ""
	}
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Code
	}
	return Internal
}
