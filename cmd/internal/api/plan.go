package api

import (
	"encoding/json"
)

// Declaration is the desired state of a list of jobs.
type Declaration struct {
	Jobs       []Job   `json:"jobs"`
	Named      []Named `json:"-"` // written before the jobs, and never pruned
	Prune      bool    `json:"prune,omitempty" doc:"delete all jobs that are not in the list, except those with a scope"`
	Scope      string  `json:"scope,omitempty" doc:"scope that the jobs belong to"`
	PruneScope bool    `json:"prune_scope,omitempty" doc:"delete all jobs of the scope that are not in the list"`
}

// MarshalJSON puts Named into the list of jobs, as in a file. Releases that do not know named
// definitions then reject the list, whereas they would ignore another key.
func (d Declaration) MarshalJSON() ([]byte, error) {
	type plain Declaration
	var list []any
	for i := range d.Named {
		list = append(list, &d.Named[i])
	}
	for i := range d.Jobs {
		j := listedJob{Job: &d.Jobs[i]}
		if j.Job.Disabled || j.Enables {
			j.Disabled = &j.Job.Disabled
		}
		list = append(list, j)
	}
	if list == nil && d.Jobs != nil {
		list = []any{}
	}
	return json.Marshal(struct {
		plain
		Jobs []any `json:"jobs"`
	}{plain(d), list})
}

// listedJob is a job that has the field disabled only if that was written.
type listedJob struct {
	*Job
	Disabled *bool `json:"disabled,omitempty"`
}

// Plan lists the changes that a declaration would make or has made.
type Plan struct {
	Changes []Change `json:"changes" doc:"in the order of application: dependencies first"`
	Applied bool     `json:"applied" doc:"all changes were made"`
}

// Change is the change to one job, calendar, pause or resource.
type Change struct {
	Kind   string   `json:"kind,omitempty" enum:"calendar,pause,resource,scope" doc:"absent for a job"`
	Name   string   `json:"name"`
	Action string   `json:"action" enum:"create,update,delete,none"`
	Fields []string `json:"fields,omitempty" doc:"fields that an update changes"`
	Error  string   `json:"error,omitempty" doc:"why the change failed"`

	Warnings []string `json:"warnings,omitempty" doc:"valid but probably unintended settings"`
	Cautions []string `json:"cautions,omitempty" doc:"those of the warnings that say how an update changes the job, although its definition may look the same"`

	WarningParts []WarningParts `json:"warning_parts,omitempty" doc:"the parts of some warnings that name a field or a position"`

	Changes      []FieldChange `json:"changes,omitempty" doc:"changes of an update, by field"`
	KeyChanges   []FieldChange `json:"key_changes,omitempty" doc:"the same in the keys of the manual, without defaults"`
	Version      uint64        `json:"version,omitempty" doc:"current version of the job; absent if there is none"`
	ScheduleText string        `json:"schedule_text,omitempty" doc:"human-readable description of the schedule"`
	Next         []Occurrence  `json:"next,omitempty" doc:"next due times, if requested"`
	NotifyWhen   []string      `json:"notify_when,omitempty" doc:"if next is requested: the events that people are notified of, by the settings of the job, its scope or the cluster"`

	Waiting  int `json:"waiting,omitempty" doc:"number of executions that have not started: an update applies to them, and a deletion cancels them"`
	Bookings int `json:"bookings,omitempty" doc:"number of waiting bookings: an update applies to them, and a deletion cancels them"`
	Items    int `json:"items,omitempty" doc:"items or members that wait for their turn in executions that have started: they keep their definition, and a deletion cancels them"`

	Moves    []DueMove `json:"moves,omitempty" doc:"of a calendar: the first 200 jobs whose due times it moves"`
	AllMoves int       `json:"all_moves,omitempty" doc:"total number of such jobs"`
	Held     *Held     `json:"held,omitempty" doc:"of a pause: what it will hold in its current or next window"`
}

// FieldChange is the change of a field by an update.
type FieldChange struct {
	Field  string `json:"field"`
	Before any    `json:"before" doc:"possible secrets are redacted, so it equals after if only they change"`
	After  any    `json:"after"`
}

// The actions of a Change.
const (
	ActionCreate = "create"
	ActionUpdate = "update"
	ActionDelete = "delete"
	ActionNone   = "none"
)
