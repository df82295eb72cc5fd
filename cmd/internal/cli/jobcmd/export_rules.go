package jobcmd

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/pause"
	"github.com/orrery-scheduler/orrery/internal/schedule"
)

// The servers of releases 1.0.0 and 1.1.0 do not know the key "rules", so their definitions lack it. A newer cluster
// would read such a definition by the current rules, and might run a payroll on another day. So the export adds the key
// itself. If the export is applied to the old cluster again, that cluster ignores the key with a warning.

// addFormerRules changes definitions from a cluster whose leader runs release 1.0.0 or 1.1.0 in place, so that they mean
// the same on any later cluster. If only the answering member is that old, the rules cannot be known, and addFormerRules
// writes a warning to warnings.
func addFormerRules(ctx context.Context, c *client.Client, warnings io.Writer, jobs []api.Job, named []api.Named) error {
	dependsOnRules := func(j api.Job) bool { return needsRules(j, schedule.Rules6) }
	if !slices.ContainsFunc(jobs, dependsOnRules) && !slices.ContainsFunc(named, lacksHolds) {
		return nil
	}
	leader, err := c.Leader(ctx)
	if err != nil && check.CodeOf(err) != check.NotFound { // a local read works without a leader
		return fmt.Errorf("find out the release of the leader: %w", err)
	}
	if !lacksRules(leader.Version) {
		return warnOfOldMember(ctx, c, warnings)
	}
	isLater, err := c.KnowsArchives(ctx) // tells the two releases apart
	if err != nil {
		return fmt.Errorf("find out the release of the leader: %w", err)
	}
	rules := schedule.Rules6
	if isLater {
		rules = schedule.Rules7
	}
	for i := range jobs {
		if needsRules(jobs[i], rules) {
			jobs[i].Rules = int(rules)
		}
	}
	for i := range named {
		if rules == schedule.Rules6 && lacksHolds(named[i]) {
			named[i].Holds = pause.HoldsDue.String()
		}
	}
	return nil
}

// needsRules reports whether a job lacks the key "rules", and means something else under rules than under the current
// rules.
func needsRules(j api.Job, rules schedule.Rules) bool {
	def, _ := j.ToDomain(job.ClusterConfig{}) // a job that is invalid without its calendars is still returned
	return j.Rules == 0 && len(job.RuleChanges(def, rules)) > 0
}

// lacksHolds reports whether n is a pause of jobs that does not say what it holds back.
func lacksHolds(n api.Named) bool { return n.Pause != "" && len(n.Members) == 0 && n.Holds == "" }

// lacksRules reports whether a member with this version runs release 1.0.0 or 1.1.0, which both call themselves 1.0.0.
func lacksRules(version string) bool { return strings.HasPrefix(version, "1.0.0") }

// warnOfOldMember warns if the member that answers leaves the rules out, although the cluster may know them. The warning
// is a YAML comment, like that of warnIfRedacted.
func warnOfOldMember(ctx context.Context, c *client.Client, w io.Writer) error {
	self, err := c.Agent(ctx)
	if err != nil {
		return fmt.Errorf("find out the release of the member: %w", err)
	}
	if lacksRules(self.Agent["version"]) {
		fmt.Fprintf(w, "# warning: %s runs an older release that omits the key rules, "+
			"so these definitions may mean something "+
			"else on another cluster: export through an upgraded member\n", self.Agent["name"])
	}
	return nil
}
