package pick

func If[T any](first bool, yes, no T) T {
	if first {
		return yes
	}
	return no
}

func First[T any](items []*T) *T {
	if len(items) == 0 {
		return nil
	}
	return items[0]
}
