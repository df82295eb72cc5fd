package httpapi_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi/auth"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/rehearse/worker"
	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// planted is in every name, text and output of the scope billing, and of what has no scope.
const planted = "zebra"

// room is a scope, or none, with one of everything. In templates, % stands for its prefix and $scope for its name.
type room struct{ scope, prefix string }

var (
	shop    = room{"shop", "shop"}
	billing = room{"billing", planted + "-b"}
	nowhere = room{"", planted + "-n"}
	rooms   = []room{shop, billing, nowhere}
)

func (r room) fill(template string) string {
	return strings.NewReplacer("%", r.prefix, "$scope", r.scope).Replace(template)
}

const teamScopes = `
scope: shop
run_as: any
admin: [shop-admins]
write: [shop-devs]
read: [Anna@example.com]
---
scope: billing
description: zebra
run_as: any
admin: [zebra-admins]
notify: [slack https://zebra.example.com/hook]
---
resource: database
capacity: 100
---
calendar: weekends
dates: SAT,SUN
`

const furniture = `
- {calendar: "%-days", scope: "$scope", dates: ["2100-01-01 % day", "01-01..12-31 % year"]}
- {calendar: "%-spare", scope: "$scope", dates: [2100-01-01]}
- {pause: "%-pause", scope: "$scope", jobs: ["%-held"], description: "%"}
- {name: "%-job", scope: "$scope", schedule: "$daily", days: {only: "%-days"}, finish_by: "07:00", command: "say %", owner: "%", metadata: {k: "%"}}
- {name: "%-held", scope: "$scope", schedule: "$daily", days: {except: weekends}, command: "say %"}
- {name: "%-fails", scope: "$scope", schedule: "@manually", command: "fail %"}
- {name: "%-hangs", scope: "$scope", schedule: "@manually", command: "hang %", uses: {database: 1}}
- {name: "%-waits", scope: "$scope", schedule: "$daily", command: "say %", tags: {rack: "%"}, uses: {database: 1}}
- {name: "%-secret", scope: "$scope", executor: shell, executor_config: {command: "say %", env: {KEY: "secret://%-key"}}, params: {id: {about: "%"}}, triggers: [{call: "secret://%-key"}]}
- {name: "%-elsewhere", scope: "$scope", schedule: "@manually", executor: elsewhere}
`

// Jobs of other scopes depend on the shop's, and a pause without a scope holds one of them.
const entanglements = `
- {name: zebra-child, scope: billing, parent_job: shop-job, finish_by: "06:00", command: say zebra}
- {name: zebra-grandchild, parent_job: zebra-child, wait_for: [{job: shop-held}], command: say zebra}
- {pause: freeze, jobs: [shop-held, zebra-n-held], description: zebra}
`

// teams is a cluster with three rooms.
type teams struct {
	*world
	failed map[room]string // the id of an execution
	calls  int
}

const boss = "Authorization: Bearer " + secret + "admin"

func bearer(token string) string { return "Authorization: Bearer " + token }

func newTeams(t testing.TB, options ...func(*httpapi.Options)) *teams {
	return furnish(newWorld(t, append([]func(*httpapi.Options){withTokens, withVault, fakeWorkers}, options...)...))
}

// furnish puts the three rooms into an empty world.
func furnish(empty *world) *teams {
	w := &teams{world: empty, failed: map[room]string{}}
	w.apply(teamScopes)
	for _, r := range rooms {
		w.a.ask("PUT", r.fill("/v1/secrets/%-key"), r.fill(`{"value":"key of %","scope":"$scope"}`), boss).want(200, "")
		w.apply(r.fill(strings.ReplaceAll(furniture, "$daily", halfADayAway())))
	}
	w.apply(entanglements)
	for _, r := range rooms {
		w.run(r.fill("%-job"), "?wait=1m")
		w.failed[r] = w.run(r.fill("%-fails"), "?wait=1m")
		w.run(r.fill("%-hangs"), "")
		w.run(r.fill("%-waits"), "")
		w.a.ask("POST", r.fill("/v1/jobs/%-job/bookings?key=%-booking&at=2100-01-01T00:00:00Z"), "", boss).want(200, "")
		if r.scope != "" {
			w.token(r.prefix+"-token", r.scope, "read")
		}
	}
	return w
}

func fakeWorkers(o *httpapi.Options) {
	o.Metrics = http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintln(w, planted) })
	o.Rehearse = func(context.Context, worker.Order, func(float64)) (*api.Rehearsal, error) {
		return &api.Rehearsal{}, nil
	}
	o.TestRun = func(context.Context, *orrerypb.RunAttempt, func(spool.Record) error) (execution.Result, error) {
		return execution.Result{}, nil
	}
}

func (w *teams) apply(yaml string) {
	w.t.Helper()
	w.a.ask("POST", "/v1/jobs:apply", yaml, boss, "Content-Type: application/yaml").want(200, "")
}

// run starts a job and returns the id of its execution.
func (w *teams) run(job, query string) string {
	w.t.Helper()
	return w.a.ask("POST", "/v1/jobs/"+job+query, "", boss).want(200, "").header.Get("X-Orrery-Execution")
}

func (w *teams) token(name, scope, role string) api.Token {
	w.t.Helper()
	return as[api.Token](
		w.a.ask("POST", "/v1/tokens", fmt.Sprintf(`{"name":%q,"scope":%q,"role":%q}`, name, scope, role), boss).
			want(201, ""),
	)
}

// login returns the token of a new login.
func (w *teams) login(person string, lasts time.Duration, groups ...string) string {
	w.t.Helper()
	token := auth.NewToken()
	if err := w.a.api.CreateLogin(token, person, groups, time.Now().Add(lasts)); err != nil {
		w.t.Fatal(err)
	}
	return token
}

// changes returns the number of rows in the audit log.
func (w *teams) changes() string {
	return w.try(w.a, secret+"admin", "GET", "/v1/audit?_end=1", "").Header().Get("X-Total-Count")
}

// try calls a member without a connection, from a new address. It hangs up on a stream after its first event.
func (w *teams) try(m *member, token, method, target, body string) *httptest.ResponseRecorder {
	ctx, cancel := context.WithTimeout(w.t.Context(), patience)
	defer cancel()
	// So that the proxy aborts a response as in a real server.
	ctx = context.WithValue(ctx, http.ServerContextKey, &http.Server{})
	r := httptest.NewRequestWithContext(ctx, method, "http://localhost"+target, strings.NewReader(body))
	w.calls++
	r.RemoteAddr = fmt.Sprintf("10.0.%d.%d:1", w.calls/250, w.calls%250) // each has its own allowance of guesses
	r.Header.Set("Remote-User", "erin")                                  // these count only with the token of a proxy
	r.Header.Set("Remote-Groups", "shop-admins")
	r.Header.Set("Authorization", "Bearer "+token)
	if strings.HasPrefix(body, "--") {
		r.Header.Set("Content-Type", "multipart/form-data; boundary=b")
	}
	answer := httptest.NewRecorder()
	func() {
		defer func() {
			if p := recover(); p != nil && p != http.ErrAbortHandler {
				panic(p)
			}
		}()
		m.api.ServeHTTP(hangsUp{answer, cancel}, r)
	}()
	return answer
}

type hangsUp struct {
	*httptest.ResponseRecorder
	cancel func()
}

func (h hangsUp) Flush() {
	if strings.Contains(h.Body.String(), "event: begin") {
		h.cancel()
	}
}

// cell says how to call an operation. One that mentions a room is called for each, and acts on that.
type cell struct {
	path, body string // "": the operation's path
	// prepare creates what the call consumes, or repairs what an earlier one did. Its result replaces $id.
	prepare func(w *teams, r room) string
	undo    string      // a path to POST to afterwards
	needs   access.Role // if it is more than the operation's role
	futile  bool        // there is nothing to act on, so an allowed call ends with 409
	always  bool        // the status is 200 even if the answer is a refusal
	person  bool        // tokens of the cluster cannot do it
	cluster bool        // it needs its role in the whole cluster, although the operation does not say so
}

func applying(yaml string) func(*teams, room) string {
	return func(w *teams, r room) string { w.apply(r.fill(yaml)); return "" }
}

func sending(method, path, body string) func(*teams, room) string {
	return func(w *teams, r room) string {
		return w.try(w.a, secret+"admin", method, r.fill(path), r.fill(body)).Header().Get("X-Orrery-Execution")
	}
}

// bookingFails returns the key of a booking whose run has failed.
func bookingFails(w *teams, r room) string {
	key := "after-" + justFails(w, r)
	sending("POST", "/v1/jobs/%-fails/bookings?key="+key, "")(w, r)
	eventually(w.t, "the booking has failed", func() bool {
		return strings.Contains(
			w.try(w.a, secret+"admin", "GET", r.fill("/v1/jobs/%-fails/bookings/"+key), "").Body.String(),
			`"state":"failed"`,
		)
	})
	return key
}

// awaiting returns an execution that waits for another job.
func awaiting(w *teams, r room) string {
	w.apply(
		r.fill(`{name: "%-awaits", scope: "$scope", schedule: "0 6 * * *", command: "say %", wait_for: [{job: "%-waits"}]}`),
	)
	sending("DELETE", "/v1/jobs/%-awaits/backfill", "")(w, r)
	var started []api.BackfillJob
	body := r.fill(`{"jobs":["%-awaits","%-waits"],"from":"2020-01-01","to":"2020-01-01"}`)
	err := json.Unmarshal(w.try(w.a, secret+"admin", "POST", "/v1/backfills", body).Body.Bytes(), &started)
	if err != nil {
		panic(err)
	}
	return started[0].ID
}

// starting returns an execution of a new job with some keys, once that shows a text. The job's earlier runs end.
func starting(name, keys, shows string) func(*teams, room) string {
	return func(w *teams, r room) string {
		sending("DELETE", "/v1/jobs/"+name, "")(w, r)
		w.apply(r.fill(`{name: "` + name + `", scope: "$scope", schedule: "@manually", ` + keys + `}`))
		id := sending("POST", "/v1/jobs/"+name, "")(w, r)
		eventually(w.t, "the run shows "+shows, func() bool {
			return strings.Contains(w.try(w.a, secret+"admin", "GET", "/v1/executions/"+id, "").Body.String(), shows)
		})
		return id
	}
}

var (
	itemsFail = starting("%-items", `each: {x: ["%"]}, command: "fail %"`, `"state":"failed"`)
	itemsHang = starting("%-items", `each: {x: ["%"]}, command: "hang %"`, `"progress"`)
	asking    = starting("%-asks", `approval: true, command: "say %"`, `"wait":"approval"`)
)

const (
	anItem      = `{"items":["#0"]}`
	spareJob    = `{"name":"%-spare","scope":"$scope","schedule":"0 3 * * *","command":"say %","disabled":false}`
	changedJob  = `{"name":"%-spare","scope":"$scope","schedule":"0 3 * * *","command":"say changed"}`
	aBackfill   = `{"jobs":["%-waits"],"from":"2020-01-01","to":"2020-01-01"}`
	aBooking    = "/v1/jobs/%-job/bookings?key=%-spare&at=2100-01-01T00:00:00Z"
	spareSecret = `{"value":"a long value","scope":"$scope"}`
)

var (
	spare     = applying(spareJob)
	failed    = func(w *teams, r room) string { return w.failed[r] }
	aFolder   = func(w *teams, _ room) string { return w.t.TempDir() }
	anArchive = func(w *teams, r room) string { // not through the API, which refuses because a server is gone
		set := &orrerypb.SetArchive{Location: &orrerypb.ArchiveLocation{Url: "file://" + aFolder(w, r)}}
		_, err := w.a.Ask(context.Background(), &orrerypb.Request{Body: &orrerypb.Request_SetArchive{SetArchive: set}})
		if err != nil {
			w.t.Fatal(err)
		}
		return ""
	}
	justFails = sending("POST", "/v1/jobs/%-fails?wait=1m", "")
)

// cells has a cell for each operation, by its id.
var cells = map[string]cell{
	"start":              {},
	"ui":                 {},
	"health":             {},
	"healthLive":         {},
	"healthReady":        {},
	"openapi":            {},
	"logIn":              {},
	"logOut":             {},
	"session":            {},
	"definitionsSchema":  {},
	"provider":           {},
	"beginLogin":         {},
	"finishLogin":        {},
	"metrics":            {},
	"variables":          {},
	"profile":            {},
	"agent":              {},
	"members":            {},
	"status":             {},
	"overview":           {},
	"leader":             {},
	"isLeader":           {},
	"peers":              {},
	"leave":              {},
	"join":               {},
	"transferLeadership": {},
	"getConfig":          {},
	"planConfig":         {body: "{}"},
	"putConfig":          {body: "{}"},
	"getDefaults":        {},
	"snapshot":           {},
	"restoreSnapshot":    {},
	"planRestore":        {},
	"getArchive":         {},
	"setArchive":         {body: `{"url":"file://$id"}`, prepare: aFolder, futile: true},
	"flushArchive":       {prepare: anArchive},
	"listUnrecorded":     {prepare: anArchive, futile: true},
	"deleteArchive":      {prepare: anArchive},
	"removeMember":       {path: "/v1/members/gone"},
	"removePeer":         {path: "/v1/raft/peers/gone"},
	"drainMember":        {path: "/v1/members/a/drain"},
	"expectAbsence":      {path: "/v1/members/a/away", body: `{"up_to":"1h"}`, futile: true},
	"expectPresence":     {path: "/v1/members/a/away", futile: true},
	"undrainMember":      {path: "/v1/members/a/drain"},
	"chooseState":        {path: "/v1/members/a/choose-state"},
	"recording":          {path: "/v1/members/a/recording"},
	"saveRecording":      {path: "/v1/members/a/recording/file"},
	"getPause":           {},
	"pause":              {undo: "/v1/unpause"},
	"unpause":            {},
	"getSchedule":        {},
	"pauseSchedule":      {undo: "/v1/schedule/resume"},
	"resumeSchedule":     {},
	"audit":              {},
	"events":             {},
	"heldBySchedule":     {},
	"stats":              {},
	"busy":               {},
	"listJobs":           {path: "/v1/jobs?fields=name,command,recent,dependent_jobs"},
	"listExecutions":     {},
	"exportExecutions":   {},
	"upcoming":           {path: "/v1/upcoming?names=100"},
	"rehearse":           {},
	"checkSchedule":      {path: "/v1/schedules:check?schedule=@daily"},
	"crowdOfSchedule":    {path: "/v1/schedules:crowd?schedule=@daily"},

	"exchangeToken": {},
	"detachJob":     {path: "/v1/jobs/%-spare/dependents", prepare: spare, futile: true},

	"renameJob": {path: "/v1/jobs/%-spare/rename?to=%-renamed", prepare: func(w *teams, r room) string {
		sending("DELETE", "/v1/jobs/%-renamed", "")(w, r)
		return spare(w, r)
	}},

	"listReceivers":  {},
	"setReceiver":    {path: "/v1/receivers/ops", body: aReceiver},
	"deleteReceiver": {path: "/v1/receivers/ops", prepare: sending("PUT", "/v1/receivers/ops", aReceiver)},
	"testReceiver":   {path: "/v1/receivers/ops/test", cluster: true}, // ops belongs to no scope

	"listSecrets": {},
	"setSecret": {
		path:    "/v1/secrets/%-spare",
		body:    `{"value":"another value"}`,
		prepare: sending("PUT", "/v1/secrets/%-spare", spareSecret),
	},
	"removeSecret": {path: "/v1/secrets/%-spare", prepare: sending("PUT", "/v1/secrets/%-spare", spareSecret)},
	"listTokens":   {},
	"createToken": {
		body:   `{"name":"%-$id","scope":"$where","role":"read"}`,
		person: true,
		prepare: func(w *teams, _ room) string {
			return fmt.Sprint(w.calls)
		},
	},
	"revokeToken": {
		path:    "/v1/tokens/$id",
		prepare: func(w *teams, r room) string { return w.token(fmt.Sprint(r.prefix, w.calls), r.where(), "read").ID },
	},
	"revokeTokens": {path: "/v1/tokens?by=leaver", cluster: true, prepare: func(w *teams, _ room) string {
		return w.login("leaver", time.Hour)
	}},

	"planJobs":  {body: "[" + changedJob + "]", prepare: spare, always: true},
	"applyJobs": {body: "[" + changedJob + "]", prepare: spare},
	"restoreJobs": {
		body:    "--b\r\nContent-Disposition: form-data; name=\"file\"\r\n\r\n[" + changedJob + "]\r\n--b--\r\n",
		prepare: spare,
		always:  true,
	},
	"createJob":  {body: changedJob, prepare: spare},
	"patchJob":   {body: `{"name":"%-spare","schedule":"@daily","command":"say changed"}`, prepare: spare},
	"replaceJob": {path: "/v1/jobs/%-spare", body: changedJob, prepare: spare},
	"testJob":    {body: `{"name":"draft","metadata":{"orrery/scope":"$scope"},"schedule":"@daily","command":"true"}`},
	"moveJobs":   {body: `{"jobs":["%-spare"],"by_minutes":5}`, prepare: spare},
	"bulk": {
		body:    `{"action":"disable","jobs":["%-spare"]}`,
		prepare: spare,
		needs:   access.RoleWrite,
		always:  true,
	},
	"deleteJob": {path: "/v1/jobs/%-spare", prepare: spare},
	"toggleJob": {path: "/v1/jobs/%-spare/toggle", prepare: spare},
	"enableJob": {
		path:    "/v1/jobs/%-spare/enable",
		prepare: applying(strings.Replace(spareJob, `"disabled":false`, `"disabled":true`, 1)),
	},
	"disableJob": {path: "/v1/jobs/%-spare/disable", prepare: spare},
	"pauseJob":   {path: "/v1/jobs/%-spare/pause?until=1h", prepare: spare},
	"skipJob":    {path: "/v1/jobs/%-spare/skip", prepare: spare},
	"clearHistory": {path: "/v1/jobs/%-spare/executions", prepare: func(w *teams, r room) string {
		return spare(w, r) + w.run(r.fill("%-spare"), "?wait=1m")
	}},
	"rerunEarly":       {futile: true},
	"listAttention":    {prepare: failed},
	"acknowledgeJob":   {path: "/v1/jobs/%-fails/acknowledgement", body: `{"note":"known"}`, prepare: failed},
	"dismissWork":      {path: "/v1/jobs/%-fails/dismiss", body: `{"note":"not needed"}`, prepare: justFails},
	"unacknowledgeJob": {path: "/v1/jobs/%-fails/acknowledgement"},
	"runJob":           {path: "/v1/jobs/%-spare", prepare: spare},
	"runJobToo":        {path: "/v1/jobs/%-job/run"},

	"getJob":              {},
	"chainOfJob":          {},
	"runsOfChain":         {},
	"nextOfJob":           {},
	"whyDue":              {},
	"listExecutionsOfJob": {},
	"versionsOfJob":       {},
	"definitionOfJob":     {},
	"outlookOfJob":        {path: "/v1/jobs/%-held/outlook"},

	"getExecution": {path: "/v1/jobs/%-fails/executions/$id", prepare: failed},
	"searchOutput": {path: "/v1/jobs/%-fails/executions/$id/output/matches?grep=.", prepare: failed},
	"output":       {path: "/v1/jobs/%-fails/executions/$id/output", prepare: failed},
	"getParts":     {path: "/v1/executions/$id", prepare: failed},
	"listItems":    {path: "/v1/executions/$id/items", prepare: failed},
	"why":          {path: "/v1/executions/$id/why", prepare: sending("POST", "/v1/jobs/%-waits", "")},
	"cancelExecution": {
		path:    "/v1/jobs/%-waits/executions/$id/cancel",
		prepare: sending("POST", "/v1/jobs/%-waits", ""),
	},
	"releaseExecution": {path: "/v1/executions/$id/release", prepare: awaiting},
	"retryExecution":   {path: "/v1/executions/$id/retry", prepare: justFails},
	"redoExecution":    {path: "/v1/executions/$id/redo", prepare: justSucceeds},
	"markDone":         {path: "/v1/executions/$id/done", prepare: justFails},

	"runItems":         {path: "/v1/jobs/%-items/items:run", body: anItem, prepare: itemsFail},
	"retryItems":       {path: "/v1/executions/$id/items:retry", body: anItem, prepare: itemsFail},
	"markItemsDone":    {path: "/v1/executions/$id.0/items:done", prepare: itemsFail},
	"cancelItems":      {path: "/v1/executions/$id/items:cancel", body: anItem, prepare: itemsHang},
	"approveExecution": {path: "/v1/executions/$id/approve", prepare: asking},
	"rejectExecution":  {path: "/v1/executions/$id/reject", body: `{"note":"%"}`, prepare: asking},

	"startBackfill":  {body: aBackfill},
	"backfillOfJob":  {path: "/v1/jobs/%-waits/backfill"},
	"cancelBackfill": {path: "/v1/jobs/%-waits/backfill", prepare: sending("POST", "/v1/backfills", aBackfill)},
	"book":           {path: aBooking},
	"listBookings":   {},
	"getBooking":     {path: "/v1/jobs/%-job/bookings/%-booking"},
	"searchBookings": {path: "/v1/bookings?search=booking"},
	"retryBooking":   {path: "/v1/jobs/%-fails/bookings/$id/retry", prepare: bookingFails},
	"cancelBooking":  {path: "/v1/jobs/%-job/bookings/%-spare", prepare: sending("POST", aBooking, "")},

	"releaseBookings": {path: "/v1/jobs/%-job/bookings:release"},
	"discardBookings": {path: "/v1/jobs/%-job/bookings:discard"},

	"convertCalendar":      {body: "2100-01-01,New Year"},
	"listCalendars":        {},
	"showCalendar":         {path: "/v1/calendars/%-days"},
	"definitionOfCalendar": {path: "/v1/calendars/%-days/definition"},
	"versionsOfCalendar":   {path: "/v1/calendars/%-days/versions"},
	"putCalendar": {
		path:    "/v1/calendars/%-spare",
		body:    `{"scope":"$scope","dates":["2100-02-02"]}`,
		prepare: applying(`{calendar: "%-spare", scope: "$scope", dates: [2100-01-01]}`),
	},
	"deleteCalendar": {
		path:    "/v1/calendars/%-spare",
		prepare: applying(`{calendar: "%-spare", scope: "$scope", dates: [2100-01-01]}`),
	},

	"listProblems":       {},
	"acknowledgeProblem": {path: "/v1/problems/pause:%-pause/acknowledgement", body: `{"note":"%"}`},
	"unacknowledgeProblem": {
		path:    "/v1/problems/pause:%-pause/acknowledgement",
		prepare: sending("PUT", "/v1/problems/pause:%-pause/acknowledgement", `{"note":"%"}`),
	},

	"listPauses":        {},
	"showPause":         {path: "/v1/pauses/%-pause"},
	"definitionOfPause": {path: "/v1/pauses/%-pause/definition"},
	"versionsOfPause":   {path: "/v1/pauses/%-pause/versions"},
	"heldByPause":       {path: "/v1/pauses/%-pause/held"},
	"putPause": {
		path:    "/v1/pauses/%-spare",
		body:    `{"scope":"$scope","jobs":["%-other"]}`,
		prepare: applying(`{pause: "%-spare", scope: "$scope", jobs: ["%-spare"]}`),
	},
	"deletePause": {
		path:    "/v1/pauses/%-spare",
		prepare: applying(`{pause: "%-spare", scope: "$scope", jobs: ["%-spare"]}`),
	},
	"endPause": {path: "/v1/pauses/%-spare/end", prepare: func(w *teams, r room) string {
		return applying(fmt.Sprintf(`{pause: "%%-spare", scope: "$scope", jobs: ["%%-%d"]}`, w.calls))(w, r)
	}},

	"listResources":        {},
	"showResource":         {path: "/v1/resources/database"},
	"definitionOfResource": {path: "/v1/resources/database/definition"},
	"versionsOfResource":   {path: "/v1/resources/database/versions"},
	"putResource": {
		path:    "/v1/resources/%-spare",
		body:    `{"capacity":1,"scope":"$scope"}`,
		prepare: applying(`{resource: "%-spare", scope: "$scope", capacity: 2}`),
	},
	"deleteResource": {
		path:    "/v1/resources/%-spare",
		prepare: applying(`{resource: "%-spare", scope: "$scope", capacity: 1}`),
	},

	"listScopes":        {},
	"showScope":         {path: "/v1/scopes/$where"},
	"definitionOfScope": {path: "/v1/scopes/$where/definition"},
	"versionsOfScope":   {path: "/v1/scopes/$where/versions"},
	"putScope":          {path: "/v1/scopes/$where", body: "$id", prepare: changedScope},
	"deleteScope":       {path: "/v1/scopes/spare", cluster: true, prepare: applying("{scope: spare, run_as: any}")},

	// The path of a ping is its credential: see TestKeysOfPings and TestAPingKeyIsForItsScope.
	"ping":                 {},
	"pingWithOutput":       {},
	"pingSignal":           {},
	"pingSignalWithOutput": {},
	"pingUUID":             {},
	"pingUUIDWithOutput":   {},
	"pingByPut":            {},
	"pingSignalByPut":      {},
	"pingUUIDByPut":        {},
}

// where returns the scope whose roles apply in a room.
func (r room) where() string {
	if r.scope == "" {
		return access.AllScopes
	}
	return r.scope
}

// changedScope returns the definition of a room's scope with another group.
func changedScope(w *teams, r room) string {
	scope := as[api.NamedView](w.a.ask("GET", "/v1/scopes/"+r.where(), "", boss)).Definition
	scope.Run = api.Words{fmt.Sprint("group-", w.calls)}
	text, _ := json.Marshal(scope)
	return string(text)
}

// credential is a token with what it is worth.
type credential struct {
	name, token string
	rights      access.Rights // nil: it is refused
	isToken     bool          // of the cluster
}

func (w *teams) credentials() []credential {
	w.apply(`{scope: "*", admin: [platform]}`)
	revoked := w.token("revoked", "*", "admin")
	w.a.ask("DELETE", "/v1/tokens/"+revoked.ID, "", boss).want(200, "")
	all := []credential{
		{name: "none"}, {name: "revoked", token: revoked.Token},
		{name: "key of a trigger", token: "key of shop"},
		{"ping", w.token("ping", "shop", "ping").Token, access.Rights{"shop": access.RolePing}, true},
		{"behind a proxy", w.token("proxy", "*", "proxy").Token, access.Rights{"shop": access.RoleAdmin}, false},
		{"person without roles", w.login("bob", time.Hour, "interns"), access.Rights{}, false},
		{
			"reader by address",
			w.login("anna@EXAMPLE.com", time.Hour, "anna@EXAMPLE.com"),
			access.Rights{"shop": access.RoleRead},
			false,
		},
		{"admin of shop", w.login("carl", time.Hour, "shop-admins"), access.Rights{"shop": access.RoleAdmin}, false},
		{"admin of all", w.login("dora", time.Hour, "platform"), access.Rights{"*": access.RoleAdmin}, false},
	}
	for role := access.RoleRead; role <= access.RoleAdmin; role++ {
		for _, scope := range []string{"shop", "*"} {
			if scope == "shop" || role < access.RoleAdmin {
				all = append(all, credential{
					role.String() + " in " + scope,
					w.token(role.String(), scope, role.String()).Token,
					access.Rights{scope: role},
					true,
				})
			}
		}
	}
	expired := w.login("eve", 200*time.Millisecond, "platform") // last, since the next one would remove it
	eventually(w.t, "the login has expired", func() bool {
		return w.try(w.a, expired, "GET", "/v1/session", "").Code == 401
	})
	return append(all, credential{name: "expired", token: expired})
}

var plantedName = regexp.MustCompile(planted + `[\w-]*`)

// Each operation is called with each credential, for each room, on a server and on an agent. What Rights.May allows
// must work; all else must be refused and change nothing; and nothing foreign appears in any answer.
func TestMatrixOfRights(t *testing.T) {
	t.Parallel()
	w := newTeams(t)
	foreign := w.workerToken(planted+"-site", "billing", planted)
	w.admit(foreign, planted+"-up", nil)
	w.disconnect(w.admit(foreign, planted+"-down", nil))
	credentials, ids := w.credentials(), map[string]bool{}
	for _, op := range httpapi.Operations() {
		c, covered := cells[op.ID]
		ids[op.ID] = true
		if !covered {
			t.Errorf("%s %s: add a cell for %q", op.Method, op.Path, op.ID)
			continue
		}
		if c.path == "" {
			c.path = strings.Replace(op.Path, "{job}", "%-job", 1)
		}
		if strings.HasPrefix(op.Path, "/ping/") || op.ID == "logOut" { // that would end the logins
			continue
		}
		targets := []room{{scope: "any"}}
		if strings.ContainsAny(c.path+c.body, "%$") {
			targets = rooms
		}
		for _, r := range targets {
			id, used := "", true
			for i, who := range credentials {
				for _, m := range []*member{w.a, w.b} {
					if op.Method != http.MethodGet && who.may(op, c, r) && m.server == (i%2 == 0) {
						// Changes are slow, so the members share them.
						continue
					}
					if used && c.prepare != nil {
						id = c.prepare(w, r)
					}
					used = w.check(m, who, op, c, r, id) && op.Method != http.MethodGet
				}
			}
		}
	}
	for id := range cells {
		if !ids[id] {
			t.Errorf("there is no operation %q", id)
		}
	}
}

// may reports whether a credential allows an operation in a room.
func (who credential) may(op httpapi.Operation, c cell, r room) bool {
	role := max(op.Role, c.needs)
	switch {
	case op.Public || who.rights == nil || (c.person && who.isToken):
		return op.Public
	case op.Cluster || c.cluster:
		return who.rights.May(role, access.AllScopes)
	case r.scope == "any", r.scope == "" && strings.HasSuffix(op.ID, "Calendar") && role == access.RoleRead:
		// Those are for everyone.
		return role == access.RoleNone || len(who.rights.Where(role)) > 0
	}
	return who.rights.May(role, r.scope)
}

// check makes one call, and reports whether it was allowed.
func (w *teams) check(m *member, who credential, op httpapi.Operation, c cell, r room, id string) bool {
	fill := func(text string) string {
		return strings.NewReplacer("$id", id, "$where", r.where()).Replace(r.fill(text))
	}
	path := fill(c.path)
	body := fill(c.body)
	may := who.may(op, c, r)
	before := ""
	if !may && op.Method != http.MethodGet {
		before = w.changes()
	}
	answer := w.try(m, who.token, op.Method, path, body)
	fail := func(problem string) {
		w.t.Errorf("%s %s on %s as %s: %s: %d %.300s",
			op.Method, path, m.name, who.name, problem, answer.Code, answer.Body)
	}
	switch code := answer.Code; {
	case op.Public:
	case c.futile && may != (code == http.StatusConflict):
		fail("wrong status")
	case may && code >= 300 && !c.futile && op.ID != "isLeader":
		fail("refused")
	case !may && (code == http.StatusUnauthorized) != (who.rights == nil):
		fail("wrong status")
	case !may && !slices.Contains([]int{400, 401, 403, 404, 409}, code) && !(c.always && code == 200):
		fail("allowed")
	case !may && op.Method == http.MethodGet && r.scope != "any" &&
		len(who.rights.Where(op.Role)) > 0 && code != http.StatusNotFound:
		fail("it differs from one that does not exist")
	case before != "" && w.changes() != before:
		fail("it changed something")
	}
	if may && c.undo != "" {
		w.a.ask("POST", c.undo, "", boss).want(200, "")
	}
	if !who.rights.May(access.RoleRead, access.AllScopes) {
		for _, name := range plantedName.FindAllString(fmt.Sprint(answer.Header(), answer.Body), -1) {
			isForAll := strings.HasSuffix(name, "-n-days") ||
				(name == planted+"-n" && strings.Contains(answer.Body.String(), planted+"-n-days")) ||
				(name == planted+"-n-spare" && strings.Contains(op.ID, "Calendar"))
			if !isForAll && !strings.Contains(path+body, name) {
				fail("it shows " + name)
				break
			}
		}
	}
	return may
}

// justSucceeds returns the id of a new success.
func justSucceeds(w *teams, r room) string {
	return sending("POST", "/v1/executions/"+justFails(w, r)+"/done", "")(w, r)
}
