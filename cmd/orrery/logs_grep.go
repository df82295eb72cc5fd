//go:build !wasip1

package main

import (
	"context"
	"fmt"
	"io"
	"strings"
	"sync"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
)

const (
	maxSearches       = 8                // attempts that are searched at once, or wait to be printed
	maxMatches        = 10_000           // lines of one attempt
	maxGapsNamed      = 10               // further gaps are only counted
	searchLogInterval = 10 * time.Second // between lines of progress, without a terminal
)

// search is the search of one attempt.
type search struct {
	x       *api.Execution
	attempt int
	done    chan struct{}
	found   api.Matches
	err     error
}

// grep prints the lines that match in all attempts of some executions, in their order.
func (f *follower) grep(all []api.Execution) error {
	ctx, cancel := context.WithCancel(f.cmd.Context())
	var wg sync.WaitGroup
	defer wg.Wait()
	defer cancel()
	searches := make(chan *search, maxSearches-1)
	wg.Go(func() {
		defer close(searches)
		for i := range all {
			for n := max(1, all[i].FirstAttempt()); n <= all[i].Attempt && ctx.Err() == nil; n++ {
				s := &search{x: &all[i], attempt: n, done: make(chan struct{})}
				select {
				case searches <- s:
				case <-ctx.Done():
					return
				}
				wg.Go(func() {
					defer close(s.done)
					s.found, s.err = f.client.SearchOutput(ctx, s.x, s.attempt, f.pattern.String(), maxMatches)
				})
			}
		}
	})

	stderr, total := f.cmd.ErrOrStderr(), api.CountExecutions(all)
	progress := printer.NewProgress(f.stderr, searchLogInterval)
	searched := 0
	matched := 0
	lines := 0
	last := int64(0)
	lastMatched := int64(0)
	for s := range searches {
		progress.Printf("searched %d of %d executions, found %d lines", searched, total, lines)
		<-s.done
		if ctx.Err() != nil {
			break
		}
		if code := orrery.CodeOf(s.err); s.err != nil && code != orrery.NotFound && code != orrery.Unavailable {
			// See showLatest.
			progress.Hide()
			return s.err
		}
		if s.x.Group != last {
			searched, last = searched+1, s.x.Group
		}
		if s.found.Total > 0 && s.x.Group != lastMatched {
			matched, lastMatched = matched+1, s.x.Group
		}
		lines += s.found.Total
		if s.found.Total > 0 || s.err != nil || s.found.Missing != "" {
			progress.Hide()
			f.printMatches(s)
		}
	}
	progress.Hide()
	fmt.Fprintf(stderr, "searched %d of %s, found %s in %d\n",
		searched, printer.Plural(total, "execution"), printer.Plural(lines, "line"), matched)
	return ctx.Err()
}

func (f *follower) printMatches(s *search) {
	w := f.writerOf(*s.x)
	for _, line := range s.found.Lines {
		w.line(w.name, w.id, line.At, line.Bytes())
	}
	switch hidden := s.found.Total - len(s.found.Lines); {
	case s.err != nil:
		f.gaps.add(*s.x, s.err.Error())
	case s.found.Missing != "":
		f.gaps.add(*s.x, s.found.Missing)
	case hidden > 0:
		f.gaps.add(*s.x, fmt.Sprintf("%d more lines match; see orrery execution logs %s --attempt %d",
			hidden, s.x.ID, s.attempt))
	}
}

// gaps collects the executions whose output was not read completely. They must be added in order.
type gaps struct {
	count int
	last  string   // the id of the latest
	named []string // the first ones, with their reasons
}

func (g *gaps) add(x api.Execution, why string) {
	if x.ID == g.last {
		return
	}
	g.count = g.count + 1
	g.last = x.ID
	if len(g.named) < maxGapsNamed {
		g.named = append(g.named, printer.Plain(fmt.Sprintf("execution %s of %s: %s", x.ID, x.JobName, why)))
	}
}

func (g *gaps) print(w io.Writer) {
	switch {
	case g.count == 1:
		fmt.Fprintf(w, "warning: the answer lacks output of %s\n", g.named[0])
	case g.count > 1:
		fmt.Fprintf(w, "warning: the answer lacks output of %d executions:\n  %s\n",
			g.count, strings.Join(g.named, "\n  "))
	}
	if more := g.count - len(g.named); more > 0 {
		fmt.Fprintf(w, "  and %d more\n", more)
	}
}
