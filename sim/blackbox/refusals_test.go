package blackbox_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/sim/blackbox"
	"github.com/orrery-scheduler/orrery/sim/promise"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

const busyCluster = `
members 1 server
lasts   30s
calendar closed 2026-01-03
calendar spare  2026-01-02
resource db     capacity 1
pause    hold   from 1s jobs held
job daily   cron "0 0 3 * * *" takes 1m days except closed
job broken  at 5s fails always
job good    at 5s
job held    after good
job long    at 5s takes 1m each x in a, b
job guarded at 5s approval
job outside every 1h elsewhere
at 10s run good key later due 1m
at 10s backfill daily dates 2026-01-04..2026-01-04
at 20s `

// stepAt runs a step in a busy cluster, and returns its request.
func stepAt(t *testing.T, step string) (*scenario.Scenario, *promise.History, *promise.Request) {
	t.Helper()
	s := parse(t, busyCluster+step)
	h := run(t, s, 1)
	if v := blackbox.Timely(s, h, 0, zone); !v.Kept() {
		t.Fatal(v.Evidence)
	}
	return s, h, &h.Requests[len(h.Requests)-1]
}

// answerInLog replaces the log's answer to a request.
func answerInLog(h *promise.History, r *promise.Request, code string) {
	for _, c := range h.Commits {
		for i, command := range c.Entry.GetCommands() {
			if command.GetRequestId() == r.Request.GetRequestId() {
				c.Answers[i] = &orrerypb.Answer{Code: code}
			}
		}
	}
}

func wantBreach(t *testing.T, s *scenario.Scenario, h *promise.History, text string) {
	t.Helper()
	if v := blackbox.Timely(s, h, 0, zone); v.Kept() || !strings.Contains(v.Evidence[0].Text, text) {
		t.Errorf("got %v, want %q", v.Evidence, text)
	}
}

func TestARefusalWithoutAReasonIsABreach(t *testing.T) {
	for _, step := range []string{
		"run good", "run long item a", "run good key k", "cancel booking good key later",
		"repair broken", "repair broken done", "dismiss broken",
		"backfill daily dates 2026-01-01..2026-01-02", "cancel backfill daily",
		"release held", "cancel long", "cancel long item a", "approve guarded", "reject guarded", "ping outside",
		"put new after good", "toggle good", "clear good", "delete broken",
		"put resource db capacity 2", "delete calendar spare", "resume pause hold",
		"rename job good to better", "apply batch delete good | delete held", "put secret db", "put token ci",
	} {
		t.Run(step, func(t *testing.T) {
			s, h, r := stepAt(t, step)
			for _, code := range []string{"conflict", "not_found"} {
				answerInLog(h, r, code)
				wantBreach(t, s, h, "had to be accepted")
			}

			// A Gateway refuses it, and the log never hears of it.
			h.Commits = slices.DeleteFunc(h.Commits, func(c promise.Commit) bool { return c.At >= r.Sent })
			for _, code := range []string{"invalid", "unavailable"} {
				r.Response = &orrerypb.Response{Answer: &orrerypb.Answer{Code: code}}
				wantBreach(t, s, h, "had to be accepted")
			}
		})
	}
}

func TestAcceptingWhatMustBeRefusedIsABreach(t *testing.T) {
	for step, reason := range map[string]string{
		"run outside":                   "the job runs elsewhere",
		"run long item z":               "0 items have the name z",
		"repair good":                   "it has succeeded",
		"dismiss long":                  "the job has no such undone work",
		"cancel booking good key other": "no booking with that key waits",
		"rename job good to long":       "there is a job long",
		"detach job good":               "no job of another scope",
		"rerun early good":              "it has no recent early runs",
		"delete good":                   "held would depend on good",
		"put good after held":           "good would depend on itself",
		"put good manually uses db=2":   "db has a capacity of 1",
		"delete calendar closed":        "calendar closed is in use",
	} {
		t.Run(step, func(t *testing.T) {
			s, h, r := stepAt(t, step)
			answerInLog(h, r, "")
			wantBreach(t, s, h, "was accepted, but "+reason)
		})
	}
}

func TestNotificationsAreComparedAfterAnUpgrade(t *testing.T) {
	s := parse(t, "members 1 server\nlasts 1m\njob a every 5s\nat 12s upgrade all")
	h := run(t, s, 1)
	h.Effects = slices.DeleteFunc(h.Effects, func(e promise.Effect) bool { return e.At > 50*time.Second })
	wantBreach(t, s, h, "never went to")
}

// A command with a stamp ten years ahead makes the reference count every second until then.
func TestAJudgeThatTakesTooLongIsABreach(t *testing.T) {
	s := parse(t, "members 1 server\nlasts 10s\njob a every 1s\nat 5s toggle a")
	h := run(t, s, 1)
	for _, c := range h.Commits {
		for _, command := range c.Entry.GetCommands() {
			if command.GetSetEnabled() != nil {
				command.AtNs = h.Start.AddDate(10, 0, 0).UnixNano()
			}
		}
	}
	wantBreach(t, s, h, "the judge has failed: reference: no result after")
}

func TestAWriteOfSettingsMayBeRefusedIfItReplacesOthers(t *testing.T) {
	s, h, r := stepAt(t, "put cluster misfire-after 1m\nat 22s put cluster misfire-after 1m")
	answerInLog(h, r, "conflict")
	write := r.Request.GetConfig()
	write.Replaces = write.Config
	wantBreach(t, s, h, "had to be accepted")
	write.Replaces = &orrerypb.ClusterConfig{}
	if v := blackbox.Timely(s, h, 0, zone); !v.Kept() {
		t.Error(v.Evidence)
	}
}
