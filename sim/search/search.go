// Package search draws scenarios, and looks for runs that reach new behavior.
//
// [Random] is the generator. What it can draw is in two tables of topics: features.go and troubles.go.
//
// A [Search] keeps the scenarios and seeds
// of runs that did, and changes them slightly for the next ones.
//
// A search works in generations. [Search.Next] returns candidates, which the caller runs,
// concurrently if it likes. The caller then reports what each of them reached to
// [Search.Learn], in the original order. The next candidates depend only on the seeds and
// on what was learned, so a search with the same generations is repeatable.
//
// The features of a run are the decisions that it reached, and the probes and the reactions of actors, each with the
// magnitude (a power of two) of how often it occurred. A run with a new feature is kept,
// as in coverage-guided fuzzing (Zalewski, American Fuzzy Lop, 2013). Half of each
// generation is derived from kept runs. The other half continues through the seeds of the
// original scenarios, so that a search also finds what chance alone would.
//
// The package changes scenarios but does not run them. All its scenarios pass Check.
package search

import (
	"fmt"
	"maps"
	"math/bits"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/netsim"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// Candidate is a scenario with a seed to run.
type Candidate struct {
	Scenario *scenario.Scenario
	Seed     uint64
	Made     string // the last change; "" for an original scenario
	parent   *entry // nil for an original scenario
	base     *scenario.Scenario
	changes  int       // number of changes since the original
	workload *workload // that the original was drawn from; nil for a written one
}

// Seen is the coverage of a run.
type Seen struct {
	Probes    map[string]uint64
	Reactions map[string]uint64
	Schedule  []scenario.Fault // the injected faults with exact times and members
	Decisions []string         // names for the branches of the product's code that it took, if they were counted
}

// Search is the state of a search. Use [New] to create one.
type Search struct {
	chance *rand.Rand
	check  func(*scenario.Scenario) error
	fresh  func() Candidate // returns the next original
	seen   map[feature]bool
	corpus []*entry
}

// New returns a search that starts from the given scenarios, each with its seeds from
// first on. New scenarios must pass check as well as the language's own Check. Equal
// salts give equal searches.
func New(
	scenarios []*scenario.Scenario,
	first func(*scenario.Scenario) uint64,
	check func(*scenario.Scenario) error,
	salt uint64,
) *Search {
	var next []Candidate
	for _, s := range scenarios {
		next = append(next, Candidate{Scenario: s, Seed: first(s), base: s})
	}
	turn := 0
	return newSearch(check, salt, func() Candidate {
		c := next[turn]
		next[turn].Seed++
		turn = (turn + 1) % len(next)
		return c
	})
}

// NewRandom returns a search that starts from the scenarios of [Random], from the salt first on, each with its salt as
// its seed. All scenarios pass check. Equal arguments give equal searches.
func NewRandom(first uint64, check func(*scenario.Scenario) error) *Search {
	salt := first
	return newSearch(check, first, func() Candidate {
		w := random(salt, check)
		c := Candidate{Scenario: w.s, Seed: salt, base: w.s, workload: w}
		salt++
		return c
	})
}

func newSearch(check func(*scenario.Scenario) error, salt uint64, fresh func() Candidate) *Search {
	return &Search{chance: netsim.Stream(salt, "search"), check: check, fresh: fresh, seen: map[feature]bool{}}
}

// Next returns n candidates.
func (s *Search) Next(n int) []Candidate {
	made := make([]Candidate, n)
	for i := range made {
		if i%2 == 0 || len(s.corpus) == 0 {
			made[i] = s.fresh()
		} else {
			made[i] = s.mutated()
		}
	}
	return made
}

// Learn records what a candidate reached, and returns the number of features that are
// new.
func (s *Search) Learn(c Candidate, seen Seen) int {
	fresh, more := s.addFeatures(seen)
	if c.parent != nil && fresh+more > 0 {
		c.parent.finds++
	}
	if fresh+more > 0 {
		c.parent = nil // release entries that are no longer kept
		s.addToCorpus(&entry{Candidate: c, schedule: seen.Schedule, newNames: fresh, newBuckets: more})
	}
	return fresh + more
}

// Corpus returns the kept runs, oldest first.
func (s *Search) Corpus() []Candidate {
	kept := make([]Candidate, len(s.corpus))
	for i, e := range s.corpus {
		kept[i] = e.Candidate
	}
	return kept
}

// mutated returns a mutation of a kept run.
func (s *Search) mutated() Candidate {
	e := s.pick()
	e.picks++
	m := &mutator{chance: s.chance, entry: e, others: s.corpus}
	changed, how := m.mutate(s.check)
	c := Candidate{Scenario: changed, Seed: m.seed, Made: how, parent: e, base: e.base, changes: e.changes + 1}
	c.workload = e.workload
	c.name()
	return c
}

// name marks a changed scenario in its description.
func (c *Candidate) name() {
	const mark = "-guided"
	name, ext := c.base.Name, ""
	if dot := strings.LastIndexByte(name, '.'); dot > strings.LastIndexByte(name, '/') {
		name, ext = name[:dot], name[dot:]
	}
	c.Scenario.Name = name + mark + ext
	c.Scenario.About = strings.TrimPrefix(
		fmt.Sprintf("%s\n\nChanged %d times by a guided exploration, last: %s.", c.base.About, c.changes, c.Made),
		"\n\n",
	)
}

// feature is a probe or reaction with the magnitude of how often it occurred.
type feature struct {
	name   string
	bucket int // 1 for once, 2 for two or three times, 3 for four to seven times, …
}

// addFeatures records the features of a run. It returns the number of new names, and of known
// names with a new magnitude.
func (s *Search) addFeatures(seen Seen) (fresh, more int) {
	for _, name := range seen.Decisions {
		if f := (feature{name: "decision " + name}); !s.seen[f] {
			s.seen[f] = true
			fresh++
		}
	}
	for kind, counts := range map[string]map[string]uint64{"probe ": seen.Probes, "reaction ": seen.Reactions} {
		for name, n := range counts { // order does not matter, as they are only counted
			switch f := (feature{kind + name, bits.Len64(n)}); {
			case n == 0 || s.seen[f]:
			case s.seen[feature{name: f.name}]:
				s.seen[f] = true
				more++
			default:
				s.seen[f] = true
				s.seen[feature{name: f.name}] = true
				fresh++
			}
		}
	}
	return fresh, more
}

// entry is a kept run.
type entry struct {
	Candidate
	schedule             []scenario.Fault
	newNames, newBuckets int // numbers of new features
	picks                int // how often it was mutated
	finds                int // how often that found something new
}

// maxCorpus limits the kept runs.
const maxCorpus = 256

// addToCorpus adds an entry to the corpus. If it is full, the least promising entry is dropped.
func (s *Search) addToCorpus(e *entry) {
	s.corpus = append(s.corpus, e)
	if len(s.corpus) <= maxCorpus {
		return
	}
	worst := slices.MinFunc(s.corpus, func(a, b *entry) int { return int(a.weight()) - int(b.weight()) })
	s.corpus = slices.DeleteFunc(s.corpus, func(e *entry) bool { return e == worst })
}

// weight estimates the benefit of mutating an entry. It is high if the entry or its
// children found something new, and drops with each use.
func (e *entry) weight() uint64 {
	const fine = 64 // for enough precision in the division
	worth := 1 + min(e.newBuckets, 20) + 8*min(e.newNames, 20) + 8*e.finds
	return uint64(max(fine*worth/(1+e.picks), 1))
}

// pick returns a random entry, by weight.
func (s *Search) pick() *entry {
	sum := uint64(0)
	for _, e := range s.corpus {
		sum += e.weight()
	}
	at := netsim.Below(s.chance, sum)
	for _, e := range s.corpus {
		if at < e.weight() {
			return e
		}
		at -= e.weight()
	}
	panic("search: the weights of the corpus do not add up")
}

// Names returns the names of all features seen, without their counts.
func (s *Search) Names() []string {
	names := map[string]bool{}
	for f := range s.seen {
		names[f.name] = true
	}
	return slices.Sorted(maps.Keys(names))
}
