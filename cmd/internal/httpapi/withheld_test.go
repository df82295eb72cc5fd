package httpapi_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi"
)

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
