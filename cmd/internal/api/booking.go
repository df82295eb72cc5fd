package api

import "time"

// Booking asks for one run of a job.
type Booking struct {
	Job       string    `json:"job"`
	Key       string    `json:"key"`
	At        time.Time `json:"at" doc:"when it is due; once it has ended, when it ended"`
	State     string    `json:"state" enum:"waiting,held,started,succeeded,failed,lost,cancelled,skipped" doc:"held: it may have run before a restore, and waits to be released or discarded"`
	Execution string    `json:"execution,omitempty" doc:"the booking's execution, or the latest repair of that execution; absent while it waits, or if it was cancelled"`
	Reason    string    `json:"reason,omitempty" doc:"why its execution did not succeed, as in an execution"`
	Error     string    `json:"error,omitempty" doc:"why the values of its call, file or message do not fit the job"`
	Values    []Value   `json:"values,omitempty" doc:"parameter values; present while the booking waits, and after an execution that did not succeed; otherwise its execution has them"`
	Source    string    `json:"source,omitempty" doc:"the call, file or topic; absent if a user booked it"`
	Trigger   string    `json:"trigger,omitempty" enum:"webhook,file,message" doc:"the kind of that source"`
	Caller    string    `json:"caller,omitempty" doc:"who called the webhook, as in an execution"`
	Member    string    `json:"member,omitempty" doc:"member that has the file"`
	By        string    `json:"by,omitempty" doc:"name of the API token"`

	Interrupted string `json:"interrupted,omitempty" doc:"the booking's execution whose outcome was unknown at a restore, until the booking gets a new one; retrying that execution, or marking it as done, also resolves the booking"`
}

// Settled is the result of releasing or discarding held bookings.
type Settled struct {
	Settled int `json:"settled" doc:"how many bookings this request has released or discarded; at most 1,000"`
	Held    int `json:"held" doc:"how many of the job's bookings are still held"`
}
