package status

import (
	"fmt"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// outputPatience is how long output or a snapshot may wait for the archive before that is a problem: longer than a
// bucket's maintenance or a rolling restart.
const outputPatience = 15 * time.Minute

// checkOutput reports output that waits for the archive, and output that never got there.
func checkOutput(s *api.Status, members []api.Member, health []api.Health) {
	var dropped []string
	for i, m := range members {
		u := health[i].Unsent
		if u == nil {
			continue
		}
		if time.Duration(u.Waited) >= outputPatience {
			unsentOutput.report(s, subject{name: m.Name},
				"output has waited on %s for %s to be archived (attempts affected: %d): "+
					"its log has the cause",
				m.Name, api.Ago(time.Time{}, time.Time{}.Add(time.Duration(u.Waited))), u.Waiting)
		}
		if u.Dropped > 0 {
			dropped = append(dropped, fmt.Sprintf("%s has dropped output before it was archived (attempts affected: "+
				"%d): its log has the cause; if its spool is full, raise its spool-max-bytes or spool-max-age",
				m.Name, u.Dropped))
		}
	}
	s.Warnings = append(s.Warnings, first(dropped)...)
	if n := len(dropped); n > maxItems {
		s.Warnings = append(s.Warnings, fmt.Sprintf("more members have output that is not archived, at least %d in all",
			n))
	}
}

// givenUpReportedFor is as long as a member reports the output that it has dropped.
const givenUpReportedFor = 24 * time.Hour

// reportGivenUp warns of the output that remote workers have given up with their keys.
func reportGivenUp(c *gateway.Client, s *api.Status, all []*orrerypb.UnsentOutput) {
	var lines []string
	for _, u := range slices.Backward(all) {
		worker := api.Member{Remote: &api.RemoteWorker{Scope: u.Scope}}
		if time.Since(wire.Time(u.AtNs)) < givenUpReportedFor && c.SeesMember(worker) {
			lines = append(lines, fmt.Sprintf("%s shut down before it had sent its output to the archive "+
				"(attempts affected: %d): that output is lost; on a slow connection, raise stop-timeout", u.Member,
				u.Attempts))
		}
	}
	s.Warnings = append(s.Warnings, first(lines)...)
}

// checkSnapshot reports that a snapshot is not stored. The cause names the archive, and is not for everybody.
func checkSnapshot(s *api.Status, standing gateway.Standing, withCause bool) {
	if standing.SnapshotError == "" || time.Since(standing.SnapshotFailing) < outputPatience {
		return
	}
	problem := "the latest snapshot has not reached the archive for " + api.Ago(standing.SnapshotFailing, time.Now())
	if withCause {
		problem += ": " + standing.SnapshotError
	}
	unsentSnapshot.report(s, subject{since: standing.SnapshotFailing}, "%s", problem)
}
