package output

import (
	"fmt"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
)

// OrDash formats a table cell, with a dash for the zero value.
func OrDash[T comparable](value T) string {
	if value == *new(T) {
		return "-"
	}
	return fmt.Sprint(value)
}

// FormatEach returns the text that the function name gives for each element, in the order of the elements.
func FormatEach[T any](all []T, name func(T) string) []string {
	names := make([]string, len(all))
	for i, one := range all {
		names[i] = name(one)
	}
	return names
}

// DurationCell formats a duration for a table, such as 14h or 7d, with a dash for zero.
func DurationCell(d api.Duration) string {
	if d == 0 {
		return "-"
	}
	return api.FormatDays(time.Duration(d))
}

// namesInCell limits how many names a table cell lists.
const namesInCell = 5

// NamesCell formats the beginning of a list of total names for a table, as in "a,b,c,d,e and 7 more". first holds the
// names that are known. An empty list is a dash.
func NamesCell(first []string, total int) string {
	first = first[:min(len(first), namesInCell)]
	if total > len(first) {
		return fmt.Sprintf("%s and %d more", strings.Join(first, ","), total-len(first))
	}
	return OrDash(strings.Join(first, ","))
}
