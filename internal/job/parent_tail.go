package job

import (
	"slices"
	"strings"
)

// Before rules 8, a parameter that takes a job's output gets the end of it, and never all of a long one. So it may as
// well get a little less, and a failure report still runs after an import that has printed a lot.

// isTailOfOutput reports whether a value, which was found at a path, is such an end.
func isTailOfOutput(v Value, path string, parents []Parent) bool {
	if v.Source != SourceResult || v.Sealed != nil || strings.TrimPrefix(path, v.Job+".") != outputResult {
		return false
	}
	return slices.ContainsFunc(parents, func(p Parent) bool {
		_, isWritten := p.Results[outputResult]
		return p.Job == v.Job && p.mixesOutput && p.MayShorten && !isWritten
	})
}

// shortenTails cuts the beginnings off the values at some indices until they total at most room bytes. The longest
// values lose most. It reorders tails.
func shortenTails(all Values, tails []int, room int) {
	slices.SortStableFunc(tails, func(a, b int) int { return len(all[a].Text) - len(all[b].Text) })
	for n, i := range tails {
		share := room / (len(tails) - n)
		if text := all[i].Text; len(text) > share {
			all[i].Text = strings.ToValidUTF8(text[len(text)-share:], "")
		}
		room -= len(all[i].Text)
	}
}
