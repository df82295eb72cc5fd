package httpapi_test

import (
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi/auth"
)

const backupUUID = "5bf66975-d4c7-4bf5-bcc8-b8d8a82ea278"

func jobElsewhere(schedule string, more ...string) string {
	return fmt.Sprintf("schedule: %q\nexecutor: elsewhere\n%s", schedule, strings.Join(more, "\n"))
}

func TestThePathsOfHealthchecks(t *testing.T) {
	w := newWorld(t)
	w.a.ask("PUT", "/v1/jobs/backup", jobElsewhere("@manually", "executor_config: {uuid: "+backupUUID+"}")).
		want(201, "")
	w.a.ask("PUT", "/v1/jobs/report", "parent_job: backup\ncommand: \"true\"").want(201, "")
	for _, ping := range []string{
		"GET /ping/any/backup",
		"HEAD /ping/any/backup/fail",
		"POST /ping/any/backup/0/",
		"GET /ping/" + strings.ToUpper(backupUUID) + "/255",
		"GET /ping/" + backupUUID + "/start",
		"POST /ping/" + backupUUID + "/",
	} {
		method, path, _ := strings.Cut(ping, " ")
		w.b.ask(method, path, "").want(200, "")
	}
	runs := w.a.awaitRuns("backup", "succeeded failed succeeded failed succeeded")
	if runs[3].ExitCode != 255 || runs[0].Cause != "ping" {
		t.Errorf("%+v", runs)
	}
	w.a.awaitRuns("report", "succeeded succeeded succeeded")
	w.a.ask("PUT", "/ping/any/backup/1603", "no space").want(200, "OK")
	w.a.ask("GET", "/ping/"+backupUUID+"/-1", "").want(200, "OK")
	if runs := w.a.awaitRuns(
		"backup", "succeeded failed succeeded failed succeeded failed failed",
	); runs[5].ExitCode != 1603 || runs[6].ExitCode != -1 {
		t.Errorf("%+v", runs[5:])
	}
	w.a.ask("GET", "/ping/any/backup/4294967296", "").want(400, "or an exit code")
	w.a.ask("GET", "/ping/any/backup?rid=%ff", "").want(400, "rid")
	w.a.ask("GET", "/ping/any/bakup", "").want(404, "no job")
	w.a.ask("GET", "/ping/any/%ff", "").want(400, "UTF-8")
	w.a.ask("GET", "/ping/backup", "").want(404, "/ping/KEY/JOB")
	w.a.ask("GET", "/ping/0"+backupUUID[1:], "").want(404, "no job")
	w.a.ask("GET", "/ping/any/backup", "", "Sec-Fetch-Site: cross-site").want(403, "")
	w.a.ask("POST", "/v1/jobs/backup/run", "").want(409, "runs elsewhere")
}

// A long output must not cost the ping, and its end has the error.
func TestTheBodyOfAPingIsTheOutput(t *testing.T) {
	w := newWorld(t)
	w.a.ask("PUT", "/v1/jobs/a", jobElsewhere("@manually")).want(201, "")
	w.a.ask("POST", "/ping/k/a/start", "").want(200, "OK")
	w.a.ask("POST", "/ping/k/a/log", "so far\n").want(200, "OK")
	w.b.ask("GET", "/v1/jobs/a/executions/1/output", "").want(200, "so far\n")
	w.a.ask("GET", "/v1/executions/1/why", "").want(200, "It is running elsewhere")
	w.a.ask("POST", "/ping/k/a/3", strings.Repeat("\xff", 2<<20)+"\ndisk full").want(200, "OK")
	w.b.ask("GET", "/v1/jobs/a/executions/1/output?follow", "").want(200, "disk full")
	w.a.ask("GET", "/v1/executions/1/why", "").want(200, "It failed elsewhere with exit code 3")
}

// A start half a minute early, by a clock that is ahead, is not reported as missing.
func TestAnEarlyPingClaimsTheDueTime(t *testing.T) {
	w := newWorld(t)
	due := time.Now().Add(30 * time.Second).Truncate(time.Second)
	for job, at := range map[string]time.Time{"soon": due, "later": due.Add(time.Minute)} {
		w.a.ask("PUT", "/v1/jobs/"+job, jobElsewhere("@at "+at.Format(time.RFC3339))).want(201, "")
		w.a.ask("GET", "/ping/k/"+job+"/start", "").want(200, "")
	}
	soon, later := w.a.awaitRuns("soon", "running")[0], w.a.awaitRuns("later", "running")[0]
	if !soon.Due.Equal(due) || !later.Due.IsZero() {
		t.Errorf("the runs are due at %v and %v", soon.Due, later.Due)
	}
}

func TestAMovedJobThatStillPingsRunsOnBothSides(t *testing.T) {
	w := newWorld(t)
	w.a.ask("PUT", "/v1/jobs/a", jobElsewhere("@manually")).want(201, "")
	w.a.ask("GET", "/ping/k/a/start", "").want(200, "")
	w.a.ask("PUT", "/v1/jobs/a", "schedule: \"@manually\"\ncommand: \"true\"").want(201, "")
	w.a.ask("GET", "/ping/k/a", "").want(200, "") // the end of the last run there
	if status := w.a.ask("GET", "/v1/status", "").body; strings.Contains(status, "running twice") {
		t.Errorf("%s", status)
	}
	w.a.ask("GET", "/ping/k/a/start", "").want(200, "")
	w.a.ask("GET", "/v1/status", "").want(200, "job a may be running twice")
	w.a.awaitRuns("a", "succeeded")
}

type pingLog struct {
	sync.Mutex
	text string
}

func (l *pingLog) Write(p []byte) (int, error) {
	l.Lock()
	defer l.Unlock()
	l.text += string(p)
	return len(p), nil
}

func TestKeysOfPings(t *testing.T) {
	const key = "the-old-ping-key"
	var log pingLog
	w := newWorld(t, withTokens, func(o *httpapi.Options) {
		o.Tokens, o.Log = append(o.Tokens,
			tokens(t, auth.TokenLine("crons", "ping", key))...), slog.New(slog.NewTextHandler(&log, nil))
	})
	as := func(role string) string { return "Authorization: Bearer " + secret + role }
	w.a.ask("PUT", "/v1/jobs/a", jobElsewhere("@manually", "executor_config: {uuid: "+backupUUID+"}"), as("write")).
		want(201, "")
	w.b.ask("GET", "/ping/"+key+"/a", "").want(200, "OK")
	w.b.ask("GET", "/ping/"+backupUUID+"/fail", "").want(200, "OK")
	w.a.awaitRuns("a", "succeeded failed", as("read"))
	w.a.ask("GET", "/ping/wrong/a", "").want(401, "")
	w.a.ask("GET", "/ping/"+secret+"admin/a", "").want(403, "role ping")
	w.a.ask("GET", "/ping/"+key+"/b", "").want(404, "")
	w.a.ask("GET", "/ping/"+backupUUID+"/a/b", "").want(400, "")
	w.a.ask("GET", "/v1/jobs", "", "Authorization: Bearer "+key).want(403, "")
	shown := w.a.ask("GET", "/v1/jobs/a", "", as("read")).want(200, "").body
	log.Lock()
	defer log.Unlock()
	all := log.text + shown
	if !strings.Contains(all, "/ping/[redacted]") || strings.Contains(all, key) ||
		strings.Contains(all, backupUUID) || strings.Contains(all, secret) {
		t.Errorf("%s", all)
	}
}
