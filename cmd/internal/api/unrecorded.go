package api

// UnrecordedAttempt is an attempt whose output is in the archive, while its execution has no record.
type UnrecordedAttempt struct {
	ID      string `json:"id" doc:"id of the execution and its part, such as 17.0. To read its output, use - for the job"`
	Attempt int    `json:"attempt"`
	Member  string `json:"member" doc:"member that ran the attempt"`
}
