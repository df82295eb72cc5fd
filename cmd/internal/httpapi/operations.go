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

// operation is a route of the API and its entry in the OpenAPI document.
type operation struct {
	method     string
	path       string
	id         string
	summary    string
	needs      access
	common     []reflect.Type // the parts of [commonParams] that apply
	body       bodyKind
	status     int          // on success; 0 is 200
	response   reflect.Type // type of the JSON response; nil: media applies
	media      string
	handler    handler
	kind       string // of the definitions that the handler serves; see namedOperations
	takesCalls bool   // the key of a call trigger replaces a token
	standalone bool   // also available on a member that is not part of a cluster

	// auditAction is the action to record in the audit log before the operation runs. It is only set for operations
	// outside the replicated state, since changes to the state are recorded with the change.
	auditAction string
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
	if strings.HasPrefix(op.path, pingPrefix) {
		return []string{op.path, op.path + "/{$}"} // curl would take a redirect for a success
	}
	return []string{op.path}
}

// bodyKind is the type of a request body.
type bodyKind uint8

const (
	bodyNone         bodyKind = iota
	bodyJob                   // a job
	bodyConfig                // the settings
	bodyJobs                  // a declaration, or a list of jobs
	bodyFile                  // a form with a file
	bodyStream                // a snapshot
	bodySecret                // the value of a secret
	bodyLogin                 // a token
	bodyLoginStart            // where a login leads
	bodyBulk                  // names of jobs
	bodyOptionalJobs          // like bodyJobs, but optional
	bodyMove                  // new schedules
	bodyNamed                 // a calendar, pause, resource or scope
	bodyValues                // parameters or results; optional
	bodyBackfill              // jobs and dates
	bodyOutput                // of a run elsewhere
	bodyToken                 // what a new token may do
)

// Combinations of common parameters.
var (
	prettyOnly       = []reflect.Type{typeOf[pretty]()}
	plainRead        = []reflect.Type{typeOf[consistent]()}
	prettyRead       = []reflect.Type{typeOf[consistent](), typeOf[pretty]()}
	plainWrite       = []reflect.Type{typeOf[idempotent]()}
	prettyWrite      = []reflect.Type{typeOf[idempotent](), typeOf[pretty]()}
	conditionalWrite = []reflect.Type{typeOf[conditional](), typeOf[idempotent](), typeOf[pretty]()}
)

func typeOf[T any]() reflect.Type { return reflect.TypeFor[T]() }

const (
	plainText = "text/plain"
	sse       = "text/event-stream"
	octets    = "application/octet-stream"
	anything  = "*/*"
)

// operations is the whole API.
var operations = slices.Concat([]operation{
	{method: "GET", path: "/", id: "start", summary: "redirect to the web interface or, if it is disabled, a page with links", media: "text/html", handler: plain((*API).showStartPage), standalone: true},
	{method: "GET", path: "/ui/", id: "ui", summary: "the web interface and its files", media: "text/html", handler: plain((*API).serveUI), standalone: true},
	{method: "GET", path: "/health", id: "health", summary: "whether the member is ready to serve; 503 if not", response: typeOf[api.Health](), handler: plain((*API).showHealth), standalone: true},
	{method: "GET", path: "/health/live", id: "healthLive", summary: "whether the process responds", response: typeOf[api.Health](), handler: plain((*API).showLiveness), standalone: true},
	{method: "GET", path: "/health/ready", id: "healthReady", summary: "the same as /health", response: typeOf[api.Health](), handler: plain((*API).showHealth), standalone: true},
	{method: "GET", path: "/metrics", id: "metrics", summary: "metrics of the member, for Prometheus", needs: readCluster, media: anything, handler: plain((*API).metrics), standalone: true},
	{method: "GET", path: "/openapi.json", id: "openapi", summary: "this document", media: "application/json", handler: plain((*API).openapi), standalone: true},
	{method: "GET", path: "/debug/vars", id: "variables", summary: "variables of the process, in the format of Go's expvar", needs: readCluster, response: typeOf[map[string]any](), handler: plain((*API).variables)},
	{method: "GET", path: "/debug/pprof/", id: "profile", summary: "profiles of the process", needs: adminCluster, media: anything, handler: plain((*API).profile)},

	{method: "GET", path: "/v1", id: "agent", summary: "information about the member", needs: readScope, response: typeOf[api.Agent](), common: prettyOnly, handler: plain((*API).showAgent)},
	{method: "GET", path: "/v1/members", id: "members", summary: "all members", needs: readScope, response: typeOf[[]api.Member](), common: prettyOnly, handler: withParams((*API).members)},
	{method: "DELETE", path: "/v1/members/{name}", id: "removeMember", summary: "remove a member that will not return", needs: adminCluster, response: typeOf[api.Member](), handler: plain((*API).removeMember), auditAction: store.ActionRemoveMember},
	{method: "POST", path: "/v1/members/{name}/drain", id: "drainMember", summary: "stop giving new work to a member; running jobs continue", needs: adminCluster, response: typeOf[string](), handler: plain((*API).drain), auditAction: store.ActionDrainMember},
	{method: "DELETE", path: "/v1/members/{name}/drain", id: "undrainMember", summary: "give new work to a drained member again", needs: adminCluster, response: typeOf[string](), handler: plain((*API).drain), auditAction: store.ActionUndrainMember},
	{method: "GET", path: "/v1/members/{name}/recording", id: "recording", summary: "start and size of the recording of a member's decisions", needs: adminCluster, response: typeOf[api.Recording](), common: prettyOnly, handler: plain((*API).recording)},
	{method: "GET", path: "/v1/members/{name}/recording/file", id: "saveRecording", summary: "the recording, for sim replay; commands and output of jobs are masked", needs: adminCluster, media: octets, handler: withParams((*API).saveRecording), auditAction: store.ActionSaveRecording},
	{method: "GET", path: "/v1/status", id: "status", summary: "health of the cluster and its current problems", needs: readScope, response: typeOf[api.Status](), common: prettyOnly, handler: plain((*API).showStatus)},
	{method: "GET", path: "/v1/leader", id: "leader", summary: "the leader; 404 if none is known", needs: readScope, response: typeOf[api.Member](), common: prettyOnly, handler: plain((*API).leader)},
	{method: "GET", path: "/v1/isleader", id: "isLeader", summary: "whether this member is the leader; 404 if not", needs: readScope, response: typeOf[string](), handler: plain((*API).showIsLeader)},
	{method: "POST", path: "/v1/leave", id: "leave", summary: "make this member leave the cluster, also across restarts, once its running jobs have ended", needs: adminCluster, response: typeOf[[]string](), handler: withParams((*API).leave), auditAction: store.ActionLeave},
	{method: "POST", path: "/v1/join", id: "join", summary: "make this member rejoin the cluster that it left, or cancel its leaving", needs: adminCluster, response: typeOf[string](), handler: plain((*API).join), auditAction: store.ActionJoin, standalone: true},

	{method: "GET", path: "/v1/raft/peers", id: "peers", summary: "the raft servers", needs: readScope, response: typeOf[[]api.Peer](), common: prettyOnly, handler: plain((*API).peers)},
	{method: "DELETE", path: "/v1/raft/peers/{id}", id: "removePeer", summary: "remove a raft server", needs: adminCluster, response: typeOf[string](), handler: plain((*API).removePeer), auditAction: store.ActionRemoveServer},
	{method: "POST", path: "/v1/raft/transfer-leader", id: "transferLeadership", summary: "transfer leadership to another server", needs: adminCluster, response: typeOf[string](), handler: plain((*API).transferLeadership), auditAction: store.ActionTransferLeadership},
	{method: "POST", path: "/v1/members/{name}/choose-state", id: "chooseState", summary: "rebuild the other servers from this one, if their states differ and none has a majority", needs: adminCluster, response: typeOf[string](), handler: plain((*API).chooseState), auditAction: store.ActionChooseState},
	{method: "GET", path: "/v1/cluster/config", id: "getConfig", summary: "the settings that all members share", needs: readScope, response: typeOf[api.ClusterConfig](), common: prettyRead, handler: plain((*API).getConfig)},
	{method: "PUT", path: "/v1/cluster/config", id: "putConfig", summary: "replace the settings that all members share", needs: adminCluster, body: bodyConfig, response: typeOf[api.ClusterConfig](), common: plainWrite, handler: plain((*API).putConfig)},
	{method: "GET", path: "/v1/snapshot", id: "snapshot", summary: "a snapshot of the current state", needs: adminCluster, media: octets, handler: plain((*API).snapshot), auditAction: store.ActionTakeSnapshot},
	{method: "POST", path: "/v1/snapshot", id: "restoreSnapshot", summary: "replace the state of the cluster with a snapshot", needs: adminCluster, body: bodyStream, response: typeOf[string](), handler: withParams((*API).restoreSnapshot), auditAction: store.ActionRestoreSnapshot},
	{method: "POST", path: "/v1/snapshot:plan", id: "planRestore", summary: "preview a restore: the missed work that it would skip, or run with run_missed", needs: adminCluster, body: bodyStream, response: typeOf[api.RestorePlan](), common: prettyOnly, handler: plain((*API).planRestore)},
	// The audit log is only for admins, since it shows token names and client addresses.
	{method: "GET", path: "/v1/audit", id: "audit", summary: "the audit log, latest first", needs: adminScope, response: typeOf[[]api.AuditRow](), common: prettyRead, handler: withParams((*API).audit)},
	{method: "GET", path: "/v1/dropped-writes", id: "listDropped", summary: "the confirmed writes of jobs that an upgrade has dropped", needs: adminCluster, response: typeOf[[]api.DroppedWrite](), common: prettyRead, handler: plain((*API).listDropped)},
	{method: "DELETE", path: "/v1/dropped-writes", id: "dismissDropped", summary: "end the report of dropped writes, and keep the jobs as they are", needs: adminCluster, response: typeOf[string](), handler: plain((*API).dismissDropped), auditAction: store.ActionDismissDropped},
	{method: "GET", path: "/v1/secrets", id: "listSecrets", summary: "the secrets that jobs can refer to, without their values", needs: writeScope, response: typeOf[[]api.Secret](), common: prettyRead, handler: plain((*API).listSecrets)},
	{method: "PUT", path: "/v1/secrets/{name}", id: "setSecret", summary: "create or replace a secret; one that is reserved for admins needs the role admin", needs: writeScope, body: bodySecret, response: typeOf[string](), common: plainWrite, handler: plain((*API).setSecret)},
	{method: "DELETE", path: "/v1/secrets/{name}", id: "removeSecret", summary: "remove a secret that no job refers to", needs: writeScope, response: typeOf[string](), common: plainWrite, handler: withParams((*API).removeSecret)},
	{method: "GET", path: "/v1/tokens", id: "listTokens", summary: "the tokens and logins of the cluster, without the tokens themselves", needs: adminScope, response: typeOf[[]api.Token](), common: prettyRead, handler: plain((*API).listTokens)},
	{method: "POST", path: "/v1/tokens", id: "createToken", summary: "create a token with one role in one scope; it cannot create others", needs: adminScope, body: bodyToken, status: 201, response: typeOf[api.Token](), common: prettyWrite, handler: plain((*API).createToken)},
	{method: "DELETE", path: "/v1/tokens", id: "revokeTokens", summary: "revoke the logins of a person, and the tokens that the person has created", needs: adminScope, response: typeOf[api.Revoked](), common: prettyWrite, handler: withParams((*API).revokeTokensBy)},
	{method: "DELETE", path: "/v1/tokens/{id}", id: "revokeToken", summary: "revoke a token or login", needs: adminScope, response: typeOf[api.Revoked](), common: prettyWrite, handler: plain((*API).revokeToken)},
	{method: "GET", path: "/v1/events", id: "events", summary: "events of the cluster, as server-sent events", needs: readScope, media: sse, handler: withParams((*API).events)},

	{method: "GET", path: "/v1/pause", id: "getPause", summary: "whether creating and changing jobs is paused", needs: readScope, response: typeOf[api.Paused](), common: plainRead, handler: plain((*API).paused)},
	{method: "POST", path: "/v1/pause", id: "pause", summary: "refuse to create or change jobs; scheduling, runs, toggles and deletes continue", needs: writeCluster, response: typeOf[api.Paused](), common: plainWrite, handler: plain((*API).pause)},
	{method: "POST", path: "/v1/unpause", id: "unpause", summary: "allow jobs to be created and changed again", needs: writeCluster, response: typeOf[api.Paused](), common: plainWrite, handler: plain((*API).unpause)},
	{method: "GET", path: "/v1/schedule", id: "getSchedule", summary: "whether the schedule is paused", needs: readScope, response: typeOf[api.Paused](), common: plainRead, handler: plain((*API).schedule)},
	{method: "POST", path: "/v1/schedule/pause", id: "pauseSchedule", summary: "stop firing due times; the jobs' misfire policies decide which of them run later", needs: writeCluster, response: typeOf[api.Paused](), common: plainWrite, handler: plain((*API).pauseSchedule)},
	{method: "POST", path: "/v1/schedule/resume", id: "resumeSchedule", summary: "resume firing due times", needs: writeCluster, response: typeOf[api.Paused](), common: plainWrite, handler: withParams((*API).resumeSchedule)},
	{method: "GET", path: "/v1/schedule/held", id: "heldBySchedule", summary: "the due times that the paused schedule holds, and which of them would run if it resumed now", needs: readScope, response: typeOf[api.Held](), common: prettyRead, handler: withParams((*API).showHeld)},
	{method: "GET", path: "/v1/stats", id: "stats", summary: "outcomes of executions, by day", needs: readCluster, response: typeOf[api.Stats](), common: prettyRead, handler: withParams((*API).stats)},
	{method: "GET", path: "/v1/busy", id: "busy", summary: "running executions, oldest first", needs: readScope, response: typeOf[[]api.Execution](), common: prettyRead, handler: plain((*API).busy)},
	{method: "POST", path: "/v1/restore", id: "restoreJobs", summary: "create or replace the jobs in an uploaded file", needs: writeScope, body: bodyFile, response: typeOf[string](), common: plainWrite, handler: plain((*API).restoreJobs)},
	{method: "POST", path: "/v1/jobs:plan", id: "planJobs", summary: "preview the changes that applying a list of jobs would make", needs: readScope, body: bodyJobs, response: typeOf[api.Plan](), common: prettyRead, handler: withParams((*API).planJobs)},
	{method: "POST", path: "/v1/jobs:apply", id: "applyJobs", summary: "create, update and optionally delete jobs to match a list", needs: writeScope, body: bodyJobs, response: typeOf[api.Plan](), common: prettyWrite, handler: withParams((*API).applyJobs)},

	{method: "GET", path: "/v1/jobs", id: "listJobs", summary: "list jobs", needs: readScope, response: typeOf[[]api.Job](), common: prettyRead, handler: withParams((*API).listJobs)},
	{method: "POST", path: "/v1/jobs", id: "createJob", summary: "create or replace a job", needs: writeScope, body: bodyJob, status: 201, response: typeOf[api.Job](), common: conditionalWrite, handler: withParams((*API).writeJob)},
	{method: "PATCH", path: "/v1/jobs", id: "patchJob", summary: "the same as POST /v1/jobs", needs: writeScope, body: bodyJob, status: 201, response: typeOf[api.Job](), common: conditionalWrite, handler: withParams((*API).writeJob)},
	{method: "GET", path: "/v1/jobs/{job}", id: "getJob", summary: "get a job", needs: readScope, response: typeOf[api.Job](), common: prettyRead, handler: withParams((*API).getJob)},
	{method: "PUT", path: "/v1/jobs/{job}", id: "replaceJob", summary: "create or replace a job; another name in the body creates a copy", needs: writeScope, body: bodyJob, status: 201, response: typeOf[api.Job](), common: conditionalWrite, handler: withParams((*API).writeJob)},
	{method: "DELETE", path: "/v1/jobs/{job}", id: "deleteJob", summary: "delete a job that no other job needs", needs: writeScope, response: typeOf[api.Job](), common: conditionalWrite, handler: plain((*API).deleteJob)},
	{method: "POST", path: "/v1/jobs/{job}", id: "runJob", summary: "run a job, with the values of its parameters in the body. A request that is signed with the key of a call trigger, or has it as its password, books a run and gets status 202", needs: runScope, body: bodyValues, takesCalls: true, response: typeOf[api.Job](), common: prettyWrite, handler: withParams((*API).runJob)},
	{method: "POST", path: "/v1/jobs/{job}/run", id: "runJobToo", summary: "run a job; the same as POST /v1/jobs/{job}", needs: runScope, body: bodyValues, takesCalls: true, response: typeOf[api.Job](), common: prettyWrite, handler: withParams((*API).runJob)},
	{method: "POST", path: "/v1/jobs/{job}/toggle", id: "toggleJob", summary: "enable a disabled job, disable an enabled one", needs: writeScope, response: typeOf[api.Job](), common: conditionalWrite, handler: plain((*API).toggleJob)},
	{method: "POST", path: "/v1/jobs/{job}/enable", id: "enableJob", summary: "enable a job", needs: writeScope, response: typeOf[api.Job](), common: conditionalWrite, handler: plain((*API).enableJob)},
	{method: "POST", path: "/v1/jobs/{job}/disable", id: "disableJob", summary: "disable a job; it can still be run manually", needs: writeScope, response: typeOf[api.Job](), common: conditionalWrite, handler: plain((*API).disableJob)},
	{method: "POST", path: "/v1/jobs/{job}/rerun-early", id: "rerunEarly", summary: "repeat the runs that came early because the cluster's time was ahead", needs: runScope, response: typeOf[api.Rerun](), common: prettyWrite, handler: plain((*API).rerunEarly)},
	{method: "GET", path: "/v1/jobs/{job}/chain", id: "chainOfJob", summary: "the jobs connected to a job through needs and wait_for, nearest first, with their latest starts", needs: readScope, response: typeOf[api.Chain](), common: prettyRead, handler: plain((*API).chain)},
	{method: "GET", path: "/v1/jobs/{job}/next", id: "nextOfJob", summary: "the next due times", needs: readScope, response: typeOf[[]api.Occurrence](), common: prettyRead, handler: withParams((*API).nextOfJob)},

	{method: "GET", path: "/v1/jobs/{job}/why", id: "whyDue", summary: "explain what happened to a due time of a job, even if it did not run, or when it will run", needs: readScope, response: typeOf[api.Why](), common: prettyRead, handler: withParams((*API).whyDue)},

	{method: "GET", path: "/v1/jobs/{job}/executions", id: "listExecutionsOfJob", summary: "the executions of a job", needs: readScope, response: typeOf[[]api.Execution](), common: prettyRead, handler: withParams((*API).listJobExecutions)},
	{method: "GET", path: "/v1/jobs/{job}/versions", id: "versionsOfJob", summary: "the latest twenty versions of a job, current one first", needs: readScope, response: typeOf[[]api.Version](), common: prettyRead, handler: plain((*API).versions)},
	{method: "DELETE", path: "/v1/jobs/{job}/executions", id: "clearHistory", summary: "delete the history of a job", needs: writeScope, response: typeOf[api.Job](), common: prettyWrite, handler: plain((*API).clearHistory)},
	{method: "GET", path: "/v1/jobs/{job}/executions/{id}", id: "getExecution", summary: "get an execution", needs: readScope, response: typeOf[api.Execution](), common: prettyRead, handler: withParams((*API).getExecution)},
	{method: "POST", path: "/v1/jobs/{job}/executions/{id}/cancel", id: "cancelExecution", summary: "cancel an execution on all its members", needs: runScope, response: typeOf[api.Execution](), common: prettyWrite, handler: plain((*API).cancelExecution)},
	{method: "GET", path: "/v1/jobs/{job}/executions/{id}/output", id: "output", summary: "output of an attempt so far, or a range of it. With follow, server-sent events; the last has the id end. The header " + headerFollow + " has the value of after that continues this response", needs: readScope, media: plainText, handler: withParams((*API).output)},
	{method: "GET", path: "/v1/executions", id: "listExecutions", summary: "the executions of all jobs", needs: readScope, response: typeOf[[]api.Execution](), common: prettyRead, handler: withParams((*API).listAllExecutions)},
	{method: "GET", path: "/v1/executions/{id}", id: "getParts", summary: "an execution, with one part for each member that runs it", needs: readScope, response: typeOf[[]api.Execution](), common: prettyRead, handler: withParams((*API).getParts)},
	{method: "GET", path: "/v1/executions/{id}/why", id: "why", summary: "explain why an execution is waiting, was skipped, ran late or ended as it did, and why other members do not run it", needs: readScope, response: typeOf[api.Why](), common: prettyRead, handler: plain((*API).why)},

	{method: "POST", path: "/v1/session", id: "logIn", summary: "log in: exchange an API token for a session cookie", body: bodyLogin, response: typeOf[api.Session](), handler: plain((*API).logIn), standalone: true},
	{method: "GET", path: "/v1/session", id: "session", summary: "identity and roles of the caller", needs: knownCaller, response: typeOf[api.Session](), handler: plain((*API).session), standalone: true},
	{method: "DELETE", path: "/v1/session", id: "logOut", summary: "log out: end the login on all members, and delete the session cookie", status: http.StatusNoContent, handler: plain((*API).logOut), standalone: true},
	{method: "GET", path: "/v1/overview", id: "overview", summary: "the status with execution counts and more failed jobs; updated at most once a second", needs: readScope, response: typeOf[api.Overview](), common: prettyOnly, handler: plain((*API).overview)},
	{method: "POST", path: "/v1/jobs:bulk", id: "bulk", summary: "run, enable, disable or delete many jobs; anything but run needs the role write", needs: runScope, body: bodyBulk, response: typeOf[api.BulkDone](), common: prettyWrite, handler: plain((*API).bulk)},
	{method: "GET", path: "/v1/schedules:check", id: "checkSchedule", summary: "check a schedule: its description, its next due times and possible mistakes", needs: readScope, response: typeOf[api.ScheduleCheck](), common: prettyOnly, handler: withParams((*API).checkSchedule)},
	{method: "GET", path: "/v1/schedules:crowd", id: "crowdOfSchedule", summary: "how many other jobs start at the next due time of a schedule, and a quieter minute", needs: readScope, response: typeOf[api.Crowd](), common: prettyOnly, handler: withParams((*API).crowd)},
	{method: "GET", path: "/v1/upcoming", id: "upcoming", summary: "number of due times of all jobs, over time", needs: readScope, response: typeOf[api.Upcoming](), common: prettyRead, handler: withParams((*API).upcoming)},
	{method: "GET", path: "/v1/jobs/{job}/definition", id: "definitionOfJob", summary: "a job in YAML without defaults, as written by orrery job export", needs: readScope, media: "text/yaml", common: plainRead, handler: plain((*API).definition)},
	{method: "POST", path: "/v1/rehearsal", id: "rehearse", summary: "simulate a day in advance: which runs will be late, missed or skipped. Nothing is started or changed. To see the effect of changes, send changed or new jobs in the body; with prune, jobs that are not in the list are removed", needs: readScope, body: bodyOptionalJobs, response: typeOf[api.Rehearsal](), common: prettyOnly, handler: withParams((*API).rehearse)},
	{method: "POST", path: "/v1/jobs:test", id: "testJob", needs: writeScope, body: bodyJob, media: sse, handler: withParams((*API).testJob), auditAction: store.ActionTestJob,
		summary: "run a job once on one member without saving it: no retries, processors, notifications, dependent jobs or history. " +
			"The events are start (TestRunStart), output (OutputEvent), and end (TestRunEnd) or error. Closing the connection cancels the run"},
	{method: "POST", path: "/v1/jobs:move", id: "moveJobs", summary: "change the schedules of several jobs: all of them or, if one is rejected, none", needs: writeScope, body: bodyMove, response: typeOf[api.Moved](), common: prettyWrite, handler: withParams((*API).moveJobs)},
	{method: "GET", path: "/v1/jobs/{job}/chain/runs", id: "runsOfChain", summary: "the latest runs of a job's chain, with the execution of each job in each run", needs: readScope, response: typeOf[api.ChainRuns](), common: prettyRead, handler: withParams((*API).chainRuns)},

	{method: "GET", path: "/v1/jobs/{job}/outlook", id: "outlookOfJob", summary: "the pauses of a job, its backfill, and warnings about its calendars and the jobs that it waits for", needs: readScope, response: typeOf[api.Outlook](), common: prettyRead, handler: plain((*API).outlook)},
	{method: "POST", path: "/v1/jobs/{job}/pause", id: "pauseJob", summary: "skip the due times of a job until a time, with a pause", needs: writeScope, response: typeOf[api.NamedView](), common: prettyWrite, handler: withParams((*API).pauseJob)},
	{method: "POST", path: "/v1/jobs/{job}/skip", id: "skipJob", summary: "skip the next due time of a job, with a pause; each call skips one more", needs: writeScope, response: typeOf[api.NamedView](), common: prettyWrite, handler: plain((*API).skipJob)},
	{method: "POST", path: "/v1/backfills", id: "startBackfill", summary: "run the due times of past dates", needs: runScope, body: bodyBackfill, response: typeOf[[]api.BackfillJob](), common: prettyWrite, handler: withParams((*API).startBackfill)},
	{method: "GET", path: "/v1/jobs/{job}/backfill", id: "backfillOfJob", summary: "progress of the latest backfill of a job", needs: readScope, response: typeOf[api.BackfillJob](), common: prettyRead, handler: plain((*API).showBackfill)},
	{method: "DELETE", path: "/v1/jobs/{job}/backfill", id: "cancelBackfill", summary: "cancel the backfills that a job is part of, for all their jobs", needs: runScope, response: typeOf[api.BackfillJob](), common: prettyWrite, handler: withParams((*API).cancelBackfill)},
	{method: "GET", path: "/v1/pauses/{name}/held", id: "heldByPause", summary: "the due times that a pause has held so far, or will hold in its next window, and which of them run afterwards", needs: readScope, response: typeOf[api.Held](), common: prettyRead, handler: withParams((*API).showHeld)},
	{method: "POST", path: "/v1/pauses/{name}/end", id: "endPause", summary: "end the current window of a pause; a recurring pause keeps its later ones", needs: writeScope, response: typeOf[api.NamedView](), common: prettyWrite, handler: withParams((*API).endPause)},

	{method: "POST", path: "/v1/jobs/{job}/bookings", id: "book", summary: "book one run, with the values of its parameters in the body", needs: runScope, body: bodyValues, response: typeOf[api.Booking](), common: prettyWrite, handler: withParams((*API).book)},
	{method: "GET", path: "/v1/jobs/{job}/bookings", id: "listBookings", summary: "the bookings of a job that wait, by time", needs: readScope, response: typeOf[[]api.Booking](), common: prettyRead, handler: withParams((*API).listBookings)},
	{method: "GET", path: "/v1/jobs/{job}/bookings/{key}", id: "getBooking", summary: "get a booking, until a week after its run", needs: readScope, response: typeOf[api.Booking](), common: prettyRead, handler: plain((*API).getBooking)},
	{method: "DELETE", path: "/v1/jobs/{job}/bookings/{key}", id: "cancelBooking", summary: "cancel a booking that waits", needs: runScope, response: typeOf[api.Booking](), common: prettyWrite, handler: plain((*API).cancelBooking)},
	{method: "POST", path: "/v1/executions/{id}/retry", id: "retryExecution", summary: "run again what did not succeed in an execution or, if it succeeded, after it; the response is the first new execution", needs: runScope, response: typeOf[[]api.Execution](), common: prettyWrite, handler: plain((*API).retryExecution)},
	{method: "POST", path: "/v1/executions/{id}/done", id: "markDone", summary: "replace an execution with a success that does not run, with the results in the body", needs: runScope, body: bodyValues, response: typeOf[[]api.Execution](), common: prettyWrite, handler: plain((*API).markDone)},
}, loginOperations, namedOperations(api.KindCalendar), namedOperations(api.KindPause), namedOperations(api.KindResource), namedOperations(api.KindScope), pingOperations())

// startPage is shown to browsers if the web interface is disabled.
var startPage = template.Must(template.New("start").Parse(`<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width">
<title>Orrery on {{.}}</title>
<h1>Orrery on {{.}}</h1>
<p>This member is running. It serves:</p>
<ul>
<li><a href="/v1/jobs?pretty">jobs</a>, and <a href="/v1/busy?pretty">running executions</a></li>
<li><a href="/v1/executions?_end=50&amp;pretty">the latest executions</a></li>
<li><a href="/v1/members?pretty">members</a>, and <a href="/v1/leader?pretty">the leader</a></li>
<li><a href="/health">health</a> and <a href="/metrics">metrics</a></li>
<li><a href="/openapi.json">the API</a>, as an OpenAPI document</li>
</ul>
<p>If the browser asks for a name and a password, enter an API token as the password. In a terminal: <code>orrery job list</code>.</p>
</html>
`))

// showStartPage redirects to the web interface or, if it is disabled, shows a page with links.
func (a *API) showStartPage(c *call) error {
	if a.pages.Load() {
		c.w.Header().Set("Location", "ui/") // relative, since a proxy may serve the API under a prefix
		c.w.WriteHeader(http.StatusSeeOther)
		return nil
	}
	name := "this machine"
	if a.isOpen() {
		if name = a.self; a.opts.Out != nil {
			return a.opts.Out
		}
	}
	h := c.w.Header()
	h.Set("Content-Type", "text/html; charset=utf-8")
	h.Set("Content-Security-Policy", "default-src 'none'; frame-ancestors 'none'")
	return startPage.Execute(c.w, name)
}

// serveUI serves a file of the web interface.
func (a *API) serveUI(c *call) error {
	name, below := strings.CutPrefix(c.r.URL.Path, "/ui/")
	if !below || !a.pages.Load() {
		return a.showStartPage(c)
	}
	file := web.Find(name)
	if file == nil {
		return orrery.Errorf(orrery.NotFound, "the web interface has no file %q: start at ui/", name)
	}
	file.Serve(c.w, c.r, c.w.acceptsGzip)
	return nil
}

// SetPages enables or disables the web interface. It may be called while requests are served.
func (a *API) SetPages(enabled bool) { a.pages.Store(enabled) }

// variables returns the variables of package expvar, plus Dkron's. The command line is reduced to the
// program, since flags may contain secrets.
func (a *API) variables(c *call) error {
	started := 0
	if a.isLeader() {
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
