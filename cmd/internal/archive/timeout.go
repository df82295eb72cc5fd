package archive

import (
	"context"
	"io"
	"sync/atomic"
	"time"

	"github.com/orrery-scheduler/orrery/internal/check"
)

const (
	// answerTimeout is how long a reader waits for an answer to begin, and bodyTimeout for it to end: a
	// person waits too.
	answerTimeout, bodyTimeout = 5 * time.Second, 20 * time.Second

	// awayFor is how long reads fail at once after one got no answer, so that not every list waits for
	// a hanging bucket.
	awayFor = 15 * time.Second
)

// timeoutBucket is a Bucket whose reads have deadlines.
type timeoutBucket struct {
	Bucket
	timedOut atomic.Pointer[time.Time] // last; nil: never
}

var errNoAnswer = check.Errorf(check.Unavailable, "no answer within %v", answerTimeout)

// ask calls do with a context that lasts until release is called, which the caller does unless there is an error.
func ask[T any](
	ctx context.Context, b *timeoutBucket, do func(context.Context) (T, error),
) (answer T, release func(), err error) {
	if at := b.timedOut.Load(); at != nil && time.Since(*at) < awayFor {
		return answer, nil, errNoAnswer
	}
	ctx, release = context.WithTimeout(ctx, bodyTimeout)
	timer := time.AfterFunc(answerTimeout, release)
	answer, err = do(ctx)
	if !timer.Stop() && err != nil {
		b.timedOut.Store(new(time.Now()))
		err = errNoAnswer
	}
	if err != nil {
		release()
	}
	return answer, release, err
}

func (b *timeoutBucket) Get(ctx context.Context, name string) (io.ReadCloser, error) {
	return released(ask(ctx, b, func(ctx context.Context) (io.ReadCloser, error) { return b.Bucket.Get(ctx, name) }))
}

func (b *timeoutBucket) GetRange(ctx context.Context, name string, offset, length int64) (io.ReadCloser, error) {
	return released(ask(ctx, b, func(ctx context.Context) (io.ReadCloser, error) {
		return b.Bucket.GetRange(ctx, name, offset, length)
	}))
}

func (b *timeoutBucket) List(ctx context.Context, folder string) ([]Object, error) {
	return releasedNow(ask(ctx, b, func(ctx context.Context) ([]Object, error) { return b.Bucket.List(ctx, folder) }))
}

func (b *timeoutBucket) Walk(ctx context.Context, folder, after string) ([]Object, error) {
	return releasedNow(ask(ctx, b, func(ctx context.Context) ([]Object, error) {
		return b.Bucket.Walk(ctx, folder, after)
	}))
}

func releasedNow(listed []Object, release func(), err error) ([]Object, error) {
	if err == nil {
		release()
	}
	return listed, err
}

func released(body io.ReadCloser, release func(), err error) (io.ReadCloser, error) {
	if err != nil {
		return nil, err
	}
	return releasing{body, release}, nil
}

// releasing ends the context of a body when that is closed.
type releasing struct {
	io.ReadCloser
	release func()
}

func (r releasing) Close() error {
	defer r.release()
	return r.ReadCloser.Close()
}
