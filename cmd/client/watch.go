package client

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"iter"
	"math"
	"net/url"
	"strconv"
	"strings"
	"time"
)

// Wait waits until a run has ended, with all its retries, and returns its execution. A failed run is not an error:
// check Success. If it ran on several members, the result is the first part that did not succeed, or else the first.
// If it has items, the result is the whole with its Progress; see [Client.Items].
// What delays the run is a Notice. If ctx ends, the run continues.
//
// If the job's history no longer has the execution, the error is NotFound. A booking still knows its outcome then, so
// with [Key] or [At] the result has at least State and Success.
func (c *Client) Wait(ctx context.Context, run Run) (Execution, error) {
	var end Execution
	w := watcher{client: c, run: run, yield: func(u Update) error {
		if u.Kind == PartEnded && (end.State == "" || (end.Success && !u.Part.Success)) {
			end = u.Part
		}
		return nil
	}}
	if err := w.watch(ctx); err != nil {
		return Execution{}, err
	}
	return end, nil
}

// Follow writes the stdout and stderr of a run to w, from their beginning until the run has ended. Attempts and
// parts follow each other. A failed run is not an error, and incomplete output is a Notice. An error of w is returned
// as it is.
func (c *Client) Follow(ctx context.Context, run Run, w io.Writer) error {
	for u, err := range c.Watch(ctx, run) {
		switch {
		case u.Kind == Output:
			_, err = w.Write(u.Data)
		case u.Kind == OutputLost:
			c.noticef("%s", u.Data)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// Update is a step in the progress of a run.
type Update struct {
	Kind    UpdateKind
	Part    Execution // as last read
	Attempt int       // from 1; 0 if it concerns the whole part
	Stream  string    // for Output: stdout or stderr
	At      time.Time // for Output: when it was written
	Data    []byte
}

// UpdateKind says what an [Update] reports. Ignore kinds that you do not know.
type UpdateKind string

const (
	AttemptStarted UpdateKind = "attempt_started" // its output follows
	Output         UpdateKind = "output"          // Data is the next piece of the attempt's output
	OutputLost     UpdateKind = "output_lost"     // Data is a sentence that says why the output is incomplete
	PartEnded      UpdateKind = "part_ended"      // Part has the outcome
)

// Watch is [Client.Follow] in detail: it yields the progress of a run from its beginning, one part after the other.
// Items are parts too, and the last PartEnded after them is that of the whole. An error ends the sequence.
func (c *Client) Watch(ctx context.Context, run Run) iter.Seq2[Update, error] {
	return sequence(func(yield func(Update) error) error {
		return (&watcher{client: c, run: run, output: true, yield: yield}).watch(ctx)
	})
}

// Closed reports whether the part has ended.
func (x Execution) Closed() bool {
	switch x.State {
	case "succeeded", "failed", "lost", "cancelled", "skipped":
		return true
	}
	return !x.FinishedAt.IsZero() // a state of a newer release
}

// watcher reports the progress of a run.
type watcher struct {
	client *Client
	run    Run
	output bool
	yield  func(Update) error
}

func (w *watcher) watch(ctx context.Context) error {
	if w.run.ID != "" {
		if err := w.execution(ctx); w.run.Key == "" || CodeOf(err) != NotFound { // a booking outlives its execution
			return err
		}
	}
	for since := time.Now(); ; {
		b, err := w.client.booking(ctx, w.run)
		x := Execution{
			ID:      b.Execution,
			JobName: w.run.Job,
			Booking: b.Key,
			State:   b.State,
			Success: b.State == "succeeded",
		}
		switch {
		case err != nil:
			return err
		case w.run.ID == "" && b.Execution != "":
			w.run.ID = b.Execution
			return w.watch(ctx)
		case x.Closed():
			if w.output && x.ID != "" {
				err = w.yield(Update{
					Kind: OutputLost,
					Part: x,
					Data: fmt.Appendf(nil, "the output of execution %s is no longer kept", x.ID),
				})
			}
			if err != nil {
				return err
			}
			return w.yield(Update{Kind: PartEnded, Part: x})
		case !pause(ctx, since):
			return errorf(Unavailable, "stopped waiting: the booking stays").because(ctx.Err())
		}
	}
}

// execution watches each part. Their number is known once the first has started.
func (w *watcher) execution(ctx context.Context) error {
	for slot, id := 1, w.run.ID; ; slot++ {
		x, err := w.await(ctx, id, 0)
		if err == nil && x.Progress != nil {
			return w.items(ctx, x)
		}
		if err == nil {
			err = w.part(ctx, x)
		}
		if err != nil || slot >= len(x.Members) || strings.Contains(w.run.ID, ".") {
			return err
		}
		id = fmt.Sprintf("%s.%d", w.run.ID, slot)
	}
}

// items watches each item if their output is wanted, and then the whole.
func (w *watcher) items(ctx context.Context, whole Execution) (err error) {
	for i := 0; w.output && i < whole.Progress.Total; i++ {
		x, err := w.await(ctx, fmt.Sprintf("%s.%d", whole.ID, i), 0)
		if err == nil {
			err = w.part(ctx, x)
		}
		if err != nil {
			return err
		}
	}
	if !whole.Closed() {
		if whole, err = w.await(ctx, whole.ID, math.MaxInt); err != nil {
			return err
		}
	}
	return w.yield(Update{Kind: PartEnded, Part: whole})
}

// part watches each attempt of a part that has started or ended.
func (w *watcher) part(ctx context.Context, x Execution) (err error) {
	for n := 0; n < x.Attempt; {
		n++
		if len(x.Attempts) > 0 {
			n = max(n, x.Attempts[0].N) // only the latest are kept
		}
		if !w.output {
			n = x.Attempt
		} else if err := w.attempt(ctx, x, n); err != nil {
			return err
		}
		if x.Closed() {
			continue
		}
		if x, err = w.await(ctx, x.ID, n); err != nil {
			return err
		}
	}
	return w.yield(Update{Kind: PartEnded, Part: x})
}

// await waits until a part has ended or has an attempt after the given one. An item's first attempt counts
// for the whole.
func (w *watcher) await(ctx context.Context, id string, attempt int) (Execution, error) {
	for since := time.Now(); ; {
		var x Execution
		_, err := w.client.Do(ctx, Request{Path: jobPath(w.run.Job, "executions", id)}, &x)
		if err != nil || x.Attempt > attempt || x.Closed() || (attempt == 0 && x.Progress != nil) {
			return x, err
		}
		if x.WaitsFor != "" && x.Wait != "turn" && time.Since(since) >= noticeAfter {
			w.client.noticef("execution %s is waiting: %s", x.ID, x.WaitsFor)
		}
		if !pause(ctx, since) {
			return x, errorf(Unavailable, "stopped waiting: execution %s is %s", id, x.State).because(ctx.Err())
		}
	}
}

// attempt yields the output of an attempt until it ends.
func (w *watcher) attempt(ctx context.Context, x Execution, n int) error {
	if err := w.yield(Update{Kind: AttemptStarted, Part: x, Attempt: n}); err != nil {
		return err
	}
	r := Request{
		Path:  jobPath(w.run.Job, "executions", x.ID, "output"),
		Query: url.Values{"follow": {"true"}, "attempt": {strconv.Itoa(n)}},
	}
	for event, err := range w.client.Events(ctx, r) {
		var e struct {
			Stream, Data, Missing string
			At                    time.Time
			Raw                   []byte // instead of Data, if that is not UTF-8
			Truncated             bool
		}
		if err != nil {
			return err
		}
		if event.Name != "output" && event.Name != "end" {
			continue
		}
		if err := json.Unmarshal([]byte(event.Data), &e); err != nil {
			return errorf(Internal, "read the output of execution %s: %v", x.ID, err)
		}
		lost := Update{Kind: OutputLost, Part: x, Attempt: n}
		switch {
		case event.Name == "output":
			if err := w.yield(Update{Output, x, n, e.Stream, e.At, []byte(cmp.Or(string(e.Raw), e.Data))}); err != nil {
				return err
			}
			continue
		case e.Missing != "":
			lost.Data = fmt.Appendf(nil, "the output of execution %s is incomplete: %s", x.ID, e.Missing)
		case e.Truncated:
			lost.Data = fmt.Appendf(nil, "execution %s wrote more output than the limit; it is truncated", x.ID)
		default:
			return nil
		}
		return w.yield(lost)
	}
	return nil
}

const (
	minPoll     = 20 * time.Millisecond // many runs are short
	maxPoll     = time.Second
	noticeAfter = 2 * time.Second // every run waits for a moment
)

// pause sleeps between two polls, for a tenth of the time since the first. It returns false if ctx ends.
func pause(ctx context.Context, since time.Time) bool {
	return sleep(ctx, min(max(time.Since(since)/10, minPoll), maxPoll))
}
