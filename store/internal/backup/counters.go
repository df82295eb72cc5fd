package backup

import (
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/internal/restore"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
	"github.com/orrery-scheduler/orrery/store/internal/upgrade"
)

// Counters holds the last id of each kind that a state has issued. The counters only grow.
type Counters struct {
	UID, Execution, Fence, Notification, Audit uint64
}

// CountersOf returns the id counters in a state's metadata, which must not be nil.
func CountersOf(m *orrerypb.StateMeta) Counters {
	return Counters{
		UID:          m.LastUid,
		Execution:    m.LastExecution,
		Fence:        m.LastFence,
		Notification: m.LastNotification,
		Audit:        m.LastAudit,
	}
}

// SkipIDs advances all id counters of s, a state that was read from a backup, to an execution id that another state has
// issued. It does so only if the id shows that the other state has been through more restores than s.
//
// Each restore adds the same gap to the counters, so two clusters that restore the same backup would issue the same
// ids. With SkipIDs, the ids of the second cluster lie a full gap above those of the first.
func SkipIDs(s *txn.State, execution uint64) {
	if facts.RestoresBefore(execution) <= facts.RestoresBefore(s.Meta.LastExecution) {
		return
	}
	m := proto.CloneOf(s.Meta)
	counters := []*uint64{&m.LastUid, &m.LastExecution, &m.LastFence, &m.LastNotification, &m.LastAudit}
	if m.Archive != nil {
		counters = append(counters, &m.Archive.LastRow)
	}
	for _, last := range counters {
		*last = max(*last, execution)
	}
	s.Meta = m
	s.KV.Update(func(t *kv.Tx) { t.Put(records.Meta.Key(), records.Encode(m)) })
}

// raiseCounters sets each id counter a full gap above its values in the backup and in the replaced state. It also sets
// the log position and adds the cluster-wide pauses of the replaced state.
func raiseCounters(s *txn.State, as Raised) {
	m := proto.CloneOf(s.Meta)
	m.LastUid = facts.RestoreGap + max(m.LastUid, as.Above.UID)
	m.LastExecution = facts.RestoreGap + max(m.LastExecution, as.Above.Execution)
	m.LastFence = facts.RestoreGap + max(m.LastFence, as.Above.Fence)
	m.LastNotification = facts.RestoreGap + max(m.LastNotification, as.Above.Notification)
	m.LastAudit = facts.RestoreGap + max(m.LastAudit, as.Above.Audit)
	// The backup lacks the answers to later requests, so a retry of such a request must not be applied again.
	m.RequestFloorNs = max(m.RequestFloorNs, as.Floor.UnixNano())
	m.Paused = m.Paused || as.Pauses.Schedule
	m.WritesPaused = m.WritesPaused || as.Pauses.Writes
	s.Meta = m
	s.Index = as.Index
	s.Term = as.Term
}

const (
	// VersionGap is the step by which the version numbers of definitions jump after a restore, so that the number of a
	// lost version is not used again. It is small enough for people to read, and no definition is edited that often
	// between a backup and its restore.
	VersionGap = 1_000_000

	// clustersKept limits how many ids a state remembers of the other clusters whose backups it was restored from.
	clustersKept = 16
)

// recordRestore stores in the state's metadata when the restore happened, above which number new versions of
// definitions begin, and which other clusters the state descends from. It also raises the backup to the
// replaced state's version, whose records it is about to receive.
func recordRestore(tx *txn.Tx, w *witnesses, opts restore.Options) {
	replaced := w.replaced.meta
	upgrade.RaiseVersion(tx, &orrerypb.RaiseVersion{Version: replaced.GetVersion()})
	used := max(
		lastVersion(tx.KV), tx.Meta.Restored.GetVersionFloor(),
		w.replaced.lastVersion, replaced.GetRestored().GetVersionFloor(),
	)
	var clusters []string
	all := slices.Concat(
		replaced.GetRestored().GetClusters(), tx.Meta.Restored.GetClusters(), []string{tx.State.BackupOf},
	)
	for _, id := range slices.Backward(all) {
		if id != "" && id != opts.Cluster && !slices.Contains(clusters, id) && len(clusters) < clustersKept {
			clusters = append(clusters, id)
		}
	}
	slices.Reverse(clusters)
	tx.Meta.LastAtNs = max(tx.Meta.LastAtNs, tx.At) // lets the next leader notice if its clock is behind the restore
	tx.Meta.Restored = &orrerypb.Restored{
		AtNs:         tx.Meta.LastAtNs,
		VersionFloor: VersionGap * max(used/VersionGap+1, facts.RestoresBefore(tx.Meta.LastExecution)),
		Clusters:     clusters,
		TakenOverNs:  max(tx.Meta.Restored.GetTakenOverNs(), replaced.GetRestored().GetTakenOverNs()),
		Unread:       tx.Meta.Restored.GetUnread(), // the backup still lacks what that archive knows
	}
	switch {
	case opts.Drill: // it takes nothing over, so a later restore of the same backup still goes by the archive
		beginDrill(tx)
	case tx.State.BackupOf != "" && !isBackupOf(tx.State, opts.Cluster):
		tx.Meta.Restored.TakenOverNs = tx.Meta.Restored.AtNs
	}
}

// lastVersion returns the highest version number of any stored job or named definition.
func lastVersion(t *kv.Tx) (last uint64) {
	for _, prefix := range []string{records.Definitions.Prefix, records.Named.Prefix} {
		t.Scan(prefix, "", func(key, _ string) bool {
			last = max(last, records.LastNumber(key))
			return true
		})
	}
	return last
}
