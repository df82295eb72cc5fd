// Package gate says what keeps a run from starting. A run comes from a [Source], and must pass each condition. [Of]
// says what each condition and each edit does to a run that has not started, and a [Wait] is why one waits.
//
// The state follows this table for the conditions that only some sources must pass. A test runs every cell in the
// simulator, and writes the table into docs/reference/waiting-reference.md.
package gate

// Source is where a run comes from.
type Source uint8

// The sources.
const (
	DueTime  Source = iota
	CatchUp         // a due time that was missed
	Person          // a manual run
	Chain           // the jobs that it needs have ended
	Backfill        // with the chains that follow its runs
	Booking         // by a person
	Trigger         // a booking by a call, a file or a message
	Retry           // the next attempt of a run that has started
	Repair
	TestRun  // of a draft, outside the state
	Item     // or member that waits for its turn in a run that has started
	FollowUp // the items that have succeeded late in the job that it follows

	// Sources is their number.
	Sources
)

// Effect is what a condition or an edit does to a run.
type Effect string

// The effects.
const (
	Passes    Effect = "passes"    // it starts all the same
	Waits     Effect = "waits"     // until the condition is met
	Inherits  Effect = "inherits"  // the effect on its run's source
	Overlap   Effect = "policy"    // the job's overlap decides
	Misfire   Effect = "misfire"   // it waits, and after a while the job's misfire decides
	Refused   Effect = "refused"   // the request fails
	Follows   Effect = "follows"   // it runs the new definition
	Keeps     Effect = "keeps"     // it runs the definition that it began with
	Cancelled Effect = "cancelled" // it never starts
)

// Rules is a row of the table.
type Rules struct {
	Name string // of the source, for people

	Pause          Effect // a named pause of its job is in force
	SchedulePaused Effect // the whole schedule is paused
	Disabled       Effect
	WaitFor        Effect // the jobs of wait_for have not ended as required
	Approval       Effect // no person has approved it yet
	Overlap        Effect // its job allows no further run
	Resources      Effect // a resource of the cluster is in use
	Scope          Effect // its scope allows none of the members
	Member         Effect // no member matches

	Edit   Effect // its job is written
	Unfit  Effect // that edit removes a parameter that it has a value for
	Delete Effect // its job is deleted
}

// table has no keys on purpose: a new condition or edit does not compile until each source has a cell for it.
var table = [...]Rules{
	//            pause, schedule, disabled, wait_for, approval, overlap, resources, scope, member; edit, unfit, delete
	{"due time", Waits, Waits, Waits, Waits, Waits, Overlap, Waits, Misfire, Misfire, Follows, Follows, Cancelled},
	{"catch-up", Waits, Waits, Waits, Waits, Waits, Waits, Waits, Misfire, Misfire, Follows, Follows, Cancelled},
	{"person", Passes, Passes, Passes, Passes, Waits, Overlap, Waits, Waits, Waits, Follows, Keeps, Cancelled},
	{"chain", Waits, Passes, Waits, Waits, Waits, Overlap, Waits, Waits, Waits, Follows, Keeps, Cancelled},
	{"backfill", Waits, Passes, Passes, Waits, Waits, Waits, Waits, Waits, Waits, Follows, Keeps, Cancelled},
	{"booking", Waits, Waits, Waits, Passes, Waits, Waits, Waits, Waits, Waits, Follows, Keeps, Cancelled},
	{"trigger", Waits, Waits, Waits, Passes, Waits, Waits, Waits, Waits, Waits, Follows, Keeps, Cancelled},
	{"retry", Passes, Passes, Passes, Passes, Passes, Passes, Waits, Waits, Waits, Keeps, Keeps, Cancelled},
	{"repair", Passes, Passes, Passes, Passes, Waits, Waits, Waits, Waits, Waits, Follows, Keeps, Cancelled},
	{"test run", Passes, Passes, Passes, Passes, Refused, Refused, Refused, Refused, Refused, Keeps, Keeps, Keeps},
	{"item", Inherits, Inherits, Inherits, Passes, Passes, Passes, Waits, Waits, Waits, Keeps, Keeps, Cancelled},
	{"follow-up", Waits, Passes, Waits, Passes, Waits, Waits, Waits, Waits, Waits, Follows, Keeps, Cancelled},
}

// Nor does a new source, until it has a row.
var _ [Sources]Rules = table

// Of returns the rules for a source.
func Of(s Source) Rules { return table[s] }

const (
	// MaxInLine is how many due times of a job without a start deadline wait for resources. Further ones are missed,
	// so that a frequent job does not bury the others once the resource is back.
	MaxInLine = 10
	// MaxHeld is how many chained runs of a job a pause holds: as many as due times that are caught up by default.
	MaxHeld = 100
	// MaxOwed is how many owed chained runs of a job wait for other jobs, a hold or their turn, unless its queue_limit
	// is higher. Each new one is compared with them all, so the number bounds the cost of a command.
	MaxOwed = 1000
)
