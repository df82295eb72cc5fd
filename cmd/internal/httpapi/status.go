package httpapi

import (
	"cmp"
	"context"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

const (
	// stuckAfter is how long an execution may wait to start before it is reported.
	stuckAfter = time.Minute

	// lagThreshold is the number of missing log entries from which a server is reported: a few seconds of a
	// busy cluster.
	lagThreshold = 5000

	// maxStatusItems is the maximum number of jobs, executions and members of each kind in a status, so that it fits
	// on a screen.
	maxStatusItems = 5

	// maxOpenChecked is the maximum number of open executions checked, oldest first.
	maxOpenChecked = 200
)

// showStatus returns the cluster's health, from the leader if there is one, since it has the most complete view.
func (a *API) showStatus(c *call) error {
	var s api.Status
	leader := a.backend.Leader()
	if leader == "" || a.isLeader() || c.who.forwarded {
		s = a.buildStatus(c, false)
	} else if err := a.fetchJSON(c, leader, "/v1/status", &s); err != nil {
		s = a.buildStatus(c, false)
		reportLeaderError(&s, leader, err)
	}
	s.Well = len(s.Problems) == 0
	return c.json(http.StatusOK, s)
}

// reportLeaderError reports that the leader did not return its status, unless that is expected or already reported.
func reportLeaderError(s *api.Status, leader string, err error) {
	if !errors.Is(err, errOlderRelease) && !slices.Contains(s.Failed, leader) {
		s.WorstProblem("leader %s did not report its status to %s: %v", leader, s.Member, err)
	}
}

// fetchJSON requests the status or overview of another member.
func (a *API) fetchJSON(c *call, member, path string, s any) error {
	ctx, cancel := context.WithTimeout(c.r.Context(), peerTimeout)
	defer cancel()
	response, err := a.getFrom(ctx, c, member, path)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	switch response.StatusCode {
	case http.StatusOK:
	case http.StatusNotFound:
		return errOlderRelease
	default:
		return fmt.Errorf("it answered %s", response.Status)
	}
	return json.NewDecoder(response.Body).Decode(s)
}

// errOlderRelease means that the leader's release lacks the requested path.
var errOlderRelease = errors.New("it runs an older release")

// buildStatus builds the status as seen by this member. With detailed, it includes more about failed jobs, for an overview.
func (a *API) buildStatus(c *call, detailed bool) api.Status {
	standing := a.backend.Standing()
	s := api.Status{
		Member: a.self, Leader: standing.Leader, Since: standing.Since, Problems: []string{}, ProblemKinds: []string{},
		Failed: []string{}, Behind: []api.Lag{}, Stuck: []api.StuckRun{}, FailedJobs: []api.FailedJob{}, Next: []api.UpcomingStart{},
	}
	if s.Leader == "" {
		s.Problem("%s knows no leader: %s", s.Member, standing.Waits)
	}
	if standing.Bugs != "" && c.sees(orrery.AllScopes) { // they name jobs
		s.Problem("%s", standing.Bugs)
	}
	a.addMembers(c, &s, standing.TooOld)
	addFailed := func(c *call, s *api.Status) error { return a.addFailed(c, s, detailed) }
	for _, part := range []func(*call, *api.Status) error{a.addCatalog, a.addDropped, a.addResources, a.addNext, addFailed, a.addUnplaced, a.addStuck, a.addOrphans, a.addEarly, a.addBothSides, a.addScopes, a.addSuspects} {
		if err := part(c, &s); err != nil {
			s.JobsUnknown = true
			if s.Leader != "" { // otherwise the reason was already reported
				s.Problem("the state of jobs is unknown: %v", err)
			}
			break
		}
	}
	return s
}

func (a *API) addMembers(c *call, s *api.Status, tooOld []string) {
	members := slices.DeleteFunc(a.backend.Members(), func(m api.Member) bool { return m.Status == api.MemberLeft })
	silent, health := a.probeMembers(c, members)
	servers := map[string]bool{} // whether each server responds
	var full, out []string       // servers that cannot write to their disk, and those among them whose log is full too
	lags := a.backend.Lags()
	for i, m := range members {
		if m.Foreign {
			s.Problem("server %s belongs to another cluster: to make it join this one, start it with an empty data-dir", m.Name)
			continue
		}
		s.Members++
		role := "member"
		if m.Server {
			s.Servers++
			role, servers[m.Name] = "server", !silent[i]
		}
		_, votes := lags[m.Name]
		switch {
		case slices.Contains(tooOld, m.Name):
			s.Problem("server %s runs a release that is too old for the cluster's state: upgrade it, or stop it and run orrery member remove %s", m.Name, m.Name)
		case silent[i] && needsOperator(health[i].Reason):
			s.Problem("%s %s", role, health[i].Reason)
		case silent[i] && m.Name == s.Leader:
			s.WorstProblem("%s %s was the leader and does not answer: no job starts until a new leader is elected", role, m.Name)
		case silent[i]:
			s.Problem("%s %s does not answer", role, m.Name)
		case m.Draining && a.backend.Leaves(m.Name):
			s.Problem("%s %s will leave the cluster when its jobs have ended: to keep it, run orrery member join on it", role, m.Name)
		case m.Draining:
			s.Problem("%s %s is drained and gets no new work: to undo, run orrery member drain --undo %s", role, m.Name, m.Name)
		case m.Server && lags != nil && !votes && m.Name != s.Member && !needsOperator(health[i].Reason):
			s.Problem("server %s is not a voter: %s", m.Name, cmp.Or(health[i].Reason, "it becomes one when it has caught up"))
		}
		if silent[i] {
			s.Failed = append(s.Failed, m.Name)
		} else if needsOperator(health[i].Reason) {
			s.Problem("%s %s", role, health[i].Reason)
			if m.Server && strings.Contains(health[i].Reason, markUnwritable) {
				full = append(full, m.Name)
			}
			if strings.HasSuffix(health[i].Reason, OutOfMajority) {
				out = append(out, m.Name)
			}
		}
	}
	checkClocks(s, members, silent, health)
	checkLags(s, servers, lags)
	checkStates(s, members, health)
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
		s.WorstProblem("nothing is being scheduled until a majority of the servers can write")
	case len(full) > 0 && without(full) <= half && s.Leader != "":
		s.WorstProblem("scheduling will stop when the logs of the servers that cannot write are full: free some space on their disks")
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
			s.Problem("the clock of %s is %v %s: synchronize it", m.Name, ahead.Abs(), way)
		}
	}
	if off > 0 && 2*off >= all {
		s.Problem("%d of %d clocks are wrong, so no majority confirms the cluster time", off, all)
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
		case slices.Contains(s.Failed, name) || n != Silent && n < lagThreshold:
		case n == Silent:
			s.Behind = append(s.Behind, api.Lag{Member: name})
			s.Problem("server %s is not accepting log entries from the leader", name)
		default:
			s.Behind = append(s.Behind, api.Lag{Member: name, Entries: n})
			s.Problem("server %s is %d log entries behind", name, n)
		}
	}
}

const (
	maxProbed    = 100         // maximum number of members to probe, servers first
	probeTimeout = time.Second // time after which a member counts as unresponsive
)

// probeMembers returns for each member whether it is unresponsive, and its health. Gossip takes a few seconds to detect a
// failure, so it probes the members that gossip considers alive.
func (a *API) probeMembers(c *call, members []api.Member) (silent []bool, health []api.Health) {
	silent, health = make([]bool, len(members)), make([]api.Health, len(members))
	var ask []int
	for i, m := range members {
		silent[i] = m.Status == api.MemberFailed
		if m.Name == a.self {
			health[i] = a.liveness()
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
	ctx, cancel := context.WithTimeout(c.r.Context(), probeTimeout)
	defer cancel()
	var all sync.WaitGroup
	for _, i := range ask[:min(len(ask), maxProbed)] {
		all.Go(func() {
			h, ok := a.healthOf(ctx, members[i].Name)
			silent[i], health[i] = !ok, h
		})
	}
	all.Wait()
	return silent, health
}

// healthOf requests the health of another member; ok is false if it does not respond.
func (a *API) healthOf(ctx context.Context, member string) (h api.Health, ok bool) {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://member/health/live", nil)
	if err != nil {
		return h, false
	}
	response, err := a.backend.RoundTripper(member).RoundTrip(r)
	if err != nil {
		var invalid x509.CertificateInvalidError
		if errors.As(err, &invalid) && invalid.Reason == x509.Expired {
			h.Reason = member + markCertificate + "other members reject its expired one"
		}
		return h, false
	}
	defer response.Body.Close()
	_ = json.NewDecoder(response.Body).Decode(&h) // any response proves that it is alive
	return h, true
}

// addCatalog adds the pauses, and the calendars that run out of dates.
func (a *API) addCatalog(c *call, s *api.Status) error {
	k, err := a.catalog(c.r.Context())
	if err != nil {
		return err
	}
	now := time.Now()
	s.SchedulePaused, s.WritesPaused, s.Pauses = k.status.GetPaused(), writesPaused(k.status), k.windows(k.shownPauses(), now, now.Add(1), 1)
	if s.SchedulePaused {
		s.ProblemOf(api.KindPause, "the schedule is paused: run orrery resume to continue")
	}
	if s.WritesPaused {
		s.ProblemOf(api.KindPause, "creating and changing jobs is paused: run orrery resume --writes to continue")
	}
	endless := slices.DeleteFunc(slices.Clone(s.Pauses), func(w api.Window) bool { return ends(k.pause(w.Pause), now) })
	for _, w := range endless[:min(len(endless), maxStatusItems)] {
		s.ProblemOf(api.KindPause, "pause %s, written by %s, holds %s and has no end: run orrery resume %[1]s, or set until", w.Pause, cmp.Or(w.By, "an unknown user"), w.Whom)
	}
	for _, name := range sortedKeys(k.unreadable) {
		s.ProblemOf(api.KindPause, "pause %s has no effect until it is edited: %v", name, k.unreadable[name])
	}
	ending, err := a.runningOut(c.r.Context(), k)
	for _, v := range ending[:min(len(ending), maxStatusItems)] {
		s.ProblemOf(api.KindCalendar, "%s: add them, since %s uses it", k.cfg.Calendars.Warning(v.Name, k.today()), v.Users[0])
	}
	return err
}

// firstJobs reads the start of a list.
func (c *call) firstJobs(limit int, r *orrerypb.ListJobsRequest) (*orrerypb.Response, error) {
	r.Limit = uint64(limit)
	return c.ask(&orrerypb.Request{Body: &orrerypb.Request_ListJobs{ListJobs: r}})
}

func (a *API) addNext(c *call, s *api.Status) error {
	next, err := c.firstJobs(maxStatusItems, &orrerypb.ListJobsRequest{Sort: "next"})
	if err != nil {
		return err
	}
	k, err := a.catalog(c.r.Context())
	if err != nil {
		return err
	}
	s.Jobs = int(next.GetTotal())
	for _, v := range next.GetJobs() {
		if j := api.FromViewRedacted(v); !j.Next.IsZero() && k.pausedBy(j, j.Next) == "" {
			s.Next = append(s.Next, api.UpcomingStart{Job: j.Name, At: j.Next})
		}
	}
	return nil
}

// addFailed adds the latest failed jobs; with detailed, more of them and their previous runs.
func (a *API) addFailed(c *call, s *api.Status, detailed bool) error {
	limit, runs := maxStatusItems, map[uint64]*orrerypb.JobRuns{}
	if detailed {
		limit = maxOverviewFailures
	}
	failed, err := c.failingJobs(limit, detailed)
	if detailed && err == nil {
		runs, err = c.runsOf(uidsOf(failed.GetJobs()), recentRuns)
	}
	if err != nil {
		return err
	}
	s.AllFailed = int(failed.GetTotal())
	for i, v := range failed.GetJobs() {
		j := a.failedJob(c, v)
		if detailed {
			of := runs[v.GetState().GetUid()]
			j.Recent, j.Failing = api.FromRuns(of.GetRuns()), api.FromStreak(of.GetStreak())
		}
		s.FailedJobs = append(s.FailedJobs, j)
		if i < maxStatusItems {
			s.ProblemOf(api.KindJob, "job %s failed %s ago: %s", j.Job, api.Ago(j.At, time.Now()), cmp.Or(j.Why, "no details are available"))
		}
	}
	if more := s.AllFailed - min(len(s.FailedJobs), maxStatusItems); more > 0 {
		s.ProblemOf(api.KindJob, "%d more jobs failed: see orrery job list --status failed", more)
	}
	return nil
}

// addUnplaced adds jobs whose latest due time found no member. Their executions may be too short-lived
// to appear as stuck.
func (a *API) addUnplaced(c *call, s *api.Status) error {
	unplaced, err := c.firstJobs(maxStatusItems, &orrerypb.ListJobsRequest{Status: "unplaced", Disabled: onlyEnabled})
	if orrery.CodeOf(err) == orrery.Invalid {
		return nil // a server of an older release does not know this filter
	}
	if err != nil || len(unplaced.GetJobs()) == 0 {
		return err
	}
	k, err := a.catalog(c.r.Context())
	if err != nil {
		return err
	}
	s.AllUnplaced = int(unplaced.GetTotal())
	members := a.candidates()
	for _, v := range unplaced.GetJobs() {
		job := wire.ToJob(v.GetRecord().GetJob())
		why := k.shortfall(job, members)
		if why == "" {
			why = "all members were unavailable or full; one is available now"
		}
		s.Unplaced = append(s.Unplaced, api.UnplacedJob{Job: job.Name, Why: why})
		s.ProblemOf(api.KindJob, "job %s did not run at its last due time: %s", job.Name, why)
	}
	if more := s.AllUnplaced - len(s.Unplaced); more > 0 {
		s.ProblemOf(api.KindJob, "%d more jobs found no member: see orrery job list --status unplaced", more)
	}
	return nil
}

func (a *API) failedJob(c *call, v *orrerypb.JobView) api.FailedJob {
	job := api.FromViewRedacted(v)
	f := api.FailedJob{Job: job.Name, At: job.LastError.Time, Owner: job.Owner, Scope: job.InScope()}
	ended := &orrerypb.ListExecutionsRequest{
		Job: job.Name, Looks: scanPerRequest, Limit: 1, Outcomes: []uint32{uint32(orrery.OutcomeFailed), uint32(orrery.OutcomeLost)},
	}
	response, _ := c.ask(&orrerypb.Request{Body: &orrerypb.Request_ListExecutions{ListExecutions: ended}}) // the history may be cleared
	for _, record := range response.GetExecutions() {
		for _, x := range api.FromExecution(record) {
			if x.Closed() && !x.Success {
				f.Execution, f.Why, f.LastLine = x.ID, x.Ending(), lastLine(record)
				return f
			}
		}
	}
	return f
}

func (a *API) addStuck(c *call, s *api.Status) error {
	open := &orrerypb.ListExecutionsRequest{Open: true, Ascending: true, Limit: maxOpenChecked}
	response, err := c.ask(&orrerypb.Request{Body: &orrerypb.Request_ListExecutions{ListExecutions: open}})
	if err != nil {
		return err
	}
	s.Open = int(response.GetTotal())
	var records []*orrerypb.ExecutionRecord
	var all []api.Execution
	for _, r := range response.GetExecutions() {
		x := api.FromExecution(r)[0]
		reported := slices.ContainsFunc(s.Unplaced, func(j api.UnplacedJob) bool { return j.Job == x.JobName })
		planned := len(r.GetWaitsFor()) > 0 || r.GetBackfill() != 0 || r.GetElsewhere() // these may wait for hours
		if !reported && !planned && x.State == "queued" && x.Attempt == 0 && time.Since(wire.Time(max(r.GetCreatedNs(), r.GetReleasedNs()))) > stuckAfter && len(all) < maxStatusItems {
			records, all = append(records, r), append(all, x)
		}
	}
	a.explainWaits(c.r.Context(), records, all)
	for _, x := range all {
		if strings.HasPrefix(x.WaitsFor, waitsInLine) { // that is what resources are for
			continue
		}
		run := api.StuckRun{Job: x.JobName, Execution: x.ID, Since: x.CreatedAt, Why: "an earlier execution of the job has not ended"}
		if x.Reason != "" {
			run.Why = strings.TrimPrefix(x.Reason, "waits: ")
		}
		s.Stuck = append(s.Stuck, run)
		s.ProblemOf(api.KindJob, "execution %s of %s has waited for %s: %s", run.Execution, run.Job, api.Ago(run.Since, time.Now()), run.Why)
	}
	return nil
}

// candidates returns all alive members, regardless of their load.
func (a *API) candidates() []orrery.Candidate { return candidatesOf(a.knownMembers()) }

func candidatesOf(members []api.Member) (all []orrery.Candidate) {
	for _, m := range members {
		if m.Status == api.MemberAlive {
			all = append(all, orrery.Candidate{
				Member: m.Name, Tags: m.Tags, Executors: m.Executors, Drains: m.Draining, Has: m.Resources,
				NoParams: m.Outdated, RunAs: m.RunAs, UsersUnknown: m.Resources == nil && m.RunAs == "",
			})
		}
	}
	return all
}

// maxExplained limits how many jobs are read to explain waiting executions.
const maxExplained = 100

// explainWaits adds reasons to the executions in a list that wait for a member. records are the source of
// the list.
func (a *API) explainWaits(ctx context.Context, records []*orrerypb.ExecutionRecord, list []api.Execution) {
	ready := map[int64]bool{}
	for _, r := range records {
		if r.GetReady() && !r.GetElsewhere() {
			ready[int64(r.GetId())] = true
		}
	}
	if len(ready) == 0 {
		return
	}
	k, err := a.catalog(ctx)
	if err != nil {
		return // reasons are optional
	}
	members, reasons := a.candidates(), map[string]string{}
	for i := range list {
		x := &list[i]
		if !ready[x.Group] {
			continue
		}
		reason, known := reasons[x.JobName]
		if !known && len(reasons) < maxExplained {
			reason = a.waitReason(ctx, x.JobName, k, members)
			reasons[x.JobName] = reason
		}
		if reason != "" {
			x.Reason = cmp.Or(x.Reason, "waits") + ": " + reason
			x.WaitsFor = reason
		}
	}
}

// waitReason returns why no member runs an execution that is ready to start, or "" if the job is gone.
func (a *API) waitReason(ctx context.Context, name string, k catalog, members []orrery.Candidate) string {
	view, _, err := a.readJob(ctx, name)
	if err != nil {
		return ""
	}
	job := wire.ToJob(view.GetRecord().GetJob())
	why := k.shortfall(job, members)
	if shared := slices.DeleteFunc(sortedKeys(job.Uses), func(name string) bool { _, is := k.capacities[name]; return !is }); len(shared) > 0 {
		why = cmp.Or(why, waitsInLine+strings.Join(shared, ", "))
	}
	return cmp.Or(why, "all matching members are full")
}

const waitsInLine = "it is in line for "
