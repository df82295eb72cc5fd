package httpapi_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi"
	"github.com/orrery-scheduler/orrery/internal/fixedseed"
	"github.com/orrery-scheduler/orrery/store"
)

// The matrix of effects: whatever the shop does, through any route, all that belongs to others stays as it is. The shop
// may read billing, so it knows all names and ids there. Its operations are those of [cells], with their names drawn
// from all rooms, and above all from its own jobs that others have a stake in.

// The shop's job "shared" has a dependent in billing, and its job "moved" was billing's.
const stakes = `
- {scope: billing, run_as: any, admin: [zebra-admins], read: [shop-admins]}
- {name: shared, scope: shop, schedule: "0 3 1 1 *", command: say}
- {name: zebra-after, scope: billing, parent_job: shared, command: hang}
- {name: moved, scope: billing, schedule: "0 3 1 1 *", command: fail}
`

// effects is a cluster in which the shop acts at random.
type effects struct {
	*teams
	rand       *rand.Rand
	key        string   // the token of the shop's admin
	executions []string // ids, of all rooms
	tokens     []string // ids, of the other rooms
}

func newEffects(t *testing.T, seed uint64, knobs ...string) *effects {
	state, err := store.Open()
	if err != nil {
		t.Fatal(err)
	}
	for _, knob := range knobs {
		state.Mutate(knob)
	}
	e := &effects{
		teams: furnish(newWorldOn(t, state, withTokens, withVault, fakeWorkers)),
		rand:  rand.New(rand.NewPCG(seed, 0)),
	}
	e.key = e.login("carl", time.Hour, "shop-admins")
	e.tokens = []string{e.token("spare", "billing", "read").ID, e.token("spare", "*", "read").ID}
	e.apply(stakes)
	e.run("moved", "?wait=1m")
	e.a.ask("POST", "/v1/jobs/moved/bookings?key=old", "", boss).want(200, "")
	e.await("/v1/jobs/moved/bookings/old", `"state":"failed"`)
	e.a.ask("POST", "/v1/jobs/moved/skip", "", boss).want(200, "")
	e.apply(`{name: moved, scope: shop, schedule: "0 3 1 1 *", command: fail}`)
	e.a.ask("POST", "/v1/backfills", `{"jobs":["shared"],"from":"2020-01-01","to":"2021-01-01"}`, bearer(e.key)).
		want(200, "")
	e.await("/v1/jobs/zebra-after/backfill", `"waiting":1,"running":1`)
	for _, x := range e.allExecutions() {
		e.executions = append(e.executions, x.ID)
	}
	return e
}

func oneOf[T any](r *rand.Rand, all ...T) T { return all[r.IntN(len(all))] }

// request is a call of an operation.
type request struct{ method, path, body string }

// variations are requests that the cells of the matrix of rights do not make. $job stands for any job.
var variations = []request{
	{"DELETE", "/v1/jobs/$job/backfill?running=true", ""},
	{"POST", "/v1/backfills", `{"jobs":["$job"],"from":"2022-01-01","to":"2022-01-01","stop_on_failure":true}`},
	{"POST", "/v1/jobs/$job/bookings/old/retry", ""},
	{"PUT", "/v1/jobs/$job", `{"name":"$job","schedule":"0 3 1 1 *","command":"true","history":1}`},
	{"PUT", "/v1/jobs/$job", `{"name":"$job","scope":"shop","schedule":"0 3 1 1 *","command":"true","pause_after":1}`},
	{"PUT", "/v1/pauses/skip-$job", `{"jobs":["$job"]}`},
	{"PUT", "/v1/pauses/%-all", `{"scope":"*"}`},
	{"PUT", "/v1/pauses/shop-wide", `{"jobs":["*"]}`},
	{"POST", "/v1/jobs:apply?scope=$scope", `[{"pause":"%-pause"},{"calendar":"%-days","dates":["2100-03-03"]}]`},
	{"POST", "/v1/jobs:apply?prune=true", `[]`},
	{"PUT", "/v1/secrets/%-key", `{"value":"the shop's value","scope":"shop"}`},
	{"DELETE", "/v1/secrets/%-key?force=true", ""},
	{"DELETE", "/v1/tokens?by=admin", ""},
}

// changingRequests returns the variations, and a request for each operation that may change something.
// Detaching the dependents of a job is left out: it is meant to change those of other scopes.
func changingRequests() []request {
	all := slices.Clone(variations)
	for _, op := range httpapi.Operations() {
		c := cells[op.ID]
		if op.Method != http.MethodGet && !op.Public && op.ID != "logOut" &&
			!strings.HasSuffix(op.Path, "/dependents") {
			all = append(all, request{op.Method, cmp.Or(c.path, strings.Replace(op.Path, "{job}", "$job", 1)), c.body})
		}
	}
	return all
}

// draw fills in a request. The room of its names need not be that of its scope.
func (e *effects) draw(r request, job string) request {
	names := oneOf(e.rand, shop, billing, billing, nowhere)
	scope := oneOf(e.rand, shop, shop, billing, nowhere)
	id := oneOf(e.rand, e.executions...)
	if strings.Contains(r.path, "/tokens/") {
		id = oneOf(e.rand, e.tokens...)
	}
	job = cmp.Or(job, names.prefix+oneOf(e.rand, "-job", "-held", "-fails", "-hangs", "-waits"))
	kept := oneOf(e.rand, "-spare", "-pause", "-days", "-key", "-booking")
	fill := strings.NewReplacer(
		"jobs/%-spare", "jobs/"+job, "jobs/%-job", "jobs/"+job,
		"jobs/%-fails", "jobs/"+job, "jobs/%-waits", "jobs/"+job,
		`"%-spare"`, `"`+job+`"`, `"%-waits"`, `"`+job+`"`, "$job", job,
		"%-spare", names.prefix+kept, "%", names.prefix, "$scope", scope.scope, "$where", names.where(), "$id", id,
	)
	return request{r.method, fill.Replace(r.path), fill.Replace(r.body)}
}

// holdings returns all that does not belong to the shop, by a name. Of executions it has how they ended, or that they
// are open: they may start at any time.
func (e *effects) holdings() map[string]string {
	all := map[string]string{}
	read := func(path string, fields ...string) {
		var items []map[string]any
		answer := e.try(e.a, secret+"admin", "GET", path, "")
		if err := json.Unmarshal(answer.Body.Bytes(), &items); err != nil {
			e.t.Fatalf("%s: %v: %s", path, err, answer.Body)
		}
		for _, item := range items {
			definition, _ := item["definition"].(map[string]any)
			if item["scope"] == "shop" || definition["scope"] == "shop" ||
				(strings.HasPrefix(path, "/v1/tokens") && item["scope"] == nil) {
				// A login.
				continue
			}
			var values []any
			for _, field := range fields[1:] {
				values = append(values, item[field])
			}
			all[fmt.Sprint(path, " ", item[fields[0]])] = fmt.Sprint(values)
		}
	}
	read("/v1/jobs?_end=1000", "name", "scope", "version", "disabled", "paused_by", "acknowledgement")
	for _, kind := range []string{"pauses", "calendars", "resources", "scopes"} {
		read("/v1/"+kind, "name", "version", "definition")
	}
	read("/v1/secrets", "name", "scope", "set_at")
	read("/v1/tokens", "id", "scope", "role")
	read("/v1/audit?scope=billing&_end=1000", "id", "action")
	for _, r := range []room{billing, nowhere} {
		read(r.fill("/v1/jobs/%-job/bookings"), "key", "at", "state")
	}
	all["settings"] = e.try(e.a, secret+"admin", "GET", "/v1/config", "").Body.String() +
		e.try(e.a, secret+"admin", "GET", "/v1/pause", "").Body.String()

	for _, x := range e.allExecutions() {
		if x.State == "queued" || x.State == "running" {
			x.State = "open"
		}
		if x.Scope != "shop" {
			all[fmt.Sprint("execution of ", x.JobName, " ", x.Group)] = x.State + " " + x.RepairedBy
		}
	}
	return all
}

func (e *effects) allExecutions() (all []api.Execution) {
	err := json.Unmarshal(e.try(e.a, secret+"admin", "GET", "/v1/executions?_end=1000", "").Body.Bytes(), &all)
	if err != nil {
		e.t.Fatal(err)
	}
	return all
}

// follows reports whether a holding is a run of a job that has asked to run after one of the shop's. Those come and go
// by themselves, unless they hang.
func follows(name string) (does, hangs bool) {
	hangs = strings.HasPrefix(name, "execution of zebra-after ")
	return hangs || strings.HasPrefix(name, "execution of zebra-child ") ||
		strings.HasPrefix(name, "execution of zebra-grandchild "), hangs
}

// firstEffect makes each changing request in a random order: for each of the jobs with stakes, and for any. It returns
// the first that changes the holdings of others, or "".
func (e *effects) firstEffect() string {
	var requests []request
	for _, r := range changingRequests() {
		for _, job := range []string{"shared", "moved", ""} {
			requests = append(requests, e.draw(r, job))
		}
	}
	e.rand.Shuffle(len(requests), func(i, j int) { requests[i], requests[j] = requests[j], requests[i] })
	deletesMoved := func(r request) int {
		if r.method == http.MethodDelete && r.path == "/v1/jobs/moved" {
			return 1
		}
		return 0
	}
	// The others need it.
	slices.SortStableFunc(requests, func(a, b request) int { return deletesMoved(a) - deletesMoved(b) })
	before := e.holdings()
	for _, r := range requests {
		answer := e.try(oneOf(e.rand, e.a, e.b), e.key, r.method, r.path, r.body)
		after := e.holdings()
		for _, name := range slices.Concat(slices.Sorted(maps.Keys(before)), slices.Sorted(maps.Keys(after))) {
			does, hangs := follows(name)
			if was, is := before[name], after[name]; was != is && !(does && (was == "" || !hangs)) {
				return fmt.Sprintf("%s %s %s (%d) has changed %s from %q to %q",
					r.method, r.path, r.body, answer.Code, name, was, is)
			}
		}
		if path, to, renames := strings.Cut(r.path, "/rename?to="); renames && answer.Code == http.StatusOK {
			// The others need its name.
			e.a.ask("POST", "/v1/jobs/"+to+"/rename?to="+strings.TrimPrefix(path, "/v1/jobs/"), "", bearer(e.key)).
				want(200, "")
		}
		before = after
	}
	return ""
}

func TestMatrixOfEffects(t *testing.T) {
	if testing.Short() {
		t.Skip("slow under the race detector, which sees every route in TestMatrixOfRights")
	}
	t.Parallel()
	seeds := []uint64{fixedseed.Seed(), fixedseed.Seed() + 1}
	for _, seed := range seeds {
		if effect := newEffects(t, seed).firstEffect(); effect != "" {
			t.Errorf("seed %d: %s", seed, effect)
		}
	}
}

func TestMatrixOfEffectsNoticesPlantedBugs(t *testing.T) {
	for knob, want := range map[string]string{
		"cancel-reaches-all": "execution of zebra-after",
		"clear-reaches-all":  "execution of moved",
	} {
		if effect := newEffects(t, 1, knob).firstEffect(); !strings.Contains(effect, want) {
			t.Errorf("%s: the first effect is %q, want one on an %s", knob, effect, want)
		}
	}
}
