package api

import "github.com/orrery-scheduler/orrery/internal/check"

// Bulk is one action on many jobs, selected by name or by a filter.
type Bulk struct {
	Action   string   `json:"action" enum:"run,retry,enable,disable,delete" doc:"retry: repair the execution that a job needs attention for"`
	Jobs     []string `json:"jobs,omitempty" doc:"names of the jobs"`
	Filter   *string  `json:"filter,omitempty" doc:"instead of names: parameters of GET /v1/jobs, such as status=failed&search=backup; empty selects all jobs"`
	Expected *int     `json:"expected,omitempty" doc:"number of jobs that filter should match; if it differs, nothing is done"`
}

// BulkDone is the result of a Bulk, job by job.
type BulkDone struct {
	Results []BulkResult `json:"results" doc:"in the order of the request"`
	Done    int          `json:"done" doc:"number of jobs for which the action succeeded"`
	Failed  int          `json:"failed" doc:"number of jobs for which the action failed"`
}

// BulkResult is the result for one job.
type BulkResult struct {
	Job       string     `json:"job"`
	Done      bool       `json:"done"`
	Unchanged bool       `json:"unchanged,omitempty" doc:"the job was already enabled or disabled, or the retry of another job also cures it"`
	Execution string     `json:"execution,omitempty" doc:"execution that run or retry created"`
	Error     string     `json:"error,omitempty" doc:"why the action failed"`
	Code      check.Code `json:"code,omitempty" doc:"code of the error; unknown means that the action may have happened"`
}
