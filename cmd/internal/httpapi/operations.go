package httpapi

import (
	"encoding/json"
	"expvar"
	"html/template"
	"net/http"
	"os"
	"reflect"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/web"
	"github.com/orrery-scheduler/orrery/store"
)

// operation is an entry of the API: both the route and its description.
type operation struct {
	method string
	path   string
	id     string
	about  string
	scope  Scope
	params []param
	body   bodyKind
	status int          // on success; 0 is 200
	answer reflect.Type // type of the JSON response; nil: media applies
	media  string
	serve  func(*API, *call) error
	out    bool // also available on a member that is not part of a cluster

	// noted is the action to record in the audit log before the operation runs. It is only set for
	// operations that do not change the state, since changes are recorded with the state.
	noted string
}

// patterns returns the paths in the format of ServeMux.
func (op operation) patterns() []string {
	switch op.path {
	case "/":
		return []string{"/{$}"}
	case "/ui/":
		return []string{"/ui", "/ui/"}
	case "/v1":
		return []string{"/v1", "/v1/{$}"} // clients may append a path to an address that ends with a slash
	}
	return []string{op.path}
}

// bodyKind is the type of a request body.
type bodyKind uint8

const (
	bodyNone   bodyKind = iota
	bodyJob             // a job
	bodyConfig          // the settings
	bodyJobs            // a declaration, or a list of jobs
	bodyFile            // a form with a file
	bodyStream          // a snapshot
	bodySecret          // the value of a secret
	bodyLogin           // a token
	bodyBulk            // names of jobs
	bodyEdits           // as bodyJobs, or nothing
	bodyMove            // new schedules
)

// param is a query parameter or header.
type param struct {
	name  string
	about string
	kind  paramKind
	words []string // accepted values; nil: any
}

type paramKind uint8

const (
	isText paramKind = iota
	isNumber
	isFlag
	isHeader
)

var (
	pretty     = param{"pretty", "indent the JSON", isFlag, nil}
	consistent = param{"consistent", "linearizable read: the leader answers after confirming its leadership", isFlag, nil}
	least      = param{headerIndex, "value from an earlier response; this response will not be older", isHeader, nil}
	start      = param{"_start", "index of the first item, from 0", isNumber, nil}
	end        = param{"_end", "index after the last item", isNumber, nil}
	sizeLimit  = param{"output_size_limit", "maximum bytes of output", isNumber, nil}
	key        = param{headerKey, "writes with the same key take effect once", isHeader, nil}
	issued     = param{headerIssued, "time at which the write was first sent, in RFC 3339 format", isHeader, nil}
	ifMatch    = param{"If-Match", "required version of the job; * is any", isHeader, nil}
	ifNone     = param{"If-None-Match", "*: only if there is no job of that name", isHeader, nil}
	resume     = param{"Last-Event-ID", "id of the last event received", isHeader, nil}
	wait       = param{"wait", "how long to wait for the execution to end, such as 30s", isText, nil}
	onCreate   = param{"runoncreate", "also run the job immediately", isFlag, nil}
	prune      = param{"prune", "delete all jobs that are not in the list, except those with a scope", isFlag, nil}
	inScope    = param{"scope", "scope that the jobs of the list belong to", isText, nil}
	pruneScope = param{"prune_scope", "delete all jobs of the scope that are not in the list", isFlag, nil}
	order      = param{"_order", "", isText, []string{"ASC", "DESC"}}
)

var fieldsOfJobs = param{"fields", "comma-separated fields to return: any field of a job, recent (latest runs), running and waiting (numbers of executions), failing (since when, and how often in a row) and command (what it runs, in one line)", isText, nil}

var listOfJobs = []param{
	{"search", "part of the name, display name, owner or command, ignoring case", isText, nil},
	{"owner", "", isText, nil},
	{"executor", "", isText, nil},
	{"running", "only jobs with a running execution", isFlag, nil},
	fieldsOfJobs,
	{"metadata[key]", "required value of this metadata key", isText, nil},
	{"labels[key]", "required value of this label", isText, nil},
	{"_sort", "", isText, []string{"id", "name", "displayname", "display_name", "schedule", "owner", "success_count", "error_count", "last_success", "last_error", "last_run", "next"}},
	order,
	{"q", "part of the name or display name", isText, nil},
	{"status", "outcome of the last execution; unplaced: no member was found for the latest due time", isText, []string{"success", "failed", "partially_failed", "cancelled", "untriggered", "unplaced"}},
	{"disabled", "", isText, []string{"true", "false"}},
	start, end, consistent, least, pretty,
}

var listOfExecutions = []param{
	{"_sort", "", isText, []string{"id", "started_at", "finished_at", "due", "attempt"}},
	order,
	{"state", "", isText, []string{"queued", "running", "backoff", "cancelling", "succeeded", "failed", "lost", "cancelled", "skipped"}},
	{"skipped", "include skipped executions; the default for the list of all jobs, with state, and for clients that accept application/problem+json", isFlag, nil},
	{"waiting", "include executions that have not started or were cancelled before they did; same default", isFlag, nil},
	{"from", "only executions created at or after this time", isText, nil},
	{"to", "created before", isText, nil},
	{"limit", "return only this many of the latest executions; allows several comma-separated states and the parameters below. The header " + headerMore + " has the value of before for the next page", isNumber, nil},
	{"before", "only executions older than this one", isNumber, nil},
	{"member", "only executions with an attempt on this member", isText, nil},
	{"reason", "only executions that ended for one of these comma-separated reasons", isText, nil},
	{"cause", "only executions with one of these comma-separated causes: " + strings.Join(causes, ", "), isText, nil},
	sizeLimit, start, end, consistent, least, pretty,
}

var listOfAudit = []param{
	{"job", "only actions on this job", isText, nil},
	{"who", "only actions with the token of this name", isText, nil},
	{"from", "not before", isText, nil},
	{"to", "before", isText, nil},
	order, start, end, consistent, least, pretty,
}

func typeOf[T any]() reflect.Type { return reflect.TypeFor[T]() }

const (
	plainText = "text/plain"
	sse       = "text/event-stream"
	octets    = "application/octet-stream"
	anything  = "*/*"
)

// operations is the whole API. Further tables are next to their handlers.
var operations = slices.Concat(generalOperations, sessionOperations, overviewOperations, bulkOperations, scheduleOperations, rehearsalOperations, testRunOperations, moveOperations, chainOperations)

var generalOperations = []operation{
	{method: "GET", path: "/", id: "start", about: "redirect to the web interface or, if it is disabled, a page with links", media: "text/html", serve: (*API).start, out: true},
	{method: "GET", path: "/ui/", id: "ui", about: "the web interface and its files", media: "text/html", serve: (*API).page, out: true},
	{method: "GET", path: "/health", id: "health", about: "whether the member is ready to serve; 503 if not", answer: typeOf[api.Health](), serve: (*API).showHealth, out: true},
	{method: "GET", path: "/health/live", id: "healthLive", about: "whether the process responds", answer: typeOf[api.Health](), serve: (*API).live, out: true},
	{method: "GET", path: "/health/ready", id: "healthReady", about: "the same as /health", answer: typeOf[api.Health](), serve: (*API).showHealth, out: true},
	{method: "GET", path: "/metrics", id: "metrics", about: "metrics of the member, for Prometheus", scope: ScopeRead, media: anything, serve: (*API).metrics, out: true},
	{method: "GET", path: "/openapi.json", id: "openapi", about: "this document", media: "application/json", serve: (*API).openapi, out: true},
	{method: "GET", path: "/debug/vars", id: "variables", about: "variables of the process, in the format of Go's expvar", scope: ScopeRead, answer: typeOf[map[string]any](), serve: (*API).variables},
	{method: "GET", path: "/debug/pprof/", id: "profile", about: "profiles of the process", scope: ScopeAdmin, media: anything, serve: (*API).profile},

	{method: "GET", path: "/v1", id: "agent", about: "information about the member", scope: ScopeRead, params: []param{pretty}, answer: typeOf[api.Agent](), serve: (*API).index},
	{method: "GET", path: "/v1/members", id: "members", about: "all members", scope: ScopeRead, params: []param{pretty}, answer: typeOf[[]api.Member](), serve: (*API).members},
	{method: "DELETE", path: "/v1/members/{name}", id: "removeMember", about: "remove a member that will not return", scope: ScopeAdmin, answer: typeOf[api.Member](), serve: (*API).removeMember, noted: store.ActionRemoveMember},
	{method: "POST", path: "/v1/members/{name}/drain", id: "drainMember", about: "stop giving new work to a member; running jobs continue", scope: ScopeAdmin, answer: typeOf[string](), serve: (*API).drain, noted: store.ActionDrainMember},
	{method: "DELETE", path: "/v1/members/{name}/drain", id: "undrainMember", about: "give new work to a drained member again", scope: ScopeAdmin, answer: typeOf[string](), serve: (*API).drain, noted: store.ActionUndrainMember},
	{method: "GET", path: "/v1/members/{name}/recording", id: "recording", about: "start and size of the recording of a member's decisions", scope: ScopeAdmin, params: []param{pretty}, answer: typeOf[api.Recording](), serve: (*API).recording},
	{method: "GET", path: "/v1/members/{name}/recording/file", id: "saveRecording", about: "the recording, for sim replay; commands and output of jobs are masked", scope: ScopeAdmin, params: []param{{"plain", "mask nothing", isFlag, nil}}, media: octets, serve: (*API).saveRecording, noted: store.ActionSaveRecording},
	{method: "GET", path: "/v1/status", id: "status", about: "health of the cluster and its current problems", scope: ScopeRead, params: []param{pretty}, answer: typeOf[api.Status](), serve: (*API).showStatus},
	{method: "GET", path: "/v1/leader", id: "leader", about: "the leader; 404 if none is known", scope: ScopeRead, params: []param{pretty}, answer: typeOf[api.Member](), serve: (*API).leader},
	{method: "GET", path: "/v1/isleader", id: "isLeader", about: "whether this member is the leader; 404 if not", scope: ScopeRead, answer: typeOf[string](), serve: (*API).isLeader},
	{method: "POST", path: "/v1/leave", id: "leave", about: "make this member leave the cluster, also across restarts, once its running jobs have ended", scope: ScopeAdmin, params: []param{{"now", "end running jobs instead of waiting for them", isFlag, nil}}, answer: typeOf[[]string](), serve: (*API).leave, noted: store.ActionLeave},
	{method: "POST", path: "/v1/join", id: "join", about: "make this member rejoin the cluster that it left, or cancel its leaving", scope: ScopeAdmin, answer: typeOf[string](), serve: (*API).join, noted: store.ActionJoin, out: true},

	{method: "GET", path: "/v1/raft/peers", id: "peers", about: "the raft servers", scope: ScopeRead, params: []param{pretty}, answer: typeOf[[]api.Peer](), serve: (*API).peers},
	{method: "DELETE", path: "/v1/raft/peers/{id}", id: "removePeer", about: "remove a raft server", scope: ScopeAdmin, answer: typeOf[string](), serve: (*API).removePeer, noted: store.ActionRemoveServer},
	{method: "POST", path: "/v1/raft/transfer-leader", id: "transferLeadership", about: "transfer leadership to another server", scope: ScopeAdmin, answer: typeOf[string](), serve: (*API).transferLeadership, noted: store.ActionTransferLeadership},
	{method: "GET", path: "/v1/cluster/config", id: "getConfig", about: "the settings that all members share", scope: ScopeRead, params: []param{consistent, least, pretty}, answer: typeOf[api.ClusterConfig](), serve: (*API).getConfig},
	{method: "PUT", path: "/v1/cluster/config", id: "putConfig", about: "replace the settings that all members share", scope: ScopeAdmin, params: []param{key, issued}, body: bodyConfig, answer: typeOf[api.ClusterConfig](), serve: (*API).putConfig},
	{method: "GET", path: "/v1/snapshot", id: "snapshot", about: "a snapshot of the current state", scope: ScopeAdmin, media: octets, serve: (*API).snapshot, noted: store.ActionTakeSnapshot},
	{method: "POST", path: "/v1/snapshot", id: "restoreSnapshot", about: "replace the state of the cluster with a snapshot", scope: ScopeAdmin, params: []param{{"run_missed", "run what was due or open since the snapshot, as each job's misfire and on_lost say", isFlag, nil}}, body: bodyStream, answer: typeOf[string](), serve: (*API).restoreSnapshot, noted: store.ActionRestoreSnapshot},
	{method: "POST", path: "/v1/snapshot:plan", id: "planRestore", about: "what restoring a snapshot would leave out, or run with run_missed", scope: ScopeAdmin, params: []param{pretty}, body: bodyStream, answer: typeOf[api.RestorePlan](), serve: (*API).planRestore},
	// The audit log is only for admins, since it shows token names and client addresses.
	{method: "GET", path: "/v1/audit", id: "audit", about: "the audit log, latest first", scope: ScopeAdmin, params: listOfAudit, answer: typeOf[[]api.AuditRow](), serve: (*API).audit},
	{method: "GET", path: "/v1/secrets", id: "listSecrets", about: "the secrets that jobs can refer to, without their values", scope: ScopeWrite, params: []param{consistent, least, pretty}, answer: typeOf[[]api.Secret](), serve: (*API).listSecrets},
	{method: "PUT", path: "/v1/secrets/{name}", id: "setSecret", about: "create or replace a secret; one for jobs of admins needs scope admin", scope: ScopeWrite, params: []param{key, issued}, body: bodySecret, answer: typeOf[string](), serve: (*API).setSecret},
	{method: "DELETE", path: "/v1/secrets/{name}", id: "removeSecret", about: "remove a secret that no job refers to", scope: ScopeWrite, params: []param{{"force", "remove it even if jobs refer to it; their next runs fail", isFlag, nil}, key, issued}, answer: typeOf[string](), serve: (*API).removeSecret},
	{method: "GET", path: "/v1/events", id: "events", about: "events of the cluster, as server-sent events", scope: ScopeRead, media: sse, serve: (*API).events,
		params: []param{{"digest", "at most once a second, a summary of what changed, in the schema Digest", isFlag, nil}, {"job", "only for this job", isText, nil}, {"kind", "only these comma-separated kinds", isText, nil}, resume}},

	{method: "GET", path: "/v1/pause", id: "getPause", about: "whether creating and changing jobs is paused", scope: ScopeRead, params: []param{consistent, least}, answer: typeOf[api.Paused](), serve: (*API).paused},
	{method: "POST", path: "/v1/pause", id: "pause", about: "refuse to create or change jobs; scheduling, runs, toggles and deletes continue", scope: ScopeWrite, params: []param{key, issued}, answer: typeOf[api.Paused](), serve: (*API).pause},
	{method: "POST", path: "/v1/unpause", id: "unpause", about: "allow jobs to be created and changed again", scope: ScopeWrite, params: []param{key, issued}, answer: typeOf[api.Paused](), serve: (*API).unpause},
	{method: "GET", path: "/v1/schedule", id: "getSchedule", about: "whether the schedule is paused", scope: ScopeRead, params: []param{consistent, least}, answer: typeOf[api.Paused](), serve: (*API).schedule},
	{method: "POST", path: "/v1/schedule/pause", id: "pauseSchedule", about: "stop firing due times; the jobs' misfire policies decide which of them run later", scope: ScopeWrite, params: []param{key, issued}, answer: typeOf[api.Paused](), serve: (*API).pauseSchedule},
	{method: "POST", path: "/v1/schedule/resume", id: "resumeSchedule", about: "resume firing due times", scope: ScopeWrite, params: []param{key, issued}, answer: typeOf[api.Paused](), serve: (*API).resumeSchedule},
	{method: "GET", path: "/v1/stats", id: "stats", about: "outcomes of executions, by day", scope: ScopeRead, params: []param{{"days", "number of days; default 30", isNumber, nil}, consistent, least, pretty}, answer: typeOf[api.Stats](), serve: (*API).stats},
	{method: "GET", path: "/v1/busy", id: "busy", about: "running executions, by start", scope: ScopeRead, params: []param{consistent, least, pretty}, answer: typeOf[[]api.Execution](), serve: (*API).busy},
	{method: "POST", path: "/v1/restore", id: "restoreJobs", about: "create or replace the jobs in an uploaded file", scope: ScopeWrite, params: []param{key, issued}, body: bodyFile, answer: typeOf[string](), serve: (*API).restoreJobs},
	{method: "POST", path: "/v1/jobs:plan", id: "planJobs", about: "what applying a list of jobs would change", scope: ScopeRead, params: []param{prune, inScope, pruneScope, {"next", "number of due times to return for each job, at most 10", isNumber, nil}, consistent, least, pretty}, body: bodyJobs, answer: typeOf[api.Plan](), serve: (*API).planJobs},
	{method: "POST", path: "/v1/jobs:apply", id: "applyJobs", about: "create, update and optionally delete jobs to match a list", scope: ScopeWrite, params: []param{prune, inScope, pruneScope, {"dry_run", "only plan the changes, like /v1/jobs:plan", isFlag, nil}, key, issued, pretty}, body: bodyJobs, answer: typeOf[api.Plan](), serve: (*API).applyJobs},

	{method: "GET", path: "/v1/jobs", id: "listJobs", about: "jobs", scope: ScopeRead, params: listOfJobs, answer: typeOf[[]api.Job](), serve: (*API).listJobs},
	{method: "POST", path: "/v1/jobs", id: "createJob", about: "create or replace a job", scope: ScopeWrite, params: []param{onCreate, ifMatch, ifNone, key, issued, pretty}, body: bodyJob, status: 201, answer: typeOf[api.Job](), serve: (*API).writeJob},
	{method: "PATCH", path: "/v1/jobs", id: "patchJob", about: "the same as POST", scope: ScopeWrite, params: []param{onCreate, ifMatch, ifNone, key, issued, pretty}, body: bodyJob, status: 201, answer: typeOf[api.Job](), serve: (*API).writeJob},
	{method: "GET", path: "/v1/jobs/{job}", id: "getJob", about: "a job", scope: ScopeRead, params: []param{fieldsOfJobs, consistent, least, pretty}, answer: typeOf[api.Job](), serve: (*API).getJob},
	{method: "PUT", path: "/v1/jobs/{job}", id: "replaceJob", about: "create or replace a job; another name in the body creates a copy", scope: ScopeWrite, params: []param{onCreate, ifMatch, ifNone, key, issued, pretty}, body: bodyJob, status: 201, answer: typeOf[api.Job](), serve: (*API).writeJob},
	{method: "DELETE", path: "/v1/jobs/{job}", id: "deleteJob", about: "delete a job that no other job needs", scope: ScopeWrite, params: []param{ifMatch, ifNone, key, issued, pretty}, answer: typeOf[api.Job](), serve: (*API).deleteJob},
	{method: "POST", path: "/v1/jobs/{job}", id: "runJob", about: "run a job", scope: ScopeRun, params: []param{wait, key, issued, pretty}, answer: typeOf[api.Job](), serve: (*API).runJob},
	{method: "POST", path: "/v1/jobs/{job}/run", id: "runJobToo", about: "the same", scope: ScopeRun, params: []param{wait, key, issued, pretty}, answer: typeOf[api.Job](), serve: (*API).runJob},
	{method: "POST", path: "/v1/jobs/{job}/toggle", id: "toggleJob", about: "enable a disabled job, disable an enabled one", scope: ScopeWrite, params: []param{ifMatch, ifNone, key, issued, pretty}, answer: typeOf[api.Job](), serve: (*API).toggleJob},
	{method: "POST", path: "/v1/jobs/{job}/enable", id: "enableJob", about: "enable a job", scope: ScopeWrite, params: []param{ifMatch, ifNone, key, issued, pretty}, answer: typeOf[api.Job](), serve: (*API).enableJob},
	{method: "POST", path: "/v1/jobs/{job}/disable", id: "disableJob", about: "disable a job; it can still be run by hand", scope: ScopeWrite, params: []param{ifMatch, ifNone, key, issued, pretty}, answer: typeOf[api.Job](), serve: (*API).disableJob},
	{method: "GET", path: "/v1/jobs/{job}/chain", id: "chainOfJob", about: "the jobs connected to a job through needs, nearest first", scope: ScopeRead, params: []param{consistent, least, pretty}, answer: typeOf[api.Chain](), serve: (*API).chain},
	{method: "GET", path: "/v1/jobs/{job}/next", id: "nextOfJob", about: "the next due times", scope: ScopeRead, params: []param{{"count", "number of due times; default 10, at most 1000", isNumber, nil}, consistent, least, pretty}, answer: typeOf[[]api.Occurrence](), serve: (*API).nextOfJob},

	{method: "GET", path: "/v1/jobs/{job}/why", id: "whyDue", about: "what became of a due time of a job, also where it did not run, or when it is due", scope: ScopeRead, answer: typeOf[api.Why](), serve: (*API).whyDue,
		params: []param{{"due", "such as 2027-01-31T02:30:00Z or, in the job's time zone, 2027-01-31 02:30 or 02:30, which is the latest; the latest due time unless said", isText, nil}, consistent, least, pretty}},

	{method: "GET", path: "/v1/jobs/{job}/executions", id: "listExecutionsOfJob", about: "the executions of a job", scope: ScopeRead, params: listOfExecutions, answer: typeOf[[]api.Execution](), serve: (*API).listExecutions},
	{method: "GET", path: "/v1/jobs/{job}/versions", id: "versionsOfJob", about: "the latest twenty versions of a job, current one first", scope: ScopeRead, params: []param{consistent, least, pretty}, answer: typeOf[[]api.Version](), serve: (*API).versions},
	{method: "DELETE", path: "/v1/jobs/{job}/executions", id: "clearHistory", about: "delete the history of a job", scope: ScopeWrite, params: []param{key, issued, pretty}, answer: typeOf[api.Job](), serve: (*API).clearHistory},
	{method: "GET", path: "/v1/jobs/{job}/executions/{id}", id: "getExecution", about: "an execution", scope: ScopeRead, params: []param{sizeLimit, consistent, least, pretty}, answer: typeOf[api.Execution](), serve: (*API).getExecution},
	{method: "POST", path: "/v1/jobs/{job}/executions/{id}/cancel", id: "cancelExecution", about: "cancel an execution on all its members", scope: ScopeRun, params: []param{key, issued, pretty}, answer: typeOf[api.Execution](), serve: (*API).cancelExecution},
	{method: "GET", path: "/v1/jobs/{job}/executions/{id}/output", id: "output", about: "output of an attempt so far, or a range of it. With follow, server-sent events; the last has the id end. The header " + headerFollow + " has the value of after that continues this response", scope: ScopeRead, media: plainText, serve: (*API).output,
		params: []param{{"follow", "stream the output until the attempt ends", isFlag, nil}, {"records", "return JSON lines with the stream and time of each part, in the schema OutputEvent; the header " + headerLine + " has the number of the first line", isFlag, nil}, {"stream", "", isText, []string{"stdout", "stderr", "any"}}, {"attempt", "number of the attempt; default the latest", isNumber, nil}, {"tail", "return only this many bytes from the end", isNumber, nil},
			{"Range", "such as bytes=0-999, or bytes=-1000 for the end", isHeader, nil}, {"after", "with follow: start after this event id or value of " + headerFollow, isText, nil}, resume}},
	{method: "GET", path: "/v1/executions", id: "listExecutions", about: "the executions of all jobs", scope: ScopeRead, params: append([]param{{"job", "only for this job", isText, nil}}, listOfExecutions...), answer: typeOf[[]api.Execution](), serve: (*API).listExecutions},
	{method: "GET", path: "/v1/executions/{id}", id: "getParts", about: "an execution, with one part for each member that runs it", scope: ScopeRead, params: []param{sizeLimit, consistent, least, pretty}, answer: typeOf[[]api.Execution](), serve: (*API).getParts},
	{method: "GET", path: "/v1/executions/{id}/why", id: "why", about: "why an execution is waiting, was skipped, ran late or ended as it did, and why other members do not run it", scope: ScopeRead, params: []param{consistent, least, pretty}, answer: typeOf[api.Why](), serve: (*API).why},
}

// startPage is shown to browsers if the web interface is disabled.
var startPage = template.Must(template.New("start").Parse(`<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width">
<title>Orrery on {{.}}</title>
<h1>Orrery on {{.}}</h1>
<p>This member answers. What it knows:</p>
<ul>
<li><a href="/v1/jobs?pretty">jobs</a>, and <a href="/v1/busy?pretty">what runs now</a></li>
<li><a href="/v1/executions?_end=50&amp;pretty">the latest executions</a></li>
<li><a href="/v1/members?pretty">members</a>, and <a href="/v1/leader?pretty">who leads</a></li>
<li><a href="/health">health</a> and <a href="/metrics">metrics</a></li>
<li><a href="/openapi.json">the API</a>, as an OpenAPI document</li>
</ul>
<p>Where it asks for a name and a password, the password is an API token. In a terminal: <code>orrery job list</code>.</p>
</html>
`))

// start redirects to the web interface or, if it is disabled, shows a page with links.
func (a *API) start(c *call) error {
	if a.pages.Load() {
		c.w.Header().Set("Location", "ui/") // relative, since a proxy may serve the API under a prefix
		c.w.WriteHeader(http.StatusSeeOther)
		return nil
	}
	if a.opts.Out != nil {
		return a.opts.Out
	}
	h := c.w.Header()
	h.Set("Content-Type", "text/html; charset=utf-8")
	h.Set("Content-Security-Policy", "default-src 'none'; frame-ancestors 'none'")
	return startPage.Execute(c.w, a.self)
}

// page serves a file of the web interface.
func (a *API) page(c *call) error {
	name, below := strings.CutPrefix(c.r.URL.Path, "/ui/")
	if !below || !a.pages.Load() {
		return a.start(c)
	}
	file := web.Find(name)
	if file == nil {
		return orrery.Errorf(orrery.NotFound, "the web interface has no file %q: start at ui/", name)
	}
	file.Serve(c.w, c.r, c.w.packs)
	return nil
}

// SetPages enables or disables the web interface. It may be called while requests are served.
func (a *API) SetPages(are bool) { a.pages.Store(are) }

// variables returns the variables of package expvar, plus Dkron's. The command line is reduced to the
// program, since flags may contain secrets.
func (a *API) variables(c *call) error {
	started := 0
	if a.leads() {
		started = 1
	}
	all := map[string]any{"cmdline": os.Args[:1], "node": a.self, "scheduler_started": started}
	expvar.Do(func(v expvar.KeyValue) {
		if _, ours := all[v.Key]; !ours {
			all[v.Key] = json.RawMessage(v.Value.String())
		}
	})
	return c.json(http.StatusOK, all)
}
