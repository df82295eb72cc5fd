package check

import "strings"

// Nearest returns the known name with the smallest [TypoDistance] to name, or "" if none is
// close. It ignores case and separators. The first name wins a tie.
func Nearest(name string, known []string) string {
	plain := strings.NewReplacer("_", "", "-", "", ".", "", " ", "")
	name = plain.Replace(strings.ToLower(name))
	if len(name) > maxNameBytes {
		return ""
	}
	nearest, least := "", 1+max(1, len(name)/3) // with more typos it is a different word
	for _, k := range known {
		if d := TypoDistance(name, plain.Replace(strings.ToLower(k))); d < least {
			nearest, least = k, d
		}
	}
	return nearest
}

// EditDistance returns the Levenshtein distance: the number of bytes to insert, delete or
// replace to turn a into b.
func EditDistance(a, b string) int { return editDistance(a, b, 2) }

// TypoDistance is like [EditDistance], but counts a swap of two adjacent bytes as one edit.
func TypoDistance(a, b string) int { return editDistance(a, b, 1) }

func editDistance(a, b string, swapCost int) int {
	before := make([]int, len(b)+1)
	row := make([]int, len(b)+1)
	next := make([]int, len(b)+1)
	for j := range row {
		row[j] = j
	}
	for i := 1; i <= len(a); i++ {
		next[0] = i
		for j := 1; j <= len(b); j++ {
			cost := 1
			if a[i-1] == b[j-1] {
				cost = 0
			}
			next[j] = min(next[j-1]+1, row[j]+1, row[j-1]+cost)
			if i > 1 && j > 1 && a[i-1] == b[j-2] && a[i-2] == b[j-1] {
				next[j] = min(next[j], before[j-2]+swapCost)
			}
		}
		spare := before
		before = row
		row = next
		next = spare
	}
	return row[len(b)]
}
