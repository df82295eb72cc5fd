package scenario

import (
	"testing"
	"time"

	"pgregory.net/rapid"
)

// drawClaim draws a promise about jobs of s.
func drawClaim(t *rapid.T, s *Scenario) Promise {
	name := rapid.Custom(func(t *rapid.T) string { return rapid.SampledFrom(s.Jobs).Draw(t, "job").Name })
	p := Promise{Name: OwnPromises, Jobs: rapid.SliceOfNDistinct(name, 1, 1, rapid.ID).Draw(t, "jobs")}
	p.Claim = rapid.SampledFrom([]Claim{
		{Verb: Starts, Kind: ClaimWithin, Limit: 3 * time.Minute},
		{Verb: Ends, Kind: ClaimWithin, Limit: time.Second},
		{Verb: Succeeds, Kind: ClaimWithin, Limit: time.Hour, Chain: true},
		{Verb: Succeeds, Kind: ClaimEvery, Limit: 90 * time.Second},
		{Verb: Runs, Kind: ClaimAtLeast, Times: 5},
		{Verb: Fails, Kind: ClaimAtMost},
		{Verb: Runs, Kind: ClaimAtOnce, Times: 2},
		{Verb: Runs, Kind: ClaimOn, On: []Place{{Key: "role", Value: "web"}, {Key: "disk", Value: "ssd"}}},
		{Verb: Never, Kind: ClaimBeside, Others: []string{name.Draw(t, "other")}},
	}).Draw(t, "claim")
	return p
}

// TestClaimsRoundTrip also checks that alternative spellings are equivalent.
func TestClaimsRoundTrip(t *testing.T) {
	for text, want := range map[string]string{
		"etl starts within 180s":                "etl starts within 3m",
		"etl,load never beside tick, backup":    "etl, load never beside tick, backup",
		"etl never fails":                       "etl fails at most 0 times",
		"etl succeeds at least 1 times":         "etl succeeds at least 1 time",
		"tick runs at most 2 at once":           "tick runs at most 2 at once",
		"backup runs on role=web disk=ssd":      "backup runs on role=web disk=ssd",
		"load runs every 1h # or somebody asks": "load runs every 1h",
	} {
		jobs := "members 1 server\nlasts 1m\njob etl manually\njob load manually\njob backup manually\njob tick manually times 3\n"
		s, err := Parse("x.scenario", []byte(jobs+"promise "+text))
		if err != nil {
			t.Error(err)
		} else if got := s.Promises[0].what(); got != want {
			t.Errorf("%s: printed as %s, want %s", text, got, want)
		}
	}
}
