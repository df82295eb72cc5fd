package placement

import (
	"slices"
	"testing"
)

func TestSickMembersAreChosenOnlyIfTooFewHealthyOnesMatch(t *testing.T) {
	tags := map[string]string{"role": "web"}
	var (
		busy   = Candidate{Member: "busy", Tags: tags, Slots: 2, Running: 1, Lags: true}
		full   = Candidate{Member: "full", Tags: tags, Slots: 2, Running: 2}
		other  = Candidate{Member: "other"}
		sick   = Candidate{Member: "sick", Tags: tags, Sick: true}
		sicker = Candidate{Member: "sicker", Tags: tags, Sick: true, Running: 1}

		one = Placement{Tags: tags}
		all = Placement{Targets: TargetsAll}
		two = Placement{Tags: map[string]string{"role": "web:2"}}
	)
	for name, c := range map[string]struct {
		placement Placement
		among     []Candidate
		want      []string
	}{
		"a busy member is better":      {one, []Candidate{sick, busy}, []string{"busy"}},
		"a full member is waited for":  {one, []Candidate{sick, full}, nil},
		"the only choice is tried":     {one, []Candidate{sick, other}, []string{"sick"}},
		"a count is filled up":         {two, []Candidate{sicker, sick, busy}, []string{"sick", "busy"}},
		"a count waits for a full one": {two, []Candidate{sicker, sick, full}, nil},
		"all means all":                {all, []Candidate{sick, busy}, []string{"busy", "sick"}},
	} {
		if got := c.placement.Choose(c.among, 1); !slices.Equal(got, c.want) {
			t.Errorf("%s: chose %v, want %v", name, got, c.want)
		}
	}
}
