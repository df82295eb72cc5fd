//go:build !wasip1

package main

import (
	"fmt"
	"strings"
)

// describeVersions returns the numbers of versions, which are given latest first, as ranges: "1 to 2, or 1000001".
// They jump after a restore.
func describeVersions[V any](all []V, number func(V) uint64) string {
	var ranges []string
	for i := len(all) - 1; i >= 0; i-- {
		first := i
		for i > 0 && number(all[i-1]) == number(all[i])+1 {
			i--
		}
		text := fmt.Sprint(number(all[first]))
		if i < first {
			text += fmt.Sprintf(" to %d", number(all[i]))
		}
		ranges = append(ranges, text)
	}
	return strings.Join(ranges, ", or ")
}
