package job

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
