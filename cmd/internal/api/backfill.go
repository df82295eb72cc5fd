package api

import "time"

// Backfill is a request to run the due times of past dates.
type Backfill struct {
	Jobs        []string `json:"jobs" doc:"names of the jobs; wait_for between these jobs is respected"`
	From        string   `json:"from,omitempty" doc:"first date, such as 2027-03-01"`
	To          string   `json:"to,omitempty" doc:"last date"`
	Parallel    int      `json:"parallel,omitempty" doc:"number of concurrent executions of each job; more than 1 needs overlap allow"`
	LatestFirst bool     `json:"latest_first,omitempty"`

	Dates         []string `json:"dates,omitempty" doc:"only these dates between from and to"`
	Failed        bool     `json:"failed,omitempty" doc:"instead of from, to and dates: repair what did not succeed in the latest backfill of the first job, and is still undone. Params correct the values of the repairs"`
	StopOnFailure bool     `json:"stop_on_failure,omitempty" doc:"the first execution that fails cancels those that have not started"`

	Missing *DateRange `json:"missing,omitempty" doc:"instead of from and to: only the due times that have never run with these values; needs a single job"`

	Params map[string]Scalar `json:"params,omitempty" doc:"values; each job gets those that it declares"`
}

// DateRange is a range of dates, including both ends.
type DateRange struct {
	From string `json:"from" doc:"first date, such as 2027-03-01"`
	To   string `json:"to" doc:"last date"`
}

// BackfillJob counts the runs of one job in a backfill.
type BackfillJob struct {
	Job       string    `json:"job"`
	ID        string    `json:"id,omitempty" doc:"the same for all jobs of a backfill; absent in a dry run"`
	From      string    `json:"from,omitempty" doc:"first date"`
	To        string    `json:"to,omitempty" doc:"last date"`
	Total     int       `json:"total" doc:"0 if the job has no backfill, or no execution in it"`
	First     time.Time `json:"first,omitzero" doc:"earliest due time; only in the response to a start"`
	Last      time.Time `json:"last,omitzero" doc:"latest due time; only in the response to a start"`
	Waiting   int       `json:"waiting"`
	Running   int       `json:"running"`
	Succeeded int       `json:"succeeded"`
	Failed    int       `json:"failed" doc:"failed or lost"`
	Cancelled int       `json:"cancelled" doc:"cancelled or skipped"`

	FailedDates []string `json:"failed_dates,omitempty" doc:"dates on which an execution failed, or was lost, cancelled or skipped"`
	Jobs        []string `json:"jobs,omitempty" doc:"all jobs of the backfill, with those that run after the named ones"`
	FailedJobs  []string `json:"failed_jobs,omitempty" doc:"those of the jobs that have failed_dates"`
	Open        bool     `json:"open,omitempty" doc:"at least one of those jobs has unfinished executions"`
	Repairs     int      `json:"repairs,omitempty" doc:"how many of the total are repairs of earlier executions; only in the response to a start"`

	SettledDates  []string `json:"settled_dates,omitempty" doc:"those of failed_dates whose work has since been done or dismissed, or is under way; absent while open"`
	RepeatedDates []string `json:"repeated_dates,omitempty" doc:"dates on which any of the jobs runs again unnecessarily; only in the response to a start with failed"`
}
