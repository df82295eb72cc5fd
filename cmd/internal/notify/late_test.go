package notify

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/notify/mailtest"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

const lateText = "Its execution for 2026-01-02 has to end by 2026-01-02 07:00:00Z, but is expected at 2026-01-02 07:40:00Z or later. " +
	"It is held up by import: import → dump → backup. The estimate includes no time for dump, because too few executions are known."

// late returns the notification that backup will not finish by 07:00.
func late(id uint64) *orrerypb.Notification {
	by := time.Date(2026, time.January, 2, 7, 0, 0, 0, time.UTC)
	return &orrerypb.Notification{
		Id:   id,
		Kind: store.NotificationLate,
		Job:  "backup",
		Uid:  1,
		AtNs: ended.UnixNano(),
		Forecast: &orrerypb.Forecast{
			Job:        "backup",
			Date:       int32(schedule.DateOf(by, time.UTC)),
			ByNs:       by.UnixNano(),
			ExpectedNs: by.Add(40 * time.Minute).UnixNano(),
			Late:       true,
			Path:       []string{"import", "dump", "backup"},
			Unmeasured: []string{"dump"},
		},
	}
}

// lateState answers for the job backup, which is late until it has recovered.
func lateState(isLate *bool) func(context.Context, *orrerypb.Request) (*orrerypb.Response, error) {
	return func(ctx context.Context, r *orrerypb.Request) (*orrerypb.Response, error) {
		if r.GetGetJob() == nil {
			return &orrerypb.Response{Answer: &orrerypb.Answer{Code: string(check.NotFound)}}, nil
		}
		response, err := state(job.Job{Name: "backup", OwnerEmail: "ann@example.org", FinishBy: "07:00"})(ctx, r)
		if *isLate {
			response.Jobs[0].State = &orrerypb.JobState{Trouble: uint32(job.NewsLate), Late: late(0).GetForecast()}
		}
		return response, err
	}
}

func TestServicesGetLateAndItsRecovery(t *testing.T) {
	for line, want := range map[string][2]string{
		"slack %s": {
			`:red_circle: backup will not finish in time\n` + lateText, "backup finished successfully",
		},
		"healthchecks %s/KEY": {lateText, ""},
	} {
		t.Run(line, func(t *testing.T) {
			url, got := listen(t, nil)
			isLate := true
			h := open(t, Hooks{Services: services(t, fmt.Sprintf(line, url))}, lateState(&isLate))
			for i, n := range []*orrerypb.Notification{late(7), recovered(8, job.NewsLate)} {
				isLate = n.Recovers == 0
				if done := h.notify(n); done.Err != "" || len(got()) != i+1 {
					t.Fatalf("%+v, received %v", done, got())
				}
				if body := got()[i].body; !strings.Contains(body, want[i]) {
					t.Errorf("%s: received\n%s\nwant\n%s", n.GetKind(), body, want[i])
				}
			}
		})
	}
}

func TestLateIsMailed(t *testing.T) {
	server := mailtest.New(t, mailtest.Options{})
	h := open(t, Hooks{
		Mail: Mail{Host: server.Host, Port: server.Port, From: "jobs@example.org"},
		Link: "https://orrery.example.org",
	}, lateState(new(true)))
	n := late(7)
	n.Forecast.ExpectedNs = 0
	n.Forecast.Unmeasured = nil
	if done := h.notify(n); done.Err != "" || len(server.Letters()) != 1 {
		t.Fatalf("%+v, received %v", done, server.Letters())
	}
	const want = "backup will not finish in time\n\nIts execution for 2026-01-02 has to end by 2026-01-02 07:00:00Z, but will not end unless import is run again. " +
		"It is held up by import: import → dump → backup.\n\nhttps://orrery.example.org/ui/#/jobs/backup\n"
	if l := server.Letters()[0]; l.Subject != "Late backup execution report" || l.Text != want {
		t.Errorf("subject %q, text\n%s", l.Subject, l.Text)
	}
}

// Receivers drop requests whose Idempotency-Key they know, and late has no execution to tell two apart.
func TestLateWebhooksHaveTheirOwnKeys(t *testing.T) {
	url, got := listen(t, nil)
	hook := job.Webhook{
		URL:     url,
		Payload: "{{.Kind}} {{.Date}} {{.FinishBy.Hour}} {{.ExpectedEnd.Minute}} {{.Culprit}} {{.Path}}",
	}
	h := open(t, Hooks{After: hook}, lateState(new(true)))
	for id := range uint64(2) {
		if done := h.notify(late(7 + id)); done.Err != "" {
			t.Fatalf("%+v", done)
		}
	}
	all := got()
	if len(all) != 2 || all[0].body != "late 2026-01-02 7 40 import import → dump → backup" ||
		all[0].header.Get("Idempotency-Key") == all[1].header.Get("Idempotency-Key") {
		t.Errorf("received %+v", all)
	}
}

func TestLateDoesNotNameTheSameTimeTwice(t *testing.T) {
	n := late(7)
	n.Forecast.ExpectedNs = n.Forecast.ByNs + 1
	got := whyLate(noticeOf(n, nil, "m1"), n.Forecast)
	if !strings.Contains(got, "07:00:00Z, but has fallen behind. It is held up by import") {
		t.Error(got)
	}
}
