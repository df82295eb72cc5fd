//go:build linux

package engine

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/live"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/live/proclog"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	"github.com/orrery-scheduler/orrery/sim/promise"
	"github.com/orrery-scheduler/orrery/sim/scenario"
	"github.com/orrery-scheduler/orrery/sim/script"
	"github.com/orrery-scheduler/orrery/store"
)

// This file observes the run: the process log written by jobs, the ends of their processes, the leader,
// and the events of the state.

// processKey identifies a process, even if an attempt has several.
type processKey struct {
	fence uint64
	pid   int
}

// watchProcessLog reads the process log as it grows.
func (w *world) watchProcessLog() {
	var text []byte
	var f *os.File
	for ended := false; !ended; {
		ended = !w.sleep(5 * time.Millisecond) // check once more after the end
		if f == nil {
			var err error
			if f, err = os.Open(w.cluster.ProcessLog); err != nil {
				continue // not written yet
			}
			defer f.Close()
		}
		more, err := io.ReadAll(f)
		if err != nil {
			w.fail(fmt.Errorf("read the process log: %w", err))
			return
		}
		lines, rest, err := proclog.ParseAll(append(text, more...))
		if err != nil {
			w.fail(fmt.Errorf("read the process log: %w", err))
			return
		}
		text = rest
		for _, l := range lines {
			w.handleProcessLine(l)
		}
	}
}

// handleProcessLine handles a line of the process log.
func (w *world) handleProcessLine(l proclog.Line) {
	key := processKey{l.Fence, l.PID}
	if l.Kind == proclog.End {
		w.edit(func(h *promise.History) {
			i, ok := w.open[key]
			if !ok {
				return
			}
			p := &h.Processes[i]
			p.Ended = w.at(l.At)
			p.Result = execution.Result{
				Succeeded: l.Code == 0,
				ExitCode:  l.Code,
				Reason:    execution.ReasonExit,
				Results:   l.Pairs(proclog.Result),
			}
		})
		w.nemesis.trigger(scenario.Finishing, l.Job, l.Member)
		return
	}
	p := promise.Process{
		Member:  l.Member,
		Attempt: execution.AttemptID{Execution: execution.ID(l.Execution), Slot: l.Slot, N: l.Attempt},
		Fence:   execution.Fence(l.Fence),
		Job:     l.Job,
		Params:  l.Pairs(proclog.Param),
		Started: w.at(l.At),
		Ended:   -1,
	}
	p.Date, _ = schedule.ParseDate(l.Values.Get(proclog.Date))     // 0 unless the process got a valid one
	_ = p.Cause.UnmarshalText([]byte(l.Values.Get(proclog.Cause))) // likewise
	if !l.Due.IsZero() {
		p.Due = w.at(l.Due)
	}
	w.edit(func(h *promise.History) {
		w.open[key] = len(h.Processes)
		h.Processes = append(h.Processes, p)
	})
	over := live.Gone(l.PID)
	w.background(func() { w.awaitExit(key, over) })
	w.nemesis.trigger(scenario.Starting, l.Job, l.Member)
}

// awaitExit waits for the end of a process. If the process did not record its end, it was killed.
func (w *world) awaitExit(key processKey, over <-chan struct{}) {
	select {
	case <-over:
	case <-w.ctx.Done():
		return
	}
	at := w.now()
	w.sleep(50 * time.Millisecond) // until the process log was read
	w.edit(func(h *promise.History) {
		if p := &h.Processes[w.open[key]]; p.Ended < 0 {
			p.Ended = at
			p.Result = execution.Result{Reason: killed}
		}
	})
}

// killed is the preliminary reason for processes that did not record their end. The log has the real one.
const killed execution.Reason = "killed"

// lostPower marks the processes whose end can never be reported: those that were running, and those
// that ended too shortly before to be recorded.
func (w *world) lostPower(member string) {
	const unnoted = 2 * time.Second
	w.edit(func(h *promise.History) {
		for i := range h.Processes {
			if p := &h.Processes[i]; p.Member == member && (p.Ended < 0 || p.Ended > w.now()-unnoted) {
				p.PowerLost = true
			}
		}
	})
}

// watchLeader reports changes of leadership in the story.
func (w *world) watchLeader() {
	vacant, led := time.Duration(0), ""
	for w.sleep(50 * time.Millisecond) {
		name := w.leaderName()
		switch {
		case w.ctx.Err() != nil:
		case name == "" && led != "":
			vacant, led = w.now(), ""
		case name != led:
			if led != "" {
				w.say("★ %s leads, after %s", name, led)
			} else {
				w.say("★ %s leads, after %v without a leader", name, (w.now() - vacant).Truncate(time.Millisecond))
			}
			led = name
		}
	}
}

// followEvents listens to the events of one server, and switches to another if that becomes silent.
// Events in between trigger nothing.
func (w *world) followEvents() {
	var last uint64
	for w.ctx.Err() == nil {
		for _, m := range w.cluster.Servers() {
			if m.Up() && !m.Paused() {
				last = w.listen(m, last)
			}
		}
		w.sleep(20 * time.Millisecond)
	}
}

// streamTimeout is how long a server may be silent before another is used.
const streamTimeout = 3 * time.Second

// listen handles the events of a server after index last, until it is silent. It returns the last known index.
func (w *world) listen(m *live.Member, last uint64) uint64 {
	ctx, cancel := context.WithCancel(w.ctx)
	defer cancel()
	watchdog := time.AfterFunc(streamTimeout, cancel)
	defer watchdog.Stop()
	r, err := http.NewRequestWithContext(ctx, "GET", m.URL()+"/v1/events", nil)
	if err != nil {
		w.fail(err)
		return last
	}
	response, err := http.DefaultClient.Do(r)
	if err != nil {
		return last
	}
	defer response.Body.Close()
	known := last // an index may have several events
	for lines := bufio.NewScanner(response.Body); lines.Scan(); {
		watchdog.Reset(streamTimeout)
		data, ok := strings.CutPrefix(lines.Text(), "data:")
		if !ok {
			continue
		}
		var e api.Event
		if json.Unmarshal([]byte(data), &e) == nil && e.Index > known {
			last = max(last, e.Index)
			w.handleEvent(e)
		}
	}
	return last
}

// handleEvent handles an event of the state.
func (w *world) handleEvent(e api.Event) {
	if event, ok := script.StateEvents[e.Kind]; ok {
		w.nemesis.trigger(event, e.JobName, e.NodeName)
	}
	switch e.Kind {
	case store.EventExecutionCreated:
		w.count("fired")
	case store.EventAttemptLost:
		w.say("! %s lost on %s (%s)", e.JobName, e.NodeName, e.Reason)
	case store.EventExecutionClosed:
		w.count(e.Outcome)
	case store.EventSkipped:
		w.count("skipped (" + e.Reason + ")")
	}
}

func (w *world) count(what string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.counts[what]++
}

// reportCounts regularly reports counts of normal events.
func (w *world) reportCounts() {
	for w.sleep(15 * time.Second) {
		w.mu.Lock()
		counts := w.counts
		w.counts = map[string]int{}
		w.mu.Unlock()
		var parts []string
		for _, what := range slices.Sorted(maps.Keys(counts)) {
			parts = append(parts, fmt.Sprintf("%d %s", counts[what], what))
		}
		if len(parts) > 0 {
			w.say("· %s", strings.Join(parts, ", "))
		}
	}
}

// sampleTimeout is the timeout for asking a member whether it leads. It is generous, because this
// machine may be overloaded.
const sampleTimeout = 10 * time.Second

// sample records the state of the cluster. Facts from the log are added at the end.
func (w *world) sample() {
	s := promise.Sample{At: w.now()}
	for _, m := range w.cluster.Servers() {
		core := w.inCore(m.Name)
		if !m.Up() || (!core && m.Paused()) {
			continue
		}
		ctx, cancel := context.WithTimeout(w.ctx, sampleTimeout)
		leads, _ := m.Leads(ctx)
		index, err := m.Applied(ctx)
		cancel()
		if leads {
			s.Leaders = append(s.Leaders, m.Name)
		}
		if err != nil {
			continue
		}
		s.MaxApplied = max(s.MaxApplied, index)
		if core && (s.MinApplied == 0 || index < s.MinApplied) {
			s.MinApplied = index
		}
	}
	w.edit(func(h *promise.History) { h.Samples = append(h.Samples, s) })
}

func (w *world) inCore(member string) (in bool) {
	w.edit(func(h *promise.History) { in = h.InCore(member) })
	return in
}
