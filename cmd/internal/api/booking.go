package api

import "time"

// Booking asks for one run of a job.
type Booking struct {
	Job       string    `json:"job"`
	Key       string    `json:"key"`
	At        time.Time `json:"at" doc:"when it is due; once it has ended, when it ended"`
	State     string    `json:"state" enum:"waiting,started,succeeded,failed,lost,cancelled,skipped"`
	Execution string    `json:"execution,omitempty" doc:"absent while it waits, or if it was cancelled"`
	Values    []Value   `json:"values,omitempty" doc:"only while it waits; afterwards its execution has them"`
	Source    string    `json:"source,omitempty" doc:"the call, file or topic; absent if a user booked it"`
	Member    string    `json:"member,omitempty" doc:"member that has the file"`
	By        string    `json:"by,omitempty" doc:"name of the API token"`
}
