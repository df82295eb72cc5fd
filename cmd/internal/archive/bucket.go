// Package archive keeps history outside the cluster: in an S3-compatible bucket or a shared folder. It holds
// the two kinds of storage, the names and formats of the files, their readers, and the relay through which
// members reach them. It never deletes anything, and knows nothing of users' rights.
package archive

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"strings"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network"
	"github.com/orrery-scheduler/orrery/internal/check"
)

// Bucket holds objects by name. A name is a relative path with slashes, of which no part is empty or begins
// with a dot. The methods may be called concurrently, and return when ctx ends even if the storage hangs:
// give it a deadline.
//
// Errors name the object and the cause. Their code is NotFound for an object that is not there, Invalid for
// a bad name, and Unavailable for everything else, a missing bucket or folder included. [IsRefused] and
// [IsAway] say whether that is about the object or the storage.
type Bucket interface {
	// Put stores all of body durably, replacing an object of that name. Readers never see a part of it. After
	// an error, the object may still appear later. If the storage forbids overwriting, Put succeeds for the
	// content that the object has, and fails with code Conflict for any other.
	Put(ctx context.Context, name string, body io.ReadSeeker) error

	// Get opens an object. Reading fails once ctx has ended. The caller closes it.
	Get(ctx context.Context, name string) (io.ReadCloser, error)

	// GetRange is Get for length bytes from an offset, or fewer if the object ends before. length is positive.
	GetRange(ctx context.Context, name string, offset, length int64) (io.ReadCloser, error)

	// List returns the objects and folders directly in a folder, sorted by name. The folder is "" or ends in a
	// slash. One that does not exist is empty. It fails for more than [MaxListed] entries.
	List(ctx context.Context, folder string) ([]Object, error)

	// Walk returns the first [WalkPage] objects at any depth below a folder whose names within it sort after a text,
	// which is not empty. They are sorted by name.
	Walk(ctx context.Context, folder, after string) ([]Object, error)
}

// MaxListed bounds the memory of a listing to about 30 MB. A range of output a minute reaches it after four months.
const MaxListed = 200_000

// Object is an entry of a folder.
type Object struct {
	Name string // within the folder; that of a folder ends in a slash
	Size int64  // in bytes; 0 for a folder
}

// Open returns the storage at a location, without reaching it. The error has code Invalid.
//
// S3 is reached over n, with credentials from the AWS variables, the AWS files or the machine's role, in that order.
func Open(l Location, n network.Network) (Bucket, error) {
	p, err := l.parse()
	switch {
	case err != nil:
		return nil, err
	case p.folder != "":
		return newFolder(p.folder), nil
	}
	return newS3(p, n)
}

// Below returns the part of a bucket that is in one folder, such as that of a cluster. The name has no slash
// at its end.
func Below(b Bucket, name string) Bucket { return below{b, name + "/"} }

type below struct {
	all    Bucket
	prefix string
}

func (b below) Put(ctx context.Context, name string, body io.ReadSeeker) error {
	return b.all.Put(ctx, b.prefix+name, body)
}

func (b below) Get(ctx context.Context, name string) (io.ReadCloser, error) {
	return b.all.Get(ctx, b.prefix+name)
}

func (b below) GetRange(ctx context.Context, name string, offset, length int64) (io.ReadCloser, error) {
	return b.all.GetRange(ctx, b.prefix+name, offset, length)
}

func (b below) List(ctx context.Context, folder string) ([]Object, error) {
	return b.all.List(ctx, b.prefix+folder)
}

func (b below) Walk(ctx context.Context, folder, after string) ([]Object, error) {
	return b.all.Walk(ctx, b.prefix+folder, after)
}

// Read returns a whole object. Besides the errors of [Bucket], it fails with code Invalid for more than limit bytes.
func Read(ctx context.Context, b Bucket, name string, limit int64) ([]byte, error) {
	r, err := b.Get(ctx, name)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	data, err := io.ReadAll(io.LimitReader(r, limit+1))
	switch {
	case err != nil:
		return nil, failure("read", name, err)
	case int64(len(data)) > limit:
		return nil, check.Invalidf("read %s: larger than %d bytes", name, limit)
	}
	return data, nil
}

func checkName(name string) error {
	if !fs.ValidPath(name) || strings.Contains("/"+name, "/.") || strings.ContainsAny(name, "\\\x00") {
		return check.Invalidf("invalid name in the archive: %s", check.Quote(name))
	}
	return nil
}

func checkFolder(folder string) error {
	name, ok := strings.CutSuffix(folder, "/")
	switch {
	case folder == "":
		return nil
	case !ok:
		return check.Invalidf("invalid folder in the archive: %s: expected a slash at its end", check.Quote(folder))
	}
	return checkName(name)
}

// failure returns an error of the storage as one of ours, unless it is one.
func failure(verb, what string, err error) error {
	switch _, ours := errors.AsType[*check.Error](err); {
	case ours:
		return err
	case errors.Is(err, context.DeadlineExceeded):
		return check.Errorf(check.Unavailable, "%s %s: no answer in time", verb, what)
	}
	return check.Errorf(check.Unavailable, "%s %s: %v", verb, what, err)
}

func missing(what string) error { return check.Errorf(check.NotFound, "%s does not exist", what) }

var errTooMany = errors.New("too many entries")
