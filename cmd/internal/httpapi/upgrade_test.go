package httpapi_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// putAsOlder writes a job as a member of 48d6b2b does.
func (w *world) putAsOlder(j job.Job) {
	w.t.Helper()
	if j.Executor == "" {
		j.Executor = "shell"
		j.ExecutorConfig = map[string]string{"command": "true"}
	}
	put := &orrerypb.PutJobRequest{Job: wire.FromJob(j)}
	response, err := w.a.Ask(w.t.Context(), &orrerypb.Request{
		Author: &orrerypb.Author{Who: "old", Admin: true},
		Body:   &orrerypb.Request_PutJob{PutJob: put},
	})
	if err != nil || response.GetAnswer().GetCode() != "" {
		w.t.Fatal(response, err)
	}
}

// attemptOf runs a job whose command is hang, and returns what its supervisor gets.
func (w *world) attemptOf(name string) *orrerypb.RunAttempt {
	w.t.Helper()
	return w.running(w.a.run(name))
}

func (w *world) planOf(job string, headers ...string) api.Change {
	w.t.Helper()
	return as[api.Plan](w.b.ask("POST", "/v1/jobs:plan", "["+job+"]", headers...).want(200, "")).Changes[0]
}

func (w *world) awaitWarning(part string, headers ...string) (all string) {
	w.t.Helper()
	eventually(w.t, "the status warns: "+part, func() bool {
		all = strings.Join(as[api.Status](w.b.ask("GET", "/v1/status", "", headers...)).Warnings, "\n")
		return strings.Contains(all, part)
	})
	return all
}

func TestAnOlderJobRunsAsItDidUntilItIsWrittenAgain(t *testing.T) {
	w := newWorld(t)
	const file = `{"name":"a","schedule":"0 3 * * *","executor":"shell","executor_config":{"command":"hang","env":"A=\"x\""}}`
	w.putAsOlder(job.Job{
		Name:           "a",
		Schedule:       "0 3 * * *",
		Executor:       "shell",
		ExecutorConfig: map[string]string{"command": "hang", "env": `A="x"`},
	})
	keepsQuotes := func(after, name string) {
		t.Helper()
		if run := w.attemptOf(name); run.ExecutorConfig["env"] != `[{"A":"\"x\""}]` || !run.Legacy {
			t.Fatalf("after %s: %v", after, run)
		}
	}
	keepsQuotes("the upgrade", "a")
	w.a.ask("POST", "/v1/jobs:apply", "["+file+"]").want(200, `"action":"none"`)
	keepsQuotes("its file was applied", "a")
	w.a.ask("POST", "/v1/jobs/a/toggle", "").want(200, `"legacy":true`)
	w.a.ask("POST", "/v1/jobs/a/toggle", "").want(200, `"env":"A=\"x\""`)
	w.a.ask("POST", "/v1/jobs:move", `{"jobs":["a"],"by_minutes":5}`).want(200, "")
	keepsQuotes("it was toggled and moved", "a")

	copied := as[api.Job](w.a.ask("GET", "/v1/jobs/a", ""))
	copied.Name = "copy"
	exported, _ := json.Marshal(copied.Definition())
	w.a.ask("POST", "/v1/jobs:apply", "["+string(exported)+"]").want(200, `"action":"create"`)
	keepsQuotes("an export", "copy")

	const caution = "executor_config.env: changes its meaning"
	if got := w.planOf(edited(file)); slices.Contains(got.Fields, "legacy") {
		t.Errorf("an edit of other keys: %+v", got)
	}
	withParam := strings.Replace(file, "{", `{"params":{"day":{"default":""}},`, 1)
	if got := w.planOf(withParam).Cautions; len(got) != 1 || !strings.Contains(got[0], caution) {
		t.Errorf("cautions: %q", got)
	}
	if got := w.a.ask("PUT", "/v1/jobs/a", file).want(201, "").header.Get("Warning"); !strings.Contains(got, caution) {
		t.Errorf("warning: %q", got)
	}
	if run := w.attemptOf("a"); run.ExecutorConfig["env"] != `A="x"` || run.Legacy {
		t.Errorf("after it was written again: %v", run)
	}

	versions := as[[]api.Version](w.a.ask("GET", "/v1/jobs/a/versions", ""))
	first, _ := json.Marshal(versions[len(versions)-1].Job)
	w.a.ask("PUT", "/v1/jobs/a", string(first)).want(201, "")
	keepsQuotes("a rollback", "a")
}

func TestAPlanSaysWhatAnUnchangedFileChanges(t *testing.T) {
	w := newWorld(t)
	at := time.Date(2100, 1, 1, 8, 0, 0, 0, time.UTC)
	w.putAsOlder(job.Job{
		Name:      "a",
		Schedule:  "@manually",
		Timezone:  "Asia/Tokyo",
		ExpiresAt: at,
		Overlap:   job.OverlapQueue,
		Misfire:   schedule.MisfireAll,
	})
	const same = `"timezone":"Asia/Tokyo","overlap":"queue","misfire":"all"`
	for field, want := range map[string]string{
		`"history":0`:                          "history: 0 deletes the job's history",
		`"kill_grace":"0s"`:                    "kill_grace: 0 kills",
		`"misfire_window":"0s"`:                "misfire_window: 0 stops",
		`"misfire_max":0`:                      "misfire_max: 0 turns",
		`"queue_limit":0`:                      "queue_limit: 0 turns",
		`"retry":{"backoff":{"initial":"0s"}}`: "retry.backoff.initial: 0 removes",
		`"retry":{"backoff":{"max":"0s"}}`:     "retry.backoff.max: 0 removes",
		`"expires_at":"2100-01-01T08:00"`:      "expires_at: moves from 2100-01-01T08:00:00Z to 2099-12-31T23:00:00Z",
		`"expires_at":"2100-02-01T08:00"`:      "", // the file has changed
		`"history":5`:                          "history: is lowered from 100 to 5",
		`"history":500`:                        "",
	} {
		change := w.planOf(jobJSON("a", "true", same, field))
		got := strings.Join(change.Cautions, "\n")
		if !strings.HasPrefix(got, want) || (want == "" && got != "") ||
			(want != "" && !slices.Contains(change.Warnings, got)) {
			t.Errorf("%s: %+v", field, change)
		}
	}
	w.a.ask("PUT", "/v1/jobs/a", jobJSON("a", "true", `"history":0`)).want(201, "")
	if change := w.planOf(jobJSON("a", "false", `"history":0`)); change.Cautions != nil {
		t.Errorf("once it keeps no history: %+v", change)
	}
}

func TestStatusNamesOlderJobsThatBehaveDifferently(t *testing.T) {
	w := newWorld(t)
	w.putAsOlder(job.Job{Name: "first", Schedule: "@manually", StartDeadline: time.Minute})
	w.putAsOlder(job.Job{Name: "rescue", Needs: []job.Need{{Job: "first", On: job.NeedFailure}}})
	w.putAsOlder(job.Job{
		Name:     "later",
		Needs:    []job.Need{{Job: "first"}},
		StartsAt: time.Date(2100, 1, 1, 0, 0, 0, 0, time.UTC),
	})
	w.putAsOlder(job.Job{Name: "plugin", Schedule: "@manually", Executor: "elsewhere"})
	w.putAsOlder(job.Job{Name: "logs", Schedule: "@manually", Processors: map[string]map[string]string{"files": {}}})
	w.a.ask("PUT", "/v1/jobs/new", jobJSON("new", "true", `"processors":{"files":{}}`)).want(201, "")
	all := w.awaitWarning("job logs was stored before release 1.0.0: its new log files have mode 0600")
	for job, want := range map[string]bool{
		"rescue": true,
		"later":  true,
		"plugin": true,
		"first":  false,
		"new":    false,
	} {
		if strings.Contains(all, "job "+job+" was") != want {
			t.Errorf("%s:\n%s", job, all)
		}
	}
}

func TestJobsThatUseVariablesWhichTheyDoNotInherit(t *testing.T) {
	names := [][]string{{"JAVA_HOME", "UNUSED"}, {"ONLY_ON_B"}} // of a and b; b runs no commands
	w := &teams{world: newWorld(t, withTokens, func(o *httpapi.Options) {
		o.Withheld = names[0]
		names = names[1:]
	})}
	java := jobJSON("java", "$JAVA_HOME/bin/java $ONLY_ON_B $NOWHERE")
	const want = "uses $JAVA_HOME, which the agent has on a but jobs do not inherit"
	if got := w.planOf(java, boss).Warnings; !strings.Contains(strings.Join(got, "\n"), want) {
		t.Errorf("plan: %q", got)
	}
	got := w.b.ask("PUT", "/v1/jobs/java", java, boss).want(201, "").header.Values("Warning")
	if !strings.Contains(strings.Join(got, "\n"), want) {
		t.Errorf("write: %q", got)
	}
	w.awaitWarning("job java "+want, boss)

	reader := bearer(secret + "read")
	if got := w.awaitWarning("job java uses a variable", reader) +
		strings.Join(w.planOf(java, reader).Warnings, "\n"); strings.Contains(got, "uses $") {
		t.Errorf("a reader learns: %s", got)
	}
	w.b.ask("GET", "/withheld", "", boss).want(404, "")

	w.apply(`[{scope: shop, run_as: any, members: {team: shop}}]`)
	team := bearer(w.token("dev", "shop", "write").Token)
	if got := strings.Join(
		w.planOf(jobJSON("own", "echo $JAVA_HOME"), team).Warnings, "\n",
	); strings.Contains(got, "uses $") {
		t.Errorf("a team learns about a member that is not its own: %s", got)
	}
	if got := w.b.ask("GET", "/v1/status", "", team).want(200, "").body; strings.Contains(got, "java") {
		t.Errorf("a team learns about another's job: %s", got)
	}
}

func TestStatusFindsVariablesBeyondTheFirstPageOfJobs(t *testing.T) {
	w := newWorld(t, func(o *httpapi.Options) { o.Withheld = []string{"JAVA_HOME"} })
	jobs := []string{jobJSON("z", "echo $JAVA_HOME")}
	for i := range 1000 {
		jobs = append(jobs, jobJSON(fmt.Sprint("j", i), "true"))
	}
	slices.Reverse(jobs)
	w.a.ask("POST", "/v1/jobs:apply", "["+strings.Join(jobs, ",")+"]").want(200, "")
	w.awaitWarning("job z uses $JAVA_HOME")
}
