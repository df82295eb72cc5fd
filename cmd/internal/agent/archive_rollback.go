package agent

import (
	"context"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/archive"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// Nothing in a data directory says that it is an old copy. So each leader looks in the archive for a file that its
// state never sealed, before it writes any.

// comparison says which storage a leader has compared with its state.
type comparison struct {
	term    uint64
	storage *archive.Guard
}

// admitRows implements [archive.Admit].
func (m *clusterMember) admitRows(ctx context.Context, g *archive.Guard, w actors.WriteArchive) error {
	if err := m.compareArchive(ctx, g, w.Location); err != nil {
		return err
	}
	state, err := m.archiveState(ctx)
	if err == nil && state.GetSealed().GetName() != w.Name {
		return check.Errorf(check.Conflict, "%s is no longer the file to write", w.Name)
	}
	return err
}

// compareArchive has the state allow for a rollback if the storage shows one. It looks once in each leadership. Calls
// may overlap, as the state decides.
func (m *clusterMember) compareArchive(ctx context.Context, g *archive.Guard, at *orrerypb.ArchiveLocation) error {
	_, term := m.raft.Leader()
	this := comparison{term, g}
	if last := m.storage.compared.Load(); last != nil && *last == this {
		return nil
	}
	askStatus := func() (*orrerypb.Response, error) {
		return m.ask(ctx, &orrerypb.Request{Body: &orrerypb.Request_Status{Status: &orrerypb.StatusRequest{}}})
	}
	file, err := archive.LastFile(ctx, g)
	if err != nil && !archive.IsRefused(err) { // a folder that may not be listed must not hold up new rows forever
		return err
	}
	status, err := askStatus()
	if err == nil && store.IsBehindArchive(status.GetArchive(), file) {
		err = m.noteRollback(ctx, g, at, file)
	}
	if err == nil {
		m.storage.compared.Store(&this)
	}
	return err
}

// noteRollback reports a file to the state, which seems not to have sealed it.
func (m *clusterMember) noteRollback(
	ctx context.Context, b archive.Bucket, at *orrerypb.ArchiveLocation, file string,
) error {
	command := &orrerypb.SetArchive{Compare: true, Location: at, LastFile: file}
	command.SettledNs = archive.SettledNs(ctx, b, file)
	behind, err := m.setArchive(ctx, command)
	if behind {
		m.log.Warn("the state is older than its archive: new ids skip those in the archive; "+
			"see orrery audit for the changes that were lost, and repeat them", "file", file)
	}
	return err
}

// finishRecovery sends a command without an effect of its own. See [store.State.MarkRecovered]: an idle cluster might
// have no other for long.
func (m *clusterMember) finishRecovery(ctx context.Context) {
	if _, err := m.setArchive(ctx, &orrerypb.SetArchive{Compare: true}); err != nil {
		m.log.Debug("the archive has no gap for the recovery yet", "error", err) // the next check tries again
	}
}
