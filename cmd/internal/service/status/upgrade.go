package status

import (
	"fmt"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// addUpgradeNotes reports the jobs that the conversion of an earlier release's data has changed.
func addUpgradeNotes(c *gateway.Client, s *api.Status) error {
	notes, more, err := c.UpgradeNotes()
	for _, note := range notes {
		var changes []string
		for _, change := range note.Changes {
			changes = append(changes, describeChange(change))
		}
		upgradedJob.report(s, subject{name: note.Job, scope: note.Scope},
			"the upgrade has changed job %s: %s. When that is dealt with, run orrery problem acknowledge %s, which is final",
			note.Job, strings.Join(changes, "; "), upgradedJob.id(note.Job))
	}
	if more > 0 {
		upgradedJob.report(s, subject{}, "the upgrade has changed %d more jobs, which are listed once these are settled", more)
	}
	return err
}

func describeChange(c *orrerypb.UpgradeChange) string {
	at := wire.Time(c.AtNs).UTC().Format(time.RFC3339)
	switch c.Kind {
	case store.UpgradeWrittenKey:
		return "it has written " + c.Value + " to keep the meaning, so copy that from orrery job export to the job's file"
	case store.UpgradeLimit:
		return c.Key + " now holds during an outage, so a member that is cut off kills the attempts that count against it"
	case store.UpgradeOutput:
		return c.Key + " now takes only stdout from the job before it, and fails the execution if that is too long"
	case store.UpgradeParam:
		return fmt.Sprintf(`{{param "NAME"}} in %s is no longer plain text, so the job is disabled`, c.Key)
	case store.UpgradeElsewhere:
		return "the executor elsewhere is built in and runs nothing, so its plugin needs another name"
	case store.UpgradeFrom:
		return c.Key + ".from names a job that is not in needs, so it never gets that job's result, and a write of it is now refused"
	case store.UpgradePendingCount:
		return "W keeps counting as it does this month, but was to change afterwards, so write working_days: " + c.Value +
			" when the month has ended"
	case store.UpgradeLostWrite:
		return "release 1.0.0 has lost the write of " + at
	case store.UpgradeLostDelete:
		return "release 1.0.0 has lost its deletion of " + at
	}
	return c.Kind + " " + c.Key
}

// addOutdatedMembers reports the members that get no work, because their release is older than the state.
func addOutdatedMembers(c *gateway.Client, s *api.Status) error {
	for _, m := range c.MembersAsLeaderSees() {
		if m.Outdated && m.Status == api.MemberAlive {
			outdatedMember.report(s, subject{name: m.Name},
				"member %s runs an earlier release: it finishes its jobs, and gets no new ones until it is upgraded", m.Name)
		}
	}
	return nil
}
