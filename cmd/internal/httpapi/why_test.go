package httpapi_test

import (
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi"
)

// A job that was fixed after it failed is explained by the version that ran.
func TestWhyUsesTheVersionThatRan(t *testing.T) {
	w := raisedWorld(t, withTokens)
	w.a.ask("POST", "/v1/jobs", jobJSON("a", "false"), with("write")).want(201, "")
	w.a.ask("POST", "/v1/jobs/a/run?wait=30s", "", with("write")).want(200, "")
	w.a.ask("POST", "/v1/jobs", jobJSON("a", "true", `"retries":3`), with("write")).want(201, "")
	why := func() api.Why {
		return as[api.Why](w.b.ask("GET", "/v1/executions/1/why", "", with("read")).want(200, ""))
	}
	got := why()
	if got.Text != "Attempt 1 of 1 failed on a with exit code 1. It was started by writer." ||
		got.Rule != "retries: 0" {
		t.Errorf("after it was edited: %+v", got)
	}
	w.a.ask("DELETE", "/v1/jobs/a", "", with("write")).want(200, "")
	if got := why(); got.Text != "Attempt 1 of 1 failed on a with exit code 1. It was started by writer." ||
		got.Rule != "" {
		t.Errorf("after it was deleted: %+v", got)
	}
}

// The explanation ends with the last few lines of output.
func TestWhyShowsTheEndOfTheOutput(t *testing.T) {
	w := raisedWorld(t, withTokens)
	for command, want := range map[string]string{
		"fail " + strings.Repeat("a\n", 20) + "sh: x: not found\n": strings.Repeat("a\n", 14) + "sh: x: not found",
		"false":    "",
		"say fine": "",
	} {
		w.a.ask("POST", "/v1/jobs", jobJSON("a", command), with("write")).want(201, "")
		id := w.a.ask("POST", "/v1/jobs/a/run?wait=30s", "", with("write")).want(200, "").header.Get(
			"X-Orrery-Execution",
		)
		got := as[api.Why](w.b.ask("GET", "/v1/executions/"+id+"/why", "", with("read")).want(200, "")).Output
		if got != want {
			t.Errorf("%q: %q, want %q", command, got, want)
		}
	}
}

// The user asks by time, since there may be no execution.
func TestWhyADueTimeDidNotRun(t *testing.T) {
	t.Parallel()
	w := raisedWorld(t, withTokens)
	why := func(query string, status int) api.Why {
		t.Helper()
		return as[api.Why](w.b.ask("GET", "/v1/jobs/a/why"+query, "", with("read")).want(status, ""))
	}
	w.a.ask("GET", "/v1/jobs/a/why", "", with("read")).want(404, "")
	w.a.ask("POST", "/v1/jobs", jobJSON("a", "false", `"schedule":"@every 1s"`), with("write")).want(201, "")
	eventually(t, "a due time ran", func() bool { return why("", 200).State == "failed" })
	ran := why("", 200)
	got := why("?due="+ran.Due.Format("2006-01-02T15:04:05.999999999Z"), 200)
	if got.Execution == "" || !got.Due.Equal(ran.Due) {
		t.Errorf("asked for its due time, %s: %+v", ran.Due, got)
	}
	w.a.ask("POST", "/v1/jobs/a/disable", "", with("write")).want(200, "")
	eventually(t, "a due time did not run", func() bool { return why("", 200).Rule == "disabled: true" })
	w.a.ask("GET", "/v1/jobs/a/why?due=2020-01-01", "", with("read")).want(400, "expected a time such as 02:30")
	if got := why("?due=2020-01-01T00:00:00Z", 200); !strings.HasPrefix(
		got.Text, "The job did not exist at 2020-01-01 00:00:00Z: it was created at ",
	) {
		t.Errorf("before it was created: %s", got.Text)
	}
}

// The job was run manually.
func TestWhyOfAManualRun(t *testing.T) {
	w := raisedWorld(t, withTokens)
	why := func() api.Why {
		return as[api.Why](w.b.ask("GET", "/v1/jobs/a/why", "", with("read")).want(200, ""))
	}
	const never = "The job has no due times: it only runs manually."
	w.a.ask("POST", "/v1/jobs", jobJSON("a", "false", `"schedule":"@manually"`), with("write")).want(201, "")
	if got := why(); got.Text != never || got.Execution != "" {
		t.Errorf("before it ran: %+v", got)
	}
	w.a.ask("POST", "/v1/jobs/a/run", "", with("write")).want(200, "")
	eventually(t, "it failed", func() bool { return why().State == "failed" })
	got := why()
	if got.Text != "Attempt 1 of 1 failed on a with exit code 1. It was started by writer." || got.Execution != "1" {
		t.Errorf("after it ran: %+v", got)
	}
}

// A due time that was missed during a pause is attributed to the pause.
func TestWhyMentionsAPause(t *testing.T) {
	t.Parallel()
	w := raisedWorld(t, withTokens)
	w.a.ask("PUT", "/v1/cluster/config", `{"misfire_after":"1ms"}`, with("admin")).want(200, "")
	w.a.ask("POST", "/v1/schedule/pause", "", with("admin")).want(200, "")
	w.a.ask("POST", "/v1/jobs", jobJSON("a", "true", `"schedule":"@every 1s"`, `"misfire":"skip"`), with("write")).
		want(201, "")
	why := func(query string) api.Why {
		return as[api.Why](w.b.ask("GET", "/v1/jobs/a/why"+query, "", with("read")).want(200, ""))
	}
	eventually(t, "a due time waits for the end of the pause", func() bool {
		return strings.HasPrefix(why("").Text, "It has not run because the schedule is paused.")
	})
	missed := why("").Due
	eventually(t, "it is too late for it", func() bool { return why("").Due.After(missed) })
	due := "?due=" + missed.Format("2006-01-02T15:04:05Z")
	w.a.ask("POST", "/v1/schedule/resume", "", with("admin")).want(200, "")
	eventually(t, "it is skipped", func() bool { return why(due).State == "skipped" })
	got := why(due)
	if got.Rule != "misfire: skip" || !strings.Contains(got.Text, " The schedule was paused at that time: from ") ||
		!strings.Contains(got.Text, " until ") {
		t.Errorf("after the pause: %+v", got)
	}
}

// With tokens, the explanation names the user who cancelled.
func TestWhyKnowsWhoCancelled(t *testing.T) {
	for name, options := range map[string][]func(*httpapi.Options){"writer": {withTokens}, "": nil} {
		w := raisedWorld(t, options...)
		w.a.ask("POST", "/v1/jobs", jobJSON("a", "hang"), with("write")).want(201, "")
		w.a.ask("POST", "/v1/jobs/a/run", "", with("write")).want(200, "")
		w.a.ask("POST", "/v1/jobs/a/executions/1/cancel", "", with("write")).want(200, "")
		got := as[api.Why](w.b.ask("GET", "/v1/executions/1/why", "", with("read")).
			want(200, "a user cancelled it.")).Text
		if strings.Contains(got, " It was cancelled by "+name+" at 2") != (name != "") {
			t.Errorf("cancelled by %q: %s", name, got)
		}
	}
}

// The latest run succeeded, which does not explain why there are no more.
func TestWhyAJobNoLongerRuns(t *testing.T) {
	w := raisedWorld(t)
	why := func() api.Why { return as[api.Why](w.b.ask("GET", "/v1/jobs/a/why", "").want(200, "")) }
	w.a.ask("POST", "/v1/jobs", jobJSON("a", "true", `"schedule":"@every 1s"`)).want(201, "")
	eventually(t, "it has run", func() bool { return why().State == "succeeded" })
	end := time.Now().UTC().Format(time.RFC3339)
	w.a.ask("POST", "/v1/jobs", jobJSON("a", "true", `"schedule":"@every 1s"`, `"expires_at":"`+end+`"`)).want(201, "")
	got := why()
	if got.Execution == "" || got.Rule != "expires_at: "+end ||
		!strings.Contains(got.Text, " That was its last due time: the job expired at ") {
		t.Errorf("after it has expired: %+v", got)
	}
}
