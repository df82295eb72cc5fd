package placement

import (
	"slices"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/internal/check"
)

// wantProblem checks that err is Invalid and contains want, or that it is nil if want is "".
func wantProblem(t *testing.T, err error, want string) {
	t.Helper()
	if (err == nil) != (want == "") ||
		(err != nil && (check.CodeOf(err) != check.Invalid || !strings.Contains(err.Error(), want))) {
		t.Errorf("got the error %v, want %q", err, want)
	}
}

func TestAMemberNeedsEveryResourceFree(t *testing.T) {
	type amounts = map[string]int64
	members := []Candidate{
		{Member: "a", Slots: 8, Running: 5, Has: amounts{"gpu": 2, "memory": 8 << 30}},
		{Member: "b", Slots: 8, Running: 1, Has: amounts{"gpu": 2, "memory": 4 << 30}, Used: amounts{"gpu": 2}},
		{Member: "c", Slots: 2},
	}
	for _, c := range []struct {
		p    Placement
		want string // the member, or the shortfall
	}{
		{Placement{}, "c"},
		{Placement{Uses: amounts{"slots": 7}}, "b"},
		{Placement{Uses: amounts{"gpu": 2, "slots": 3}}, "a"},
		{Placement{Uses: amounts{"gpu": 1, "slots": 4}}, "not enough free gpu or slots on a and b"},
		{
			Placement{Uses: amounts{"memory": 16 << 30}},
			"no matching member can run it: a has 8GB of memory, and the job uses 16GB",
		},
	} {
		got := c.p.Shortfall(members)
		for _, avoid := range [][]string{nil, {"gone"}} { // the fast path, and the other
			chosen := c.p.Choose(members, 1, avoid...)
			if (got == "" && !slices.Equal(chosen, []string{c.want})) || (got != "" && got != c.want) {
				t.Errorf("%+v: got %v, %q; want %q", c.p, chosen, got, c.want)
			}
		}
	}
	gpu := Placement{Uses: amounts{"gpu": 1}}
	if !gpu.Suits(members[1]) || gpu.Suits(members[2]) || gpu.Against(members[1]) != "has too little free gpu" {
		t.Errorf("a busy member suits, one without the resource does not; against b: %s", gpu.Against(members[1]))
	}
}

func TestAmountsAreReadAsTheyAreWritten(t *testing.T) {
	for _, text := range []string{"0", "1000", "1536MB", "2GB"} {
		if n, err := ParseAmount(text); err != nil || FormatAmount(ResourceMemory, n) != text {
			t.Errorf("%s: got %d, %v", text, n, err)
		}
	}
	for _, text := range []string{"", "0.5", "-1", "many", "NaN", "9999999TB"} {
		_, err := ParseAmount(text)
		wantProblem(t, err, "expected a whole number")
	}
	wantProblem(t, Resource{Name: "db1"}.Validate(), "")
	wantProblem(t, Resource{Name: "db1", Capacity: -1}.Validate(), "capacity -1")
	wantProblem(t, Resource{Name: "slots", Capacity: 1}.Validate(), "each member has its own")
}
