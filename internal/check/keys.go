package check

import "slices"

// SortedKeys is slices.Sorted(maps.Keys(m)) with at most one allocation. That takes three even for an empty map, and
// the checks of one job walk dozens of maps, most of them empty.
func SortedKeys[V any](m map[string]V) []string {
	keys := slices.Grow([]string(nil), len(m))
	for key := range m {
		keys = append(keys, key)
	}
	slices.Sort(keys)
	return keys
}
