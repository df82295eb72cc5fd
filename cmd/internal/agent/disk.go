package agent

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"strings"
	"sync"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/raftlog"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/disk"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/durable"
	"github.com/orrery-scheduler/orrery/internal/health"
	"github.com/orrery-scheduler/orrery/internal/message"
)

const (
	// probeInterval is how often a member tests whether it can write. It delays the notice that an idle disk hangs.
	probeInterval = time.Second

	// reportInterval is how often a member checks the age of its unfinished writes.
	reportInterval = health.Stall / 12

	// slowProbe is how long a test of the data-dir may take before a server tests its raft log too. That test syncs, so
	// a healthy disk is spared it.
	slowProbe = 250 * time.Millisecond

	// syncInterval is how often a member syncs its data-dir. Probes only reach the page cache, so they can succeed for
	// a long time on a device that hangs. A sync writes little more than the kernel would write soon anyway.
	syncInterval = 10 * time.Second

	// syncStall is how long that sync may take. It is far above [health.Stall], because a sync can wait for the writes
	// of all other programs on a busy disk. Linux gives a disk the same time to answer a request.
	syncStall = 30 * time.Second
)

// diskHealth tracks whether this member can write to its data-dir. The Executor combines that with other observations
// into the member's health.
type diskHealth struct {
	writes disk.Writes // probes, and the writes of awaitWrite
	syncs  disk.Writes // see syncInterval

	mu     sync.Mutex
	probed error // the result of the latest probe that has returned
}

func (d *diskHealth) hangs() bool {
	return d.writes.Age() >= health.Stall || d.syncs.Age() >= syncStall
}

// awaitWrite calls write, and waits until it returns or the disk hangs. In the second case the write continues in the
// background. It is for callers that the member cannot do without, such as an actor or gossip.
func (d *diskHealth) awaitWrite(write func()) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		_ = d.writes.Do(func() error { write(); return nil })
	}()
	for !d.hangs() {
		select {
		case <-done:
			return
		case <-time.After(reportInterval):
		}
	}
}

// watchDisk probes the data-dir and the temporary directory, and reports their states, until ctx ends.
func (m *member) watchDisk(ctx context.Context) {
	var temp tempHealth
	m.loops.Go(func() { repeatEvery(ctx, syncInterval, m.syncDir) })
	m.loops.Go(func() { m.watchSource(ctx, health.Temp, temp.probe, temp.state) })
	m.watchSource(ctx, health.Disk, m.runProbe, m.diskState)
}

// watchSource calls probe regularly, and sends each change of state to the Executor, until ctx ends. A probe may never
// return, so it has its own loop. state must not touch the disk.
func (m *member) watchSource(ctx context.Context, source health.Source, probe func(), state func() health.State) {
	m.loops.Go(func() { repeatEvery(ctx, probeInterval, probe) })
	var reported health.State
	repeatEvery(ctx, reportInterval, func() {
		if now := state(); now != reported {
			reported = now
			m.host.Post(actors.ExecutorName, message.HealthObserved{Source: source, State: now})
		}
	})
}

// repeatEvery calls do now, and then at each interval until ctx ends.
func repeatEvery(ctx context.Context, interval time.Duration, do func()) {
	tick := time.Tick(interval)
	for {
		do()
		select {
		case <-tick:
		case <-ctx.Done():
			return
		}
	}
}

func (m *member) runProbe() {
	err := m.disk.writes.Do(m.kind.probeDisk)
	if err == nil {
		_ = m.disk.writes.Do(m.file.flush) // a change that the disk has refused, such as a drain; it was reported then
	}
	m.disk.mu.Lock()
	defer m.disk.mu.Unlock()
	m.disk.probed = err
}

// syncDir waits until the device has stored the data directory's entries, which each probe changes. Only the duration
// counts: some network file systems cannot sync a directory.
func (m *member) syncDir() {
	_ = m.disk.syncs.Do(func() error { return durable.SyncFolder(m.cfg.DataDir) })
}

// diskState returns the trouble of the data-dir, if it has any. It does not touch the disk.
func (m *member) diskState() health.State {
	m.disk.mu.Lock()
	defer m.disk.mu.Unlock()
	switch err := cmp.Or(m.kind.logUnwritable(), m.disk.probed); {
	case errors.Is(err, raftlog.ErrHangs), m.disk.hangs():
		return health.State{Trouble: health.DiskHangs}
	case err != nil:
		return health.State{Trouble: health.DiskFails, Cause: withoutPath(err).Error()}
	}
	return health.State{}
}

// probeDir tests whether the data directory is intact and writable.
func (m *member) probeDir() error {
	if m.opts.AwaitDisk != nil {
		m.opts.AwaitDisk()
	}
	return cmp.Or(m.dir.Intact(), disk.Writable(m.cfg.DataDir))
}

func (m *remoteWorker) probeDisk() error { return m.probeDir() }

func (m *clusterMember) probeDisk() error {
	if m.raft != nil {
		probeLog := time.AfterFunc(slowProbe, func() { _ = m.raft.Probe() }) // the log judges that write itself
		defer probeLog.Stop()
		m.raft.CheckFiles()
	}
	return m.probeDir()
}

func (m *remoteWorker) logUnwritable() error { return nil }

// logUnwritable returns why this server cannot write its raft log, or nil. The log is preallocated:
// it fails later than other files on a full disk, and needs more free space to recover.
func (m *clusterMember) logUnwritable() error {
	if m.raft == nil {
		return nil
	}
	return m.raft.Unwritable()
}

// withoutPath removes the file name from an error, as health checks need no token.
func withoutPath(err error) error {
	if pathErr := new(fs.PathError); errors.As(err, &pathErr) {
		pathPhrase := pathErr.Error() // package fs writes it, and the errors around it, raft's too, have copied it
		return errors.New(strings.Replace(err.Error(), pathPhrase, pathErr.Err.Error(), 1))
	}
	return err
}
