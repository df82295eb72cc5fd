package observe_test

import (
	"bytes"
	"errors"
	"flag"
	"log/slog"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/agent/observe"
	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

var update = flag.Bool("update", false, "rewrite the page of metrics in testdata")

// past is the last entry committed before the servers of these tests started.
const past = 100

// server is the observer of a server that has caught up.
func server(h slog.Handler, jobs ...*orrerypb.JobState) *observe.Observer {
	o := observe.New(slog.New(h))
	o.Serve(observe.Server{
		StartIndex: func() (uint64, bool) { return past, true },
		Jobs: func(limit int) ([]*orrerypb.JobState, int, bool) {
			return jobs[:min(limit, len(jobs))], len(jobs), true
		},
		JobsShown: 4,
	})
	return o
}

func scrape(t *testing.T, o *observe.Observer) string {
	t.Helper()
	w := httptest.NewRecorder()
	o.Metrics.Handler().ServeHTTP(w, httptest.NewRequest("GET", "/metrics", nil))
	if w.Code != 200 {
		t.Fatalf("the scrape is answered %d: %s", w.Code, w.Body)
	}
	return w.Body.String()
}

// TestMetricsPage_golden checks a server's metrics page with every counter and every per-job metric.
func TestMetricsPage_golden(t *testing.T) {
	at := func(s int64) int64 { return time.Unix(s, 0).UnixNano() }
	o := server(slog.DiscardHandler,
		&orrerypb.JobState{
			Name:          "backup",
			SuccessCount:  7,
			ErrorCount:    2,
			LastSuccessNs: at(1000),
			LastErrorNs:   at(2000),
			LastOutcome:   uint32(execution.OutcomeLost),
			Open:          3,
			Waiting:       2,
			LastDecidedNs: at(1999),
			NextNs:        at(3000),
		},
		&orrerypb.JobState{Name: "failed", LastOutcome: uint32(execution.OutcomeFailed)},
		&orrerypb.JobState{Name: "fine", LastOutcome: uint32(execution.OutcomeSucceeded)},
		&orrerypb.JobState{Name: "off", Disabled: true, LastOutcome: uint32(execution.OutcomeFailed)},
		&orrerypb.JobState{Name: "one"}, &orrerypb.JobState{Name: "too many"})
	o.Emit(actors.StoreName, &orrerypb.Event{
		Index: past + 1,
		Kind:  store.EventExecutionCreated,
		Cause: uint32(execution.CauseManual),
	})
	o.Emit(actors.StoreName, &orrerypb.Event{
		Index:  past + 1,
		Kind:   store.EventSkipped,
		Reason: string(execution.ReasonOverlap),
	})
	o.Emit(actors.StoreName, &orrerypb.Event{
		Index:   past + 1,
		Kind:    store.EventExecutionClosed,
		Outcome: uint32(execution.OutcomeFailed),
	})
	o.Emit(actors.StoreName, &orrerypb.Event{
		Index:  past + 1,
		Kind:   store.EventAttemptLost,
		Reason: string(execution.ReasonSilent),
	})
	o.Emit(actors.StoreName, actors.StateHash{Index: 42})
	start := time.Unix(1000, 0)
	for _, took := range []time.Duration{time.Second, 0, -time.Second} { // the last when the clock was set back
		o.Emit(actors.ExecutorName, actors.AttemptEnded{
			Result: execution.Result{Reason: execution.ReasonExit, Started: start, Finished: start.Add(took)},
		})
	}
	o.Emit(actors.ExecutorName, actors.AttemptEnded{Result: execution.Result{Succeeded: true}}) // it never began
	o.Emit(actors.SchedulerName, actors.ScheduleUnreadable{})
	o.Emit(actors.NotifierName, actors.NotificationDropped{})
	o.Metrics.Started(start, start.Add(3*time.Millisecond))
	o.Metrics.Gauge("orrery_read", "Read.", func() float64 { return 3 })
	o.Metrics.Collect(func(set observe.Set) {
		set("orrery_grows_total", "Grows.", true, 4, "a", "b", "c", "d")
		set("orrery_moves", "Moves.", false, 5)
	})
	got, file := ours(scrape(t, o)), "testdata/metrics.txt"
	if *update {
		if err := os.WriteFile(file, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(strings.Split(string(want), "\n"), strings.Split(got, "\n")); diff != "" {
		t.Errorf("rewrite %s with -update if this is meant (-want +got):\n%s", file, diff)
	}
}

func TestListenersGetEventsInOrderOrAreDropped(t *testing.T) {
	o := server(slog.DiscardHandler)
	const n = 10_000
	slow, _ := o.Stream.Listen(0, 0)
	quick, _ := o.Stream.Listen(0, 0)
	for i := range n {
		o.Emit(actors.StoreName, &orrerypb.Event{Index: past + 1 + uint64(i)})
		if e := <-quick.C; e.GetIndex() != past+1+uint64(i) {
			t.Fatalf("event %d came in place of %d", e.GetIndex(), i)
		}
	}
	got := uint64(0)
	for e := range slow.C {
		if e.GetIndex() != past+1+got {
			t.Fatalf("event %d came in place of %d", e.GetIndex(), got)
		}
		got++
	}
	if got == 0 || got == n {
		t.Errorf("the slow listener got %d of %d events before it was dropped", got, n)
	}
	slow.Close()
	quick.Close()
	if _, more := <-quick.C; more {
		t.Error("a closed listener gets events")
	}
}

// TestLogLines checks the message and level of each kind of event.
func TestLogLines(t *testing.T) {
	at := func(kind string) *orrerypb.Event {
		return &orrerypb.Event{
			Index:     past + 1,
			Kind:      kind,
			Job:       "a",
			Execution: 7,
			Version:   3,
			Member:    "m",
			Reason:    "exit",
			DueNs:     1,
			NextNs:    2,
		}
	}
	ended := func(outcome execution.Outcome) *orrerypb.Event {
		e := at(store.EventExecutionClosed)
		e.Outcome = uint32(outcome)
		return e
	}
	for want, event := range map[string]any{
		`WARN msg="execution ended" job=a execution=7 outcome=failed reason=exit`: ended(execution.OutcomeFailed),
		`WARN msg="execution ended" job=a execution=7 outcome=lost`:               ended(execution.OutcomeLost),
		`DEBUG msg="execution ended" job=a execution=7 outcome=succeeded`:         ended(execution.OutcomeSucceeded),
		`INFO msg="state restored from a snapshot" index=9`: actors.StateHash{
			Index:    9,
			Restored: true,
		},
		"": actors.StateHash{Index: 9},
		`INFO msg="member is ready to run jobs" member=m incarnation=2`: actors.SessionOpened{
			Member:      "m",
			Incarnation: 2,
		},
		`WARN msg="member does not respond" member=m incarnation=2`: actors.SessionClosed{
			Member:      "m",
			Incarnation: 2,
		},
		`ERROR msg="cannot read a raft snapshot: the state is unchanged" index=9 error=odd`: actors.SnapshotRefused{
			Index: 9,
			Err:   errors.New("odd"),
		},
		`WARN msg="handing over leadership" why=slow`: actors.HandingOver{Why: "slow"},
		`DEBUG msg="attempt started" job=a attempt=7.0.1`: actors.AttemptBegun{
			Job:     "a",
			Attempt: execution.AttemptID{Execution: 7, N: 1},
		},
		`INFO msg="job written" job=a version=3`:                     at(store.EventJobPut),
		`INFO msg="scheduling paused" version=3`:                     at(store.EventPaused),
		`INFO msg="next due time moved`:                              at(store.EventDueMoved),
		`INFO msg="execution skipped" job=a execution=7 reason=exit`: at(store.EventSkipped),
		`WARN msg="this machine's clock is wrong; jobs follow the cluster's time" ahead=-3s`: actors.ClockCompared{
			Ahead: -3 * time.Second,
		},
		`WARN msg="cluster time adjusted: it differed from the clocks of most members" by=5s`: &orrerypb.Event{
			Index: past + 1,
			Kind:  store.EventClockSet,
			ForNs: int64(5 * time.Second),
		},
		`WARN msg="attempt lost" job=a execution=7 member=m reason=exit`: at(
			store.EventAttemptLost,
		),
		"DEBUG msg=" + store.EventExecutionReady +
			" job=a execution=7": at(store.EventExecutionReady),
	} {
		var out bytes.Buffer
		server(slog.NewTextHandler(&out, &slog.HandlerOptions{Level: slog.LevelDebug})).Emit(actors.StoreName, event)
		_, got, _ := strings.Cut(out.String(), "level=")
		if !strings.HasPrefix(got, want) || (want == "" && got != "") {
			t.Errorf("%T is logged as %swant %s", event, got, want)
		}
	}
}

// A clock that is correct again is logged once, and its offset is measured.
func TestCorrectedClock(t *testing.T) {
	var out bytes.Buffer
	o := server(slog.NewTextHandler(&out, nil))
	for _, ahead := range []time.Duration{time.Hour, time.Second, 0, time.Second} {
		o.Emit(actors.ExecutorName, actors.ClockCompared{Ahead: ahead})
	}
	if got := out.String(); strings.Count(got, "is wrong") != 1 || strings.Count(got, "is correct again") != 1 {
		t.Error(got)
	}
	if page := scrape(t, o); !strings.Contains(page, "\norrery_clock_ahead_seconds 1\n") {
		t.Error(ours(page))
	}
}

// Replayed events appear neither in the log nor in metrics or streams.
func TestReplayedEventsAreNotReported(t *testing.T) {
	for name, known := range map[string]bool{"replayed": true, "before it is known what is past": false} {
		t.Run(name, func(t *testing.T) {
			var out bytes.Buffer
			o := observe.New(slog.New(slog.NewTextHandler(&out, &slog.HandlerOptions{Level: slog.LevelDebug})))
			index := uint64(past)
			if !known {
				index = 2 * past
			}
			o.Serve(observe.Server{
				StartIndex: func() (uint64, bool) { return past, known },
				Jobs:       func(int) ([]*orrerypb.JobState, int, bool) { return nil, 0, false }, JobsShown: 1,
			})
			before := scrape(t, o)
			stream, _ := o.Stream.Listen(0, 0)
			if strings.Contains(before, "orrery_jobs_without_metrics") {
				t.Error("it counts jobs before it knows any")
			}
			for _, kind := range []string{
				store.EventExecutionCreated,
				store.EventSkipped,
				store.EventExecutionClosed,
				store.EventAttemptLost,
				store.EventJobPut,
			} {
				o.Emit(actors.StoreName, &orrerypb.Event{
					Index:   index,
					Kind:    kind,
					Outcome: uint32(execution.OutcomeFailed),
				})
			}
			if got := ours(scrape(t, o)); got != ours(before) {
				t.Errorf("the metrics were\n%s\nand are\n%s", ours(before), got)
			}
			if out.Len() > 0 {
				t.Errorf("the log says %s", &out)
			}
			stream.Close()
			for e := range stream.C {
				t.Errorf("a listener got %v", e)
			}
		})
	}
}

// ours returns the lines of a page, with their help texts, except for Go's and the process's metrics.
func ours(page string) string {
	var b strings.Builder
	for line := range strings.Lines(page) {
		about := strings.TrimPrefix(strings.TrimPrefix(line, "# HELP "), "# TYPE ")
		if strings.HasPrefix(about, "orrery_") || strings.HasPrefix(about, "dkron_") {
			b.WriteString(line)
		}
	}
	return b.String()
}

// Counters exist before the first event, or Prometheus would miss the first increase.
func TestCountersAreThereBeforeTheFirstEvent(t *testing.T) {
	o := observe.New(slog.New(slog.DiscardHandler))
	o.Serve(observe.Server{}) // without metrics of jobs
	page := scrape(t, o)
	for _, want := range []string{
		`orrery_state_fires_total{cause="scheduled"}`,
		`orrery_state_fires_total{cause="boot"}`,
		`orrery_state_skips_total{reason="overlap"}`,
		`orrery_state_skips_total{reason="misfire"}`,
		`orrery_state_executions_total{outcome="failed"}`,
		`orrery_state_executions_total{outcome="lost"}`,
		`orrery_state_attempts_lost_total{reason="silent"}`,
		`orrery_attempts_total{outcome="failed",reason="exit"}`,
		`orrery_attempts_total{outcome="succeeded",reason=""}`,
		`orrery_schedules_unreadable_total`,
		`orrery_notifications_dropped_total`,
	} {
		if !strings.Contains(page, "\n"+want+" 0\n") {
			t.Errorf("the page has no line %s 0", want)
		}
	}
}

// Panicked commands appear in the log, metrics and status, even when replayed. The log omits repetitions.
func TestPanickedCommandsAreReported(t *testing.T) {
	var log bytes.Buffer
	o := server(slog.NewTextHandler(&log, nil))
	if o.Bugs() != "" {
		t.Errorf("before there is any: %q", o.Bugs())
	}
	for range 3 {
		o.Emit("store", &orrerypb.Event{
			Kind:   store.EventCommandPanicked,
			Index:  past,
			Job:    "backup",
			Reason: "cancel: a bug",
		})
	}
	if got := strings.Count(log.String(), "level=ERROR"); got != 1 || !strings.Contains(log.String(), "job=backup") {
		t.Errorf("%d errors are logged, want one about the job:\n%s", got, log.String())
	}
	if want := "commands panicked and had no effect because of a bug in this release: 3 so far, the last for job backup: cancel: a bug"; o.Bugs() != want {
		t.Errorf("%q, want %q", o.Bugs(), want)
	}
	if !strings.Contains(scrape(t, o), "\norrery_commands_panicked_total 3\n") {
		t.Error("they are not counted")
	}
}
