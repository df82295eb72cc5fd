package status

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/explain"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
)

// lagThreshold is the number of missing log entries from which a server is reported: a few seconds of a busy cluster.
const lagThreshold = 5000

// addMembers adds the members other than remote workers, including the absent ones that gossip has forgotten.
func (r *Reporter) addMembers(
	c *gateway.Client, s *api.Status, forgotten []api.Member, tooOld []string, withPods map[string]bool,
) {
	members := slices.DeleteFunc(slices.Concat(r.member.Members(), forgotten), func(m api.Member) bool {
		return m.Status == api.MemberLeft || m.Remote != nil
	})
	silent, health := r.probeMembers(c, members)
	servers := map[string]bool{} // whether each server responds
	var full, out []string       // servers that cannot write to their disk, and those among them whose log is full too
	lags := r.member.Lags()
	for i, m := range members {
		about, troubled := subject{name: m.Name}, subject{name: m.Name + ":" + health[i].Trouble}
		if m.Foreign {
			foreignServer.report(s, about,
				"server %s belongs to another cluster: to make it join this one, start it with an empty data-dir"+
					", and keep the old data-dir, which contains the other cluster's jobs", m.Name)
			continue
		}
		s.Members++
		role := "member"
		if m.Server {
			s.Servers++
			role = "server"
			servers[m.Name] = !silent[i]
		}
		_, votes := lags[m.Name]
		switch {
		case slices.Contains(tooOld, m.Name):
			oldServer.report(s, about,
				"server %s runs a release that is too old for the cluster's state: upgrade it, "+
					"or stop it and run orrery member delete %s", m.Name, m.Name)
		case silent[i] && needsOperator(health[i]):
			memberTrouble.report(s, troubled, "%s %s", role, health[i].Reason)
		case silent[i] && m.Name == s.Leader:
			silentLeader.report(s, about,
				"%s %s was the leader and does not answer: no job starts until a new leader is elected",
				role, m.Name)
		case silent[i] && withPods[m.Name]:
			silentMember.report(s, about, "%s %s does not answer; %s", role, m.Name, explain.PodsContinue(m.Name))
		case slices.ContainsFunc(forgotten, func(f api.Member) bool { return f.Name == m.Name }):
			silentMember.report(s, about,
				"%s %s does not answer, and is no longer listed: if it is gone for good, run orrery member delete %[2]s",
				role, m.Name)
		case silent[i]:
			silentMember.report(s, about, "%s %s does not answer", role, m.Name)
		case m.Draining && r.member.Leaves(m.Name):
			leavingMember.report(s, about,
				"%s %s will leave the cluster when its jobs have ended: to keep it, run orrery member join on it",
				role, m.Name)
		case m.Draining && !r.member.Stops(m.Name): // a restart is no problem
			drainedMember.report(s, about,
				"%s %s is drained and gets no new work: to undo, run orrery member drain --undo %s",
				role, m.Name, m.Name)
		case m.Server && lags != nil && !votes && m.Name != s.Member && !needsOperator(health[i]):
			nonVoter.report(s, about, "server %s is not a voter: %s",
				m.Name, cmp.Or(health[i].Reason, "it becomes one when it has caught up"))
		}
		if silent[i] {
			s.Failed = append(s.Failed, m.Name)
		} else if needsOperator(health[i]) {
			memberTrouble.report(s, troubled, "%s %s", role, health[i].Reason)
			if m.Server && cannotWrite(health[i]) {
				full = append(full, m.Name)
			}
			if health[i].Trouble == api.TroubleLog {
				out = append(out, m.Name)
			}
		}
	}
	checkClocks(s, members, silent, health)
	checkMemory(s, members, health)
	checkLags(s, servers, lags)
	checkStates(s, members, health)
	checkOutput(s, members, health)
	checkPodAccess(s, members, health)
	checkEngines(s, members, health)
	r.checkArchiveAccess(s, members, health)
	checkQuorum(s, servers, full, out)
}

// checkQuorum reports whether a quorum of servers responds and can write.
func checkQuorum(s *api.Status, servers map[string]bool, full, out []string) {
	without := func(some []string) (n int) {
		for name, responds := range servers {
			if responds && !slices.Contains(some, name) {
				n++
			}
		}
		return n
	}
	half := len(servers) / 2
	s.NoSpare = s.Leader != "" && without(full)-1 <= half
	switch {
	case len(out) > 0 && without(out) <= half:
		noQuorum.report(s, subject{}, "nothing is being scheduled until a majority of the servers can write")
	case len(full) > 0 && without(full) <= half && s.Leader != "":
		quorumAtRisk.report(s, subject{},
			"some servers cannot write to their disks, and scheduling will stop when their raft logs are full: "+
				"free some disk space")
	}
}

// checkClocks reports skewed clocks. If at least half are skewed, no majority confirms cluster time, and each
// leader carries over that of its predecessor.
func checkClocks(s *api.Status, members []api.Member, silent []bool, health []api.Health) {
	off, all := 0, 0
	for i, m := range members {
		if silent[i] {
			continue
		}
		all++
		if ahead := time.Duration(health[i].ClockAhead); ahead != 0 {
			off++
			way := "ahead"
			if ahead < 0 {
				way = "behind"
			}
			wrongClock.report(s, subject{name: m.Name},
				"the clock of %s is %v %s: synchronize it", m.Name, ahead.Abs(), way)
		}
	}
	if off > 0 && 2*off >= all {
		wrongClocks.report(s, subject{},
			"%d of %d clocks are wrong, so no majority confirms the cluster time", off, all)
	}
}

// checkMemory reports the members whose agents near their memory limit.
func checkMemory(s *api.Status, members []api.Member, health []api.Health) {
	for i, m := range members {
		use := health[i].Memory
		if use == nil {
			continue
		}
		advice := "give it more memory"
		if m.Server {
			advice += ", or lower the cluster's history_max_bytes"
		}
		shortOfMemory.report(s, subject{name: m.Name},
			"the agent on %s uses %d of the %d MiB of memory available to it, and will be killed if it needs more: %s",
			m.Name, use.Used>>20, use.Limit>>20, advice)
	}
}

// checkLags reports servers that are behind. Only the leader knows their lags.
func checkLags(s *api.Status, servers map[string]bool, lags map[string]uint64) {
	maps.DeleteFunc(servers, func(name string, _ bool) bool {
		_, votes := lags[name]
		return lags != nil && !votes && name != s.Member
	})
	for _, name := range slices.Sorted(maps.Keys(lags)) {
		n := lags[name]
		servers[name] = n != Silent && !slices.Contains(s.Failed, name)
		switch {
		case slices.Contains(s.Failed, name) || (n != Silent && n < lagThreshold):
		case n == Silent:
			s.Behind = append(s.Behind, api.Lag{Member: name})
			laggingServer.report(s, subject{name: name},
				"server %s is not accepting log entries from the leader", name)
		default:
			s.Behind = append(s.Behind, api.Lag{Member: name, Entries: n})
			laggingServer.report(s, subject{name: name}, "server %s is %d log entries behind", name, n)
		}
	}
}

const (
	maxProbed    = 100         // maximum number of members to probe, servers first
	probeTimeout = time.Second // time after which a member counts as unresponsive
)

// probeMembers returns for each member whether it is unresponsive, and its health. Gossip takes a few seconds to detect
// a failure, so it probes the members that gossip considers alive.
func (r *Reporter) probeMembers(c *gateway.Client, members []api.Member) (silent []bool, health []api.Health) {
	silent, health = make([]bool, len(members)), make([]api.Health, len(members))
	var ask []int
	for i, m := range members {
		silent[i] = m.Status == api.MemberFailed
		if m.Name == r.self {
			health[i] = r.Liveness()
		} else if !silent[i] {
			ask = append(ask, i)
		}
	}
	slices.SortStableFunc(ask, func(i, j int) int {
		switch {
		case members[i].Server == members[j].Server:
			return 0
		case members[i].Server:
			return -1
		}
		return 1
	})
	ctx, cancel := context.WithTimeout(c.Context(), probeTimeout)
	defer cancel()
	var all sync.WaitGroup
	for _, i := range ask[:min(len(ask), maxProbed)] {
		all.Go(func() {
			h, err := r.livenessOf(ctx, members[i].Name)
			silent[i] = err != nil
			health[i] = h
		})
	}
	all.Wait()
	return silent, health
}
