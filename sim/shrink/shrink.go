// Package shrink reduces a failing scenario: it removes and lowers whatever it can as long as the scenario still fails
// in the same way.
//
// It works on the parsed scenario and runs nothing itself. A Judge decides whether candidates still fail, and may run
// several concurrently; the result does not depend on how many. Each candidate is printed and parsed before it is run,
// so the result is a valid file.
package shrink

import (
	"bytes"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// Judge runs candidates, each with its first seed, and returns the first one, in their order, that fails in the desired
// way. It returns false if there is no time left; the Finding is then ignored.
type Judge func(candidates []*scenario.Scenario) (Finding, bool)

// Finding is the first failing candidate.
type Finding struct {
	Index    int              // of the candidate; < 0: none fails
	At       time.Duration    // virtual time of the failure; 0: unknown
	Schedule []scenario.Fault // the injected faults, as lines of a scenario
}

// Step is an accepted change.
type Step struct {
	What     string // "with fewer faults", "shorter"
	Scenario *scenario.Scenario
}

// ErrHolds is returned for a scenario that does not fail.
var ErrHolds = errors.New("the scenario does not fail")

// Shrink returns the smallest scenario it finds that fails like s does under its first seed, according to judge. It
// calls progress for each accepted change. If judge runs out of time, it returns the best scenario so far.
func Shrink(s *scenario.Scenario, judge Judge, progress func(Step)) (*scenario.Scenario, error) {
	s = withSeed(s, s.Seeds.First)
	s.About = ""
	k := &shrinker{judge: judge, progress: progress, tried: map[string]bool{}}
	if !k.begin(s) {
		return s, ErrHolds
	}
	k.fixpoint()
	if k.beforeConcrete != nil && len(k.best.Faults) > len(k.beforeConcrete.Faults) {
		return smaller(k.best, k.shrinkOther(k.beforeConcrete)), nil
	}
	return k.best, nil
}

// shrinker holds the smallest scenario so far.
type shrinker struct {
	judge          Judge
	progress       func(Step)
	best           *scenario.Scenario
	beforeConcrete *scenario.Scenario // the last one with the original faults; nil: best still has them
	text           string             // of best
	found          Finding
	tried          map[string]bool // texts of candidates that passed
	extraSeeds     int             // number of other seeds to try for candidates
	keepFaults     bool            // keep the original faults
	timedOut       bool            // out of time
}

// begin runs the original scenario and reports whether it fails.
func (k *shrinker) begin(s *scenario.Scenario) bool {
	s, text, ok := tidy(s)
	if !ok {
		return false
	}
	found, more := k.judge([]*scenario.Scenario{s})
	if !more || found.Index != 0 {
		return false
	}
	k.best = s
	k.text = text
	k.found = found
	return true
}

// shrinkOther continues with another failing scenario in the remaining time.
func (k *shrinker) shrinkOther(s *scenario.Scenario) *scenario.Scenario {
	other := &shrinker{judge: k.judge, progress: func(Step) {}, tried: k.tried, timedOut: k.timedOut, keepFaults: true}
	if other.timedOut {
		return s
	}
	if !other.begin(s) {
		return s
	}
	other.fixpoint()
	return other.best
}

// smaller returns the scenario with fewer lines, or a if they are equal.
func smaller(a, b *scenario.Scenario) *scenario.Scenario {
	if Lines(b) < Lines(a) {
		return b
	}
	return a
}

// seedLevels lists how many other seeds to try for a smaller scenario: a failure that depends on chance often needs
// another seed after a change. The last value is for failures that are too rare for a handful of seeds.
var seedLevels = []int{0, 5, 25}

// fixpoint changes the scenario until no change is possible. It tries few seeds as long as that makes progress.
func (k *shrinker) fixpoint() {
	level := 0
	if fail, all := k.failing(); 0 < fail && fail < all {
		level = 1 // the failure depends on the seed, so most changes would hide it
	}
	for !k.timedOut && level < len(seedLevels) {
		before := k.text
		k.round(seedLevels[level])
		switch {
		case k.text != before:
			level = min(level, 1)
		case level == 1 && k.alwaysFails():
			return
		default:
			level++
		}
	}
}

// round tries each kind of change once, largest effect first, and the most effective ones under other seeds too.
func (k *shrinker) round(seeds int) {
	k.extraSeeds = seeds
	if !k.keepFaults {
		k.pinFaults()
	}
	k.shorten()
	k.removeLines()
	k.extraSeeds = 0
	k.removeIdleTime()
	k.simplifyOptions()
	k.weakenFaults()
	k.roundTimes()
}

// alwaysFails reports whether the scenario fails under every seed tried.
func (k *shrinker) alwaysFails() bool {
	fail, all := k.failing()
	return fail == all
}

// failing counts how many of a few other seeds make the scenario fail too.
func (k *shrinker) failing() (fail, all int) {
	var others []*scenario.Scenario
	for _, seed := range k.otherSeeds(seedLevels[1]) {
		others = append(others, withSeed(k.best, seed))
	}
	all = len(others)
	for len(others) > 0 && !k.timedOut {
		found, more := k.judge(others)
		k.timedOut = !more
		if !more || found.Index < 0 {
			break
		}
		fail, others = fail+1, others[found.Index+1:]
	}
	return fail, all
}

// batchSize is the size of a batch for the judge. More would use more processors, but be wasted if the first one
// fails.
const batchSize = 16

// offer passes n candidates to the judge, in order. build creates each one from the best scenario so far, or returns
// nil if it does not apply. took is called for each candidate that becomes the best.
func (k *shrinker) offer(what string, n int, build func(i int) *scenario.Scenario, took func(i int)) {
	for next := 0; next < n && !k.timedOut; {
		b := k.gather(next, n, build)
		next = b.next
		if len(b.scenarios) == 0 {
			continue
		}
		found, more := k.judge(b.scenarios)
		if !more {
			k.timedOut = true
			return
		}
		rejected := b.texts
		if i := found.Index; i >= 0 {
			k.accept(what, b.scenarios[i], b.texts[i], found)
			took(b.from[i])
			rejected, next = b.texts[:i], b.from[i]+1
		}
		for _, text := range rejected {
			k.tried[text] = true
		}
	}
}

// batch is a group of candidates to run together.
type batch struct {
	scenarios []*scenario.Scenario
	texts     []string
	from      []int // the candidate number of each
	next      int   // the number of the next candidate
}

// gather builds the next candidates that have not been tried.
func (k *shrinker) gather(next, n int, build func(i int) *scenario.Scenario) batch {
	b := batch{next: next}
	for ; b.next < n && len(b.scenarios) < batchSize; b.next++ {
		s := build(b.next)
		if s == nil {
			continue
		}
		s.Seeds = k.best.Seeds
		clean, text, ok := tidy(s)
		if !ok || text == k.text {
			continue
		}
		b.add(k.tried, b.next, clean, text)
		for _, seed := range k.otherSeeds(k.extraSeeds) {
			reseeded := withSeed(clean, seed)
			b.add(k.tried, b.next, reseeded, string(scenario.Print(reseeded)))
		}
	}
	return b
}

// add adds a candidate unless it was tried before.
func (b *batch) add(tried map[string]bool, number int, s *scenario.Scenario, text string) {
	if tried[text] || slices.Contains(b.texts, text) {
		return
	}
	b.scenarios = append(b.scenarios, s)
	b.texts = append(b.texts, text)
	b.from = append(b.from, number)
}

// withSeed returns the scenario with another seed.
func withSeed(s *scenario.Scenario, seed uint64) *scenario.Scenario {
	s = s.Clone()
	s.Seeds = scenario.Seeds{First: seed, Last: seed}
	return s
}

// otherSeeds returns n small seeds other than the current one.
func (k *shrinker) otherSeeds(n int) []uint64 {
	var seeds []uint64
	for seed := uint64(1); len(seeds) < n; seed++ {
		if seed != k.best.Seeds.First {
			seeds = append(seeds, seed)
		}
	}
	return seeds
}

func (k *shrinker) accept(what string, s *scenario.Scenario, text string, found Finding) {
	k.best = s
	k.text = text
	k.found = found
	k.progress(Step{What: what, Scenario: s})
}

// edit changes a scenario and reports whether it had an effect.
type edit func(*scenario.Scenario) bool

// try offers edits in order, each applied on top of those accepted before.
func (k *shrinker) try(what string, edits []edit) {
	k.offer(what, len(edits), func(i int) *scenario.Scenario {
		s := k.best.Clone()
		if !edits[i](s) {
			return nil
		}
		return s
	}, func(int) {})
}

// remove removes as many of n elements as possible: all, then halves, quarters and so on down to single ones. It starts
// from the end, because later elements often depend on earlier ones. drop removes the elements marked as gone.
func (k *shrinker) remove(what string, n int, drop func(s *scenario.Scenario, gone []bool)) {
	base, gone := k.best, make([]bool, n)
	without := func(chunk []int) *scenario.Scenario {
		more := slices.Clone(gone)
		for _, i := range chunk {
			more[i] = true
		}
		s := base.Clone()
		drop(s, more)
		return s
	}
	for size := n; size > 0 && !k.timedOut; size = half(size) {
		chunks := slices.Collect(slices.Chunk(backwards(gone), size))
		k.offer(what, len(chunks), func(i int) *scenario.Scenario { return without(chunks[i]) }, func(i int) {
			for _, j := range chunks[i] {
				gone[j] = true
			}
		})
	}
}

// half halves a chunk size, rounding up; the half of 1 is 0.
func half(size int) int {
	if size == 1 {
		return 0
	}
	return (size + 1) / 2
}

// backwards returns the positions of the remaining elements, last first.
func backwards(gone []bool) []int {
	var left []int
	for i := range gone {
		if !gone[i] {
			left = append(left, i)
		}
	}
	slices.Reverse(left)
	return left
}

// tidy prints and parses a scenario, and returns it with its text. It drops lines that have become invalid, such as a
// job without its parent or a fault after the end. It returns false if no valid scenario remains.
func tidy(s *scenario.Scenario) (*scenario.Scenario, string, bool) {
	return tidyText(s.Name, scenario.Print(s))
}

// tidyText does the same for the text of a scenario.
func tidyText(name string, text []byte) (*scenario.Scenario, string, bool) {
	for {
		parsed, err := scenario.Parse(name, text)
		if err == nil {
			return parsed, string(text), true
		}
		shorter, ok := dropLines(text, err)
		if !ok {
			return nil, "", false
		}
		text = shorter
	}
}

// dropLines removes the lines with errors. It returns false if an error is about a required line, or about no line.
func dropLines(text []byte, err error) ([]byte, bool) {
	var wrong scenario.Errors
	if !errors.As(err, &wrong) {
		return nil, false
	}
	lines := bytes.SplitAfter(text, []byte("\n"))
	for _, e := range wrong {
		if e.Line < 1 || e.Line > len(lines) || isHead(string(lines[e.Line-1])) {
			return nil, false
		}
		lines[e.Line-1] = nil
	}
	return bytes.Join(lines, nil), true
}

func isHead(line string) bool {
	return strings.HasPrefix(line, "members") || strings.HasPrefix(line, "lasts") || strings.HasPrefix(line, "seeds")
}

// Lines counts the lines of a scenario without comments and blank lines.
func Lines(s *scenario.Scenario) int {
	n := 0
	for line := range strings.Lines(string(scenario.Print(s))) {
		line = strings.TrimSpace(line)
		if line != "" && !strings.HasPrefix(line, "#") {
			n++
		}
	}
	return n
}

// Parts is a scenario as removable lines, to find out which of them a failure needs.
type Parts struct {
	name      string
	lines     []string
	removable []int // positions of the removable lines
}

// requiredLines lists the first words of lines that cannot be removed: they define the run or what is checked.
var requiredLines = []string{
	"members", "lasts", "seeds", "starts", "zone", "set",
	"engines", "promise", "waive", "expect", "must-break",
}

// PartsOf splits a scenario into its lines.
func PartsOf(s *scenario.Scenario) Parts {
	p := Parts{name: s.Name}
	for line := range strings.Lines(string(scenario.Print(s))) {
		words := strings.Fields(line)
		if len(words) == 0 || strings.HasPrefix(line, "#") {
			continue
		}
		if !slices.Contains(requiredLines, words[0]) {
			p.removable = append(p.removable, len(p.lines))
		}
		p.lines = append(p.lines, line)
	}
	return p
}

// Len returns the number of removable lines.
func (p Parts) Len() int { return len(p.removable) }

// Line returns the ith removable line, with single spaces.
func (p Parts) Line(i int) string { return strings.Join(strings.Fields(p.lines[p.removable[i]]), " ") }

// Without returns the scenario without the given lines, and without those that depend on them, such as the steps
// of a job. It returns false if no valid scenario remains.
func (p Parts) Without(gone func(i int) bool) (*scenario.Scenario, bool) {
	var text strings.Builder
	for at, line := range p.lines {
		if i, free := slices.BinarySearch(p.removable, at); !free || !gone(i) {
			text.WriteString(line)
		}
	}
	s, _, ok := tidyText(p.name, []byte(text.String()))
	return s, ok
}
