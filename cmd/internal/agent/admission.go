package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/link"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
	"github.com/orrery-scheduler/orrery/internal/clusterid"
)

// workerKeyFile has the key of a remote worker, in its data directory.
const workerKeyFile = "worker.key"

// openWorkerKey reads the key of a remote worker, or creates it. It is durable before the cluster learns of it:
// otherwise a crash could leave the name taken by a key that nobody has.
func (m *remoteWorker) openWorkerKey(context.Context) error {
	path, fresh := filepath.Join(m.cfg.DataDir, workerKeyFile), link.NewKey()
	data, err := text.ReadFile(path, maxMemberFile)
	m.key = link.Key(strings.TrimSpace(string(data)))
	switch missing := errors.Is(err, os.ErrNotExist); {
	case missing && m.file.get().Admission == 0:
		if _, err := m.cfg.WorkerToken(); err != nil { // even while the cluster cannot be reached
			return err
		}
		m.key, err = fresh, replaceFile(path, []byte(fresh+"\n"))
	case missing || (err == nil && len(m.key) != len(fresh)):
		err = fmt.Errorf(
			"%s is missing or damaged: restore it, or run orrery member delete %s and start with an empty data-dir",
			path, m.name,
		)
	}
	if err != nil {
		return fmt.Errorf("the key of this worker: %w", err)
	}
	m.vault = m.key.Vault()
	return nil
}

// admitted records the admission of a remote worker. In another cluster, it first starts over as any agent does.
func (m *remoteWorker) admitted(a link.Admission) error {
	if own := m.file.get().Cluster; own != "" && !clusterid.SameCluster(own, a.Cluster) {
		return movedError{a.Cluster}
	}
	m.save("after a restart this worker will follow any cluster that knows its key", func(n *memberState) {
		n.Cluster = a.Cluster
		n.Admission = a.ID
	})
	return nil
}

// retire ends the attempts of a removed worker, and returns the error with which it exits, now and at each later start.
func (m *remoteWorker) retire() error {
	m.save("after a restart this worker will ask the cluster again", func(n *memberState) { n.Removed = true })
	if n := m.executor.Count(); n > 0 {
		m.log.Warn("ending the attempts of this worker, which was removed", "attempts", n)
	}
	m.endAttempts()
	m.executor.ForgetEnded()
	return fmt.Errorf("%w: to admit it again, empty its data-dir %s, and start it with a valid token",
		link.ErrRemoved, m.cfg.DataDir)
}

// overtake makes the next incarnation later than that of a clone, which has gone. It returns why unless that fails.
func (m *remoteWorker) overtake(why link.Superseded) (err error) {
	m.log.Warn("restarting with a new incarnation", "why", why)
	later := time.Unix(int64(why.Latest)+1, 0)
	if why.Latest == m.incarnation {
		err = m.dir.Disown(later)
	} else {
		_, err = m.dir.Incarnation(later)
	}
	return cmp.Or(err, error(why))
}
