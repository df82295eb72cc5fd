package status

import (
	"fmt"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// gapReportedFor is how long a loss of rows is a warning, so that it is seen after a week off. The archive
// keeps naming it.
const gapReportedFor = 10 * 24 * time.Hour

// addOutbox reports an archive that cannot be written.
func addOutbox(c *gateway.Client, s *api.Status) error {
	settings, err := c.Settings()
	reportOutbox(s, settings.Archive, c.Sees(orrery.AllScopes), time.Now())
	return err
}

// reportOutbox gives addresses and counts only to those who see the whole cluster.
func reportOutbox(s *api.Status, state *orrerypb.ArchiveState, seesAll bool, now time.Time) {
	a := api.FromArchive(state)
	switch {
	case a.Error == "":
	case seesAll:
		failingArchive.report(s, subject{since: a.FailingSince},
			"the archive %s cannot be written, since %s ago: %s; jobs still run, "+
				"and %d executions and audit entries wait (%d %% of the limit)",
			a.URL, api.Ago(a.FailingSince, now), a.Error, a.Waiting, 100*a.WaitingBytes/store.ArchiveOutboxBytes)
	default:
		failingArchive.report(s, subject{since: a.FailingSince},
			"the archive cannot be written, since %s ago; jobs still run, and their history waits",
			api.Ago(a.FailingSince, now))
	}
	if d := a.Dropped; d != nil && now.Sub(wire.Time(state.DroppedNs)) < gapReportedFor {
		lost := "executions or audit entries"
		if seesAll {
			lost = fmt.Sprintf("%d executions and %d audit entries", d.Executions, d.AuditEntries)
		}
		s.Warnings = append(s.Warnings, fmt.Sprintf("the archive lacks %s from %s to %s: too many waited to be written",
			lost, d.From.UTC().Format(time.RFC3339), d.To.UTC().Format(time.RFC3339)))
	}
}
