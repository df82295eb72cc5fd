package logscmd

import (
	"context"
	"fmt"
	"iter"
	"sync"
	"sync/atomic"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/await"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
)

const (
	// maxQueued is how many started searches may wait to be printed. Together with the search that is being queued and
	// the one that is printed next, eight run at once.
	maxQueued = 6

	maxMatches        = 10_000           // the matching lines that are fetched for one attempt
	searchLogInterval = 10 * time.Second // the time between two lines of progress if stderr is not a terminal
)

// search is a request to search the output of one attempt. found and err are valid once done is closed.
type search struct {
	x       *api.Execution
	attempt int
	done    chan struct{}
	found   api.Matches
	err     error
}

// grep prints the lines that match --grep in all attempts of the listed executions, in the order of the list, and then
// a summary.
func (f *follower) grep(list client.History) error {
	total := api.CountExecutions(list.Executions)
	progress := printer.NewProgress(f.stderr, searchLogInterval)
	defer progress.Hide()
	var t searchTotals
	for s := range f.searchAll(list.Executions) {
		if s.err != nil && !await.LacksOutput(s.err) {
			return s.err
		}
		t.add(s)
		if s.found.Total > 0 {
			progress.Hide()
		}
		f.printMatches(s)
		progress.Printf("searching %d of %d executions, found %d lines", t.begun.Total, total, t.lines)
	}
	progress.Hide()
	stopped := f.cmd.Context().Err()
	fmt.Fprintln(f.cmd.ErrOrStderr(), t.summary(list, stopped != nil))
	return stopped
}

// searchAll searches the attempts of all parts, several at once, and yields the finished searches in the order of the
// parts. It stops if the command is interrupted.
func (f *follower) searchAll(all []api.Execution) iter.Seq[*search] {
	return func(yield func(*search) bool) {
		ctx, cancel := context.WithCancel(f.cmd.Context())
		q := &searchQueue{client: f.client, pattern: f.pattern.String(), started: make(chan *search, maxQueued)}
		defer q.wg.Wait()
		defer cancel()
		q.wg.Go(func() {
			defer close(q.started)
			for i := range all {
				if isShadowed(all, i) {
					q.push(ctx, failedSearch(&all[i], errShadowed))
				} else {
					q.addPart(ctx, &all[i])
				}
			}
		})
		for s := range q.started {
			<-s.done
			if ctx.Err() != nil || !yield(s) {
				return
			}
		}
	}
}

func failedSearch(x *api.Execution, err error) *search {
	s := &search{x: x, attempt: x.Attempt, done: make(chan struct{}), err: err}
	close(s.done)
	return s
}

// searchQueue starts searches in the background while earlier results are printed, and keeps the searches in order.
type searchQueue struct {
	client  *client.Client
	pattern string
	started chan *search
	wg      sync.WaitGroup

	// gaveUp is set once a search has retried an unavailable member for all of --patience. Later searches then try only
	// once, because that member may have a thousand more outputs.
	gaveUp atomic.Bool
}

// addPart starts a search for each attempt of the part x. A part that was ended by a restore may have had more attempts
// than its record shows, so the search then continues with higher numbers until an attempt has no output.
func (q *searchQueue) addPart(ctx context.Context, x *api.Execution) {
	for n := 1; n <= x.Attempt && ctx.Err() == nil; n++ {
		q.push(ctx, q.start(ctx, x, n))
	}
	for n, more := x.Attempt+1, wasRestored(x); more; n++ {
		s := q.start(ctx, x, n)
		<-s.done
		more = s.found.Bytes > 0
		if more || check.CodeOf(s.err) == check.Unavailable {
			q.push(ctx, s)
		}
	}
}

// wasRestored reports whether the part x was ended by restoring a snapshot. The archive may then have the output of
// attempts that began after the snapshot.
func wasRestored(x *api.Execution) bool {
	return execution.Reason(x.Reason) == execution.ReasonRestored
}

func (q *searchQueue) start(ctx context.Context, x *api.Execution, attempt int) *search {
	s := &search{x: x, attempt: attempt, done: make(chan struct{})}
	request := client.OutputSearch{Attempt: attempt, Pattern: q.pattern, Limit: maxMatches, Once: q.gaveUp.Load()}
	q.wg.Go(func() {
		defer close(s.done)
		s.found, s.err = q.client.SearchOutput(ctx, x, request)
		if check.CodeOf(s.err) == check.Unavailable {
			q.gaveUp.Store(true)
		}
	})
	return s
}

func (q *searchQueue) push(ctx context.Context, s *search) {
	select {
	case q.started <- s:
	case <-ctx.Done():
	}
}

// missing explains why some or all of the attempt's output was not searched. It returns "" if the search was complete.
func (s *search) missing() string {
	if s.err != nil {
		return s.err.Error()
	}
	return s.found.Missing
}

func (f *follower) printMatches(s *search) {
	w := f.writerOf(*s.x)
	for _, line := range s.found.Lines {
		w.printLine(w.name, w.id, line.At, line.Bytes())
	}
	if why := s.missing(); why != "" {
		f.gaps.Add(*s.x, s.attempt, why)
	}
	if hidden := s.found.Total - len(s.found.Lines); hidden > 0 {
		f.gaps.Add(*s.x, s.attempt, fmt.Sprintf("%d more lines match; see orrery execution logs %s --attempt %d",
			hidden, s.x.ID, s.attempt))
	}
}

// searchTotals counts the results of searches.
type searchTotals struct {
	lines   int
	begun   await.ExecutionCount
	matched await.ExecutionCount
	partial await.ExecutionCount // executions with output that could not be searched
}

func (t *searchTotals) add(s *search) {
	t.lines += s.found.Total
	t.begun.Add(s.x)
	if s.found.Total > 0 {
		t.matched.Add(s.x)
	}
	if s.missing() != "" {
		t.partial.Add(s.x)
	}
}

// summary returns the result in one line. It begins with "searched" only if nothing was left out.
func (t *searchTotals) summary(list client.History, stopped bool) string {
	total := api.CountExecutions(list.Executions)
	executions, lines := printer.Plural(total, "execution"), printer.Plural(t.lines, "line")
	lacks := ""
	if stopped {
		lacks += fmt.Sprintf("; stopped after %d", t.begun.Total)
	}
	if t.partial.Total > 0 {
		lacks += fmt.Sprintf("; %d could not be searched fully", t.partial.Total)
	}
	if list.More != 0 || isCutShort(list) || len(list.Warnings) > 0 {
		lacks += "; there may be other executions"
	}
	if lacks != "" {
		return fmt.Sprintf("incomplete search: found %s in %d of %s%s", lines, t.matched.Total, executions, lacks)
	}
	return fmt.Sprintf("searched %d of %s, found %s in %d", total, executions, lines, t.matched.Total)
}
