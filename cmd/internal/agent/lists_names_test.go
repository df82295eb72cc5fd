package agent_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
)

func (r *running) listWarns(path, want string) {
	r.t.Helper()
	if _, h := r.listed(path); !strings.Contains(fmt.Sprint(h["Warning"]), want) {
		r.t.Errorf("%s warns %q, want %q", path, h["Warning"], want)
	}
}

func (r *running) answerHas(path, want string) {
	r.t.Helper()
	if text := r.must("GET", path, nil); !strings.Contains(text, want) {
		r.t.Errorf("%s lacks %s: %s", path, want, text)
	}
}

func TestARunKeepsTheDefaultsOfAVersionThatIsGone(t *testing.T) {
	t.Parallel()
	admin, _ := withTeams(t)
	put := func(value string) {
		job := shell("v", "@manually", "true")
		job["params"] = map[string]any{"c": map[string]any{"default": value}}
		admin.must("POST", "/v1/jobs", job)
	}
	put("old")
	first := admin.runToEnd("v")
	for n := range 25 {
		put(fmt.Sprint(n))
	}
	admin.listIs("/v1/executions?limit=5&job=v&param[c]=old", []string{first})
	admin.answerHas("/v1/executions/"+first, `"old"`)
	second := admin.runToEnd("v")
	admin.must("DELETE", "/v1/jobs/v", nil)
	admin.listIs("/v1/executions?limit=5&param[c]=24", []string{second})
}

func TestADeletedJobIsFollowedThroughItsNames(t *testing.T) {
	t.Parallel()
	admin, _ := withTeams(t)
	shop, data := admin.withRole("read", "shop"), admin.withRole("read", "data")
	admin.putAndRun("a1", "shop", 1) // other jobs have that name before and after
	admin.must("DELETE", "/v1/jobs/a1", nil)
	ids := admin.putAndRun("a1", "shop", 2)
	admin.must("POST", "/v1/jobs/a1/rename?to=a2", nil)
	ids = slices.Insert(ids, 0, admin.runToEnd("a2"))
	admin.putAndRun("a1", "shop", 1)
	admin.must("POST", "/v1/jobs/a2/rename?to=a3", nil)
	admin.must("DELETE", "/v1/jobs/a3", nil)
	for range 2 { // in the outbox, then in a file
		for _, filter := range []string{"job=a3", "job=a3" + anyTime, "jobs=a3*"} {
			shop.listIs("/v1/executions?limit=2&"+filter, ids)
		}
		data.findsNo("/v1/executions?limit=2&job=a3", "a3")
		admin.flushArchive()
	}
	admin.listWarns("/v1/audit?job=a3", "was named a2 until")
	admin.answerHas("/v1/audit?job=a1", "from a1")
}

func TestARenameThatOnlyTheArchiveKnowsIsNamed(t *testing.T) {
	t.Parallel()
	lost, at := start(t, devConfig(t)), map[string]string{"url": "file://" + t.TempDir()}
	lost.must("PUT", "/v1/archive", at)
	lost.putAndRun("a1", "", 1)
	lost.must("POST", "/v1/jobs/a1/rename?to=a2", nil)
	lost.runToEnd("a2")
	lost.flushArchive()
	lost.stopCleanly()

	r := start(t, devConfig(t))
	r.must("PUT", "/v1/archive?take_over=true", at)
	r.listWarns("/v1/executions?limit=5&job=a2", "was named a1 until")
	r.listWarns("/v1/audit?job=a2", "was named a1 until")
	r.answerHas("/v1/audit?job=a1", "from a1")
}

// listHas checks the executions of a list, whatever gaps it names.
func (r *running) listHas(path string, want ...string) {
	r.t.Helper()
	if ids, h := r.listed(path); !slices.Equal(ids, want) {
		r.t.Errorf("%s lists %v, want %v: %v", path, ids, want, h)
	}
}

func TestARenameThatARestoreHasUndoneHidesNoExecution(t *testing.T) {
	t.Parallel()
	for name, isRebuilt := range map[string]bool{"in the same cluster": false, "in a new cluster": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r, at := start(t, devConfig(t)), map[string]string{"url": "file://" + t.TempDir()}
			r.must("PUT", "/v1/archive", at)
			before := r.putAndRun("bills", "", 1)[0]
			snapshot := r.must("GET", "/v1/snapshot", nil)
			r.must("POST", "/v1/jobs/bills/rename?to=invoices", nil)
			renamed := r.runToEnd("invoices")
			r.flushArchive()
			if isRebuilt {
				r.stopCleanly()
				r = start(t, devConfig(t))
			}
			r.restore([]byte(snapshot), false)
			r.must("PUT", "/v1/archive", at)
			after := r.runToEnd("bills")
			for _, filter := range []string{"job=bills", "job=bills" + anyTime, "jobs=bill*"} {
				r.listHas("/v1/executions?limit=5&"+filter, after, renamed, before)
			}
			r.putAndRun("invoices", "", 1) // another job
			r.listHas("/v1/executions?limit=5&job=bills", after, renamed, before)
		})
	}
}

func TestAPatternFollowsARenameThatOnlyTheArchiveKnows(t *testing.T) {
	t.Parallel()
	lost, at := start(t, devConfig(t)), map[string]string{"url": "file://" + t.TempDir()}
	lost.must("PUT", "/v1/archive", at)
	first := lost.putAndRun("etl-load", "", 1)[0]
	lost.must("POST", "/v1/jobs/etl-load/rename?to=import", nil)
	second := lost.runToEnd("import")
	lost.must("DELETE", "/v1/jobs/import", nil)
	lost.putAndRun("import", "", 1) // another job
	lost.flushArchive()
	lost.stopCleanly()

	r := start(t, devConfig(t))
	r.must("PUT", "/v1/archive?take_over=true", at)
	for range 2 { // the second list reads only the new entries
		r.listHas("/v1/executions?limit=5&jobs=etl-*", second, first)
		r.flushArchive()
	}
}

func TestAFilterByTheNameOfEachPointsToItems(t *testing.T) {
	t.Parallel()
	r, job := start(t, devConfig(t)), shell("fan", "@manually", "true")
	job["each"] = map[string]any{"i": []string{"a", "b"}}
	r.must("POST", "/v1/jobs", job)
	r.runToEnd("fan")
	r.listWarns("/v1/executions?limit=5&param[i]=b", "--item")
}

func TestClearedRunsAreNotPromisedWhileTheArchiveIsOff(t *testing.T) {
	t.Parallel()
	admin, _ := withTeams(t)
	admin.putAndRun("export", "", 1)
	admin.must("DELETE", "/v1/jobs/export/executions", nil)
	admin.must("DELETE", "/v1/archive", nil)
	admin.listIs("/v1/executions?limit=5&job=export", nil, api.GapTurnedOff)
}

func TestAMissingExecutionIsNotBlamedOnLaterGaps(t *testing.T) {
	t.Parallel()
	admin, _ := withTeams(t)
	for _, job := range []string{"early", "late"} {
		admin.putKeeping(job, "", 0)
		admin.must("POST", "/v1/jobs/"+job+"/run?wait=30s", map[string]any{})
		admin.putAndRun("other", "", 1)
	}
	_, text := admin.ask("GET", "/v1/executions/1", nil)
	if !strings.Contains(text, "job early") || strings.Contains(text, "job late") {
		t.Error(text)
	}
}
