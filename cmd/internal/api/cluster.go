package api

import (
	"cmp"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/actors"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// Member is a member in Dkron's format, which is serf's, with our additions.
type Member struct {
	Name        string            `json:"Name"`
	Addr        string            `json:"Addr"`
	Port        uint16            `json:"Port"`
	Tags        map[string]string `json:"Tags"`
	Status      int               `json:"Status" doc:"1 alive, 2 leaving, 3 left, 4 failed"`
	ProtocolMin uint8             `json:"ProtocolMin"`
	ProtocolMax uint8             `json:"ProtocolMax"`
	ProtocolCur uint8             `json:"ProtocolCur"`
	DelegateMin uint8             `json:"DelegateMin"`
	DelegateMax uint8             `json:"DelegateMax"`
	DelegateCur uint8             `json:"DelegateCur"`
	ID          string            `json:"id" doc:"the name"`
	StatusText  string            `json:"statusText" enum:"alive,leaving,left,failed"`

	Server      bool     `json:"server"`
	Draining    bool     `json:"draining,omitempty" doc:"the member gets no new work"`
	Foreign     bool     `json:"-"` // a server of another cluster
	Incarnation uint64   `json:"incarnation"`
	Executors   []string `json:"executors,omitempty" doc:"executors that the member offers"`
	Slots       int      `json:"slots,omitempty" doc:"number of jobs that can run here concurrently; an HTTP call counts as 1/32; 0 is unknown"`
	Version     string   `json:"version,omitempty"`

	Resources map[string]int64 `json:"resources,omitempty" doc:"what it has besides slots; only the leader knows"`
	RunAs     string           `json:"run_as,omitempty" doc:"users that it runs jobs as, comma-separated; only the leader knows"`
	Outdated  bool             `json:"outdated,omitempty" doc:"its release runs no job with parameters or in a defined scope; only the leader knows"`
}

// The states of a member, as numbered by serf.
const (
	MemberAlive  = 1
	MemberLeft   = 3
	MemberFailed = 4
)

// SetStatus sets Status and StatusText. A suspect member counts as alive.
func (m *Member) SetStatus(s actors.MemberStatus) {
	switch s {
	case actors.MemberFailed:
		m.Status, m.StatusText = MemberFailed, "failed"
	case actors.MemberLeft:
		m.Status, m.StatusText = MemberLeft, "left"
	default:
		m.Status, m.StatusText = MemberAlive, "alive"
	}
}

// Agent describes a member, as returned by /v1.
type Agent struct {
	Agent map[string]string `json:"agent" doc:"name, version"`
	Serf  map[string]string `json:"serf"`
	Tags  map[string]string `json:"tags"`
}

// Health is the response of /health and the paths below it.
type Health struct {
	Status string `json:"status" enum:"healthy,unhealthy"`
	Leader bool   `json:"leader" doc:"whether this member is the leader"`
	Reason string `json:"reason,omitempty"`

	ClockAhead Duration `json:"clock_ahead,omitempty" doc:"how far this member's clock is ahead of cluster time, negative if behind; absent if within tolerance"`

	Comparison *Comparison `json:"comparison,omitempty" doc:"what this server has found by comparing its state with the others; absent if nothing needs attention"`
}

// Comparison is what a server has found by comparing its state with the others.
type Comparison struct {
	Diverged     uint64 `json:"diverged,omitempty" doc:"log index at which its state was found to differ; present while the state is not used"`
	RebuildError string `json:"rebuild_error,omitempty" doc:"why the latest rebuild failed"`
	Jobs         int    `json:"jobs" doc:"number of jobs in its state"`

	States [][]string `json:"states,omitempty" doc:"the servers, grouped by state; present while none has a majority"`
	Silent []string   `json:"silent,omitempty" doc:"with states: the servers that did not answer"`

	Kept []string `json:"kept,omitempty" doc:"files in its data-dir with states that were replaced, oldest first"`
}

// Paused says whether the scheduler is paused.
type Paused struct {
	Paused bool `json:"paused"`
}

// Stats counts ended executions by day.
type Stats struct {
	Stats []DayCount `json:"stats" doc:"oldest first"`
}

// DayCount is one day in UTC.
type DayCount struct {
	Date         time.Time `json:"date" doc:"start of the day"`
	SuccessCount uint64    `json:"success_count"`
	FailedCount  uint64    `json:"failed_count"`
}

// Peer is a raft server.
type Peer struct {
	Node    string `json:"node"`
	ID      string `json:"id"`
	Address string `json:"address"`
	Leader  bool   `json:"leader"`
	Voter   bool   `json:"voter"`
}

// ClusterConfig holds the settings shared by all members. Zero values stand for the defaults.
type ClusterConfig struct {
	Zone            string   `json:"zone,omitempty"`
	LostAfter       Duration `json:"lost_after,omitempty"`
	HeartbeatEvery  Duration `json:"heartbeat_every,omitempty"`
	MisfireAfter    Duration `json:"misfire_after,omitempty"`
	MaxClockSkew    Duration `json:"max_clock_skew,omitempty"`
	HistoryMaxBytes int64    `json:"history_max_bytes,omitempty"`
	HistoryMaxAge   Duration `json:"history_max_age,omitempty"`
	RequestsKept    int      `json:"requests_kept,omitempty"`
	RequestsMaxAge  Duration `json:"requests_max_age,omitempty"`
	DkronPlacement  bool     `json:"dkron_placement"`
	Compat          string   `json:"compat,omitempty" enum:"none,dkron" doc:"dkron: jobs that do not set compat behave as in Dkron"`
	NotifyBefore    bool     `json:"notify_before,omitempty" doc:"call the members' webhooks when executions start"`
	NotifyAfter     string   `json:"notify_after,omitempty" enum:"none,failure,all" doc:"call the members' webhooks after no, failed or all executions"`
	NotifyWhen      Words    `json:"notify_when,omitempty" enum:"failure,recovery,missed,slow,late" doc:"notifications for jobs that do not set notify.when; default all but slow"`
}

// FromConfig converts the settings to their JSON form.
func FromConfig(w orrery.ClusterConfig) ClusterConfig {
	return ClusterConfig{
		Zone: w.Zone, LostAfter: Duration(w.LostAfter), HeartbeatEvery: Duration(w.HeartbeatEvery), MisfireAfter: Duration(w.MisfireAfter),
		MaxClockSkew: Duration(w.MaxClockSkew), HistoryMaxBytes: w.HistoryMaxBytes, HistoryMaxAge: Duration(w.HistoryMaxAge),
		RequestsKept: w.RequestsKept, RequestsMaxAge: Duration(w.RequestsMaxAge), DkronPlacement: w.DkronPlacement, Compat: enumName(w.Compat),
		NotifyBefore: w.Notify.Before, NotifyAfter: enumName(w.Notify.After), NotifyWhen: w.Notify.When.Names(),
	}
}

// ToDomain is the inverse of FromConfig.
func (c ClusterConfig) ToDomain() (orrery.ClusterConfig, error) {
	w := orrery.ClusterConfig{
		Zone: c.Zone, LostAfter: time.Duration(c.LostAfter), HeartbeatEvery: time.Duration(c.HeartbeatEvery), MisfireAfter: time.Duration(c.MisfireAfter),
		MaxClockSkew: time.Duration(c.MaxClockSkew), HistoryMaxBytes: c.HistoryMaxBytes, HistoryMaxAge: time.Duration(c.HistoryMaxAge),
		RequestsKept: c.RequestsKept, RequestsMaxAge: time.Duration(c.RequestsMaxAge), DkronPlacement: c.DkronPlacement,
		Notify: orrery.ClusterNotify{Before: c.NotifyBefore},
	}
	var err error
	if w.Notify.When, err = orrery.ParseNews(c.NotifyWhen); err != nil {
		return w, orrery.Invalidf("notify_when %v", err)
	}
	return w, cmp.Or(w.Compat.UnmarshalText([]byte(c.Compat)), w.Notify.After.UnmarshalText([]byte(c.NotifyAfter)))
}

// Problem is an RFC 9457 error, for clients that accept application/problem+json.
type Problem struct {
	Type       string      `json:"type" doc:"urn:orrery: followed by the code"`
	Title      string      `json:"title"`
	Status     int         `json:"status"`
	Detail     string      `json:"detail"`
	Code       orrery.Code `json:"code"`
	Dependents []string    `json:"dependents,omitempty" doc:"jobs that need this job or use this calendar, and so prevent its deletion"`
	Errors     []Mistake   `json:"errors,omitempty" doc:"all errors in the submitted jobs, with their positions"`
	At         *int        `json:"at,omitempty" doc:"offset of the error in the submitted schedule, in UTF-16 units from 0; absent if unknown"`
}

// Recording describes the recording of a member's latest decisions.
type Recording struct {
	Member string    `json:"member"`
	Since  time.Time `json:"since,omitzero" doc:"time of the oldest decision; absent if nothing is recorded"`
	Bytes  int64     `json:"bytes"`
	Limit  int64     `json:"limit" doc:"maximum size in bytes; 0 disables the recording"`
}

// Mistake is an error in a job's definition, with its position in the submitted text.
type Mistake struct {
	Kind    string `json:"kind,omitempty" enum:"calendar,pause,resource,scope" doc:"set if job is the name of one of these"`
	Job     string `json:"job,omitempty" doc:"name of the job; absent if it has none or the error concerns the whole text"`
	Field   string `json:"field,omitempty" doc:"path of the field, such as retry.backoff.max"`
	Line    int    `json:"line,omitempty" doc:"line, from 1; absent if unknown"`
	Column  int    `json:"column,omitempty" doc:"column in characters, from 1"`
	Message string `json:"message" doc:"what is wrong, and what is expected"`
}

// AuditRow is an entry of the audit log.
type AuditRow struct {
	ID        uint64 `json:"id"`
	At        Time   `json:"at"`
	Who       string `json:"who" doc:"the person, or the name of the token; anonymous if none was required"`
	Way       string `json:"way,omitempty" enum:"login,token,proxy,configuration,key,anonymous" doc:"how the caller was authenticated"`
	Scope     string `json:"scope,omitempty" doc:"scope of what was changed"`
	From      string `json:"from,omitempty" doc:"client address"`
	Member    string `json:"member" doc:"member that received the request"`
	Action    string `json:"action" doc:"such as create_job, run_job or set_secret. Actions outside the replicated state, such as leave or restore_snapshot, are recorded before they run"`
	Job       string `json:"job,omitempty" doc:"affected job"`
	Version   uint64 `json:"version,omitempty" doc:"version of the job after the action"`
	Execution string `json:"execution,omitempty" doc:"execution that was started or cancelled"`
	About     string `json:"about,omitempty" doc:"affected calendar, pause, resource, booking, secret, member or server"`
	Index     uint64 `json:"index" doc:"log index of the change, as in the response to the write"`
}

// FromAudit converts an audit record.
func FromAudit(r *orrerypb.AuditRecord) AuditRow {
	return AuditRow{
		ID: r.GetId(), At: Time{wire.Time(r.GetAtNs())},
		Who: r.GetAuthor().GetWho(), Way: r.GetAuthor().GetWay(), Scope: r.GetScope(), From: r.GetAuthor().GetFrom(), Member: r.GetAuthor().GetMember(),
		Action: r.GetAction(), Job: r.GetJob(), Version: r.GetVersion(), Execution: FormatID(r.GetExecution()), About: r.GetAbout(), Index: r.GetIndex(),
	}
}

// Secret describes a secret of the cluster without its value.
type Secret struct {
	Name     string   `json:"name"`
	Scope    string   `json:"scope,omitempty" doc:"only for the jobs of this scope"`
	Admin    bool     `json:"admin" doc:"only for jobs written by an admin of the cluster"`
	SetAt    Time     `json:"set_at"`
	SetBy    string   `json:"set_by" doc:"name of the API token"`
	Jobs     []string `json:"jobs" doc:"jobs that refer to the secret, at most 100"`
	JobCount uint64   `json:"job_count" doc:"number of jobs that refer to the secret"`
}

// FromSecret converts a secret to its JSON form.
func FromSecret(s *orrerypb.SecretView) Secret {
	return Secret{
		Name: s.GetName(), Scope: s.GetScope(), Admin: s.GetAdmin(), SetAt: Time{wire.Time(s.GetSetNs())}, SetBy: s.GetAuthor().GetWho(),
		Jobs: append([]string{}, s.GetJobs()...), JobCount: s.GetUses(),
	}
}

// SecretValue is the request body that sets a secret.
type SecretValue struct {
	Value string `json:"value" doc:"up to 64 KiB; stored encrypted and never shown"`
	Admin bool   `json:"admin,omitempty" doc:"only for jobs written by an admin of the cluster"`
	Scope string `json:"scope,omitempty" doc:"only for the jobs of this scope; * is none. Default: as for a job"`
}

// Anonymous is the name of all callers if no tokens are configured.
const Anonymous = "anonymous"

// Session describes the caller. After login, a browser is authenticated by a cookie.
type Session struct {
	Name      string    `json:"name" doc:"the person, or the name of the token; anonymous if none is required"`
	Way       string    `json:"way" enum:"login,token,proxy,configuration,anonymous" doc:"how the caller was authenticated"`
	Scope     string    `json:"scope" enum:"none,ping,read,run,write,admin" doc:"the highest of the roles"`
	Roles     []Grant   `json:"roles" nullable:"false" doc:"the highest role in each scope; one in * applies to all"`
	Scopes    []string  `json:"scopes" nullable:"false" doc:"the defined scopes that the caller may read"`
	Tokens    bool      `json:"tokens" doc:"false if this member requires no token: every caller is admin"`
	Cookie    bool      `json:"cookie" doc:"authenticated by a cookie instead of a token"`
	ExpiresAt time.Time `json:"expires_at,omitzero" doc:"when the cookie, login or token expires; a request in the second half of its lifetime renews the cookie of a token"`
	Member    string    `json:"member" doc:"member that answered"`
	Clear     bool      `json:"clear,omitempty" doc:"the connection to this member does not use TLS: the token can be intercepted"`
}

// Login is the request body that starts a session.
type Login struct {
	Token string `json:"token" doc:"the API token itself, not its hash"`
}

// RestorePlan says what restoring a snapshot would do, besides replacing the state.
type RestorePlan struct {
	SchedulePaused bool `json:"schedule_paused" doc:"the schedule is paused afterwards: it is now, or was in the snapshot"`
	WritesPaused   bool `json:"writes_paused" doc:"creating and changing jobs is paused afterwards"`

	Jobs   int         `json:"jobs" doc:"number of jobs that have missed work since the snapshot"`
	Runs   int         `json:"runs" doc:"number of executions that run_missed would start"`
	Missed []MissedJob `json:"missed" doc:"the first 10,000 of these jobs, by name"`

	Tokens []string `json:"tokens,omitempty" doc:"tokens of the snapshot that are valid again, as scope/name; only an empty cluster takes them"`
}

// MissedJob describes the work that a job has missed since a snapshot.
type MissedJob struct {
	Job  string    `json:"job"`
	From time.Time `json:"from,omitzero" doc:"first missed due time; absent if there is none"`
	To   time.Time `json:"to,omitzero" doc:"last missed due time"`
	Open int       `json:"open" doc:"executions that were running or waiting when the snapshot was taken"`
	Runs int       `json:"runs" doc:"number of executions that run_missed would start"`
}

// maxMissedJobs bounds the jobs in a plan to about a megabyte.
const maxMissedJobs = 10_000

// FromRestoration converts the store's report on a restore to its JSON form.
func FromRestoration(r store.Restoration) RestorePlan {
	plan := RestorePlan{SchedulePaused: r.Pauses.Schedule, WritesPaused: r.Pauses.Writes, Jobs: len(r.Missed), Missed: []MissedJob{}, Tokens: r.Tokens}
	for _, m := range r.Missed {
		plan.Runs += m.Runs
		if len(plan.Missed) < maxMissedJobs {
			plan.Missed = append(plan.Missed, MissedJob{Job: m.Job, From: m.From.UTC(), To: m.To.UTC(), Open: m.Open, Runs: m.Runs})
		}
	}
	return plan
}
