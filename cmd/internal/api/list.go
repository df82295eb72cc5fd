package api

// NotNull returns an empty list for nil, which JSON would encode as null.
func NotNull[T any](all []T) []T {
	if all == nil {
		return []T{}
	}
	return all
}
