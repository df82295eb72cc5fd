package agent

import (
	"cmp"
	"errors"
	"io/fs"
	"log/slog"
	"strings"
	"sync"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/disk"
)

// diskHealth tracks whether this member can write to its data-dir.
type diskHealth struct {
	mu  sync.Mutex
	err error // nil: it can
}

// record stores the result of a probe, and logs changes.
func (r *diskHealth) record(err error, log *slog.Logger) {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case err != nil && r.err == nil:
		log.Error("this member cannot write to its disk: job output is lost, and a server stops voting when its raft log cannot grow", "error", err)
	case err == nil && r.err != nil:
		log.Info("this member can write again")
	}
	r.err = withoutPath(err)
}

func (r *diskHealth) get() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.err
}

// probeDir tests whether the data directory is intact and writable.
func (m *member) probeDir() error { return cmp.Or(m.dir.Intact(), disk.Writable(m.cfg.DataDir)) }

func (m *remoteWorker) probeDisk() error { return m.probeDir() }

func (m *remoteWorker) unwritable() error { return m.disk.get() }

func (m *clusterMember) probeDisk() error {
	if m.raft != nil {
		m.raft.CheckFiles()
	}
	return cmp.Or(m.probeDir(), m.logUnwritable())
}

// logUnwritable returns why this server cannot write its raft log, or nil. The log is preallocated:
// it fails later than other files on a full disk, and needs more free space to recover.
func (m *clusterMember) logUnwritable() error {
	if m.raft == nil {
		return nil
	}
	return m.raft.Unwritable()
}

func (m *clusterMember) unwritable() error {
	if err := m.logUnwritable(); err != nil {
		return withoutPath(err)
	}
	return m.disk.get()
}

// withoutPath removes the file name from an error, as health checks need no token.
func withoutPath(err error) error {
	if pathErr := new(fs.PathError); errors.As(err, &pathErr) {
		pathPhrase := pathErr.Error() // package fs writes it, and the errors around it, raft's too, have copied it
		return errors.New(strings.Replace(err.Error(), pathPhrase, pathErr.Err.Error(), 1))
	}
	return err
}
