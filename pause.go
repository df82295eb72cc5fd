package orrery

import "time"

const (
	// MaxPauses is the maximum number of pauses in a cluster, ended ones included.
	MaxPauses = 1000

	// PauseKept is how long an ended pause is kept: its Missed still applies to due times that no leader has decided.
	PauseKept = 7 * 24 * time.Hour

	// maxPatterns bounds the work of matching a job. More jobs share a prefix or a scope.
	maxPatterns = 64
)

// Pause is a time in which some jobs are not due, or some members get no work. Without Jobs, Scope and
// Members it covers all jobs.
type Pause struct {
	Name        string // as for jobs
	Description string

	Schedule string        // a window opens at each due time; "": there is one, from From to Until
	For      time.Duration // length of these windows, in elapsed time
	Timezone string        // of Schedule, as for jobs
	Days     Days          // of Schedule, as for jobs
	From     time.Time     // nothing is paused before it; the anchor of @every; zero: no limit
	Until    time.Time     // nothing is paused from then on; zero: no end
	Resumed  time.Time     // ends the window that is open then, or the only one; later repetitions stay

	Jobs    []string          // patterns of names, with * and ?
	Scope   string            // with Jobs, a job must match both
	Members map[string]string // tags; these members start nothing, and no job is paused
	Missed  Missed
}

// Missed says what happens to the due times of a pause when it ends. Where pauses overlap, the greatest value applies.
type Missed uint8

const (
	MissedDefault Missed = iota // the job's Misfire decides
	MissedAll                   // as MisfireAll
	MissedOnce                  // as MisfireOnce
	MissedSkip                  // as MisfireSkip
)
