package httpapi_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http/httptest"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// Each of these jobs means something else under the rules of 1.0.0.
const (
	payroll  = `{"name":"payroll","schedule":"0 2 W#5 * *","for_date":"previous","days":{"except":["SAT,SUN"]},"command":"hang"}`
	dispatch = `{"name":"dispatch","params":{"repo":{}},"executor":"http","executor_config":{"url":"http://git.test/repos/{{param \"repo\"}}/dispatches"}}`
	locked   = `{"name":"locked","schedule":"0 3 * * *","uses":{"slots":2},"command":"hang"}`
)

// upgradedThrough returns a cluster that has stored those jobs and a pause at the first of some versions, and has then
// been raised to the others.
func upgradedThrough(t *testing.T, versions ...uint32) *world {
	w := newWorldOf(t, versions[0])
	for _, j := range []string{payroll, dispatch, locked, jobJSON("plain", "true")} {
		w.a.ask("POST", "/v1/jobs", j).want(201, "")
	}
	w.a.ask("PUT", "/v1/pauses/freeze", freeze).want(200, "")
	for _, version := range versions[1:] {
		w.Raise(version)
	}
	return w
}

const freeze = `{"pause":"freeze","from":"2100-01-01T00:00:00Z","until":"2100-01-02T00:00:00Z"}`

func (w *world) rulesOf(name string) int {
	w.t.Helper()
	return as[api.Job](w.a.ask("GET", "/v1/jobs/"+name, "").want(200, "")).Rules
}

func edited(job string) string { return strings.Replace(job, "{", `{"description":"edited",`, 1) }

func TestWhichRulesADefinitionHas(t *testing.T) {
	for name, c := range map[string]struct {
		versions                  []uint32
		payroll, dispatch, locked int
		holds                     string
	}{
		"from 1.0.0":         {[]uint32{6, 8}, 6, 6, 6, "due"},
		"from 1.0.0 by 1.1":  {[]uint32{6, 7, 8}, 7, 6, 6, ""},
		"from 1.1.0":         {[]uint32{7, 8}, 7, 0, 0, ""},
		"during the upgrade": {[]uint32{6}, 6, 6, 6, ""},
		"written now":        {[]uint32{store.Version}, 0, 0, 0, ""},
	} {
		t.Run(name, func(t *testing.T) {
			w := upgradedThrough(t, c.versions...)
			check := func(when string) {
				t.Helper()
				got := []int{w.rulesOf("payroll"), w.rulesOf("dispatch"), w.rulesOf("locked"), w.rulesOf("plain")}
				if want := []int{c.payroll, c.dispatch, c.locked, 0}; !slices.Equal(got, want) {
					t.Errorf("%s: the jobs have the rules %v, want %v", when, got, want)
				}
				if got := as[api.NamedView](w.a.ask("GET", "/v1/pauses/freeze", "")).Definition.Holds; got != c.holds {
					t.Errorf("%s: the pause holds %q, want %q", when, got, c.holds)
				}
			}
			check("after the upgrade")
			for _, j := range []string{payroll, dispatch, locked, freeze} {
				if got := w.planOf(j); got.Action != api.ActionNone || got.Cautions != nil {
					t.Errorf("the plan of an unchanged file: %+v", got)
				}
			}
			for _, j := range []string{payroll, dispatch, locked} {
				w.a.ask("POST", "/v1/jobs", j).want(201, "")
			}
			w.a.ask("PUT", "/v1/pauses/freeze", freeze).want(200, `"action":"none"`)
			check("after they were written again")
		})
	}
}

func TestAJobKeepsItsRulesThroughOtherEdits(t *testing.T) {
	w := upgradedThrough(t, 6, store.Version)
	w.a.ask("POST", "/v1/jobs/locked/toggle", "").want(200, `"rules":6`)
	w.a.ask("POST", "/v1/jobs/locked/toggle", "").want(200, `"rules":6`)
	w.a.ask("POST", "/v1/jobs:move", `{"jobs":["locked"],"by_minutes":5}`).want(200, "")
	copied := as[api.Job](w.a.ask("GET", "/v1/jobs/locked", ""))
	copied.Name = "copy"
	exported, _ := json.Marshal(copied.Definition())
	w.a.ask("POST", "/v1/jobs", string(exported)).want(201, `"rules":6`)

	for _, j := range []string{payroll, dispatch, locked, freeze} {
		if change := w.planOf(edited(j)); change.Cautions != nil || slices.Contains(change.Fields, "holds") {
			t.Errorf("an edit of the description: %+v", change)
		}
		w.a.ask("POST", "/v1/jobs:apply", "["+edited(j)+"]").want(200, `"action":"update"`)
		if again := w.planOf(edited(j)); again.Action != api.ActionNone {
			t.Errorf("%s after its change: %+v", again.Name, again)
		}
	}
	got := []int{w.rulesOf("payroll"), w.rulesOf("dispatch"), w.rulesOf("locked")}
	if !slices.Equal(got, []int{6, 6, 6}) {
		t.Errorf("after their edits, the jobs have the rules %v", got)
	}
	w.a.ask("GET", "/v1/pauses/freeze", "").want(200, `"holds":"due"`)
}

func TestEveryWayToWriteKeepsTheRules(t *testing.T) {
	definitions := map[string]string{
		"report":  `{"name":"report","needs":[{"job":"plain"}],"params":{"log":{"from":"plain.output"}},"command":"true"}`,
		"limited": jobJSON("limited", "true", `"max_parallel":5`),
		"rolled":  jobJSON("rolled", "true", `"each":8,"parallel":2`),
		"shards":  jobJSON("shards", "true", `"each":8`),
	}
	w := upgradedThrough(t, 7)
	for _, j := range definitions {
		w.a.ask("POST", "/v1/jobs", j).want(201, "")
	}
	w.Raise(store.Version)
	for path, form := range map[string]string{"/v1/jobs": "%s", "/v1/jobs:apply": "[%s]", "/v1/restore": "[%s]"} {
		for name, j := range definitions {
			body := fmt.Sprintf(form, strings.Replace(j, "{", `{"owner":"`+path+`",`, 1))
			w.a.api.ServeHTTP(httptest.NewRecorder(), post(t.Context(), path, body))
			if got := as[api.Job](w.a.ask("GET", "/v1/jobs/"+name, "")); got.Owner != path || got.Rules != 7 {
				t.Errorf("%s through %s: owner %q, rules %d", name, path, got.Owner, got.Rules)
			}
		}
	}
	if got := w.planOf(jobJSON("rolled", "true", `"each":8`)); slices.Contains(got.Fields, "rules") {
		t.Errorf("the same items without parallel: %+v", got)
	}
	got := w.planOf(jobJSON("limited", "true", `"max_parallel":6,"each":3`)).Cautions
	if len(got) != 1 || !strings.HasPrefix(got[0], "each: is read by the job's rules 7") {
		t.Errorf("a new key beside an old one: cautions %q", got)
	}
}

func TestRevertingAFileBringsItsRulesBack(t *testing.T) {
	w := upgradedThrough(t, 7, store.Version)
	moved := strings.Replace(payroll, "W#5", "W#6", 1)
	const caution = "schedule: gets the current rules: W counts the working days in the month of the date that a run is for; to keep its meaning, write rules: 7"
	if got := w.planOf(moved).Cautions; !slices.Contains(got, caution) {
		t.Errorf("cautions %q", got)
	}
	for i, step := range []struct {
		file  string
		rules int
	}{
		{moved, 0},
		{edited(moved), 0},
		{payroll, 7},
		{strings.Replace(moved, "{", `{"rules":8,`, 1), 0},
		{payroll, 0}, // a person has chosen the current rules since
	} {
		w.a.ask("POST", "/v1/jobs:apply", "["+step.file+"]").want(200, `"action":"update"`)
		if got := w.rulesOf("payroll"); got != step.rules {
			t.Errorf("step %d: rules %d, want %d", i, got, step.rules)
		}
		if got := w.planOf(moved, oldClient); slices.Contains(got.Fields, "rules") {
			t.Errorf("step %d: an old client would change the rules", i)
		}
	}
}

func TestAnExportKeepsTheMonthsOfFormerRules(t *testing.T) {
	w := upgradedThrough(t, 7, store.Version)
	current := strings.Replace(payroll, "{", `{"rules":8,`, 1)
	before := as[api.Job](w.a.ask("POST", "/v1/jobs", current).want(201, `"former_rules":{"rules":7`))
	if got := w.planOf(current); got.Action != api.ActionNone {
		t.Errorf("a file without the key: %+v", got)
	}
	exported, _ := json.Marshal(before.Definition())
	after := as[api.Job](newWorld(t).a.ask("POST", "/v1/jobs", string(exported)).want(201, `"former_rules"`))
	if *after.FormerRules != *before.FormerRules {
		t.Errorf("imported %+v, want %+v", after.FormerRules, before.FormerRules)
	}
	midMonth := strings.Replace(payroll, "{", `{"former_rules":{"rules":7,"until":"2027-02-03"},`, 1)
	w.a.ask("POST", "/v1/jobs?strict", midMonth).want(400, "expected the first day of a month")
}

const oldClient = "User-Agent: orrery"

func TestAnOldClientWritesTheRulesOfItsRelease(t *testing.T) {
	w := newWorld(t)
	w.a.ask("POST", "/v1/jobs", payroll, oldClient).want(201, `"rules":7`)
	w.a.ask("POST", "/v1/jobs", strings.Replace(payroll, "W#5", "W#6", 1), oldClient).want(201, `"rules":7`)
	w.a.ask("POST", "/v1/jobs", jobJSON("new", "true", `"each":8`)).want(201, "")
	list := "[" + jobJSON("new", "false", `"max_parallel":2`) + "," + jobJSON("old", "true", `"each":8`) + "]"
	w.a.ask("POST", "/v1/jobs:apply", list, oldClient).want(200, "")
	if edited, created := w.rulesOf("new"), w.rulesOf("old"); edited != 0 || created != 7 {
		t.Errorf("the job that it has edited has rules %d, and its own has %d", edited, created)
	}
}

func TestAnOldClientRemovesNoKeyThatItDoesNotKnow(t *testing.T) {
	const (
		known = `{"name":"a","schedule":"@yearly","needs":[{"job":"parent"}],"uses":{"slots":1},"each":4,"parallel":2,"command":"true",`
		whole = known + `"params":{"repo":{"default":"","slash":"allow"}},
			"approval":true,"canary":[1],"stop_after_percent":50,"member_of":"parent","resource_queue":20}`
		exported = known + `"params":{"repo":{"default":""}}}`
	)
	holding := strings.Replace(freeze, "{", `{"holds":"due",`, 1)
	w := newWorld(t)
	w.a.ask("POST", "/v1/jobs:apply?strict", "["+jobJSON("parent", "true")+","+whole+","+holding+"]").want(200, "")
	for before, after := range map[string]string{whole: exported, holding: freeze} {
		if got := w.planOf(after, oldClient); got.Action != api.ActionNone {
			t.Errorf("its own export: %+v", got)
		}
		w.a.ask("POST", "/v1/jobs:apply", "["+edited(after)+"]", oldClient).want(200, `"action":"update"`)
		if got := w.planOf(edited(before)); got.Action != api.ActionNone {
			t.Errorf("its edit has lost %v", got.Fields)
		}
	}
	w.a.ask("PUT", "/v1/jobs/a", exported, oldClient).want(201, `"approval"`)
	if got := w.planOf(exported); !slices.Contains(got.Fields, "approval") {
		t.Errorf("a current client cannot remove the approval: %+v", got)
	}
	w.a.ask("PUT", "/v1/jobs/a", exported).want(201, "")
	if got := w.a.ask("GET", "/v1/jobs/a/versions", "", oldClient).header.Get("Warning"); !strings.Contains(got, "see and restore") {
		t.Errorf("before it restores a version, it is warned %q", got)
	}
}

func TestAFileThatUndoesADisableKeepsTheRules(t *testing.T) {
	w := upgradedThrough(t, 6, 8)
	w.a.ask("POST", "/v1/jobs/dispatch/toggle", "").want(200, "")
	got := w.planOf(dispatch)
	if !slices.Equal(got.Fields, []string{"disabled"}) || got.Cautions != nil ||
		strings.Contains(fmt.Sprint(got.Warnings), "fails its run") {
		t.Errorf("%+v", got)
	}
	w.a.ask("POST", "/v1/jobs:apply?scope=shop", "["+dispatch+"]").want(200, `"action":"update"`)
	if got := w.rulesOf("dispatch"); got != 6 {
		t.Errorf("rules %d", got)
	}
}

func TestAVersionIsRestoredWithItsRules(t *testing.T) {
	w := upgradedThrough(t, 6, 8)
	w.a.ask("POST", "/v1/jobs", strings.Replace(payroll, "{", `{"rules":8,`, 1)).want(201, "")
	for _, c := range []struct {
		version uint64
		rules   int
	}{{1, 6}, {2, 0}} {
		versions := as[[]api.Version](w.a.ask("GET", "/v1/jobs/payroll/versions", ""))
		definition, _ := json.Marshal(
			versions[slices.IndexFunc(versions, func(v api.Version) bool {
				return v.Version == c.version
			})].Job.Definition(),
		)
		w.a.ask("POST", "/v1/jobs:apply", "["+string(definition)+"]").want(200, `"action":"update"`)
		if got := w.rulesOf("payroll"); got != c.rules {
			t.Errorf("version %d: rules %d", c.version, got)
		}
	}
}

func TestAJobKeepsTheKeysThatAnOlderMemberDrops(t *testing.T) {
	w := newWorld(t)
	w.a.ask("POST", "/v1/jobs", `{"name":"a","schedule":"0 2 W#1 * *","for_date":"previous","days":{"except":["01-01"]},"rules":6,
		"uses":{"slots":1},"resource_queue":20,"params":{"repo":{"default":"","slash":"allow"}},"command":"true"}`).want(201, "")
	edit := as[api.Job](w.a.ask("GET", "/v1/jobs/a", ""))
	edit.Owner = "ops"
	edit.Rules = 0
	edit.ResourceQueue = 0
	edit.Params = api.Params{"repo": {Default: edit.Params["repo"].Default}}
	read, _ := edit.ToDomain(job.ClusterConfig{})
	put := &orrerypb.Request_PutJob{PutJob: &orrerypb.PutJobRequest{Job: wire.FromJob(read)}}
	response, err := w.a.Ask(t.Context(), &orrerypb.Request{
		Author: &orrerypb.Author{Who: "old", Member: "old", Admin: true},
		Body:   put,
	})
	if err != nil || response.GetAnswer().GetCode() != "" {
		t.Fatal(response, err)
	}
	got := as[api.Job](w.a.ask("GET", "/v1/jobs/a", ""))
	if got.Owner != "ops" || got.Rules != 6 || got.ResourceQueue != 20 || got.Params["repo"].Slash != "allow" {
		t.Errorf("%+v", got)
	}
}

func TestDuringAnUpgradeAChangeKeepsTheRules(t *testing.T) {
	w := upgradedThrough(t, 7)
	if got := w.planOf(edited(payroll)); !slices.Equal(got.Fields, []string{"description"}) || got.Cautions != nil {
		t.Errorf("%+v", got)
	}
}

func TestRulesCanBeNamed(t *testing.T) {
	w := upgradedThrough(t, 6, 8)
	under := func(rules string) string { return strings.Replace(payroll, "{", `{"rules":`+rules+`,`, 1) }
	if got := w.planOf(under("6")); got.Action != api.ActionNone {
		t.Errorf("its own rules: %+v", got)
	}
	got := w.planOf(under("8"))
	if !slices.Equal(got.Fields, []string{"rules"}) || len(got.Cautions) != 1 ||
		!strings.Contains(got.Cautions[0], "with these rules, the execution of ") {
		t.Errorf("the current rules: %+v", got)
	}
	w.a.ask("POST", "/v1/jobs?strict", under("9")).want(400, "expected 8 for the current rules")
	w.a.ask("POST", "/v1/jobs", jobJSON("old", "echo $$", `"rules":5`)).want(201, "")

	during := newWorldOf(t, 7)
	during.a.ask("POST", "/v1/jobs", under("7")).want(201, "")
}

func TestStatusNamesJobsWhoseDatesDependOnTheirRules(t *testing.T) {
	upgradedThrough(t, 6, 8).awaitWarning("job payroll counts working days (W) as an earlier release did (rules: 6)")
	upgradedThrough(t, 7, 8).awaitWarning("job payroll counts working days (W) as an earlier release did (rules: 7)")
	upgradedThrough(t, 6, 7, 8).awaitWarning("job payroll was stored by release 1.0.0, and 1.1.0 has moved its dates")
}

// Release 1.0.0 accepted this entry, which means a single day.
func TestAnUnchangedCalendarStaysValid(t *testing.T) {
	state, err := store.Open()
	if err != nil {
		t.Fatal(err)
	}
	stored := &orrerypb.WriteNamed{
		Named: &orrerypb.Named{Kind: api.KindCalendar, Name: "closed", Dates: []string{"12-24 - 12-31 Shutdown"}},
	}
	state.Apply(1, 1, &orrerypb.Entry{Term: 1, Commands: []*orrerypb.Command{
		{Body: &orrerypb.Command_RaiseVersion{RaiseVersion: &orrerypb.RaiseVersion{Version: 6}}},
		{Body: &orrerypb.Command_WriteNamed{WriteNamed: stored}},
	}})
	w := newWorldOn(t, state, store.Version)
	const file = `{"calendar":"closed","dates":["12-24 - 12-31 Shutdown"]}`
	if got := w.planOf(file); got.Action != api.ActionNone || len(got.Warnings) == 0 {
		t.Errorf("%+v", got)
	}
	w.a.ask("PUT", "/v1/calendars/closed", file).want(200, `"action":"none"`)
	w.a.ask("PUT", "/v1/calendars/closed", edited(file)).want(400, "would be a label")
}

// unreadableJobs is a member that can write jobs, but fails some reads, as happens around an election.
type unreadableJobs struct {
	*member
	fails func(*orrerypb.Request) bool
}

func (m unreadableJobs) Ask(ctx context.Context, r *orrerypb.Request) (*orrerypb.Response, error) {
	if m.fails(r) {
		return &orrerypb.Response{Answer: &orrerypb.Answer{Code: string(check.Unavailable), Text: "cut off"}}, nil
	}
	return m.member.Ask(ctx, r)
}

func TestAJobThatCannotBeReadIsNotWrittenUnderOtherRules(t *testing.T) {
	oneJob := func(r *orrerypb.Request) bool { return r.GetGetJob() != nil }
	allJobs := func(r *orrerypb.Request) bool { return r.GetListJobs() != nil || r.GetFindJobs() != nil }
	const list = "[" + payroll + "]"
	const form = "--b\r\nContent-Disposition: form-data; name=file; filename=jobs\r\n\r\n" + list + "\r\n--b--\r\n"
	for name, c := range map[string]struct {
		path, body string
		fails      func(*orrerypb.Request) bool
	}{
		"one job":                  {"/v1/jobs", payroll, oneJob},
		"a list":                   {"/v1/jobs:apply", list, oneJob},
		"a restore":                {"/v1/restore", form, oneJob},
		"a restore without a list": {"/v1/restore", form, allJobs},
	} {
		t.Run(name, func(t *testing.T) {
			w := upgradedThrough(t, 7, store.Version)
			w.a.ask("POST", "/v1/jobs", jobJSON("payroll", "true")).want(201, "") // only a former version has the rules
			response := httptest.NewRecorder()
			request := httptest.NewRequest("POST", "http://127.0.0.1"+c.path, strings.NewReader(c.body))
			if c.body == form {
				request.Header.Set("Content-Type", "multipart/form-data; boundary=b")
			}
			httpapi.New(unreadableJobs{w.a, c.fails}, httpapi.Options{}).ServeHTTP(response, request)
			if body := response.Body.String(); !strings.Contains(body, "cut off") || response.Code == 400 {
				t.Errorf("the answer is %d %s", response.Code, body)
			}
			w.a.ask("POST", "/v1/jobs", payroll).want(201, "")
			if got := w.rulesOf("payroll"); got != 7 {
				t.Errorf("the job has the rules %d, want 7", got)
			}
		})
	}
}

func TestOnlyAClientThatKnowsTheKeysOfVersion9RemovesThem(t *testing.T) {
	w := newWorld(t)
	for agent, keeps := range map[string]bool{
		"orrery": true, "orrery/1.1.0": true, "orrery-go": true, "orrery/1.3.0": false, "orrery-go/1.3": false,
	} {
		edit := jobJSON("a", "false")
		for path, body := range map[string]string{"/v1/jobs": edit, "/v1/jobs:apply": "[" + edit + "]"} {
			const keys = `"latest_only":true,"notify":{"alert_after_failures":3,"alert_after":"2h"}`
			w.a.ask("POST", "/v1/jobs", jobJSON("a", "true", keys)).want(201, "")
			w.a.ask("POST", path, body, "User-Agent: "+agent)
			stored := as[api.Job](w.a.ask("GET", "/v1/jobs/a", "").want(200, `"command":"false"`))
			if stored.LatestOnly != keeps {
				t.Errorf("after %s by %s, latest_only is %t", path, agent, stored.LatestOnly)
			}
			var want *api.Notify
			if keeps {
				want = &api.Notify{AlertAfterFailures: 3, AlertAfter: api.Duration(2 * time.Hour)}
			}
			if !reflect.DeepEqual(stored.Notify, want) {
				t.Errorf("after %s by %s, notify is %+v, want %+v", path, agent, stored.Notify, want)
			}
		}
	}
}
