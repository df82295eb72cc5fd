package agent

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/durable"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi"
	"github.com/orrery-scheduler/orrery/cmd/internal/text"
)

// memo is what a member remembers between starts: its name, and its operator's requests. It is
// a readable file in the data directory.
type memo struct {
	path string // "": it is forgotten with the agent

	mu sync.Mutex
	is noted
}

// noted is the content of the file.
type noted struct {
	Name    string    `json:"name"`             // of the member; "": the data are of a release that did not note it
	Cluster string    `json:"cluster,omitzero"` // id of the one that the member belongs to; "": it is not known yet
	Drains  bool      `json:"drains,omitzero"`  // it gets no new work
	Leaves  bool      `json:"leaves,omitzero"`  // it leaves the cluster as soon as its attempts have ended
	Left    time.Time `json:"left,omitzero"`    // when it left; it stays out until told to join

	FirstRelease bool `json:"first_release,omitzero"` // it comes from that release, and may go back to it
}

const (
	memoName = "member.json"
	maxMemo  = 64 << 10
)

// openMemo reads the memo in a data directory, or nothing for "".
func openMemo(dir string) (*memo, error) {
	if dir == "" {
		return &memo{}, nil
	}
	m := &memo{path: filepath.Join(dir, memoName)}
	data, err := text.ReadFile(m.path, maxMemo)
	if errors.Is(err, os.ErrNotExist) {
		return m, nil
	}
	if err == nil {
		err = json.Unmarshal(data, &m.is)
	}
	if err != nil {
		return nil, fmt.Errorf(`%s: %w: expected JSON such as {"name": "s1"}: fix or remove the file`, m.path, err)
	}
	return m, nil
}

func (m *memo) get() noted {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.is
}

// note changes the memo. The change is durable when note returns; after an error it only
// applies to this life.
func (m *memo) note(change func(*noted)) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	before := m.is
	if change(&m.is); m.is == before || m.path == "" {
		return nil
	}
	data, err := json.Marshal(m.is)
	if err == nil {
		err = replaceFile(m.path, append(data, '\n'))
	}
	if err != nil {
		return fmt.Errorf("%s: %w", m.path, err)
	}
	return nil
}

// replaceFile replaces a file atomically.
func replaceFile(path string, data []byte) error {
	next := path + ".next"
	f, err := os.OpenFile(next, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(data)
	if err == nil {
		err = durable.Sync(f)
	}
	if err = errors.Join(err, f.Close()); err != nil {
		return errors.Join(err, os.Remove(next))
	}
	if err := os.Rename(next, path); err != nil {
		return err
	}
	return durable.SyncFolder(filepath.Dir(path))
}

// note changes the memo. If that cannot be saved, the log says what follows.
func (m *member) note(otherwise string, change func(*noted)) {
	if err := m.memo.note(change); err != nil {
		m.log.Warn("not saved: "+otherwise, "error", err)
	}
}

// room knows whether this member can write to its data-dir.
type room struct {
	mu  sync.Mutex
	why error // nil: it can
}

// tried notes the result of a try, and logs changes.
func (r *room) tried(err error, log *slog.Logger) {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case err != nil && r.why == nil:
		log.Error("this member cannot write: output of its jobs is lost, and a server leaves the majority when its log has no room", "error", err)
	case err == nil && r.why != nil:
		log.Info("this member can write again")
	}
	r.why = withoutPath(err)
}

func (r *room) get() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.why
}

// logUnwritable returns why this server takes no part in the majority, or nil. A log has room for some
// time after the disk is full, and needs more than the rest to continue.
func (m *member) logUnwritable() error {
	if m.raft == nil {
		return nil
	}
	return m.raft.Unwritable()
}

// unwritable returns why this member cannot write to its disk, or nil.
func (m *member) unwritable() error {
	if err := m.logUnwritable(); err != nil {
		return fmt.Errorf("%w%s", withoutPath(err), httpapi.OutOfMajority)
	}
	return m.full.get()
}

// withoutPath removes the name of a file from an error: anyone may ask whether a member is ready.
func withoutPath(err error) error {
	if of := new(fs.PathError); errors.As(err, &of) {
		return errors.New(strings.Replace(err.Error(), of.Error(), of.Err.Error(), 1))
	}
	return err
}
