package feature

import "testing"

func TestAVersionHasItsFeaturesAndTheEarlierOnes(t *testing.T) {
	for f, since := range map[Feature]uint32{
		Basics:    1,
		DayCounts: 2,
		Secrets:   3,
		Alerts:    5,
		Pings:     6,
		Offers:    7,
		Of(8):     8,
	} {
		if f.Version() != since || !Has(since, f) || !Has(since+1, f) || Has(since-1, f) {
			t.Errorf("feature %#x has version %d, or is not there from %d on", f, f.Version(), since)
		}
	}
	if !Has(0, 0) {
		t.Error("a need of nothing is not met")
	}
}

func TestTheGreatestFeatureNeedsTheLatestVersion(t *testing.T) {
	if got := max(Pings, Archive, Secrets).Version(); got != 7 {
		t.Errorf("version %d, want 7", got)
	}
	if Has(8, Of(1<<24)) {
		t.Error("a huge version wraps around")
	}
}
