package pick

// If returns yes if the condition is true, and no otherwise. Unlike the ternary operator of other languages, If
// evaluates both values, so it cannot guard against a nil pointer.
func If[T any](condition bool, yes, no T) T {
	if condition {
		return yes
	}
	return no
}

// First returns the first item, or nil if there are no items.
func First[T any](items []*T) *T {
	if len(items) == 0 {
		return nil
	}
	return items[0]
}
