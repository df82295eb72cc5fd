package job

import (
	"slices"
	"strings"
)

// Under the rules of releases before 1.2.0, a parameter that takes a parent job's output gets only the tail of a long
// output. The value is incomplete anyway, so cutting it further is better than failing on the size limit. For example,
// a job that reports a failed import still runs if the import has printed a lot.

// isTailOfOutput reports whether the parameter value v is the tail of a parent job's printed output, and may be cut to
// fit the size limit. The path argument names the result that v came from, such as "import.output".
func isTailOfOutput(v Value, path string, parents []Parent) bool {
	if v.Source != SourceResult || v.Sealed != nil || strings.TrimPrefix(path, v.Job+".") != outputResult {
		return false
	}
	return slices.ContainsFunc(parents, func(p Parent) bool {
		_, isWritten := p.Results[outputResult]
		return p.Job == v.Job && p.mixesOutput && p.MayShorten && !isWritten
	})
}

// shortenTails cuts the beginnings off the values whose indices are listed in tails, until those values together fit
// into the given number of bytes. The longest values lose most. The slice of indices is reordered.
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
