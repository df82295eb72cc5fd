package api

import "github.com/orrery-scheduler/orrery/internal/check"

// Problem is an RFC 9457 error, for clients that accept application/problem+json.
type Problem struct {
	Type       string     `json:"type" doc:"urn:orrery: followed by the code"`
	Title      string     `json:"title"`
	Status     int        `json:"status"`
	Detail     string     `json:"detail"`
	Code       check.Code `json:"code"`
	Dependents []string   `json:"dependents,omitempty" doc:"jobs that need this job or use this calendar, and so prevent its deletion"`
	Errors     []Mistake  `json:"errors,omitempty" doc:"all errors in the submitted jobs, with their positions"`
	Override   string     `json:"override,omitempty" enum:"confirmed,again" doc:"set if a start was refused because it might repeat work or change its values. Says how to start anyway: with the parameter confirmed, or only with intent=again"`
	At         *int       `json:"at,omitempty" doc:"offset of the error in the submitted schedule, in UTF-16 units from 0; absent if unknown"`
}

// The values of [Problem.Override].
const (
	OverrideConfirmed = "confirmed"
	OverrideAgain     = "again"
)

// Mistake is an error in a job's definition, with its position in the submitted text.
type Mistake struct {
	Kind    string `json:"kind,omitempty" enum:"calendar,pause,resource,scope" doc:"set if job is the name of one of these"`
	Job     string `json:"job,omitempty" doc:"name of the job; absent if it has none or the error concerns the whole text"`
	Field   string `json:"field,omitempty" doc:"path of the field, such as retry.backoff.max"`
	Line    int    `json:"line,omitempty" doc:"line, from 1; absent if unknown"`
	Column  int    `json:"column,omitempty" doc:"column in characters, from 1"`
	Message string `json:"message" doc:"what is wrong, and what is expected"`
}
