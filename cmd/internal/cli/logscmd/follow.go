package logscmd

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/await"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/internal/check"
)

const (
	maxFollowed = 100    // outputs that are streamed at once; each needs a connection
	maxWaiting  = 10_000 // outputs that wait for a free stream; further ones are dropped
	maxFetches  = 8      // concurrent requests about executions
	maxKnown    = 20_000 // executions that are remembered before the ended ones are forgotten
)

// follower is the state of a running `orrery logs`. It shows existing output and, with --follow, the output of running
// and new executions.
type follower struct {
	cmd    *cobra.Command
	client *client.Client
	*logsFlags
	lines  *lineMerger
	stderr io.Writer        // cmd's stderr without the syncWriter, so that a terminal is detected
	gaps   await.OutputGaps // the missing output; --follow reports it at once instead

	wg         sync.WaitGroup
	streams    chan struct{} // a semaphore with maxFollowed slots
	fetches    chan struct{}
	lastChange time.Time // time of the last change, by the cluster's clock

	// newest is the highest execution ID in the initial list. The first catchUp ignores ended executions up to this ID,
	// and then resets newest to 0.
	newest int64

	mu            sync.Mutex
	known         map[int64]*followed
	waiting       int
	limitReported bool // the user has been told that maxFollowed is reached
}

// followed is what a follower remembers about one execution, so that it shows each attempt only once.
type followed struct {
	fetching bool // a request for the execution is in progress
	stale    bool // the execution changed during that request, and must be fetched again
	closed   bool
	shown    map[string]int // for the ID of each part, the number of the latest attempt shown
}

func newFollower(cmd *cobra.Command, c *client.Client, l *logsFlags, out *lineMerger) *follower {
	return &follower{
		cmd:       cmd,
		client:    c,
		logsFlags: l,
		lines:     out,
		streams:   make(chan struct{}, maxFollowed),
		fetches:   make(chan struct{}, maxFetches),
		known:     map[int64]*followed{},
	}
}

// follow shows the end of the existing output, and then new output until interrupted.
func (f *follower) follow(latest, running []api.Execution) error {
	ctx, cancel := context.WithCancel(f.cmd.Context())
	f.cmd.SetContext(ctx)
	defer f.wg.Wait()
	defer cancel()
	f.lastChange = time.Now()
	for _, x := range slices.Concat(latest, running) {
		f.newest = max(f.newest, x.Group)
		switch {
		case !f.markShown(x):
		case !x.Closed():
			f.wg.Go(func() { f.followPart(x, x.Attempt, true) })
		default:
			if err := f.showLatest(x); err != nil {
				return err
			}
		}
	}
	err := f.client.Digests(ctx, f.singleJob(), f.handleDigest)
	if ctx.Err() != nil {
		return nil
	}
	return err
}

// markShown records that the part x is shown up to its current attempt. It returns false if the part was recorded
// before.
func (f *follower) markShown(x api.Execution) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	k := f.knownOf(x.Group)
	_, known := k.shown[x.ID]
	k.shown[x.ID] = max(k.shown[x.ID], x.Attempt)
	k.closed = len(x.Members) < 2 && x.Item == "" && x.Closed()
	return !known
}

func (f *follower) knownOf(group int64) *followed {
	if len(f.known) >= maxKnown {
		// Forget the executions that have ended. The lists that catchUp reads are far shorter than maxKnown, so old
		// executions do not come back.
		for id, k := range f.known {
			if k.closed {
				delete(f.known, id)
			}
		}
	}
	if f.known[group] == nil {
		f.known[group] = &followed{shown: map[string]int{}}
	}
	return f.known[group]
}

// handleDigest refreshes the selected executions in a digest, which is the cluster's summary of recent changes. If the
// digest is incomplete, it first catches up from the lists of executions.
func (f *follower) handleDigest(d api.Digest) error {
	if d.More {
		if err := f.catchUp(); err != nil {
			return err
		}
	}
	if !d.At.IsZero() {
		f.lastChange = d.At
	}
	for _, x := range d.Executions {
		if slices.Contains(strings.Split(f.states(), ","), x.State) && f.wants(x.JobName) {
			if id, _, err := api.ParseExecutionID(x.Execution); err == nil {
				f.wg.Go(func() { f.refresh(int64(id)) })
			}
		}
	}
	return nil
}

// clockMargin is how far before the last seen change catchUp begins its list, to allow for differences between clocks.
const clockMargin = 10 * time.Second

// catchUp refreshes the executions that an incomplete digest may have left out: those created since the last seen
// change, and all that are running.
func (f *follower) catchUp() error {
	for _, q := range []client.ExecutionQuery{
		{
			Job:       f.singleJob(),
			State:     f.states(),
			From:      f.lastChange.Add(-clockMargin),
			Limit:     maxExecutions,
			NoArchive: true,
		},
		{Job: f.singleJob(), State: "running", Limit: maxExecutions},
	} {
		if f.failed && q.From.IsZero() {
			continue
		}
		all, err := f.client.Executions(f.cmd.Context(), q)
		if err != nil {
			return err
		}
		for _, x := range slices.Backward(all) {
			if f.wants(x.JobName) && !(x.Closed() && x.Group <= f.newest) {
				f.wg.Go(func() { f.refresh(x.Group) })
			}
		}
	}
	f.newest = 0
	return nil
}

// refresh fetches the execution with the ID group, and starts to show its new attempts. Only one request per execution
// runs at a time: a concurrent call marks the execution as stale, and the first call fetches it again.
func (f *follower) refresh(group int64) {
	f.mu.Lock()
	k := f.knownOf(group)
	if k.fetching || k.closed {
		k.stale = true
		f.mu.Unlock()
		return
	}
	k.fetching = true
	f.mu.Unlock()
	for again := true; again; {
		f.fetches <- struct{}{}
		parts, err := f.client.Parts(f.cmd.Context(), fmt.Sprint(group))
		closed := len(parts) > 0 && !slices.ContainsFunc(parts, func(x api.Execution) bool { return !x.Closed() })
		if len(parts) > 0 && parts[0].HasItems() {
			parts, err = f.client.Items(f.cmd.Context(), fmt.Sprint(group), f.states())
		}
		<-f.fetches
		gone := check.CodeOf(err) == check.NotFound // the execution has left the history
		if err != nil && !gone {
			f.printError(err)
		}
		f.mu.Lock()
		for _, x := range parts {
			if before := k.shown[x.ID]; x.Attempt > before && (f.item == "" || x.Item == f.item) {
				k.shown[x.ID] = x.Attempt
				f.wg.Go(func() { f.followPart(x, before+1, false) })
			}
		}
		k.closed = gone || closed
		again = k.stale && !k.closed
		k.stale = false
		k.fetching = again
		f.mu.Unlock()
	}
}

// followPart waits for a free stream, and then shows the attempts of the part x, from the number from to the current
// one. With tail, --tail limits the existing output.
func (f *follower) followPart(x api.Execution, from int, tail bool) {
	if !f.acquireStream() {
		return
	}
	defer f.releaseStream()
	for n := from; n <= x.Attempt; n++ {
		if err := f.show(x, n, tail); err != nil {
			f.printError(fmt.Errorf("execution %s of %s: %w", x.ID, x.JobName, err))
		}
	}
}

// acquireStream waits until fewer than maxFollowed outputs are streamed, and takes a slot. It returns false without a
// slot if too many outputs are waiting already, or if the command is interrupted.
func (f *follower) acquireStream() bool {
	select {
	case f.streams <- struct{}{}:
		return true
	default:
	}
	f.mu.Lock()
	full := f.limitReported
	f.limitReported = true
	tooMany := f.waiting >= maxWaiting
	if !tooMany {
		f.waiting++
	}
	f.mu.Unlock()
	if !full {
		f.printError(fmt.Errorf("already following %d executions, which is the maximum: "+
			"further executions are shown as these end; name jobs to see their output sooner", maxFollowed))
	}
	if tooMany {
		return false
	}
	defer func() {
		f.mu.Lock()
		f.waiting--
		f.mu.Unlock()
	}()
	select {
	case f.streams <- struct{}{}:
		return true
	case <-f.cmd.Context().Done():
		return false
	}
}

func (f *follower) releaseStream() {
	<-f.streams
	f.mu.Lock()
	f.limitReported = f.limitReported && f.waiting > 0
	f.mu.Unlock()
}

// printError prints an error, unless the command was interrupted.
func (f *follower) printError(err error) {
	if f.cmd.Context().Err() == nil {
		fmt.Fprintln(f.cmd.ErrOrStderr(), "orrery:", err)
	}
}

// showLatest shows the latest attempt of the part x, limited by --tail. Missing output causes a warning and not an
// error, so that the other executions are still shown.
func (f *follower) showLatest(x api.Execution) error {
	err := f.show(x, x.Attempt, true)
	switch {
	case !await.LacksOutput(err):
		return err
	case f.logsFlags.follow:
		f.printError(fmt.Errorf("execution %s of %s: %w", x.ID, x.JobName, err))
	default:
		f.gaps.Add(x, x.Attempt, err.Error())
	}
	return nil
}

// show shows the output of an attempt; with tail, only the last lines. With --follow it continues
// until the attempt ends.
func (f *follower) show(x api.Execution, attempt int, tail bool) (err error) {
	if wasRestored(&x) && !f.logsFlags.follow {
		attempt = 0 // ask for the latest attempt, which the restored record may not know of
	} else if attempt == 0 {
		return nil // the part was cancelled before its first attempt
	}
	ctx, from := f.cmd.Context(), int64(0)
	if tail && f.tail >= 0 {
		if from, err = f.client.LastLines(ctx, x.JobName, x.ID, attempt, f.tail); err != nil {
			return err
		}
	}
	w := f.writerOf(x)
	if !f.logsFlags.follow {
		var missing string
		missing, err = f.client.Records(ctx, x.JobName, x.ID, attempt, from, w.write)
		if missing != "" {
			f.gaps.Add(x, attempt, missing)
		}
	} else if after, failed := f.client.Position(ctx, x.JobName, x.ID, attempt, from); failed != nil {
		err = failed
	} else {
		err = await.Attempt(f.cmd, f.client, x.JobName, x.ID, attempt, after, w.write)
	}
	w.close()
	return err
}

// writerOf returns a writer that prefixes the lines of the part x with its job, and with its item or member if the
// execution has several parts.
func (f *follower) writerOf(x api.Execution) *lineWriter {
	name := x.JobName
	if x.Item != "" {
		name += "[" + printer.Plain(api.ShortItem(x.Item)) + "]"
	} else if len(x.Members) > 1 {
		name += "@" + x.NodeName
	}
	w := f.lines.newWriter(name)
	if f.ids {
		w.id = x.ID
	}
	return w
}
