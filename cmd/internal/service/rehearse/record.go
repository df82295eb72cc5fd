package rehearse

import (
	"io"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// Script decides how an attempt on a member ends. It gets the result that was drawn, and must keep its start.
type Script func(attempt *orrerypb.RunAttempt, drawn execution.Result) execution.Result

// Record simulates the time from From to To, and writes a snapshot that gives a cluster this past. Unlike
// [Rehearsal.Run] it keeps the whole definitions and their history, so approvals and parameters apply. Attempts that
// have not ended by To stay open. script must not be nil. The errors are those of Run, and of writing.
func (r Rehearsal) Record(script Script, to io.Writer) error {
	if err := r.check(); err != nil {
		return err
	}
	state, err := store.Open()
	if err != nil {
		return err
	}
	defer state.Close()
	w := newWorld(&r, 1, r.From)
	w.state = state
	w.script = script
	if err := w.define(r.From); err != nil {
		return err
	}
	ended := false
	w.at(r.To, func() { ended = true })
	w.begin()
	for !ended {
		w.step()
	}
	// This takes back rareHeartbeat. The command has no time, so the long leases count as expired.
	w.configure(r.Config)
	snapshot := state.Snapshot()
	defer snapshot.Close()
	_, err = snapshot.WriteTo(to)
	return err
}

// isRecorded reports whether the state outlives the simulation.
func (w *world) isRecorded() bool { return w.script != nil }

// configure writes the cluster's settings.
func (w *world) configure(config job.ClusterConfig) {
	set := &orrerypb.SetClusterConfig{Config: wire.FromConfig(config)}
	w.apply(&orrerypb.Command{Body: &orrerypb.Command_SetClusterConfig{SetClusterConfig: set}})
}
