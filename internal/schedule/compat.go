package schedule

import "cmp"

// Compat selects whose rules a job follows where schedulers differ.
type Compat uint8

const (
	CompatDefault Compat = iota // the cluster's setting
	CompatNone                  // Orrery's rules
	CompatDkron                 // Dkron's rules: see docs/dkron.md
)

// Validate rejects a value without a name.
func (w Compat) Validate() error { return compatNames.Check(w) }

// FollowDkron applies Dkron's DST rules: a skipped local time is never due, and a repeated one is
// due twice.
func FollowDkron(s *Spec) {
	s.Compat = CompatDkron
	s.DST = cmp.Or(s.DST, DST{Gap: GapSkip, Repeat: RepeatBoth})
}

// dkronSeed returns the seed from which Dkron derives the values of ~.
func dkronSeed(name string) (sum uint64) {
	for _, r := range name {
		sum += uint64(r)
	}
	return sum
}
