package store

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/internal/attention"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
)

// concernsOf returns the concerns of a kind at the script's time.
func (s *script) concernsOf(kind attention.Kind) []*orrerypb.Concern {
	request := &orrerypb.AttentionRequest{NowNs: ns(s.now)}
	all := s.state.Answer(&orrerypb.Request{Body: &orrerypb.Request_Attention{Attention: request}}).Concerns
	return slices.DeleteFunc(all, func(c *orrerypb.Concern) bool { return c.Kind != kind })
}

func TestWhenARunIsStuck(t *testing.T) {
	const first, sixth = "; run a; assign 1 on=m1", "; run a; assign 6 on=m1"
	skips := func(n int) string { return "; at 5s" + strings.Repeat("; run a", n) }
	const lock = "resource db 1; put a uses=db:1; put b uses=db:1"
	for name, c := range map[string]struct {
		steps        string
		quiet, stuck time.Duration // stuck is 0 if it never is
	}{
		"a first run alone":           {"put a" + first, 6 * time.Hour, 6*time.Hour + time.Second},
		"a first run with a deadline": {"put a deadline=2000h" + first, 999 * time.Hour, 0},
		"a first run, one skip":       {"put a overlap=skip" + first + skips(1), 6 * time.Hour, 7 * time.Hour},
		"a first run, a few skips":    {"put a overlap=skip" + first + skips(19), time.Hour, 61 * time.Minute},
		"a first run, many skips":     {"put a overlap=skip" + first + skips(20), time.Minute, 61 * time.Second},
		"a short job alone":           {"put a; usually a 1s" + sixth, 20 * time.Minute, 21 * time.Minute},
		"a long job alone":            {"put a; usually a 1h" + sixth, 3 * time.Hour, 4 * time.Hour},
		"longer than its interval":    {"put a overlap=skip; usually a 1h" + sixth + skips(50), 3 * time.Hour, 4 * time.Hour},
		"a short job with skips":      {"put a overlap=skip; usually a 1s" + sixth + skips(3), time.Minute, 61 * time.Second},
		"a short job with a queue":    {"put a overlap=queue; usually a 1s" + sixth + skips(1), time.Minute, 66 * time.Second},
		"a booking behind it":         {"put a overlap=skip; usually a 1s" + sixth + "; book a k", time.Minute, 2 * time.Minute},
		"a short job with a lock":     {lock + "; usually a 1s" + sixth + "; run b", time.Minute, 61 * time.Second},
		"a first run with a lock":     {lock + first + "; run b", time.Hour, 61 * time.Minute},
		"a resource with room":        {lock + "; resource db 2" + first + "; run b", 6 * time.Hour, 7 * time.Hour},
		"slow_after":                  {"put a slow_after=10s" + first, 20 * time.Second, 21 * time.Second},
		"slow_after, with skips":      {"put a overlap=skip slow_after=10s" + first + skips(3), 10 * time.Second, 11 * time.Second},
		"an edit gives it more time":  {"put a; usually a 1s" + sixth + "; put a slow_after=5h", 10 * time.Hour, 11 * time.Hour},
		"it is being cancelled":       {"put a slow_after=10s" + first + "; cancel 1", time.Hour, 0},
		"it waits for a retry":        {"put a slow_after=10s retries=1" + first + "; done 1 fail", time.Hour, 0},
		"a retry has its own time": {
			"put a slow_after=1m retries=1" + first + "; done 1 fail; at 1h; assign 1 slot=0 n=2 on=m1",
			62 * time.Minute, 63 * time.Minute,
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := scripted(t, strings.Split(c.steps, "; ")...)
			s.now = c.quiet
			if got := s.concernsOf(attention.Stuck); len(got) > 0 {
				t.Errorf("after %v: %v", s.now, got)
			}
			s.now = c.stuck
			if got := s.concernsOf(attention.Stuck); c.stuck > 0 && (len(got) != 1 || got[0].Job != "a") {
				t.Errorf("after %v: %v", s.now, got)
			}
		})
	}
}

func TestWhenAWaitIsInVain(t *testing.T) {
	const today, tomorrow = " schedule=@hourly next=9h", " schedule=@daily next=24h"
	for steps, want := range map[string]string{
		"put a" + today:                       "",
		"put a":                               "", // a person may start it
		"put a" + tomorrow:                    "not due",
		"put a" + tomorrow + "; run a date=1": "",
		"put a" + tomorrow + "; run a date=1; work 1 fail": "", // stranded
		"put a" + tomorrow + "; run a date=1; cancel 1":    "not due",
		"put a; disable a":                               "disabled",
		"put r" + today + "; put a needs=r":              "",
		"put r" + tomorrow + "; put a needs=r":           "not due",
		"put r; put m needs=r; put a needs=m; disable m": "disabled",
	} {
		t.Run(steps, func(t *testing.T) {
			s := scripted(t, strings.Split(steps, "; ")...)
			s.do(t, "put w waits=a next=8h", "at 8h", "fire w fires=8h date=1 next=32h")
			got := ""
			for _, c := range s.concernsOf(attention.Stuck) {
				got += pick.If(c.Stuck.Disabled, "disabled", "not due")
			}
			if got != want {
				t.Errorf("got %q, want %q", got, want)
			}
		})
	}
}

func TestAStuckRunIsNotifiedOnceAndRecovers(t *testing.T) {
	s := scripted(t, "put a", "usually a 1s", "config notify_after=all", "put a after=http://h/",
		"run a", "assign 6 on=m1", "at 1h")
	for _, unreported := range []bool{true, false} {
		c := s.concernsOf(attention.Stuck)[0]
		if c.Unreported != unreported {
			t.Errorf("the concern is %v", c)
		}
		s.send(nil, &orrerypb.Command{Body: &orrerypb.Command_Stuck{Stuck: c.Stuck}})
	}
	s.do(t, "run a", "work 7 ok", "cancel 6", "done 6 fail", "run a", "work 8 ok")
	var got []string
	for _, n := range s.state.Notifications(0, 100) {
		if n.Kind != NotificationAfter || n.Recovers != 0 {
			got = append(got, fmt.Sprintf("%s %d own=%t", n.Kind, n.Execution, n.Webhook != nil))
		}
	}
	wantLines(t, got, "stuck 6 own=false", "after 8 own=false")
}

func TestAnotherSuccessKeepsAStuckRunAcknowledged(t *testing.T) {
	s := scripted(t, "put a slow_after=1m", "run a", "assign 1 on=m1", "at 1h")
	known := &orrerypb.Acknowledge{Job: "a", Kinds: []string{attention.Stuck}, ForNs: int64(attention.AcknowledgedFor)}
	s.send(nil, &orrerypb.Command{Body: &orrerypb.Command_Acknowledge{Acknowledge: known}})
	s.do(t, "at 2h", "run a", "work 2 ok")
	if s.concernsOf(attention.Stuck)[0].Acknowledgement == nil {
		t.Error("the success of another run has ended it")
	}
	s.do(t, "done 1 ok", "run a", "assign 3 on=m1", "at 3h")
	if s.concernsOf(attention.Stuck)[0].Acknowledgement != nil {
		t.Error("it covers the next stuck run")
	}
}

func TestOnlyASeriesOfRefusedCallsNeedsAttention(t *testing.T) {
	s := scripted(t, "put a call=key")
	for i, step := range []struct {
		after    time.Duration
		accepted bool
		refused  uint64
		want     int
	}{
		{refused: 2},
		{accepted: true, refused: 2},
		{after: 7 * 24 * time.Hour, refused: 1, want: 1},
		{accepted: true},
		{refused: 3, want: 1},
		{after: 9 * 24 * time.Hour, refused: 1},
	} {
		s.now += step.after
		count := &orrerypb.CountCalls{Job: "a", Accepted: step.accepted, Refused: step.refused}
		s.send(nil, &orrerypb.Command{Body: &orrerypb.Command_CountCalls{CountCalls: count}})
		if got := s.concernsOf(attention.Trigger); len(got) != step.want {
			t.Errorf("step %d: %v", i, got)
		}
	}
}

func TestJobsThatLackSecretsNeedAttention(t *testing.T) {
	s := scripted(t, "set-secret db by=ann", "put a secrets=api,db,db2", "put b secrets=db", "put c secrets=db-x",
		"put d secrets=api", "disable d", "put e secrets=db2")
	var got []string
	for _, c := range s.concernsOf(attention.Secret) {
		got = append(got, fmt.Sprint(c.Job, c.Secrets))
	}
	wantLines(t, got, "a[api db2]", "c[db-x]", "e[db2]")
}
