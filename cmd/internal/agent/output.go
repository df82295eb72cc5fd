package agent

import (
	"context"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/agent/observe"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/archive"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/offload"
	"github.com/orrery-scheduler/orrery/internal/execution"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// outputs sends the output of this member's attempts to the archive, and reads that of any member from there.
type outputs struct {
	bucket archive.Bucket // the archive, through a relay
	quota  *archive.Quota // of remote workers; servers only
	sender *offload.Sender
	reader *offload.Reader
	disk   *diskHealth // the sender keeps its notes there

	mu      sync.Mutex
	running map[execution.Fence]execution.AttemptID  // whose output is sent
	early   map[execution.Fence]*orrerypb.RunAttempt // whose output is sent if an archive is set before they end

	awaited time.Time // since when only output keeps the member from leaving; only serve uses it
}

func (m *member) openOutputs(context.Context) (err error) {
	notes := filepath.Join(m.cfg.DataDir, unsentDir)
	if m.cfg.Dev { // like the spool
		if err := os.RemoveAll(notes); err != nil {
			return err
		}
	}
	m.outputs.sender, err = offload.NewSender(offload.SenderConfig{
		Member:    m.name,
		Dir:       notes,
		Spool:     m.executor.Spool(),
		Archive:   m.outputs.bucket,
		Every:     m.cfg.SpoolSendEvery,
		PackEvery: m.cfg.SpoolPackEvery,
		Log:       m.logger("archive"),
	})
	if err != nil { // jobs do not depend on the archive
		m.log.Warn("cannot read which output was not sent before the restart: it will not reach the archive",
			"error", err)
	}
	m.outputs.running = map[execution.Fence]execution.AttemptID{}
	m.outputs.early = map[execution.Fence]*orrerypb.RunAttempt{}
	for _, p := range m.found {
		m.outputs.started(p.Run, time.Time{})
		if p.Ended != nil {
			m.outputs.observe(
				actors.ProcessEnded{Fence: execution.Fence(p.Run.GetAttempt().GetFence()), Result: *p.Ended},
			)
		}
	}
	m.outputs.reader = offload.NewReader(filepath.Join(m.cfg.DataDir, "archived"), m.outputs.bucket)
	return nil
}

func (o *outputs) started(run *orrerypb.RunAttempt, since time.Time) {
	id, fence := wire.ToAttempt(run.GetAttempt())
	o.mu.Lock()
	defer o.mu.Unlock()
	switch {
	case run.GetArchivesOutput(), o.sender.Knows(id): // the latter after a restart
		o.includeEarly()
		o.running[fence] = id
		o.sender.Started(id, run.GetCreatedNs(), since)
	case run.GetKeepsHistory():
		o.early[fence] = run
	}
}

// includeEarly has the output of the attempts sent that started before the archive was set. It needs the lock.
func (o *outputs) includeEarly() {
	for _, run := range o.early {
		id, fence := wire.ToAttempt(run.GetAttempt())
		o.running[fence] = id
		o.sender.Started(id, run.GetCreatedNs(), time.Time{})
	}
	clear(o.early)
}

// flush has all output sent now, without waiting for it. The caller knows that there is an archive.
func (o *outputs) flush() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.includeEarly()
	o.sender.Flush()
}

// observe sees each message of the supervisor before the Executor does.
func (o *outputs) observe(msg any) {
	end, ok := msg.(actors.ProcessEnded)
	if !ok {
		return
	}
	o.mu.Lock()
	id, sent := o.running[end.Fence]
	delete(o.running, end.Fence)
	delete(o.early, end.Fence)
	o.mu.Unlock()
	if !sent {
		return
	}
	if end.Result.Reason == execution.ReasonRefused {
		end.Result = execution.Result{} // the attempt never began, so the cause of the refusal is not its output
	}
	o.disk.awaitWrite(func() { o.sender.Ended(id, end.Result) })
}

// archivingSupervisor is a Supervisor that announces attempts to the sender of their output.
type archivingSupervisor struct {
	actors.Supervisor
	outputs *outputs
}

func (s archivingSupervisor) Start(p actors.StartProcess) {
	s.outputs.started(p.Run, time.Now())
	s.Supervisor.Start(p)
}

// sent reports whether the archive has all output, and no attempt that runs will add any.
func (o *outputs) sent() bool { return o.sender.Backlog().Open == 0 }

// lastOutputTimeout is how long a member that does not wait for its attempts waits for output: enough if the archive is
// well.
const lastOutputTimeout = 3 * time.Second

// outputSettled reports whether the archive has all output, except that of the pods that run on.
func (m *member) outputSettled() bool {
	if m.executor.Dependent() > 0 {
		return m.outputs.sent()
	}
	m.outputs.mu.Lock()
	ids := slices.Collect(maps.Values(m.outputs.running))
	m.outputs.mu.Unlock()
	// The executor learns of an end before the sender does.
	running := slices.DeleteFunc(ids, func(id execution.AttemptID) bool { return !m.executor.Running(id) })
	return m.outputs.sender.Backlog().Open <= len(running)
}

// awaitOutput waits until the archive has this member's output. The next agent sends that of the pods that run on.
func (m *member) awaitOutput(timeout time.Duration) {
	if !m.outputs.sent() {
		m.beginOutputWait()
	}
	m.await("output to reach the archive", min(timeout, m.cfg.StopTimeout), m.outputSettled)
	if b := m.outputs.sender.Backlog(); b.Waiting > 0 && !m.outputSettled() {
		fate := "reaches the archive only if the agent starts again with this data-dir"
		if m.cfg.ConnectEphemeral {
			fate = "has not reached the archive, and is given up with the key"
		}
		m.log.Warn("some output "+fate+": on a slow line, use stop: wait and a longer stop-timeout",
			"attempts", b.Waiting)
	}
}

func (m *member) beginOutputWait() {
	m.outputs.sender.Flush()
	m.log.Info("waiting for output to reach the archive", "attempts", m.outputs.sender.Backlog().Open)
}

// mayLeaveOutput reports whether a member that was asked to leave at a time, and whose attempts have ended, can stop
// waiting for their output.
func (m *member) mayLeaveOutput(asked time.Time) bool {
	if m.outputs.sent() {
		return true
	}
	if m.outputs.awaited.Before(asked) {
		m.outputs.awaited = time.Now()
		m.beginOutputWait()
	}
	return time.Since(m.outputs.awaited) > m.cfg.StopTimeout
}

// discardOutput gives up the output of a cluster that is gone: in the next one, its ids mean other attempts.
func (m *member) discardOutput() {
	m.outputs.mu.Lock()
	defer m.outputs.mu.Unlock()
	clear(m.outputs.running)
	clear(m.outputs.early)
	if n := m.outputs.sender.Discard(); n > 0 {
		m.log.Warn("output of earlier attempts will not reach the archive", "attempts", n)
	}
}

// unsent returns the output that is not in the archive, or nil if that is not worth a report.
func (o *outputs) unsent() *api.UnsentOutput {
	var u api.UnsentOutput
	b := o.sender.Backlog()
	u.Waiting = b.Waiting
	if b.Waiting > 0 {
		u.Waited = api.Duration(max(0, time.Since(b.Since).Truncate(time.Second)))
		u.Sending = b.Moving
	}
	if time.Since(b.DroppedAt) < 24*time.Hour {
		u.Dropped = b.Dropped
	}
	if u == (api.UnsentOutput{}) {
		return nil
	}
	return &u
}

func (o *outputs) measure(set observe.Set) {
	b, waited := o.sender.Backlog(), 0.0
	if b.Waiting > 0 {
		waited = time.Since(b.Since).Seconds()
	}
	set(
		"orrery_output_waiting",
		"Attempts whose output waits on this member for the archive.",
		false,
		float64(b.Waiting),
	)
	set("orrery_output_waiting_seconds", "How long the oldest output has waited for the archive.", false, waited)
	set(
		"orrery_output_dropped_total",
		"Attempts whose output was dropped before it reached the archive.",
		true,
		float64(b.Dropped),
	)
}
