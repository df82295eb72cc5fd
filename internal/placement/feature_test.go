package placement

import (
	"slices"
	"testing"
)

func TestEachFeatureHasItsRow(t *testing.T) {
	for i, f := range features {
		if f.bit != 1<<i || ParseFeatures(FeatureNames(f.bit)) != f.bit || (i > 0 && f.since < features[i-1].since) {
			t.Errorf("row %d is %+v", i, f)
		}
	}
	for release, want := range map[Release]Features{
		Release1879a41: 0x1,
		Release48d6b2b: 0x7,
		Release100:     0x300ff,
		Release110:     0x7fff,
	} {
		if got := FeaturesOf(release); got != want {
			t.Errorf("release %d offers %#x, and was released with %#x", release, got, want)
		}
	}
}

func TestWorkGoesToMembersThatCanRunIt(t *testing.T) {
	of := func(name string, r Release) Candidate {
		return Candidate{Member: name, Missing: Missing(FeaturesOf(r))}
	}
	first := of("a", Release1879a41)
	old := of("b", Release100)
	older := of("c", Release100)
	busy := of("d", ThisRelease)
	busy.Running = 5
	for name, test := range map[string]struct {
		p         Placement
		members   []Candidate
		want      []string
		shortfall string
	}{
		"a busy new member": {Placement{Needs: SecretResults}, []Candidate{old, busy}, []string{"d"}, ""},
		"all that can": {
			Placement{Needs: Secrets, Targets: TargetsAll}, []Candidate{first, old, busy}, []string{"b", "d"}, "",
		},
		"preferred":             {Placement{Needs: WholeHandOver}, []Candidate{old, busy}, []string{"d"}, ""},
		"preferred, and absent": {Placement{Needs: WholeHandOver}, []Candidate{old}, []string{"b"}, ""},
		"each is named": {
			Placement{Items: true},
			[]Candidate{old, older},
			nil,
			"no matching member can run it: b and c must be upgraded to run jobs with each",
		},
		"an upgrade that would not help": {
			Placement{Needs: Arguments, Uses: map[string]int64{"gpu": 1}},
			[]Candidate{old, {Member: "e", Missing: Arguments, Has: map[string]int64{"gpu": 1}}},
			nil,
			"no matching member can run it: e must be upgraded to run containers with args or entrypoint",
		},
	} {
		got, why := test.p.Choose(test.members, 1), test.p.Shortfall(test.members)
		if !slices.Equal(got, test.want) || why != test.shortfall {
			t.Errorf("%s: chose %v, with the shortfall %q", name, got, why)
		}
	}
}
