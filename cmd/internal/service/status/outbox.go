package status

import (
	"fmt"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/access"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// gapReportedFor is how long a loss of rows is a warning, so that it is seen after a week off. The archive
// keeps naming it.
const gapReportedFor = 10 * 24 * time.Hour

// rollbackReportedFor is how long a rollback is a problem. A person has caused it, and looks at the status next.
const rollbackReportedFor = 24 * time.Hour

// addOutbox reports an archive that cannot be written: a write has failed, or this member's check of the storage.
func (r *Reporter) addOutbox(c *gateway.Client, s *api.Status) error {
	settings, err := c.Settings()
	state := settings.Archive
	if standing := r.member.Standing(); state != nil && state.Error == "" && standing.ArchiveError != "" {
		state = proto.CloneOf(state)
		state.Error = standing.ArchiveError
		state.FailingNs = wire.Nanos(standing.ArchiveFailing)
	}
	reportOutbox(s, state, c.Sees(access.AllScopes), time.Now())
	reportGivenUp(c, s, state.GetUnsent())
	return err
}

// checkArchiveAccess reports the servers that do not find the archive, or reach it with unexpected credentials.
func (r *Reporter) checkArchiveAccess(s *api.Status, members []api.Member, health []api.Health) {
	awayHere := r.member.Standing().ArchiveError != "" // addOutbox reports that, with the cause
	for i, m := range members {
		if health[i].OtherCredentials {
			s.Warnings = append(s.Warnings, m.Name+" does not access the archive with the credentials that its AWS "+
				"variables or files specify: run orrery archive set again to see the cause")
		}
		if health[i].ArchiveAway && !awayHere {
			failingArchive.report(s, subject{name: m.Name},
				"server %s does not find the cluster's archive: check its mount; its log has the cause", m.Name)
		}
	}
}

// reportOutbox gives addresses and counts only to those who see the whole cluster.
func reportOutbox(s *api.Status, state *orrerypb.ArchiveState, seesAll bool, now time.Time) {
	a := api.FromArchive(state)
	switch {
	case a.Error == "":
	case seesAll:
		failingArchive.report(s, subject{since: a.FailingSince},
			"the archive %s cannot be written (failing for %s): %s; jobs still run, "+
				"and %d executions and audit entries wait to be archived (%d %% of the limit)",
			a.URL, api.Ago(a.FailingSince, now), a.Error, a.Waiting, 100*a.WaitingBytes/store.ArchiveOutboxBytes)
	default:
		failingArchive.report(s, subject{since: a.FailingSince},
			"the archive cannot be written (failing for %s); jobs still run, and their history waits to be archived",
			api.Ago(a.FailingSince, now))
	}
	if at := wire.Time(state.GetBehindNs()); state.GetRecovered() || now.Sub(at) < rollbackReportedFor {
		rolledBack.report(s, subject{},
			"the state may have lost changes in a recovery or rollback: work may run again or be skipped, "+
				"and revoked access may be back; check the latest executions, and orrery audit")
	}
	if d := a.Dropped; d != nil && now.Sub(wire.Time(state.DroppedNs)) < gapReportedFor {
		lost := "executions or audit entries"
		if seesAll {
			lost = fmt.Sprintf("%d executions and %d audit entries", d.Executions, d.AuditEntries)
		}
		s.Warnings = append(s.Warnings, fmt.Sprintf("the archive lacks %s from %s to %s: "+
			"they were dropped because too many were waiting to be archived",
			lost, d.From.UTC().Format(time.RFC3339), d.To.UTC().Format(time.RFC3339)))
	}
}
