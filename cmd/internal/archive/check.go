package archive

import (
	"context"
	"crypto/rand"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery"
)

// checksFolder holds one test object for each server. A later check replaces it.
const checksFolder = "checks/"

// Check writes, reads and lists the test object of a member, and returns the random text that it wrote. The
// error gives the cause, such as a wrong address, missing rights or a full folder.
func Check(ctx context.Context, b Bucket, member string) (written string, _ error) {
	written = rand.Text()
	if err := b.Put(ctx, checksFolder+member, strings.NewReader(written)); err != nil {
		return "", err
	}
	switch same, err := Shares(ctx, b, member, written); {
	case err != nil:
		return "", err
	case !same:
		return "", orrery.Errorf(orrery.Unavailable, "the test object %s was accepted, but cannot be read back",
			checksFolder+member)
	}
	all, err := b.List(ctx, checksFolder)
	if err == nil && !slices.ContainsFunc(all, func(o Object) bool { return o.Name == member }) {
		err = orrery.Errorf(orrery.Unavailable, "the test object %s was written, but is not listed",
			checksFolder+member)
	}
	return written, err
}

// Shares reports whether the test object of a member has the text that its [Check] returned. If not, that
// member writes elsewhere: a folder of the same name on another disk, for example.
func Shares(ctx context.Context, b Bucket, member, written string) (bool, error) {
	data, err := Read(ctx, b, checksFolder+member, int64(len(written)))
	if code := orrery.CodeOf(err); code == orrery.NotFound || code == orrery.Invalid {
		return false, nil
	}
	return err == nil && string(data) == written, err
}
