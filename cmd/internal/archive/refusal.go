package archive

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"io"

	"github.com/orrery-scheduler/orrery/internal/check"
)

type refusal struct{ error }

func (r refusal) Unwrap() error { return r.error }

// Refused marks an error for [IsRefused]. Its code and its text stay.
func Refused(err error) error { return refusal{err} }

// IsRefused reports whether an error of a [Bucket] is about one object, such as a cold, forbidden or locked one. The
// storage has answered, so other objects are worth trying.
func IsRefused(err error) bool {
	_, is := errors.AsType[refusal](err)
	return is
}

// IsAway reports whether an error of a [Bucket] is about the storage as a whole.
func IsAway(err error) bool { return check.CodeOf(err) == check.Unavailable && !IsRefused(err) }

// ifAway returns an error if [IsAway] is true of it, or else nil.
func ifAway(err error) error {
	if IsAway(err) {
		return err
	}
	return nil
}

// unlessStored returns the error of a Put, unless that was refused and the object already has the content. Storage
// that forbids overwriting has no common way to say so, so it reads the object.
func unlessStored(ctx context.Context, b Bucket, name string, body io.ReadSeeker, putErr error) error {
	if !IsRefused(putErr) {
		return putErr
	}
	switch same, err := hasContent(ctx, b, name, body); {
	case same, IsAway(err):
		return err
	case err != nil:
		return putErr
	}
	return Refused(check.Errorf(check.Conflict, "%v; it exists with other content, and cannot be replaced", putErr))
}

// hasContent reports whether an object equals body. The errors are those of [Bucket].
func hasContent(ctx context.Context, b Bucket, name string, body io.ReadSeeker) (bool, error) {
	object, err := b.Get(ctx, name)
	if err != nil {
		return false, err
	}
	defer object.Close()
	stored, wanted := sha256.New(), sha256.New()
	if _, err := io.Copy(stored, object); err != nil {
		return false, failure("read", name, err)
	}
	if _, err := copyFromStart(wanted, body); err != nil {
		return false, failure("write", name, err)
	}
	return bytes.Equal(stored.Sum(nil), wanted.Sum(nil)), nil
}

func copyFromStart(to io.Writer, body io.ReadSeeker) (int64, error) {
	if _, err := body.Seek(0, io.SeekStart); err != nil {
		return 0, err
	}
	return io.Copy(to, body)
}
