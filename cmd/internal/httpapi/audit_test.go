package httpapi_test

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"mime/multipart"
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/witness"
	"github.com/orrery-scheduler/orrery/store"
)

// raisedWorld returns a world whose state version supports the audit log and secrets.
func raisedWorld(t *testing.T, options ...func(*httpapi.Options)) *world {
	w := newWorld(t, options...)
	eventually(t, "the state is raised", func() bool {
		r := w.a.ask("PUT", "/v1/cluster/config", "{}", with("admin"))
		return r.status == http.StatusOK &&
			len(as[[]api.AuditRow](w.a.ask("GET", "/v1/audit?_end=1", "", with("admin")).want(200, ""))) == 1
	})
	return w
}

// did lists the actions of a token, oldest first, as "action target".
func (w *world) did(who string) []string {
	w.t.Helper()
	var did []string
	for _, row := range as[[]api.AuditRow](
		w.a.ask("GET", "/v1/audit?_order=ASC&who="+who, "", with("admin")).want(200, ""),
	) {
		did = append(did, strings.TrimSpace(row.Action+" "+row.Job+row.About))
	}
	return did
}

// with returns the header for a token of withTokens.
func with(scope string) string { return "Authorization: Bearer " + secret + scope }

func wantList(t *testing.T, what string, got []string, want ...string) {
	t.Helper()
	if strings.Join(got, "\n") != strings.Join(want, "\n") {
		t.Errorf("%s:\n%s\nwant\n%s", what, strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

// The audit log has each job of a list by name, including pruned ones, and actions outside the state before they
// run. Rejected requests have no row.
func TestAuditLog(t *testing.T) {
	w := raisedWorld(t, withTokens)
	write := with("write")
	w.a.ask("POST", "/v1/jobs?runoncreate", jobJSON("one", "true"), write).want(201, "")
	w.a.ask("POST", "/v1/jobs", jobJSON("one", "false"), write).want(201, "")
	w.a.ask("POST", "/v1/jobs", jobJSON("refused", "true"), with("read")).want(403, "")
	w.a.ask("POST", "/v1/jobs:apply?prune", "["+jobJSON("two", "true")+"]", write).want(200, "")
	w.restore("three", write)
	w.b.ask("DELETE", "/v1/jobs/three", "", write, "Idempotency-Key: k").want(200, "")
	w.b.ask("DELETE", "/v1/jobs/three", "", write, "Idempotency-Key: k").want(200, "")
	wantList(t, "writer did", w.did("writer"),
		"create_job one", "run_job one", "update_job one", "create_job two",
		"delete_job one", "create_job three", "delete_job three")

	admin := with("admin")
	w.b.ask("DELETE", "/v1/members/gone", "", admin, "Idempotency-Key: m").want(200, "")
	w.b.ask("DELETE", "/v1/members/gone", "", admin, "Idempotency-Key: m").want(200, "")
	w.b.ask("DELETE", "/v1/raft/peers/a", "", admin).want(200, "")
	w.b.ask("POST", "/v1/raft/transfer-leader", "", admin).want(200, "")
	w.b.ask("GET", "/v1/snapshot", "", admin).want(200, "the state")
	w.b.ask("POST", "/v1/snapshot", "older", admin).want(200, "")
	w.b.ask("POST", "/v1/leave", "", admin).want(200, "")
	did := w.did("boss")
	wantList(t, "boss did", did[len(did)-6:],
		"remove_member gone", "remove_server a", "transfer_leadership", "take_snapshot", "restore_snapshot", "leave")
}

func TestAuditLogFiltersAndPaging(t *testing.T) {
	w := raisedWorld(t)
	for _, name := range []string{"a", "b", "c"} {
		w.a.ask("POST", "/v1/jobs", jobJSON(name, "true")).want(201, "")
	}
	rows := as[[]api.AuditRow](w.b.ask("GET", "/v1/audit?job=b", "").want(200, ""))
	if len(rows) != 1 {
		t.Fatalf("the rows of b are %v", rows)
	}
	b := rows[0]
	if b.Who != "anonymous" || b.From != "127.0.0.1" || b.Member != "a" || b.Version != 1 || b.Index == 0 || b.ID == 0 {
		t.Errorf("got %+v", b)
	}
	at := b.At.Format("2006-01-02T15:04:05.999999999Z07:00")
	r := w.a.ask("GET", "/v1/audit?from="+at+"&_end=1", "").want(200, `"job":"c"`)
	if r.header.Get("X-Total-Count") != "2" {
		t.Errorf("since then there are %s", r.header.Get("X-Total-Count"))
	}
	w.a.ask("GET", "/v1/audit?_end=1&to="+at, "").want(200, `"job":"a"`)
	w.a.ask("GET", "/v1/audit?from=yesterday", "").want(400, "from")
}

func TestAuditLogNeedsAdmin(t *testing.T) {
	w := newWorld(t, withTokens)
	w.a.ask("GET", "/v1/audit", "", with("write")).want(403, "needs the role admin")
}

// of returns the relevant fields of the log lines that contain all parts.
func of(log *witness.Log, parts ...string) (found []string) {
next:
	for line := range strings.Lines(log.String()) {
		for _, part := range parts {
			if !strings.Contains(line, part) {
				continue next
			}
		}
		var result []string
		for word := range strings.FieldsSeq(line) {
			key, value, _ := strings.Cut(strings.TrimPrefix(word, "audit."), "=")
			if key == "when" || key == "action" || (key == "on" && value != `""`) || key == "status" {
				result = append(result, value)
			}
		}
		found = append(found, strings.Join(result, " "))
	}
	return found
}

// withErrorsOnly logs only errors, to l.
func withErrorsOnly(l *witness.Log) func(*httpapi.Options) {
	return func(o *httpapi.Options) {
		o.Log = slog.New(slog.NewTextHandler(l, &slog.HandlerOptions{Level: slog.LevelError}))
	}
}

// Audit lines ignore the log level.
func TestWritesAreLoggedBeforeAndAfter(t *testing.T) {
	log := &witness.Log{}
	w := newWorld(t, withErrorsOnly(log))
	w.a.ask("POST", "/v1/jobs", jobJSON("one", "true")).want(201, "")
	w.a.ask("POST", "/v1/jobs:apply?prune", "["+jobJSON("two", "true")+"]").want(200, "")
	w.b.ask("POST", "/v1/snapshot", "older").want(200, "")
	w.a.ask("GET", "/v1/audit", "").want(200, "")
	eventually(t, "all is logged", func() bool { return len(of(log, "path=/v1/snapshot")) == 2 })
	wantList(t, "of a job is logged", of(log, "path=/v1/jobs "), "before write_job one", "after 201")
	wantList(t, "of a list is logged", append(of(log, "jobs:apply", "on=two"), of(log, "jobs:apply", "on=one")...),
		"before write_job two", "after write_job two", "before delete_job one", "after delete_job one")
	wantList(t, "of a restore is logged", of(log, "path=/v1/snapshot"), "before restore_snapshot", "after 200")
	if reads := of(log, "method=GET"); len(reads) > 0 {
		t.Errorf("a read is logged: %q", reads)
	}
}

// A write is logged before and after, even if its client disconnects.
func TestWriteIsLoggedAfterDisconnect(t *testing.T) {
	log := &witness.Log{}
	w := newWorld(t, withErrorsOnly(log))
	ctx, leave := context.WithCancel(context.Background())
	gone := make(chan struct{})
	w.a.between = func() error {
		if got := of(log, "on=one"); len(got) != 1 {
			t.Errorf("before the write was answered is logged %q", got)
		}
		leave()
		<-gone
		return nil
	}
	r, err := http.NewRequestWithContext(
		ctx, "POST", w.a.outer.URL+"/v1/jobs", strings.NewReader(jobJSON("one", "true")),
	)
	if err != nil {
		t.Fatal(err)
	}
	_, err = noRedirects.Do(r)
	close(gone)
	if !errors.Is(err, context.Canceled) {
		t.Fatal(err)
	}
	eventually(t, "the end is logged", func() bool { return len(of(log, "when=after")) == 1 })
}

// Repair actions run without an audit row, with a warning. All other audited actions are rejected.
func TestRepairActionsNeedNoLeader(t *testing.T) {
	t.Parallel() // it waits for a leader
	w := newWorld(t)
	w.Host.Post(actors.StoreName, store.LeadershipLost{Term: 1})
	w.Host.Post(actors.StoreName, store.LeaderChanged{Term: 2})
	var all sync.WaitGroup
	for request, want := range map[string]int{
		"GET /v1/snapshot":        200,
		"DELETE /v1/members/gone": 200,
		"POST /v1/leave":          200,
		"POST /v1/snapshot":       503,
	} {
		all.Go(func() {
			method, path, _ := strings.Cut(request, " ")
			r := w.a.ask(method, path, "")
			warned := strings.Contains(r.header.Get("Warning"), "audit log")
			if r.status != want || warned != (want == 200) {
				t.Errorf("%s: %d, warned of %q, want %d", request, r.status, r.header["Warning"], want)
			}
		})
	}
	all.Wait()
}

// restoreFile uploads a file with one job.
func (w *world) restore(name, token string) {
	w.t.Helper()
	var body bytes.Buffer
	form := multipart.NewWriter(&body)
	file, err := form.CreateFormFile("file", "jobs.json")
	if err != nil {
		w.t.Fatal(err)
	}
	_, _ = file.Write([]byte("[" + jobJSON(name, "true") + "]"))
	_ = form.Close()
	w.a.ask("POST", "/v1/restore", body.String(), token, "Content-Type: "+form.FormDataContentType()).
		want(200, "success create "+name)
}

// Each operation outside the replicated state has an audit action. A new operation must be classified here.
func TestEveryChangeIsAudited(t *testing.T) {
	byChange := map[string]bool{ // these change the state, which records the row
		"putConfig": true, "restoreJobs": true, "applyJobs": true, "createJob": true,
		"patchJob": true, "replaceJob": true, "deleteJob": true,
		"moveJobs": true, "runJob": true, "runJobToo": true, "bulk": true, "toggleJob": true, "enableJob": true,
		"disableJob": true, "clearHistory": true, "rerunEarly": true, "detachJob": true,
		"renameJob": true, "acknowledgeJob": true, "unacknowledgeJob": true, "cancelExecution": true,
		"dismissWork": true, "acknowledgeProblem": true, "unacknowledgeProblem": true,
		"pause": true, "unpause": true, "pauseSchedule": true,
		"resumeSchedule": true, "setSecret": true, "removeSecret": true, "setReceiver": true, "deleteReceiver": true,
		"putCalendar": true, "deleteCalendar": true, "putPause": true, "deletePause": true, "endPause": true,
		"pauseJob": true, "skipJob": true, "startBackfill": true, "cancelBackfill": true,
		"putResource": true, "deleteResource": true, "cancelBooking": true, "retryBooking": true,
		"releaseExecution": true, "retryExecution": true, "redoExecution": true, "markDone": true,
		"runItems": true, "retryItems": true, "markItemsDone": true, "cancelItems": true,
		"expectAbsence": true, "expectPresence": true,
		"approveExecution": true, "rejectExecution": true,
		"putScope": true, "deleteScope": true, "createToken": true, "revokeToken": true, "revokeTokens": true,
		"releaseBookings": true, "discardBookings": true,
		"book": true, "setArchive": true, "flushArchive": true, "deleteArchive": true,
	}
	// Privileged, but read-only.
	reads := map[string]bool{
		"profile":     true,
		"audit":       true,
		"listSecrets": true,
		"listTokens":  true,
		"recording":   true,
		"planRestore": true,
		"planConfig":  true,
		"getArchive":  true,

		"listReceivers": true,
	}
	for id, noted := range httpapi.AuditActions() {
		if known := byChange[id] || reads[id]; known == (noted != "") {
			t.Errorf("%s is noted as %q", id, noted)
		}
	}
	if httpapi.AuditActions()["leave"] != store.ActionLeave {
		t.Error("leave is not in the audit log")
	}
}
