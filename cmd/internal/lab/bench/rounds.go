//go:build linux

package bench

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"
)

// Rounds runs a measurement n times and returns the medians. If beside is not empty, that program takes turns with
// [Options.Program], and its medians are the result's Former. After a failure or cancellation, the result is that of the
// runs that were complete, or else of the first one so far.
func (b *Bench) Rounds(ctx context.Context, m Measurement, n int, beside string) (Result, error) {
	if n == 1 && beside == "" {
		return b.Run(ctx, m)
	}
	own, other := &series{program: b.opts.Program}, &series{program: beside}
	turns := []*series{own}
	if beside != "" {
		turns = append(turns, other)
	}
	for round := 1; round <= n; round++ {
		for _, s := range turns {
			b.opts.Say("%s, round %d of %d: %s", m.Name, round, n, cmp.Or(b.opts.Addr, s.program))
			with := *b
			with.opts.Program = s.program
			r, err := with.Run(ctx, m)
			switch {
			case err == nil && ctx.Err() == nil:
				s.results = append(s.results, r)
			case len(own.results) == 0:
				return r, err
			default:
				r = own.beside(other)
				r.note("interrupted")
				return r, err
			}
		}
		slices.Reverse(turns) // so that a machine that gets slower favours neither
	}
	return own.beside(other), nil
}

// series has the results of one program.
type series struct {
	program string
	results []Result
}

// beside returns the medians, with those of the other program if it has any.
func (s *series) beside(other *series) Result {
	r := s.medians()
	r.note("rounds: %d; figures are medians, except these, which are of the worst round: %s",
		len(s.results), strings.Join(failures, ", "))
	if len(other.results) == 0 {
		return r
	}
	former := other.medians()
	r.Former = &former
	setRatios(r.Rows, former.Rows)
	for _, note := range former.Notes {
		if !slices.Contains(r.Notes, note) {
			r.note("before: %s", note)
		}
	}
	r.note("before: %s; rounds: %d", other.program, len(other.results))
	return r
}

func (s *series) medians() Result {
	r := s.results[0]
	r.Rounds = s.results
	r.Took, r.Notes = 0, nil
	var tables [][]Row
	for _, round := range s.results {
		tables = append(tables, round.Rows)
		r.Took += round.Took
		r.LoadAfter = round.LoadAfter
		for _, note := range round.Notes {
			if !slices.Contains(r.Notes, note) {
				r.Notes = append(r.Notes, note)
			}
		}
	}
	r.Rows = medianRows(tables)
	return r
}

// failures names the figures that count failures, which a median would hide.
var failures = []string{"missed", "lost", "doubled", "others"}

// medianRows merges the rows of several rounds by position.
func medianRows(rounds [][]Row) (rows []Row) {
	for i, first := range rounds[0] {
		values := map[string][]float64{}
		var summaries, windows [][]Row
		for _, round := range rounds {
			if i >= len(round) {
				continue
			}
			for _, f := range round[i].Figures {
				values[f.Name] = append(values[f.Name], f.Value)
			}
			summaries = append(summaries, round[i].Summary)
			windows = append(windows, round[i].Windows)
		}
		row := Row{At: first.At, Summary: medianRows(summaries), Windows: medianRows(windows)}
		for _, f := range first.Figures {
			f.Value = median(values[f.Name])
			if slices.Contains(failures, f.Name) {
				f.Value = slices.Max(values[f.Name])
			}
			row.Figures = append(row.Figures, f)
		}
		rows = append(rows, row)
	}
	return rows
}

// median sorts values, which must not be empty, and returns their median.
func median[T float64 | time.Duration](values []T) T {
	slices.Sort(values)
	n := len(values)
	return (values[(n-1)/2] + values[n/2]) / 2
}

func setRatios(rows, former []Row) {
	for i := range rows {
		before := counterpart(rows, i, former)
		rows[i].Ratios = rows[i].dividedBy(before)
		setRatios(rows[i].Summary, before.Summary)
	}
}
