package gateway

import (
	"context"
	"sync"
)

// workers is the number of parallel changes, enough to fill the log's batches.
const workers = 64

// InParallel calls do for each item, several at a time, and returns the errors in the order of the items.
func InParallel[T any](items []T, do func(i int, item T) error) []error {
	errs := make([]error, len(items))
	next := make(chan int)
	var wait sync.WaitGroup
	for range min(workers, len(items)) {
		wait.Go(func() {
			for i := range next {
				errs[i] = do(i, items[i])
			}
		})
	}
	for i := range items {
		next <- i
	}
	close(next)
	wait.Wait()
	return errs
}

// InSequence is InParallel for writes whose order matters: the order in which jobs are created decides which starts
// first in a crowded minute. Each request is sent after the previous one, without waiting for its response. write must
// use the client that it is given, and send at most one request.
func InSequence[T any](c *Client, items []T, write func(c *Client, i int, item T) error) []error {
	turns := make([]chan struct{}, len(items)+1)
	for i := range turns {
		turns[i] = make(chan struct{})
	}
	close(turns[0])
	defer c.reportWrites() // their own reports arrive in any order
	return InParallel(items, func(i int, item T) error {
		<-turns[i]
		next := sync.OnceFunc(func() { close(turns[i+1]) })
		defer next() // in case write sent nothing
		return write(c.WithContext(context.WithValue(c.ctx, sentKey{}, next)), i, item)
	})
}

// sentKey is the key of the function that [Sent] calls.
type sentKey struct{}

// Sent signals that the request of ctx is queued: later requests are ordered after it.
func Sent(ctx context.Context) {
	if sent, ok := ctx.Value(sentKey{}).(func()); ok {
		sent()
	}
}
