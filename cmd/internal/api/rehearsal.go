package api

import "time"

// Rehearsal is the result of simulating a day in advance. If changes were requested, all fields but Before
// include them.
type Rehearsal struct {
	From     time.Time `json:"from"`
	To       time.Time `json:"to"`
	Timezone string    `json:"timezone" doc:"time zone of the times in sentence"`
	RehearsedDay
	Before *RehearsedDay `json:"before,omitempty" doc:"the same day without the changes, if there are any"`

	Jobs     []RehearsedJob    `json:"jobs" doc:"jobs with runs that do not start on time, worst first"`
	Troubled int               `json:"troubled_jobs" doc:"number of such jobs; the list has the first 200"`
	AllJobs  int               `json:"all_jobs" doc:"number of jobs with runs"`
	Assumed  int               `json:"assumed_jobs" doc:"number of jobs whose duration is assumed because they have never run"`
	Members  []RehearsedMember `json:"members" doc:"the 50 busiest members, busiest first"`

	Score *RehearsalScore `json:"score,omitempty" doc:"with score: accuracy of the forecast for a past day"`

	Suggestion *Suggestion `json:"suggestion,omitempty" doc:"with suggest: better start times, which the rehearsal applies as its changes"`
}

// RehearsalScore compares the rehearsal of a past day with the execution history.
type RehearsalScore struct {
	Sentence string `json:"sentence"`
	Due      int    `json:"due" doc:"number of due times of the day"`
	Runs     int    `json:"runs" doc:"number of due times found in the history; only these are compared"`

	Was      RehearsalTally `json:"was" doc:"actual results"`
	Forecast RehearsalTally `json:"forecast"`
	Baseline RehearsalTally `json:"baseline" doc:"a naive forecast without any delays"`

	Troubled int `json:"troubled" doc:"number of runs that were late, missed or skipped"`
	Named    int `json:"named" doc:"number of troubled runs that the forecast predicted"`
	Agree    int `json:"agree" doc:"number of runs that started within a minute of the forecast, or correctly were predicted not to start"`

	Differ []RehearsalDifference `json:"differ" doc:"the first 20 runs that differ from the forecast"`
}

// RehearsalTally counts runs by result, with the error of the predicted start times.
type RehearsalTally struct {
	Late    int `json:"late"`
	Missed  int `json:"missed"`
	Skipped int `json:"skipped"`

	P50   float64 `json:"error_p50" doc:"median error of the start times, in seconds"`
	P90   float64 `json:"error_p90"`
	P99   float64 `json:"error_p99"`
	Max   float64 `json:"error_max"`
	Delay float64 `json:"delay_error" doc:"median error of the longest delay of each job, in seconds"`
}

// RehearsalDifference is a run that differs from the forecast.
type RehearsalDifference struct {
	JobName  string     `json:"job_name"`
	Due      time.Time  `json:"due"`
	Foretold *time.Time `json:"foretold,omitempty" doc:"predicted start; absent if it was predicted not to start"`
	Started  *time.Time `json:"started,omitempty" doc:"actual start; absent if it did not start"`
}

// RehearsedDay is the summary of a day.
type RehearsedDay struct {
	Sentence  string   `json:"sentence" doc:"one-sentence summary"`
	Sentences []string `json:"sentences,omitempty" doc:"the summary, sentence by sentence; the first is the verdict"`
	RehearsedRuns
	Groups []RehearsedGroup `json:"groups" doc:"the 12 fullest groups of members that can run the same jobs"`
}

// RehearsedRuns counts runs by result.
type RehearsedRuns struct {
	Runs    int `json:"runs"`
	Late    int `json:"late" doc:"runs that start more than a minute after their due time"`
	Missed  int `json:"missed" doc:"runs that miss their start deadline or find no member"`
	Skipped int `json:"skipped" doc:"runs that the job's own policies skip"`
	Lost    int `json:"lost" doc:"runs that are lost with their member"`
	Waiting int `json:"waiting" doc:"runs that are still waiting 2 hours after the end"`
	Overdue int `json:"overdue,omitempty" doc:"runs that miss finish_by"`
	Paused  int `json:"paused,omitempty" doc:"due times that a pause skips, as planned; not counted in skipped"`
}

// RehearsedJob is a job with runs that do not start on time.
type RehearsedJob struct {
	Name string `json:"name"`
	RehearsedRuns
	Before  *RehearsedRuns `json:"before,omitempty" doc:"without the changes, if there are any"`
	Reasons map[string]int `json:"reasons,omitempty" doc:"number of missed, skipped and lost runs by reason"`
	Delay   int            `json:"delay" doc:"longest delay between a due time and its start, in seconds"`
	DelayOf *time.Time     `json:"delay_of,omitempty" doc:"the due time with that delay"`
	Gap     int            `json:"gap" doc:"longest interval without a start, in seconds"`
	GapFrom *time.Time     `json:"gap_from,omitempty" doc:"start of that interval"`
	Usual   int            `json:"usual_gap" doc:"longest interval between two due times, in seconds"`
	Assumed bool           `json:"assumed,omitempty" doc:"the job has never run, so its duration is assumed"`
}

// RehearsedGroup is the load of members that can run the same jobs.
type RehearsedGroup struct {
	Name    string          `json:"name" doc:"the tags that these jobs require"`
	Members int             `json:"members"`
	Slots   int             `json:"slots" doc:"total number of slots; 0 is unlimited"`
	Busy    int             `json:"busy" doc:"peak number of slots in use"`
	Waiting int             `json:"waiting" doc:"peak number of waiting runs"`
	Full    []RehearsedSpan `json:"full" doc:"the longest periods in which runs wait for a slot"`
	Chart   RehearsedChart  `json:"chart"`
}

// RehearsedSpan is a period in which runs wait for a slot.
type RehearsedSpan struct {
	From  time.Time `json:"from"`
	To    time.Time `json:"to"`
	Share float64   `json:"share" doc:"fraction of the period in which any run waits, from 0 to 1"`
}

// RehearsedChart draws the load of a group over the day, as SVG paths in a box of 960 by 120.
type RehearsedChart struct {
	Busy    string `json:"busy" doc:"area: slots in use"`
	Waiting string `json:"waiting" doc:"area behind busy: including waiting runs; empty if none waits"`
	Limit   string `json:"limit" doc:"line: all slots; empty if there is no limit"`
}

// RehearsedMember is the load of a member.
type RehearsedMember struct {
	Name  string  `json:"name"`
	Runs  int     `json:"runs" doc:"number of started attempts"`
	Slots int     `json:"slots" doc:"0 is unlimited"`
	Busy  int     `json:"busy" doc:"peak number of slots in use"`
	Used  float64 `json:"used" doc:"average number of slots in use"`
}

// RehearsalProgress is the progress event of a rehearsal.
type RehearsalProgress struct {
	Part float64 `json:"part" doc:"from 0 to 1; 0 while it waits for another rehearsal"`
}
