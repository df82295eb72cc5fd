package agent

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/raftlog"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/durable"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
)

// memberFile is what a member remembers between starts: its name, and its operator's requests. It is
// a JSON file in the data directory.
type memberFile struct {
	path string      // "": not persisted
	disk *diskHealth // nil: an update waits for a disk that hangs

	writing sync.Mutex  // held while the file is written; get does not wait for that
	saved   memberState // what the file has; guarded by writing

	mu    sync.Mutex
	state memberState
}

// memberState is the content of the file.
type memberState struct {
	Name    string    `json:"name"`             // "": the data are from a release that did not store it
	Cluster string    `json:"cluster,omitzero"` // the cluster's id; "": not known yet
	Drains  bool      `json:"drains,omitzero"`  // it gets no new work
	Leaves  bool      `json:"leaves,omitzero"`  // it leaves the cluster as soon as its attempts have ended
	Left    time.Time `json:"left,omitzero"`    // when it left; it stays out until an operator makes it join

	// The cluster has scopes, so the API needs a token even without a leader.
	Scoped bool `json:"scoped,omitzero"`

	Admission uint64 `json:"admission,omitzero"` // of a remote worker; 0: it was never admitted
	Removed   bool   `json:"removed,omitzero"`   // that admission is void

	Diverged uint64 `json:"diverged,omitzero"` // the log index at which its state was found to differ; 0: it does not

	Told string `json:"told,omitzero"` // the alerts that it has opened without a leader; see encodeTold

}

const (
	memberFileName = "member.json"
	maxMemberFile  = 64 << 10
)

// openMemberFile reads the file in a data directory. For "", the state is only kept in memory.
func openMemberFile(dir string) (*memberFile, error) {
	if dir == "" {
		return &memberFile{}, nil
	}
	m := &memberFile{path: filepath.Join(dir, memberFileName)}
	data, err := text.ReadFile(m.path, maxMemberFile)
	if errors.Is(err, os.ErrNotExist) {
		return m, nil
	}
	if err == nil {
		err = json.Unmarshal(data, &m.state)
	}
	if err != nil {
		return nil, fmt.Errorf(`%s: %w: expected JSON such as {"name": "s1"}: fix or remove the file`, m.path, err)
	}
	m.saved = m.state
	return m, nil
}

func (m *memberFile) get() memberState {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.state
}

// update changes the state. The change is durable when update returns; after an error, the next update or
// flush tries again. A disk that hangs is an error, so that an operator can still drain the member.
func (m *memberFile) update(change func(*memberState)) error {
	m.mu.Lock()
	change(&m.state)
	m.mu.Unlock()
	if m.disk == nil || m.path == "" {
		return m.flush()
	}
	written := make(chan error, 1)
	m.disk.awaitWrite(func() { written <- m.flush() })
	select {
	case err := <-written:
		return err
	default:
		return fmt.Errorf("%s: %w", m.path, raftlog.ErrHangs)
	}
}

// flush stores the latest state, unless the file has it already.
func (m *memberFile) flush() error {
	m.writing.Lock()
	defer m.writing.Unlock()
	state := m.get()
	if state == m.saved || m.path == "" {
		return nil
	}
	data, err := json.Marshal(state)
	if err == nil {
		err = replaceFile(m.path, append(data, '\n'))
	}
	if err != nil {
		return fmt.Errorf("%s: %w", m.path, err)
	}
	m.saved = state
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

// save changes the member file. If that fails, it logs the consequence.
func (m *member) save(consequence string, change func(*memberState)) {
	if err := m.file.update(change); err != nil {
		m.log.Warn("cannot save "+memberFileName+": "+consequence, "error", err)
	}
}
