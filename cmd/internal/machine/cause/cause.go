// Package cause removes what the standard library puts in front of an error's cause, for callers that have a better
// way to name the subject, or must not name it.
package cause

import (
	"errors"
	"io/fs"
	"net/url"
)

// WithoutPath returns the system's error in an [fs.PathError], such as "permission denied". It returns any other error,
// or nil, unchanged.
func WithoutPath(err error) error {
	if failed, ok := errors.AsType[*fs.PathError](err); ok {
		return failed.Err
	}
	return err
}

// WithoutURL returns the cause in a [url.Error], without the method and the URL, which may contain secrets. It returns
// any other error, or nil, unchanged.
func WithoutURL(err error) error {
	if failed, ok := errors.AsType[*url.Error](err); ok {
		return failed.Err
	}
	return err
}
