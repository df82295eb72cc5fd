package runs

import (
	"fmt"
	"strings"
)

// AboutItems names chosen items in the audit log. It is "" for none.
func AboutItems(names []string) string {
	const shown = 10
	var short []string
	for _, name := range names[:min(len(names), shown)] {
		short = append(short, fmt.Sprintf("item %.100s", name))
	}
	if len(names) > shown {
		short = append(short, fmt.Sprintf("and %d more", len(names)-shown))
	}
	return strings.Join(short, ", ")
}
