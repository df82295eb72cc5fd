package agent_test

import (
	"context"
	"encoding/json"
	"errors"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	public "github.com/orrery-scheduler/orrery/cmd/client"
)

// succeed returns v, or ends the [subtest] with err.
func succeed[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func subtest(t *testing.T, name string, f func(*testing.T, context.Context)) {
	t.Run(name, func(t *testing.T) {
		defer func() {
			if err := recover(); err != nil {
				t.Errorf("%v\n%s", err, debug.Stack())
			}
		}()
		ctx, cancel := context.WithTimeout(t.Context(), timeout)
		defer cancel()
		f(t, ctx)
	})
}

func TestThePublicClient(t *testing.T) {
	t.Parallel()
	r := start(t, devConfig(t))
	c := succeed(public.New(r.api, public.Options{}))

	subtest(t, "a key runs once", func(t *testing.T, ctx context.Context) {
		succeed(c.PutJob(ctx, public.Job{
			Name:    "invoices",
			Params:  map[string]public.Param{"month": {}},
			Retries: 1,
			Retry:   &public.Retry{Backoff: &public.Backoff{Initial: new(public.Duration(0))}},
			Command: `n=${ORRERY_ATTEMPT##*.}; echo "$month $n"; [ $n = 2 ]`,
		}))
		var ids []string
		for range 2 {
			run := succeed(c.Run(
				ctx, "invoices", public.Key("2027-03"), public.Params(map[string]string{"month": "March"}),
			))
			var output strings.Builder
			err := c.Follow(ctx, run, &output)
			if err != nil || output.String() != "March 1\norrery: exit status 1\nMarch 2\n" {
				t.Errorf("%q, %v", output.String(), err)
			}
			if end := succeed(c.Wait(ctx, run)); !end.Success || end.Attempt != 2 {
				t.Errorf("%+v", end)
			}
		}
		for x, err := range c.Executions(ctx, "invoices") {
			ids = append(ids, succeed(x, err).ID)
		}
		if len(ids) != 1 {
			t.Errorf("executions %q, want one", ids)
		}
		if _, err := c.Run(ctx, "invoices"); public.CodeOf(err) != public.Invalid {
			t.Errorf("without its parameter: %v", err)
		}
	})

	subtest(t, "a failed run is no error", func(t *testing.T, ctx context.Context) {
		succeed(c.PutJob(ctx, public.Job{Name: "fails", Schedule: "@manually", Command: "exit 3"}))
		end := succeed(c.Wait(ctx, succeed(c.Run(ctx, "fails", public.Date("2026-03-01")))))
		if end.Success || end.ExitCode != 3 || end.Date != "2026-03-01" {
			t.Errorf("%+v", end)
		}
	})

	subtest(t, "a key outlives the history", func(t *testing.T, ctx context.Context) {
		succeed(c.PutJob(ctx, public.Job{Name: "forgets", Schedule: "@manually", Command: "true", History: new(0)}))
		if end := succeed(c.Wait(ctx, succeed(c.Run(ctx, "forgets", public.Key("k"))))); !end.Success {
			t.Errorf("%+v", end)
		}
	})

	subtest(t, "cancel", func(t *testing.T, ctx context.Context) {
		succeed(c.PutJob(ctx, public.Job{Name: "hangs", Schedule: "@manually", Command: "exec sleep 600"}))
		started := succeed(c.Run(ctx, "hangs", public.Key("k")))
		for range c.Watch(ctx, started) {
			break
		}
		started.ID = "" // as if the booking had still been waiting
		later := succeed(c.Run(ctx, "hangs", public.At(time.Now().Add(time.Hour))))
		for _, run := range []public.Run{started, succeed(c.Run(ctx, "hangs")), later} {
			if err := c.Cancel(ctx, run); err != nil {
				t.Fatalf("%+v: %v", run, err)
			}
			end, err := c.Wait(ctx, run)
			if (run == later && public.CodeOf(err) != public.NotFound) || (run != later && end.State != "cancelled") {
				t.Errorf("%+v: %+v, %v", run, end, err)
			}
		}
	})

	subtest(t, "edit", func(t *testing.T, ctx context.Context) {
		first := succeed(c.PutJob(ctx, public.Job{
			Name:      "edited",
			Schedule:  "0 3 * * *",
			Command:   "true",
			Labels:    map[string]string{"team": "a"},
			Overlap:   "queue",
			KillGrace: new(public.Duration(0)),
			Timeout:   public.Duration(90 * time.Second),
			Uses:      map[string]public.Amount{"slots": "1", "memory": "1MB"},
			Days:      &public.Days{Except: []string{"12-25"}},
			Params:    map[string]public.Param{"n": {Default: new("")}},
			ExpiresAt: time.Date(2100, 1, 1, 0, 0, 0, 0, time.UTC),
		}))
		edit := succeed(c.Job(ctx, "edited"))
		edit.Owner = "ops"
		second := succeed(c.PutJob(ctx, edit))
		edit.Version = second.Version
		edit.UpdatedAt = second.UpdatedAt
		diff := cmp.Diff(edit, second)
		if diff != "" || second.Extra != nil || second.KillGrace == nil ||
			second.Timeout != public.Duration(90*time.Second) {
			t.Errorf("%s (-sent +stored):\n%s", succeed(json.Marshal(second)), diff)
		}
		if _, err := c.PutJob(ctx, first); public.CodeOf(err) != public.Conflict {
			t.Errorf("a stale version: %v", err)
		}
		for _, q := range []public.Query{{Search: "EDIT"}, {Labels: first.Labels}} {
			var names []string
			for job, err := range c.Jobs(ctx, q) {
				names = append(names, succeed(job, err).Name)
			}
			if !slices.Equal(names, []string{"edited"}) {
				t.Errorf("%+v finds %q", q, names)
			}
		}
		if err := c.DeleteJob(ctx, "edited"); err != nil {
			t.Fatal(err)
		}
		if _, err := c.Job(ctx, "edited"); public.CodeOf(err) != public.NotFound {
			t.Errorf("after its deletion: %v", err)
		}
	})

	subtest(t, "mistakes", func(t *testing.T, ctx context.Context) {
		_, err := c.PutJob(ctx, public.Job{Name: "bad", Schedule: "61 * * * *", Command: "true"})
		e, _ := errors.AsType[*public.Error](err)
		if e == nil || e.Code != public.Invalid || len(e.Mistakes) != 1 || e.Mistakes[0].Field != "schedule" {
			t.Errorf("%#v", err)
		}
	})
}
