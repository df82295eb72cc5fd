package items

import (
	"fmt"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func TestANameMeansOneItem(t *testing.T) {
	for name, test := range map[string]struct{ list, names, want string }{
		"by text":                          {"a b c", "c a c", "[0 2]"},
		"by index":                         {"a b c", "1 #2", "[1 2]"},
		"a number is a text first":         {"2 1 0", "0", "[2]"},
		"among numbers, no bare index":     {"7 8 9", "1", "not_found"},
		"a text that looks like an index":  {"#1 b", "#1", "[0]"},
		"a repeated text is ambiguous":     {"a a", "a", "invalid"},
		"but its index is not":             {"a a", "#1", "[1]"},
		"one unknown name spoils them all": {"a b", "a x", "not_found"},
		"an empty list":                    {"", "a", "not_found"},
	} {
		var rows []*orrerypb.ItemRow
		for i, text := range strings.Fields(test.list) {
			rows = append(rows, &orrerypb.ItemRow{Index: uint32(i), Text: text})
		}
		found, err := FindAll(rows, strings.Fields(test.names))
		var indices []uint32
		for _, row := range found {
			indices = append(indices, row.Index)
		}
		got := fmt.Sprint(indices)
		if err != nil {
			got = string(check.CodeOf(err))
		}
		if got != test.want {
			t.Errorf("%s: %s, want %s", name, got, test.want)
		}
	}
}
