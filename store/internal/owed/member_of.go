package owed

import "slices"

// DistinctNames sorts names in place, and drops empty and repeated ones.
func DistinctNames(names []string) []string {
	slices.Sort(names)
	return slices.DeleteFunc(slices.Compact(names), func(name string) bool { return name == "" })
}
