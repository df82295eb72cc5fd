//go:build linux

package bench

import (
	"context"
	"strings"
	"testing"
)

func TestProgramsTakeTurns(t *testing.T) {
	for name, c := range map[string]struct {
		interruptAt int
		order       string
		want        []string
	}{
		"all rounds": {0, "new old old new new old", []string{
			"load 4 1\nbefore 3 0\nratio 1.33 -\nload 40 -\nbefore 30 -\nratio 1.33 -",
			"whole 16\nbefore 9\nratio 1.78",
		}},
		"an interrupted run is left out": {4, "new old old new", []string{"load 1 1\nbefore 2.5 0", "interrupted"}},
		"unless it is the first":         {1, "new", []string{"load 1 1\nload 10 -", "interrupted"}},
	} {
		t.Run(name, func(t *testing.T) {
			ctx, interrupt := context.WithCancel(t.Context())
			defer interrupt()
			var order []string
			m := Measurement{run: func(b *Bench, _ context.Context, r *Result) error {
				order = append(order, b.opts.Program)
				n := len(order)
				r.add("load", count("n", n), count("missed", 1/n))
				r.add("load", count("n", 10*n))
				r.Rows[0].Summary = []Row{{At: "whole", Figures: []Figure{count("square", n*n)}}}
				if n == c.interruptAt {
					interrupt()
				}
				return nil
			}}
			r, err := New(Options{Program: "new", Say: t.Logf}).Rounds(ctx, m, 3, "old")
			if got := strings.Join(order, " "); err != nil || got != c.order {
				t.Errorf("%s, %v, want %s", got, err, c.order)
			}
			hasLines(t, r, c.want...)
		})
	}
}
