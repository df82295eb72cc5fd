package archive

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/orrery-scheduler/orrery/internal/restore"
	"github.com/orrery-scheduler/orrery/internal/snapshotfile"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// ReadEvidence returns what an archive knows of the time since a snapshot with these counters. firstOpen is the lowest
// id of its open executions, or 0. If some of that cannot be read before ctx ends, the page says why. It has no rows.
func ReadEvidence(
	ctx context.Context, b Bucket, snapshot *orrerypb.StateMeta, firstOpen uint64,
) (*restore.Evidence, Page) {
	evidence, reader := restore.NewEvidence(snapshot), NewReader(b)
	var mu sync.Mutex
	collect := func(row *orrerypb.ArchiveRow) bool {
		mu.Lock()
		defer mu.Unlock()
		evidence.Add(row)
		return false
	}
	executions := Query{MinID: snapshot.GetLastExecution() + 1, Limit: 1, Match: collect}
	if firstOpen != 0 {
		executions.MinID = firstOpen
	}
	var missing Page
	// Revocations come first: there may be no time for all runs.
	for _, q := range []Query{{Audit: true, MinID: snapshot.GetLastAudit() + 1, Limit: 1, Match: collect}, executions} {
		for more := true; more && missing.Away == nil; more = q.Before != 0 {
			page := reader.Finish(ctx, NewSearch(q), 0)
			missing.add(page, snapshot.GetLastAtNs())
			q.Before = page.More
		}
	}
	return evidence, missing
}

// WriterAt returns the id of the cluster that wrote to an archive at a time, by its latest snapshot up to then, or else
// its first. It is "" if that is not known.
func WriterAt(ctx context.Context, b Bucket, at time.Time) string {
	all, err := Snapshots(ctx, b)
	if err != nil || len(all) == 0 {
		return ""
	}
	chosen := all[0]
	for _, s := range all {
		if !s.At.After(at) {
			chosen = s
		}
	}
	object, err := b.Get(ctx, chosen.Name())
	if err != nil {
		return ""
	}
	defer object.Close()
	return snapshotfile.ClusterOf(object)
}

// add takes what another page lacks since a time, in Unix nanoseconds.
func (p *Page) add(other Page, since int64) {
	p.Away = other.Away
	for _, clause := range other.Unreadable {
		if !slices.Contains(p.Unreadable, clause) {
			p.Unreadable = append(p.Unreadable, clause)
		}
	}
	p.Others = max(p.Others, other.Others)
	for _, gap := range other.Gaps {
		if gap.To.UnixNano() >= since && !slices.Contains(p.Gaps, gap) {
			p.Gaps = append(p.Gaps, gap)
		}
	}
}
