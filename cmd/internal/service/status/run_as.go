package status

import (
	"slices"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/store"
)

// addSharedUsers tells an admin of the members whose jobs could read the cluster's secret. Where the API needs no token,
// that would give them nothing more.
func addSharedUsers(c *gateway.Client, s *api.Status) error {
	if !c.Caller().IsAdmin() || c.Caller().Way == store.WayAnonymous {
		return nil
	}
	var names []string
	for _, m := range gateway.CandidatesOf(c.MembersAsReported()) {
		if !gateway.IsRemote(m) && !m.UsersUnknown && m.RunAs == "" && slices.Contains(m.Executors, option.ExecutorShell) {
			names = append(names, m.Member)
		}
	}
	if names != nil {
		s.Warnings = append(s.Warnings, "members whose jobs run as the agent's user, and can read the cluster's secret and "+
			"destroy its data: "+api.ListNames(names)+"; set run-as there")
	}
	return nil
}
