package catalog

import (
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// NamedView returns the current version of a definition that exists, with its users.
func NamedView(q txn.Query, ref string) *orrerypb.NamedView {
	view := &orrerypb.NamedView{Record: defs.Current(q.State.Catalog, ref), Uses: load.CountUsers(q.KV, ref)}
	for _, pause := range defs.PausesNaming(q.State.Catalog, ref) {
		view.Pauses = append(view.Pauses, pick.If(
			txn.SeesNamed(q.Rights, defs.Current(q.State.Catalog, defs.RefOf(wire.KindPause, pause)).Named), pause, "of another scope",
		))
	}
	for _, uid := range load.UsersAfter(q.KV, ref, 0, JobsShown) {
		view.Jobs = append(view.Jobs, q.ShownName(q.State.JobRow(q.KV, uid)))
	}
	return view
}
