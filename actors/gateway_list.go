package actors

import (
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// pendingList is the progress of a write of several jobs. Each job is read on its own: if one
// changes meanwhile, the state rejects the whole list, which is then computed again.
type pendingList struct {
	refs  []uint64 // of the queries, by job: first those to write, then those to delete
	reads []JobRead
	left  int
}

// awaits reports whether a query is for this write.
func (w *pendingWrite) awaits(ref uint64) bool {
	return w.ref == ref || (w.list != nil && slices.Contains(w.list.refs, ref))
}

func namesIn(list *orrerypb.WriteJobsRequest) (names []string) {
	for _, put := range list.GetPuts() {
		names = append(names, put.GetJob().GetName())
	}
	for _, d := range list.GetDeletes() {
		names = append(names, d.GetName())
	}
	return names
}

// beginList reads the jobs of a list.
func (g *Gateway) beginList(r *clientRequest, names []string) {
	r.write.list = &pendingList{reads: make([]JobRead, len(names)), left: len(names)}
	for _, name := range names {
		ref := g.newRef(r)
		r.write.list.refs = append(r.write.list.refs, ref)
		g.env.Send(Address{Actor: StoreName}, ReadJob{
			ReplyTo: GatewayName,
			Ref:     ref,
			Name:    name,
			Author:  r.body.GetAuthor(),
			Request: r.body.GetRequestId(),
		})
	}
}

// listRead takes the answer to one query, and computes the command after the last.
func (g *Gateway) listRead(r *clientRequest, m JobRead) {
	list := r.write.list
	list.reads[slices.Index(list.refs, m.Ref)] = m
	list.left--
	if list.left > 0 {
		return
	}
	at := g.clock.Now()
	var command *orrerypb.Command
	var err error
	if backfill := r.body.GetStartBackfill(); backfill != nil {
		if g.edits.writeAny(backfill.GetNames()) {
			r.refusal = refusal(check.Unavailable, "a job of the backfill is being edited")
			g.retryAfter(r, retryRefusedAfter)
			return
		}
		command, err = list.backfill(backfill, at)
	} else {
		command, err = list.command(r.body.GetWriteJobs(), func(read JobRead) jobEdit {
			return g.edit(read, at)
		})
	}
	if err != nil {
		g.refuse(r, m, err)
		return
	}
	if !g.waitsForSettings(r) {
		g.propose(r, command, at)
	}
}

func (l *pendingList) backfill(request *orrerypb.StartBackfillRequest, at time.Time) (*orrerypb.Command, error) {
	var jobs []*store.Definition
	for _, read := range l.reads {
		jobs = append(jobs, read.Definition)
	}
	start, err := store.PlanBackfill(jobs, request, at)
	return &orrerypb.Command{
		Revision: l.reads[0].Catalog.Revision(),
		Body:     &orrerypb.Command_StartBackfill{StartBackfill: start},
	}, err
}

func (l *pendingList) command(request *orrerypb.WriteJobsRequest, edit func(JobRead) jobEdit) (*orrerypb.Command, error) {
	list := &orrerypb.WriteJobs{Memo: request.GetMemo()}
	for i, put := range request.GetPuts() {
		command, err := edit(l.reads[i]).put(put)
		if err != nil {
			return nil, check.Errorf(check.CodeOf(err), "job %s: %v", put.GetJob().GetName(), err)
		}
		list.Puts = append(list.Puts, command.PutJob)
	}
	for i, d := range request.GetDeletes() {
		list.Deletes = append(list.Deletes, edit(l.reads[len(list.Puts)+i]).delete(d).DeleteJob)
	}
	oldest := l.reads[0].Catalog.Revision() // they were read in order
	return &orrerypb.Command{Revision: oldest, Body: &orrerypb.Command_WriteJobs{WriteJobs: list}}, nil
}
