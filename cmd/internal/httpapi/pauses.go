package httpapi

import (
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/pauses"
	"github.com/orrery-scheduler/orrery/internal/pause"
)

var pauseRoutes = []operation{{
	method:   "GET",
	path:     "/v1/schedule/held",
	id:       "heldBySchedule",
	summary:  "the due times that the paused schedule holds, and which of them would run if it resumed now",
	needs:    readScope,
	common:   prettyRead,
	response: typeOf[api.Held](),
	handler:  withParams(showHeld),
}, {
	method:   "GET",
	path:     "/v1/pauses/{name}/held",
	id:       "heldByPause",
	summary:  "the due times that a pause has held so far, or will hold in its next window, and which of them run afterwards",
	needs:    readScope,
	common:   prettyRead,
	response: typeOf[api.Held](),
	handler:  withParams(showHeld),
}, {
	method:   "POST",
	path:     "/v1/pauses/{name}/end",
	id:       "endPause",
	summary:  "end the current window of a pause; a recurring pause keeps its later ones",
	needs:    writeScope,
	common:   prettyWrite,
	response: typeOf[api.NamedView](),
	handler:  withParams(endPause),
}, {
	method:   "POST",
	path:     "/v1/jobs/{job}/pause",
	id:       "pauseJob",
	summary:  "skip the due times of a job until a time, with a pause",
	needs:    writeScope,
	common:   prettyWrite,
	response: typeOf[api.NamedView](),
	handler:  withParams(pauseJob),
}, {
	method:   "POST",
	path:     "/v1/jobs/{job}/skip",
	id:       "skipJob",
	summary:  "skip the next due time of a job, with a pause; each call skips one more",
	needs:    writeScope,
	common:   prettyWrite,
	response: typeOf[api.NamedView](),
	handler:  plain(skipJob),
}}

type missedParams struct {
	Missed string `query:"missed" enum:"skip,once,all" doc:"which of the held due times run: none, the latest of each job, or all. Default: the pause's missed, or the job's misfire"`
}

func (q missedParams) value() (m pause.Missed) {
	_ = m.UnmarshalText([]byte(q.Missed)) // checked against the enum
	return m
}

func showHeld(c *call, q missedParams) error {
	return c.reply(c.api.agenda.Held(c.client(), c.r.PathValue("name"), q.value()))
}

func endPause(c *call, q missedParams) error {
	return c.replyNamed(pauses.End(c.client(), c.r.PathValue("name"), q.value()))
}

type pauseJobParams struct {
	Until string `query:"until" doc:"a time, such as 2027-01-31T08:00 in the job's time zone, or a duration, such as 2h"`
}

func pauseJob(c *call, q pauseJobParams) error {
	return c.replyNamed(pauses.SkipUntil(c.client(), c.r.PathValue("job"), q.Until))
}

func skipJob(c *call) error { return c.replyNamed(pauses.SkipNext(c.client(), c.r.PathValue("job"))) }
