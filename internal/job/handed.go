package job

import (
	"slices"
	"strings"
)

// HandedBy says where a parameter of a chained run has its value from, unless one is given: [SourceResult], even if
// that is not usable, or [SourceRoot]. Otherwise, and for an unknown name, it returns [SourceDefault].
func HandedBy(ps Params, name string, root Given, parents []Parent) ValueSource {
	p, declared := ps[name]
	if !declared {
		return SourceDefault
	}
	if _, found, err := resultAt(p, p.path(name), parents); found || err != nil {
		return SourceResult
	}
	if _, found := root.value(name, SourceRoot); found {
		return SourceRoot
	}
	return SourceDefault
}

// TakesResults reports whether a job that needs parent takes its list, or the value of a parameter, from that parent.
func TakesResults(j *Job, parent Parent) bool {
	list, _, _ := strings.Cut(strings.TrimPrefix(j.Each.From, parent.Job+"."), ".")
	return parent.Results[list] != "" || slices.ContainsFunc(j.Params.Names(), func(name string) bool {
		return HandedBy(j.Params, name, Given{}, []Parent{parent}) == SourceResult
	})
}
