package httpapi

import (
	"net/http"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/agenda"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/schedule"
)

var scheduleRoutes = []operation{{
	method:   "GET",
	path:     "/v1/schedules:check",
	id:       "checkSchedule",
	summary:  "check a schedule: its description, its next due times and possible mistakes",
	needs:    readScope,
	common:   prettyOnly,
	response: typeOf[api.ScheduleCheck](),
	handler:  withParams(checkSchedule),
}, {
	method:   "GET",
	path:     "/v1/schedules:crowd",
	id:       "crowdOfSchedule",
	summary:  "how many other jobs start at the next due time of a schedule, and a quieter minute",
	needs:    readScope,
	common:   prettyOnly,
	response: typeOf[api.Crowd](),
	handler:  withParams(showCrowd),
}, {
	method:   "GET",
	path:     "/v1/upcoming",
	id:       "upcoming",
	summary:  "number of due times of all jobs, over time",
	needs:    readScope,
	common:   prettyRead,
	response: typeOf[api.Upcoming](),
	handler:  withParams(showUpcoming),
}, {
	method:   "GET",
	path:     "/v1/jobs/{job}/next",
	id:       "nextOfJob",
	summary:  "the next due times",
	needs:    readScope,
	common:   prettyRead,
	response: typeOf[[]api.Occurrence](),
	handler:  withParams(listNext),
}, {
	method:   "GET",
	path:     "/v1/jobs/{job}/outlook",
	id:       "outlookOfJob",
	summary:  "the pauses of a job, its backfill, and warnings about its calendars and the jobs that it waits for",
	needs:    readScope,
	common:   prettyRead,
	response: typeOf[api.Outlook](),
	handler:  plain(showOutlook),
}, {
	method:   "GET",
	path:     "/v1/jobs/{job}/chain",
	id:       "chainOfJob",
	summary:  "the jobs connected to a job through needs and wait_for, nearest first, with their latest starts",
	needs:    readScope,
	common:   prettyRead,
	response: typeOf[api.Chain](),
	handler:  plain(showChain),
}}

// scheduleParams describe a schedule that has not been saved yet.
type scheduleParams struct {
	Schedule string   `query:"schedule" doc:"as in a job"`
	Timezone string   `query:"timezone" doc:"as in a job"`
	Name     string   `query:"name" doc:"name of the job. It determines the value of ~ and the start of @every (the job's creation), and the job is not counted among the other jobs that start in the same minute"`
	Only     []string `query:"only" doc:"an entry of days.only. Repeatable"`
	Except   []string `query:"except" doc:"an entry of days.except. Repeatable"`
	Instead  string   `query:"instead" enum:"skip,next,previous" doc:"days.instead"`
	ForDate  string   `query:"for_date" enum:"same,previous,next" doc:"as in a job"`
}

func (q scheduleParams) draft(c *gateway.Client) (agenda.Draft, error) {
	job := job.Job{
		Name:     q.Name,
		Schedule: q.Schedule,
		Timezone: q.Timezone,
		Days:     schedule.Days{Only: nonEmpty(q.Only), Except: nonEmpty(q.Except)},
	}
	// Checked against the enums.
	_, _ = job.Days.Instead.UnmarshalText([]byte(q.Instead)), job.ForDate.UnmarshalText([]byte(q.ForDate))
	return agenda.ParseDraft(c, job)
}

type checkScheduleParams struct {
	scheduleParams
	Count int `query:"count" default:"5" max:"1000" doc:"number of due times; default 5, at most 1000"`
}

func checkSchedule(c *call, q checkScheduleParams) error {
	draft, err := q.draft(c.client())
	if err != nil {
		return err
	}
	return c.json(http.StatusOK, draft.Check(q.Count))
}

func showCrowd(c *call, q scheduleParams) error {
	draft, err := q.draft(c.client())
	if err != nil {
		return err
	}
	return c.reply(c.api.agenda.Crowd(c.client(), draft))
}

type upcomingParams struct {
	From   api.Time      `query:"from" doc:"start, rounded down to a minute; default now"`
	To     api.Time      `query:"to" doc:"end; default one day later, at most 35 days"`
	Step   time.Duration `query:"step" max:"840h" doc:"length of a bucket in whole minutes, such as 1h; default 5m"`
	Job    string        `query:"job" doc:"only jobs with this name; * and ? are wildcards"`
	Search string        `query:"search" doc:"part of the name, display name, owner or command"`
	Fold   bool          `query:"fold" doc:"omit frequent jobs: those that are due at least hourly for six hours in a row"`
	Names  int           `query:"names" max:"10000" doc:"number of jobs to name in each bucket; default 6. At most 60,000 in all buckets"`
}

func showUpcoming(c *call, q upcomingParams) error {
	return c.reply(c.api.agenda.Upcoming(c.client(), agenda.Query{
		From: q.From.Time, To: q.To.Time, Step: q.Step, Job: q.Job, Search: q.Search, Fold: q.Fold, Names: q.Names,
	}))
}

type nextParams struct {
	Count int `query:"count" default:"10" max:"1000" doc:"number of due times; default 10, at most 1000"`
}

func listNext(c *call, q nextParams) error {
	dues, err := agenda.Next(c.client(), c.r.PathValue("job"), q.Count)
	return c.replyList(dues, len(dues), err)
}

func showOutlook(c *call) error { return c.reply(agenda.Outlook(c.client(), c.r.PathValue("job"))) }
func showChain(c *call) error   { return c.reply(agenda.Chain(c.client(), c.r.PathValue("job"))) }
