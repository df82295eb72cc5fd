package work

import (
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// State is where a piece of work stands. The zero value means that nothing is known against starting it.
type State string

// The states. Standing.By names the execution that each is about.
const (
	Undone    State = "undone"    // an execution has left it, and nobody has taken it up
	InDoubt   State = "in_doubt"  // it is undone as far as Orrery knows, but may have happened; see [Doubt]
	UnderWay  State = "under_way" // an open execution is doing it
	Continued State = "continued" // a later execution has done some of its items, and left the others
	Done      State = "done"      // an execution has done it
	LetGo     State = "let_go"    // a person has dismissed it
)

// StateOf returns the state in a standing, which may be nil.
func StateOf(s *orrerypb.Standing) State { return State(s.GetState()) }

// IsSettled reports whether nobody needs to take the work up: it is done, dismissed or under way.
func (s State) IsSettled() bool { return s == Done || s == LetGo || s == UnderWay }

// Intent says what a request wants. The values are stored in the log.
type Intent uint32

// The intents.
const (
	// Unchecked is the intent of a request that names none. Nothing is refused.
	Unchecked Intent = iota

	// Again runs the work even if it is done or under way.
	Again

	// Finish runs only what is left, and refuses to repeat anything.
	Finish
)

// ParseIntent parses "finish" or "again". "" is Again. The error has code Invalid.
func ParseIntent(word string) (Intent, error) {
	switch word {
	case "", "again":
		return Again, nil
	case "finish":
		return Finish, nil
	}
	return Unchecked, check.Invalidf("intent %s: expected finish or again", check.Quote(word))
}

// Way is how a request takes up work.
type Way int

// The ways.
const (
	NewRun  Way = iota // begins a new chain
	Retry              // runs in the place of the execution that has left the work
	Redo               // runs in the place of a success
	Mark               // records a success without running anything, so that the jobs after it start
	Booking            // is work of its own, which takes the place of no other
)

// Request is what [Decide] needs to know about a request to start work.
type Request struct {
	Way       Way
	Intent    Intent
	Confirmed bool // a person accepts that work in doubt may repeat, and that the values have changed

	// Unfinished names the results that a Mark would hand on, although no attempt that has written them has succeeded.
	Unfinished []string

	// Reverted lists what people have decided in the repairs of a chain, and a Redo would not keep.
	Reverted []Reverted
}

// Reverted is a person's decision in a repair: to skip items, or else to correct values.
type Reverted struct {
	Job       string
	Execution uint64   // the repair
	Skipped   []string // the texts of the items
}

// Refusal is the error with which [Decide] keeps a request from starting. Its code is Conflict.
type Refusal struct {
	Reasons []string // clauses in lower case

	// NeedsAgain says that only the intent Again starts the work. Otherwise a confirmation is enough.
	NeedsAgain bool
}

func (r *Refusal) Error() string { return strings.Join(r.Reasons, "; ") }

// Unwrap gives the refusal its code.
func (r *Refusal) Unwrap() error { return check.Errorf(check.Conflict, "%s", r.Error()) }

// Decide returns nil if a request may start the work with the given standing, and otherwise a [*Refusal]. s may be nil.
// For a new run and a retry:
//
//	                          Finish               Again
//	undone                    starts               starts
//	in doubt                  needs confirmation   starts
//	under way, done, let go   is refused           starts
//	items would repeat        is refused           starts
//	-p may mean other work    needs confirmation   starts
//	values would change       needs confirmation   a retry needs confirmation
//
// A redo and a mark need a confirmation for each of their [Warnings], whatever the intent. A booking needs one with
// the intent Finish.
func Decide(s *orrerypb.Standing, r Request) error {
	var refusal Refusal
	if r.Intent == Finish && (r.Way == NewRun || r.Way == Retry) {
		refusal.Reasons = repeats(s)
		refusal.NeedsAgain = len(refusal.Reasons) > 0
	}
	if !r.Confirmed {
		refusal.Reasons = append(refusal.Reasons, questions(s, r)...)
	}
	if len(refusal.Reasons) == 0 {
		return nil
	}
	return &refusal
}

// questions returns what a person must confirm before a request may start.
func questions(s *orrerypb.Standing, r Request) (clauses []string) {
	switch {
	case r.Way == Redo, r.Way == Mark, r.Way == Booking && r.Intent == Finish:
		return Warnings(s, r)
	case r.Intent == Finish:
		clauses = slices.Concat(doubts(s), overwrites(s))
	}
	checksValues := r.Intent == Finish || (r.Intent == Again && r.Way == Retry)
	if checksValues && ChangesValues(s) {
		clauses = append(clauses, changes(s, r.Way)...)
	}
	return clauses
}

// ChangesValues reports whether a new execution would do other work than the one that it makes up for: a default has
// been edited, or has taken the place of a written value, here or in a later job. A parameter that is simply gone does
// not count.
func ChangesValues(s *orrerypb.Standing) bool {
	return len(s.GetEdited())+len(s.GetLater()) > 0 || (len(s.GetDropped()) > 0 && len(s.GetDefaulted()) > 0)
}
