package api

import (
	"cmp"
	"reflect"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/pause"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// The kinds of definitions. The route of a kind is its plural.
const (
	KindJob      = "job"
	KindCalendar = wire.KindCalendar
	KindPause    = wire.KindPause
	KindResource = wire.KindResource
	KindScope    = wire.KindScope
)

// NamedKinds are the kinds of Named, in the order in which a list writes them.
var NamedKinds = []string{KindScope, KindCalendar, KindPause, KindResource}

// Named is a definition beside jobs, as users write it. The key that holds its name is its kind: one of Calendar,
// Pause and Resource, or else Scope. The tag kind marks the keys that only some kinds have.
type Named struct {
	Calendar    string `json:"calendar,omitempty" kind:"calendar" doc:"name of the calendar"`
	Pause       string `json:"pause,omitempty" kind:"pause" doc:"name of the pause"`
	Resource    string `json:"resource,omitempty" kind:"resource" doc:"name of the resource"`
	Scope       string `json:"scope,omitempty" kind:"scope, calendar, pause or resource" doc:"name of the scope; '*' is the whole cluster. A calendar or resource with a scope is only for its jobs, and a pause holds only these. Without the key, they keep their scope"`
	Description string `json:"description,omitempty" doc:"what it is for"`

	Dates Words `json:"dates,omitempty" kind:"calendar" doc:"'2027-05-06', '2027-12-24..2027-12-31' or yearly '12-25', each optionally followed by a name; or weekdays, such as 'SAT,SUN' or 'MON#2'"`

	Schedule string            `json:"schedule,omitempty" kind:"pause" doc:"when a recurring pause begins"`
	For      Duration          `json:"for,omitempty" kind:"pause" doc:"with schedule or from: how long it lasts, in elapsed time"`
	From     Time              `json:"from,omitzero" kind:"pause" doc:"when the pause begins; with schedule, no window begins earlier"`
	Until    Time              `json:"until,omitzero" kind:"pause" doc:"when the pause ends; with schedule, no window ends later"`
	Timezone string            `json:"timezone,omitempty" kind:"pause" doc:"time zone of schedule, and of times without an offset. Default: the cluster's"`
	Days     *Days             `json:"days,omitempty" kind:"pause" doc:"with schedule: as for a job"`
	Jobs     Words             `json:"jobs,omitempty" kind:"pause" doc:"pause the jobs with these names; '*' and '?' are wildcards. Without jobs, scope and members: all jobs"`
	Members  map[string]string `json:"members,omitempty" kind:"scope or pause" doc:"tags of members. A scope's jobs run only on these; a pause starts nothing on them, instead of holding jobs"`
	Missed   string            `json:"missed,omitempty" kind:"pause" enum:",skip,once,all" doc:"which due times to run when the pause ends: none, the latest, or all. Default: the job's misfire"`
	Holds    string            `json:"holds,omitempty" kind:"pause" enum:",all,due" doc:"all: due times, bookings, and executions that have not started. due: only due times and bookings, so chains continue. Default: all"`

	Capacity Amount `json:"capacity,omitempty" kind:"resource" doc:"how much of it the cluster has; 0 stops all jobs that use it"`

	Quotas map[string]Amount `json:"quotas,omitempty" kind:"scope" doc:"limits on its 'jobs', concurrent 'executions', waiting 'bookings' and 'tokens'. Default: no limit"`

	RunAs      Words  `json:"run_as,omitempty" kind:"scope" doc:"system users that its jobs may run as, the default first; or 'any': as the member allows. Required"`
	Secrets    Words  `json:"secrets,omitempty" kind:"scope" doc:"secrets without a scope that its jobs may use"`
	Admin      Words  `json:"admin,omitempty" kind:"scope" doc:"groups and email addresses that may also change its roles, receivers and tokens, and see its audit log; '*' is everyone who logs in"`
	Write      Words  `json:"write,omitempty" kind:"scope" doc:"those that may also change its jobs, calendars, pauses, resources and secrets"`
	Run        Words  `json:"run,omitempty" kind:"scope" doc:"those that may also run and cancel its jobs"`
	Read       Words  `json:"read,omitempty" kind:"scope" doc:"those that may see its jobs, executions, output, calendars and pauses"`
	Notify     Words  `json:"notify,omitempty" kind:"scope" doc:"services to notify instead of the members', each 'NAME URL' or 'NAME URL KEY'"`
	NotifyWhen Words  `json:"notify_when,omitempty" kind:"scope" doc:"default of its jobs' notify.when"`
	OwnerEmail string `json:"owner_email,omitempty" kind:"scope" doc:"default of its jobs' owner_email"`

	Pipelines  []Pipeline `json:"pipelines,omitempty" kind:"scope" doc:"runs of CI systems that have a role in it, by their ID tokens. Only an admin of '*' can add an issuer"`
	ReadTokens Words      `json:"read_tokens,omitempty" kind:"scope" doc:"tokens and pipelines of other scopes that have the role read in it, each 'SCOPE/NAME' or 'SCOPE/*'"`
}

// NamedOf returns a definition that has only its kind and name.
func NamedOf(kind, name string) Named {
	of := map[string]string{kind: name}
	return Named{Calendar: of[KindCalendar], Pause: of[KindPause], Resource: of[KindResource], Scope: of[KindScope]}
}

var namedColumns = columnsOf(reflect.TypeFor[Named]())

// Kind returns one of NamedKinds.
func (n Named) Kind() string {
	switch {
	case n.Calendar != "":
		return KindCalendar
	case n.Resource != "":
		return KindResource
	case n.Pause == "" && n.Scope != "":
		return KindScope
	}
	return KindPause
}

// Name returns the name, which is unique within its kind.
func (n Named) Name() string { return cmp.Or(n.Calendar, n.Resource, n.Pause, n.Scope) }

// Problems returns all validation errors. It accepts the names of calendars that cfg lacks.
func (n Named) Problems(cfg job.ClusterConfig) (all []error) {
	v := reflect.ValueOf(n)
	for _, c := range namedColumns {
		kind := v.Type().Field(c.index).Tag.Get("kind")
		if kind != "" && !strings.Contains(kind, n.Kind()) && !isEmpty(v.Field(c.index)) {
			all = append(all,
				check.Fieldf(c.name, "only a %s has this field; separate definitions with a line ---", kind))
		}
	}
	switch n.Kind() {
	case KindCalendar:
		return append(all, n.ToCalendar().Problems()...)
	case KindResource:
		resource, err := n.ToResource()
		if err != nil {
			all = append(all, err)
		}
		return append(all, resource.Problems()...)
	case KindScope:
		scope, err := n.ToScope()
		if err != nil {
			all = append(all, err)
		}
		return append(all, scope.Problems()...)
	}
	pause, err := n.ToPause(cfg)
	if err != nil {
		all = append(all, err)
	}
	return append(all, pause.Problems(cfg)...)
}

// Warnings reports valid but probably unintended settings.
func (n Named) Warnings(cfg job.ClusterConfig, now time.Time) []string {
	return check.Texts(n.Doubts(cfg, now))
}

// Doubts returns the warnings as errors, of which some know their field.
func (n Named) Doubts(cfg job.ClusterConfig, now time.Time) []error {
	switch n.Kind() {
	case KindCalendar:
		return schedule.CalendarDoubts(n.ToCalendar(), schedule.DateOf(now, zoneOf(job.Job{}, cfg)))
	case KindResource:
		return nil
	case KindScope:
		scope, _ := n.ToScope()
		return check.Errors(scope.PipelineWarnings())
	}
	p, _ := n.ToPause(cfg)
	return pause.Doubts(p, cfg, now)
}

// ToCalendar converts a calendar without validating it.
func (n Named) ToCalendar() schedule.Calendar {
	return schedule.Calendar{Name: n.Calendar, Description: n.Description, Scope: n.Scope, Dates: n.Dates}
}

// ToPause converts a pause without validating it. The error is about a value that cannot be converted.
func (n Named) ToPause(cfg job.ClusterConfig) (pause.Pause, error) {
	c := conversion{}
	zone := zoneOf(job.Job{Schedule: n.Schedule, Timezone: n.Timezone}, cfg)
	p := pause.Pause{
		Name:        n.Pause,
		Description: n.Description,
		Schedule:    n.Schedule,
		For:         time.Duration(n.For),
		From:        n.From.In(zone),
		Until:       n.Until.In(zone),
		Timezone:    n.Timezone,
		Days:        c.days(n.Days),
		Jobs:        c.selection("jobs", n.Jobs, "jobs"),
		Scope:       n.Scope,
		Members:     n.Members,
	}
	if p.Schedule == "" && !p.From.IsZero() && p.Until.IsZero() && p.For > 0 {
		p.Until = p.From.Add(p.For)
		p.For = 0
	}
	c.enum(&p.Missed, n.Missed)
	c.enum(&p.Holds, n.Holds)
	return p, cmp.Or(c.errs...)
}

// ToResource is like ToPause, for a resource.
func (n Named) ToResource() (placement.Resource, error) {
	c := conversion{}
	if n.Capacity == "" {
		c.fail(check.Missingf("capacity", "expected the amount that the cluster has, such as 1 for a lock"))
	}
	r := placement.Resource{
		Name:        n.Resource,
		Description: n.Description,
		Capacity:    c.amount("capacity", n.Capacity),
		Scope:       n.Scope,
	}
	return r, cmp.Or(c.errs...)
}

// FromCalendar is the inverse of [Named.ToCalendar].
func FromCalendar(c schedule.Calendar) Named {
	return Named{Calendar: c.Name, Description: c.Description, Scope: c.Scope, Dates: c.Dates}
}

// FromPause is the inverse of [Named.ToPause].
func FromPause(p pause.Pause) Named {
	return Named{
		Pause:       p.Name,
		Description: p.Description,
		Schedule:    p.Schedule,
		For:         Duration(p.For),
		From:        Time{p.From},
		Until:       Time{p.Until},
		Timezone:    p.Timezone,
		Days:        fromDays(p.Days),
		Jobs:        p.Jobs,
		Scope:       p.Scope,
		Members:     p.Members,
		Missed:      enumName(p.Missed),
		Holds:       enumName(p.Holds),
	}
}

// ToWire converts a valid definition to its record.
func (n Named) ToWire(cfg job.ClusterConfig) *orrerypb.Named {
	switch n.Kind() {
	case KindCalendar:
		return wire.FromCalendar(n.ToCalendar())
	case KindResource:
		resource, _ := n.ToResource()
		return wire.FromResource(resource)
	case KindScope:
		scope, _ := n.ToScope()
		return wire.FromScope(scope)
	}
	pause, _ := n.ToPause(cfg)
	return wire.FromPause(pause)
}

// FromNamed is the inverse of [Named.ToWire].
func FromNamed(n *orrerypb.Named) Named {
	switch n.GetKind() {
	case KindCalendar:
		return FromCalendar(wire.ToCalendar(n))
	case KindResource:
		return Named{
			Resource:    n.GetName(),
			Description: n.GetDescription(),
			Capacity:    fromAmount(n.GetName(), n.GetCapacity()),
			Scope:       n.GetScope(),
		}
	case KindScope:
		return FromScope(wire.ToScope(n))
	}
	return FromPause(wire.ToPause(n))
}

// WithNamed returns cfg with the valid calendars among the definitions, which replace those of the same name.
func WithNamed(cfg job.ClusterConfig, all []Named) job.ClusterConfig {
	for _, n := range all {
		if c := n.ToCalendar(); c.Validate() == nil {
			cfg.Calendars = cfg.Calendars.With(c)
		}
	}
	return cfg
}

// NamedView is a version of a definition, and what it means now.
type NamedView struct {
	Kind       string    `json:"kind" enum:"calendar,pause,resource,scope"`
	Name       string    `json:"name"`
	Definition Named     `json:"definition"`
	Version    uint64    `json:"version" doc:"also in the ETag; use it with If-Match"`
	Written    time.Time `json:"written_at"`
	By         string    `json:"by,omitempty" doc:"name of the API token that wrote it"`
	Text       string    `json:"text" doc:"human-readable description"`
	Warnings   []string  `json:"warnings,omitempty" doc:"valid but probably unintended settings"`
	Users      []string  `json:"users,omitempty" doc:"of a calendar or resource: the first jobs and pauses that use it"`
	AllUsers   int       `json:"all_users,omitempty" doc:"total number of jobs and pauses that use it"`
	Window     *Window   `json:"window,omitempty" doc:"of a pause: the current or next window; absent if none is left"`
	Ended      *Window   `json:"ended,omitempty" doc:"of a pause that does not repeat and has ended: its window"`
	Usage      *Usage    `json:"usage,omitempty" doc:"current usage; only for the current version of a resource"`

	Quotas []QuotaUse `json:"quotas,omitempty" doc:"usage of the quotas; only for the current version of a scope"`

	UsingPauses  []string       `json:"using_pauses,omitempty" doc:"which entries of users are pauses; they come last in that list"`
	WarningParts []WarningParts `json:"warning_parts,omitempty" doc:"the parts of some warnings that name a field or a position"`
}

// Window is a period in which a pause is in force.
type Window struct {
	Pause  string    `json:"pause"`
	From   time.Time `json:"from,omitzero" doc:"absent if the pause names no beginning"`
	Until  time.Time `json:"until,omitzero" doc:"absent if it has no end"`
	Active bool      `json:"active" doc:"it is in force now"`
	Whom   string    `json:"whom" doc:"human-readable description of the jobs or members that it pauses"`
	By     string    `json:"by,omitempty" doc:"name of the API token that wrote the pause"`
	Cause  string    `json:"cause,omitempty" enum:"failures,skip,disable" doc:"of a pause that Orrery wrote for one job: its pause_after, job skip, or job disable --until"`
	Job    string    `json:"job,omitempty" doc:"with cause: that job"`
	Last   time.Time `json:"last,omitzero" doc:"with the cause skip: the last due time that is skipped; from is the first"`
}

// The causes of the pauses that Orrery writes for one job. They are that job's matter, not the cluster's.
const (
	PauseByFailures = "failures" // pause_after
	PauseBySkip     = "skip"     // job skip
	PauseByDisable  = "disable"  // job disable --until
)

// Held counts the due times that a pause holds, and what happens to them when it ends.
type Held struct {
	Jobs    []HeldJob `json:"jobs" nullable:"false" doc:"the first 200 jobs, starting with those that lose executions"`
	AllJobs int       `json:"all_jobs" doc:"total number of jobs with such due times"`
	Due     int       `json:"due"`
	Runs    int       `json:"runs"`
	Lost    int       `json:"lost"`

	StillHeld      int  `json:"still_held,omitempty" doc:"number of due times that do not run when the pause ends, because another one holds their job"`
	SchedulePaused bool `json:"schedule_paused,omitempty" doc:"the pause of the whole schedule holds all these jobs too"`
}

// HeldJob counts the due times of one job that a pause holds.
type HeldJob struct {
	Job    string    `json:"job"`
	Due    int       `json:"due" doc:"number of due times; the count stops at 10,000"`
	First  time.Time `json:"first"`
	Last   time.Time `json:"last"`
	Missed string    `json:"missed" enum:"skip,once,all" doc:"the policy that applies"`
	Runs   int       `json:"runs" doc:"number of due times that run when the pause ends"`
	Lost   int       `json:"lost" doc:"number of due times that will be older than the job's misfire_window"`

	PausedBy string `json:"paused_by,omitempty" doc:"another pause that still holds the job when this one ends"`
}

// DueMove is the effect of a changed calendar on a job: the first of its due times that differs.
type DueMove struct {
	Job    string    `json:"job"`
	Before time.Time `json:"before,omitzero" doc:"absent if the job was never due"`
	After  time.Time `json:"after,omitzero" doc:"absent if the job is never due again"`
	Past   time.Time `json:"past,omitzero" doc:"a new due time that has already passed, and does not run"`
	Ran    time.Time `json:"ran,omitzero" doc:"a past due time that took the place of the one in after; the warnings say whether that one is skipped"`
}

// Holiday is a date of a calendar.
type Holiday struct {
	Date     string `json:"date"`
	Calendar string `json:"calendar"`
	Name     string `json:"name,omitempty"`
}

// ImportedCalendar is a file of holidays as a calendar.
type ImportedCalendar struct {
	Definition Named    `json:"definition" doc:"its name is a suggestion, and absent if the file gives none"`
	Notes      []string `json:"notes" nullable:"false" doc:"the first 100 entries that were left out or need a look, each with its line"`
	AllNotes   int      `json:"all_notes" doc:"total number of notes"`
	Years      []Year   `json:"years" nullable:"false" doc:"this year and the next two"`
}

// Year counts the days of a calendar in a year.
type Year struct {
	Year int `json:"year"`
	Days int `json:"days"`
}

// Outlook describes how calendars, pauses and backfills will affect a job.
type Outlook struct {
	Warnings []string     `json:"warnings" nullable:"false" doc:"such as a calendar that runs out of dates"`
	Pauses   []Window     `json:"pauses" nullable:"false" doc:"the current or next window of each pause that covers the job"`
	Backfill *BackfillJob `json:"backfill,omitempty" doc:"absent unless a backfill is in progress"`
	Bookings int          `json:"bookings,omitempty" doc:"number of bookings that wait"`
}
