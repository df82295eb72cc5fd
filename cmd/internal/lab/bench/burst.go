//go:build linux

package bench

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"
)

// burst measures how late calls arrive that are due at the same instant. The same calls without a cluster come first,
// as the limit.
func (b *Bench) burst(ctx context.Context, r *Result) error {
	return b.eachRate([]int{400, 800, 1_200}, func(jobs int) error {
		var lateness []time.Duration
		for range bareBursts {
			late, err := bareBurst(ctx, b.receiver, jobs)
			if err != nil {
				return err
			}
			lateness = append(lateness, late...)
		}
		slices.Sort(lateness)
		r.add(
			fmt.Sprintf("%d in a bare loop", jobs),
			millis("p50", quantile(lateness, .5)),
			millis("p99", quantile(lateness, .99)),
		)
		bare := r.Rows[len(r.Rows)-1]
		if err := b.load(ctx, r, periodicLoad{jobs: jobs, period: 5 * time.Second}); err != nil {
			return err
		}
		r.Rows[len(r.Rows)-1].addRatio("p50 ÷ bare", "p50", bare)
		return nil
	})
}

// bareBurst opens a connection for each of a number of calls, as members do, and then makes them all at once. It
// returns how late each arrived.
func bareBurst(ctx context.Context, to *receiver, calls int) ([]time.Duration, error) {
	s, release := to.open()
	defer release()
	transport := to.transport()
	conns := make([]*http.ClientConn, calls)
	for i := range conns {
		conn, err := transport.NewClientConn(ctx, to.scheme, to.listener.Addr().String())
		if err != nil {
			return nil, err
		}
		defer conn.Close()
		conns[i] = conn
	}
	t := periodicLoad{jobs: calls, period: time.Second, anchor: time.Now(), sink: s}
	errs := make([]error, calls)
	var all sync.WaitGroup
	for i, conn := range conns {
		all.Go(func() {
			request := s.call.request(ctx, s.url)
			request.Header.Set("X-Orrery-Job", jobName(i))
			request.Header.Set("X-Orrery-Due", t.anchor.Format(time.RFC3339Nano))
			var response *http.Response
			response, errs[i] = conn.RoundTrip(request)
			if errs[i] == nil {
				response.Body.Close()
			}
		})
	}
	all.Wait()
	return t.evaluate(t.anchor, t.anchor.Add(t.period)).lateness, cmp.Or(errs...)
}
