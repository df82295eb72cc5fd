package jobcmd

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	domain "github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/pause"
	"github.com/orrery-scheduler/orrery/internal/schedule"
)

// The servers of releases 1.0.0 and 1.1.0 do not know the key "rules", so their definitions lack it. A newer cluster
// would read such a definition by the current rules, and might run a payroll on another day. So the export adds the key
// itself. If the export is applied to the old cluster again, that cluster ignores the key with a warning.

// addFormerRules changes definitions from a cluster of release 1.0.0 or 1.1.0 in place, so that they mean the same on
// any later cluster. It leaves the definitions of other clusters alone.
func addFormerRules(ctx context.Context, c *client.Client, jobs []api.Job, named []api.Named) error {
	dependsOnRules := func(j api.Job) bool { return needsRules(j, schedule.Rules6) }
	if !slices.ContainsFunc(jobs, dependsOnRules) && !slices.ContainsFunc(named, lacksHolds) {
		return nil
	}
	rules, err := rulesOfServers(ctx, c)
	if err != nil {
		return fmt.Errorf("find out the release of the servers: %w", err)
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
func needsRules(j api.Job, rules orrery.Rules) bool {
	job, _ := j.ToDomain(orrery.ClusterConfig{}) // a job that is invalid without its calendars is still returned
	return j.Rules == 0 && len(domain.RuleChanges(job, rules)) > 0
}

// lacksHolds reports whether n is a pause of jobs that does not say what it holds back.
func lacksHolds(n api.Named) bool { return n.Pause != "" && len(n.Members) == 0 && n.Holds == "" }

// rulesOfServers returns the rules by which a cluster reads a stored job that it shows without the key "rules".
func rulesOfServers(ctx context.Context, c *client.Client) (orrery.Rules, error) {
	members, err := c.Members(ctx)
	if err != nil {
		return 0, err
	}
	servers := slices.DeleteFunc(members, func(m api.Member) bool { return !m.Server || m.Status != api.MemberAlive })
	// Both old releases call themselves 1.0.0.
	isNewer := func(m api.Member) bool { return !strings.HasPrefix(m.Version, "1.0.0") }
	if len(servers) == 0 || slices.ContainsFunc(servers, isNewer) {
		return schedule.CurrentRules, nil
	}
	// Only the later of the two releases has the route for the archive.
	_, err = c.Archive(ctx)
	switch orrery.CodeOf(err) {
	case orrery.NotFound:
		return schedule.Rules6, nil
	case "", orrery.Forbidden:
		return schedule.Rules7, nil
	}
	return 0, err
}
