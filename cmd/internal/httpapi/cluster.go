package httpapi

import (
	"net/http"
	_ "net/http/pprof"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

func (a *API) showAgent(c *call) error {
	self := a.backend.Self()
	return c.json(http.StatusOK, api.Agent{
		Agent: map[string]string{"name": self.Name, "version": self.Version}, Serf: self.Serf, Tags: self.Tags,
	})
}

func (a *API) showHealth(c *call) error {
	h, status := a.health()
	h.ClockAhead = api.Duration(a.clockAhead())
	return c.sendHealth(status, h)
}

// sendHealth omits the details for unknown callers: they name members and addresses. A wrong token is no error, since
// probes must keep working.
func (c *call) sendHealth(status int, h api.Health) error {
	a := c.api
	if !a.isOpen() && !c.who.forwarded {
		if _, err := a.authenticate(c); err == nil {
			c.w.Header().Set(headerMember, a.self)
		} else {
			c.w.Header().Del("WWW-Authenticate")
			if h = (api.Health{Status: h.Status, Leader: h.Leader}); status != http.StatusOK {
				h.Reason = "not ready: send an API token to see why"
			}
		}
	}
	return c.json(status, h)
}

// showLiveness reports that the process responds, regardless of its state.
func (a *API) showLiveness(c *call) error { return c.sendHealth(http.StatusOK, a.liveness()) }

// liveness returns the liveness response, which other members also read for their status.
func (a *API) liveness() api.Health {
	h, _ := a.health()
	if why := a.backend.Standing().Certificate; why != "" && !needsOperator(h.Reason) {
		h.Reason = a.self + markCertificate + why
	}
	h.Status, h.ClockAhead = "healthy", api.Duration(a.clockAhead())
	return h
}

// clockAhead returns the offset of this member's clock, or 0 if it is within tolerance.
func (a *API) clockAhead() time.Duration {
	ahead := a.backend.Standing().ClockAhead
	if ahead.Abs() <= (orrery.ClusterConfig{}).WithDefaults().MaxClockSkew {
		return 0
	}
	return ahead.Round(time.Second)
}

type membersParams struct {
	Resources bool `query:"resources" doc:"ask the leader, which knows the members' resources"`
}

func (a *API) members(c *call, q membersParams) error {
	members := a.knownMembers()
	if q.Resources {
		members = c.membersWithResources()
	}
	return c.list(len(members), emptyNotNull(members))
}

// knownMembers returns all members, on the leader with their resources and users.
func (a *API) knownMembers() []api.Member {
	members, reports := slices.Clone(a.backend.Members()), a.backend.Standing().Reports
	for i, m := range members {
		r := reports[m.Name]
		members[i].Resources, members[i].RunAs, members[i].Outdated = r.Resources, r.RunAs, r.NoParams
	}
	return members
}

// membersWithResources returns the leader's list of members, or else this member's.
func (c *call) membersWithResources() (members []api.Member) {
	if leader := c.api.backend.Leader(); leader == "" || c.api.isLeader() || c.api.fetchJSON(c, leader, "/v1/members", &members) != nil {
		return c.api.knownMembers()
	}
	return members
}

func (a *API) leader(c *call) error {
	name := a.backend.Leader()
	for _, m := range a.backend.Members() {
		if m.Name == name {
			return c.json(http.StatusOK, m)
		}
	}
	return orrery.Errorf(orrery.NotFound, "no leader is known")
}

func (a *API) showIsLeader(c *call) error {
	if a.isLeader() {
		return c.json(http.StatusOK, "I am a leader")
	}
	return c.json(http.StatusNotFound, "I am a follower")
}

type leaveParams struct {
	Now bool `query:"now" doc:"kill running jobs instead of waiting for them"`
}

// leave responds with the remaining servers.
func (a *API) leave(c *call, q leaveParams) error {
	if err := a.backend.Leave(c.r.Context(), q.Now); err != nil {
		return err
	}
	remaining := []string{}
	for _, m := range a.backend.Members() {
		if m.Server && m.Status == api.MemberAlive && m.Name != a.self {
			remaining = append(remaining, m.Name)
		}
	}
	return c.json(http.StatusOK, remaining)
}

func (a *API) join(c *call) error {
	if err := a.backend.Join(c.r.Context()); err != nil {
		return err
	}
	return c.json(http.StatusOK, a.self+" is joining")
}

// drain runs on the member itself, which stores the setting and reports it to the leader. DELETE undoes it.
func (a *API) drain(c *call) error {
	yes, name, self := c.r.Method == http.MethodPost, c.r.PathValue("name"), a.self
	if name != self {
		m, err := a.member(name)
		if err != nil {
			return err
		}
		if m.Status != api.MemberAlive {
			return orrery.Errorf(orrery.Conflict, "member %q is not alive: it gets no work anyway", name)
		}
		return a.forward(c, name, self+" is not "+name)
	}
	if err := a.backend.Drain(c.r.Context(), yes); err != nil {
		return err
	}
	if yes {
		return c.json(http.StatusOK, name+" gets no new work")
	}
	return c.json(http.StatusOK, name+" gets new work again")
}

func (a *API) member(name string) (api.Member, error) {
	for _, m := range a.backend.Members() {
		if m.Name == name {
			return m, nil
		}
	}
	return api.Member{}, orrery.Errorf(orrery.NotFound, "no member %q", name)
}

// removeMember removes a member from the cluster. It removes a server from raft first, which only the leader can do,
// because once gossip has forgotten the member, nothing shows that it was a server. For the same reason a member
// unknown to gossip may still be a server.
func (a *API) removeMember(c *call) error {
	name := c.r.PathValue("name")
	m, unknown := a.member(name)
	if unknown == nil && m.Status == api.MemberAlive {
		return orrery.Errorf(orrery.Conflict, "member %q is alive: ask it to leave", name)
	}
	if unknown != nil || m.Server {
		if done, err := a.toLeader(c); done {
			return err
		}
		err := a.backend.RemovePeer(c.r.Context(), name)
		switch {
		case orrery.CodeOf(err) == orrery.NotFound && unknown != nil:
			return unknown
		case err != nil && orrery.CodeOf(err) != orrery.NotFound:
			return err
		}
	}
	if unknown != nil {
		return c.json(http.StatusOK, api.Member{Name: name, ID: name, Server: true, Tags: map[string]string{}, Status: api.MemberLeft, StatusText: "left"})
	}
	if err := a.backend.Remove(c.r.Context(), name); err != nil {
		return err
	}
	return c.json(http.StatusOK, m)
}

type statsParams struct {
	Days int `query:"days" default:"30" max:"365" doc:"number of days; default 30"`
}

// stats returns counts by day, including days without executions.
func (a *API) stats(c *call, q statsParams) error {
	days := max(q.Days, 1)
	response, err := c.ask(&orrerypb.Request{Body: &orrerypb.Request_Stats{Stats: &orrerypb.StatsRequest{}}})
	if err != nil {
		return err
	}
	counts := map[time.Time]*orrerypb.DayCount{}
	for _, d := range response.GetDays() {
		counts[wire.Time(d.GetDayNs())] = d
	}
	answer := api.Stats{Stats: []api.DayCount{}}
	today := time.Now().UTC().Truncate(24 * time.Hour)
	for i := days - 1; i >= 0; i-- {
		day := today.AddDate(0, 0, -i)
		answer.Stats = append(answer.Stats, api.DayCount{Date: day, SuccessCount: counts[day].GetSucceeded(), FailedCount: counts[day].GetFailed()})
	}
	c.setIndex(response.GetIndex())
	return c.json(http.StatusOK, answer)
}

func (a *API) getConfig(c *call) error {
	status, err := a.status(c.r.Context())
	if err != nil {
		return err
	}
	c.setIndex(status.GetIndex())
	return c.json(http.StatusOK, api.FromConfig(wire.ToConfig(status.GetConfig())))
}

// putConfig replaces all settings. Missing fields get their defaults.
func (a *API) putConfig(c *call) error {
	var cfg api.ClusterConfig
	if err := c.decodeBody(&cfg); err != nil {
		return err
	}
	settings, err := cfg.ToDomain()
	if err != nil {
		return err
	}
	if settings.Compat != orrery.CompatDefault {
		a.awaitVersion(c.r.Context(), store.KnowsCompat)
	}
	set := &orrerypb.Request_Config{Config: &orrerypb.SetClusterConfig{Config: wire.FromConfig(settings)}}
	if _, err := c.write("", &orrerypb.Request{Body: set}); err != nil {
		return err
	}
	return c.json(http.StatusOK, api.FromConfig(settings.WithDefaults()))
}

func (a *API) peers(c *call) error {
	if !a.backend.Self().Server {
		return a.toServer(c)
	}
	peers, err := a.backend.Peers()
	if err != nil {
		return err
	}
	return c.list(len(peers), emptyNotNull(peers))
}

func (a *API) removePeer(c *call) error {
	if done, err := a.toLeader(c); done {
		return err
	}
	id := c.r.PathValue("id")
	if err := a.backend.RemovePeer(c.r.Context(), id); err != nil {
		return err
	}
	return c.json(http.StatusOK, "removed "+id)
}

func (a *API) transferLeadership(c *call) error {
	if done, err := a.toLeader(c); done {
		return err
	}
	if err := a.backend.TransferLeadership(c.r.Context()); err != nil {
		return err
	}
	return c.json(http.StatusOK, "leadership transferred")
}

// snapshot sends a snapshot of the leader's state. If it fails midway, the connection is aborted.
func (a *API) snapshot(c *call) error {
	self := a.backend.Self()
	switch standing := a.backend.Standing(); {
	case a.isLeader():
	case standing.Leader != "" && !c.who.forwarded:
		return a.forward(c, standing.Leader, self.Name+" is not the leader")
	case !self.Server:
		return a.toServer(c)
	case !standing.CaughtUp:
		return orrery.Errorf(orrery.Unavailable, "%s may not have the latest state: %s", self.Name, standing.Waits)
	default:
		c.warn(self.Name + " knows no leader: this answer may be outdated")
	}
	c.w.Header().Set("Content-Type", "application/octet-stream")
	c.w.Header().Set("Content-Disposition", `attachment; filename="orrery.snapshot"`)
	return a.backend.Backup(c.r.Context(), slowWriter{c.w, c})
}

type restoreSnapshotParams struct {
	RunMissed bool `query:"run_missed" doc:"run the work that was due or open since the snapshot, according to each job's misfire and on_lost"`
}

// restoreSnapshot replaces the state of the cluster.
func (a *API) restoreSnapshot(c *call, q restoreSnapshotParams) error {
	if done, err := a.toLeader(c); done {
		return err
	}
	if err := a.backend.Restore(c.r.Context(), slowBody{c}, q.RunMissed); err != nil {
		return err
	}
	return c.json(http.StatusOK, "restored")
}

// planRestore says what restoreSnapshot would do.
func (a *API) planRestore(c *call) error {
	if done, err := a.toLeader(c); done {
		return err
	}
	r, err := a.backend.PlanRestore(c.r.Context(), slowBody{c})
	if err != nil {
		return err
	}
	return c.json(http.StatusOK, api.FromRestoration(r))
}

func (a *API) recording(c *call) error {
	if done, err := a.toMember(c); done {
		return err
	}
	about, err := a.backend.Recording()
	if err != nil {
		return err
	}
	return c.json(http.StatusOK, about)
}

type recordingParams struct {
	Plain bool `query:"plain" doc:"do not mask commands and output"`
}

// saveRecording sends the recording of a member. If it fails midway, the connection is aborted.
func (a *API) saveRecording(c *call, q recordingParams) error {
	if done, err := a.toMember(c); done {
		return err
	}
	if about, err := a.backend.Recording(); err != nil {
		return err
	} else if about.Limit == 0 {
		return orrery.Errorf(orrery.NotFound, "%s has no recording: recording is 0 in its configuration", about.Member)
	}
	c.w.Header().Set("Content-Type", "application/octet-stream")
	c.w.Header().Set("Content-Disposition", `attachment; filename="orrery.recording"`)
	return a.backend.SaveRecording(c.r.Context(), slowWriter{c.w, c}, !q.Plain)
}

// toMember forwards a request to the member named in the path. done is false on that member.
func (a *API) toMember(c *call) (done bool, err error) {
	name, self := c.r.PathValue("name"), a.self
	if name == self {
		return false, nil
	}
	m, err := a.member(name)
	if err != nil {
		return true, err
	}
	if m.Status != api.MemberAlive {
		return true, orrery.Errorf(orrery.Unavailable, "member %q is not alive", name)
	}
	return true, a.forward(c, name, self+" is not "+name)
}

// slowBody reads a long body, extending the deadline as long as it makes progress.
type slowBody struct{ c *call }

func (p slowBody) Read(b []byte) (int, error) {
	p.c.extendDeadline(time.Minute)
	return p.c.r.Body.Read(b)
}

func (a *API) metrics(c *call) error {
	if a.opts.Metrics == nil {
		return orrery.Errorf(orrery.NotFound, "this member has no metrics")
	}
	a.opts.Metrics.ServeHTTP(c.w, c.r)
	return nil
}

// profile serves what net/http/pprof has registered, without the usual deadline.
func (a *API) profile(c *call) error {
	c.extendDeadline(5 * time.Minute)
	http.DefaultServeMux.ServeHTTP(c.w, c.r)
	return nil
}
