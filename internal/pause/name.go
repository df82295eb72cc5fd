package pause

import (
	"strconv"
	"strings"
)

// Orrery names the pauses that it writes after their cause and their job, such as skip-backup. All scopes share the
// names, so that one may be taken. It then appends a number: skip-backup-2.

// maxStem leaves room in the longest name for a number up to [MaxPauses].
const maxStem = 120

// FreeName returns the usual name of a pause, or else the first numbered one that is not taken.
func FreeName(usual string, taken func(name string) bool) string {
	name := usual
	for n := 2; taken(name); n++ {
		name = stem(usual) + strconv.Itoa(n)
	}
	return name
}

// IsNamed reports whether [FreeName] could return a name.
func IsNamed(name, usual string) bool {
	number, numbered := strings.CutPrefix(name, stem(usual))
	_, err := strconv.ParseUint(number, 10, 16)
	return name == usual || (numbered && err == nil)
}

func stem(usual string) string {
	return strings.ToValidUTF8(usual[:min(len(usual), maxStem)], "") + "-"
}
