package archive

import (
	"context"
	"io"
	"time"

	"github.com/orrery-scheduler/orrery/internal/check"
)

// A line may be slow, so the transfer of an object is given up when it stands still, and not when it takes long.
const (
	// maxTransfer ends one that only trickles. The largest object takes 11 minutes at 64 kbit/s.
	maxTransfer = 15 * time.Minute

	// progressStep is the most that is read without noticing progress: 2 s at that rate.
	progressStep = 16 << 10
)

type progressKey struct{}

// WithProgress returns a context with which a relay's Put reports how many bytes it has handed to the connection. It
// counts from 0 for each server that it tries, and reports nothing for its own. report may be called concurrently, and
// after Put has returned.
func WithProgress(ctx context.Context, report func(sent int)) context.Context {
	return context.WithValue(ctx, progressKey{}, report)
}

func reportProgress(ctx context.Context, sent int) {
	if report, ok := ctx.Value(progressKey{}).(func(int)); ok {
		report(sent)
	}
}

// watchedBody calls moved after each read that yields something.
type watchedBody struct {
	io.ReadCloser
	moved func()
}

func (b watchedBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p[:min(len(p), progressStep)])
	if n > 0 {
		b.moved()
	}
	return n, err
}

// whileMoving is [within] with a timeout that starts again whenever open calls moved, or the body yields something.
func whileMoving(
	ctx context.Context, timeout time.Duration, open func(ctx context.Context, moved func()) (io.ReadCloser, error),
) (io.ReadCloser, error) {
	return within(ctx, maxTransfer, func(ctx context.Context) (io.ReadCloser, error) {
		ctx, cancel := context.WithCancelCause(ctx)
		stalled := check.Errorf(check.Unavailable, "no progress for %v", timeout)
		timer := time.AfterFunc(timeout, func() { cancel(stalled) })
		context.AfterFunc(ctx, func() { timer.Stop() })
		moved := func() { timer.Reset(timeout) }
		body, err := open(ctx, moved)
		if err != nil {
			return nil, err
		}
		return watchedBody{body, moved}, nil
	})
}
