package archive

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/orrery-scheduler/orrery/internal/gap"
	"github.com/orrery-scheduler/orrery/internal/restore"
	"github.com/orrery-scheduler/orrery/internal/snapshotfile"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// ReadEvidence returns what an archive knows of the time since a snapshot with these counters. open is as for
// [restore.NewEvidence]. If some of that cannot be read before ctx ends, the page says why. It has no rows.
func ReadEvidence(
	ctx context.Context, b Bucket, snapshot *orrerypb.StateMeta, open []uint64,
) (*restore.Evidence, Page) {
	evidence, reader := restore.NewEvidence(snapshot, open), NewReader(b)
	var mu sync.Mutex
	collect := func(row *orrerypb.ArchiveRow) bool {
		mu.Lock()
		defer mu.Unlock()
		evidence.Add(row)
		return false
	}
	executions := Query{MinID: snapshot.GetLastExecution() + 1, Limit: 1, Match: collect}
	if len(open) > 0 {
		executions.MinID = open[0]
	}
	// An older execution has ended again if a member has come back with an attempt that was lost.
	taken := time.Unix(0, snapshot.GetLastAtNs())
	lateResults := Query{Before: executions.MinID, writtenSince: taken, Limit: 1, Match: collect}
	hidesEvidence := func(g *orrerypb.ArchiveGap) bool {
		return !slices.Contains([]gap.Cause{gap.Before, gap.AuditBefore, gap.NoHistory}, gap.Cause(g.Cause))
	}
	var missing Page
	audit := Query{Audit: true, MinID: snapshot.GetLastAudit() + 1, Limit: 1, Match: collect}
	accepted := Query{Audit: true, accepted: true, MinID: snapshot.GetArchive().GetLastRow() + 1, Limit: 1, Match: collect}
	// Revocations come first: there may be no time for all runs. Accepted work comes last, as most of it has ended.
	for _, q := range []Query{audit, executions, lateResults, accepted} {
		q.MatchGap = hidesEvidence
		q.GapsSince = taken
		for more := true; more && missing.Away == nil; more = q.Before != 0 {
			page := reader.Finish(ctx, NewSearch(q), 0)
			missing.add(page)
			q.Before = page.More
		}
	}
	return evidence, missing
}

// CheckWhole returns an error if an archive is known to lack rows that [ReadEvidence] needs, as it does while somebody
// copies it back. missing is the page of that function. lastFile is a file that was written there, or "".
func CheckWhole(ctx context.Context, b Bucket, missing Page, lastFile string) error {
	switch {
	case len(missing.Unreadable) > 0:
		return errors.New(missing.Unreadable[0])
	case !missing.Expired.IsZero():
		return fmt.Errorf("it has no files for the history up to %s", missing.Expired.Add(-1).Format(time.RFC3339))
	}
	latest, err := LastFile(ctx, b)
	_, has := sealOf(latest)
	_, needs := sealOf(lastFile)
	switch {
	case err != nil:
		return err
	case latest == "":
		return errors.New("it has no files of rows")
	case has < needs:
		return fmt.Errorf("it lacks %s, and any later file", lastFile)
	}
	return nil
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
	return WriterOf(ctx, b, chosen)
}

// WriterOf returns the id of the cluster that has stored a snapshot, or "" if that is not known.
func WriterOf(ctx context.Context, b Bucket, s Snapshot) string {
	object, err := b.Get(ctx, s.Name())
	if err != nil {
		return ""
	}
	defer object.Close()
	return snapshotfile.ClusterOf(object)
}

// add takes what another page lacks.
func (p *Page) add(other Page) {
	p.Away = other.Away
	for _, clause := range other.Unreadable {
		if !slices.Contains(p.Unreadable, clause) {
			p.Unreadable = append(p.Unreadable, clause)
		}
	}
	if other.Expired.After(p.Expired) {
		p.Expired = other.Expired
	}
	p.Others = max(p.Others, other.Others)
	for _, g := range other.Gaps {
		if !slices.Contains(p.Gaps, g) {
			p.Gaps = append(p.Gaps, g)
		}
	}
}
