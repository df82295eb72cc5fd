package archive

import (
	"context"
	"crypto/rand"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/check"
)

// checksFolder holds the test objects of the servers.
const checksFolder = "checks/"

// Check writes, reads and lists a test object, and returns the random text that it wrote. The
// error gives the cause, such as a wrong address, missing rights or a full folder.
func Check(ctx context.Context, b Bucket, name string) (written string, _ error) {
	written = rand.Text()
	if err := b.Put(ctx, checksFolder+name, strings.NewReader(written)); err != nil {
		return "", err
	}
	switch same, err := Shares(ctx, b, name, written); {
	case err != nil:
		return "", err
	case !same:
		return "", check.Errorf(check.Unavailable, "the test object %s was accepted, but cannot be read back",
			checksFolder+name)
	}
	all, err := b.List(ctx, checksFolder)
	if err == nil && !slices.ContainsFunc(all, func(o Object) bool { return o.Name == name }) {
		err = check.Errorf(check.Unavailable, "the test object %s was written, but is not listed",
			checksFolder+name)
	}
	return written, err
}

// Shares reports whether a test object has the text that its [Check] returned. If not, its
// server writes elsewhere: a folder of the same name on another disk, for example.
func Shares(ctx context.Context, b Bucket, name, written string) (bool, error) {
	data, err := Read(ctx, b, checksFolder+name, int64(len(written)))
	if code := check.CodeOf(err); code == check.NotFound || code == check.Invalid {
		return false, nil
	}
	return err == nil && string(data) == written, err
}

// establishedDays of files are more than a missing share leaves below its mount point, and fewer than a rule keeps that
// expires old objects.
const establishedDays = 7

// wasSet reports whether a folder was given to orrery archive set: it has test objects, or is so old that they may have
// expired. The latest file does not show that, as a leader of 1.1.0 writes it below a bare mount point too.
func wasSet(ctx context.Context, b Bucket) (bool, error) {
	top, err := b.List(ctx, "")
	if err != nil {
		return false, err
	}
	if slices.Contains(top, Object{Name: checksFolder}) {
		return true, nil
	}
	days, err := listDays(ctx, b, refusals{})
	return len(days) >= establishedDays, err
}
