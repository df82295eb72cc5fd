package httpapi

import (
	"net/http"
	"strings"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/status"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

var memberRoutes = []operation{{
	method:   "GET",
	path:     "/v1",
	id:       "agent",
	summary:  "information about the member",
	needs:    readScope,
	common:   prettyOnly,
	response: typeOf[api.Agent](),
	handler:  plain(showAgent),
}, {
	method:   "GET",
	path:     "/v1/members",
	id:       "members",
	summary:  "all members, except the remote workers of scopes that the caller cannot read",
	needs:    readScope,
	common:   prettyOnly,
	response: typeOf[[]api.Member](),
	handler:  withParams(listMembers),
}, {
	method:   "GET",
	path:     "/v1/leader",
	id:       "leader",
	summary:  "the leader; 404 if none is known",
	needs:    readScope,
	common:   prettyOnly,
	response: typeOf[api.Member](),
	handler:  plain(showLeader),
}, {
	method:   "GET",
	path:     "/v1/isleader",
	id:       "isLeader",
	summary:  "whether this member is the leader; 404 if not",
	needs:    readScope,
	response: typeOf[string](),
	handler:  plain(showIsLeader),
}, {
	method:      "POST",
	path:        "/v1/leave",
	id:          "leave",
	summary:     "make this member leave the cluster, also across restarts, once its running jobs have ended",
	needs:       adminCluster,
	auditAction: store.ActionLeave,
	response:    typeOf[[]string](),
	handler:     withParams(leave),
}, {
	method:      "POST",
	path:        "/v1/join",
	id:          "join",
	summary:     "make this member rejoin the cluster that it left, or cancel its leaving",
	needs:       adminCluster,
	auditAction: store.ActionJoin,
	standalone:  true,
	response:    typeOf[string](),
	handler:     plain(join),
}, {
	method:      "POST",
	path:        "/v1/members/{name}/drain",
	id:          "drainMember",
	summary:     "stop giving new work to a member; running jobs continue",
	needs:       adminCluster,
	auditAction: store.ActionDrainMember,
	response:    typeOf[string](),
	handler:     plain(drain),
}, {
	method:      "DELETE",
	path:        "/v1/members/{name}/drain",
	id:          "undrainMember",
	summary:     "give new work to a drained member again",
	needs:       adminCluster,
	auditAction: store.ActionUndrainMember,
	response:    typeOf[string](),
	handler:     plain(drain),
}, {
	method:   "PUT",
	path:     "/v1/members/{name}/away",
	id:       "expectAbsence",
	summary:  "say how long a remote worker may be away at a time before that is a problem",
	needs:    adminCluster,
	body:     bodyAbsence,
	response: typeOf[string](),
	handler:  plain(expectAbsence),
}, {
	method:   "DELETE",
	path:     "/v1/members/{name}/away",
	id:       "expectPresence",
	summary:  "stop expecting absences of a remote worker",
	needs:    adminCluster,
	response: typeOf[string](),
	handler:  plain(expectPresence),
}, {
	method:      "DELETE",
	path:        "/v1/members/{name}",
	id:          "removeMember",
	summary:     "remove a member that will not return, or any remote worker",
	needs:       adminCluster,
	auditAction: store.ActionRemoveMember,
	response:    typeOf[api.Member](),
	handler:     plain(removeMember),
}, {
	method:   "GET",
	path:     "/v1/members/{name}/recording",
	id:       "recording",
	summary:  "start and size of the recording of a member's decisions",
	needs:    adminCluster,
	common:   prettyOnly,
	response: typeOf[api.Recording](),
	handler:  plain(showRecording),
}, {
	method:      "GET",
	path:        "/v1/members/{name}/recording/file",
	id:          "saveRecording",
	summary:     "the recording, for sim replay; commands and output of jobs are masked",
	needs:       adminCluster,
	auditAction: store.ActionSaveRecording,
	media:       octets,
	handler:     withParams(saveRecording),
}}

func showAgent(c *call) error {
	self := c.api.backend.Self()
	return c.json(http.StatusOK, api.Agent{
		Agent: map[string]string{"name": self.Name, "version": self.Version}, Serf: self.Serf, Tags: self.Tags,
	})
}

type membersParams struct {
	Resources bool `query:"resources" doc:"ask the leader, which knows the members' resources"`
}

func listMembers(c *call, q membersParams) error {
	members := c.client().Members()
	if q.Resources {
		members = c.client().WithPauses(peers{c.api.backend}.members(c.client()))
	}
	return c.replyList(api.NotNull(members), len(members), nil)
}

func (a *API) member(name string) (api.Member, error) {
	for _, m := range a.backend.Members() {
		if m.Name == name {
			return m, nil
		}
	}
	return api.Member{}, check.Errorf(check.NotFound, "no member %q", name)
}

func showLeader(c *call) error {
	name := c.api.backend.Leader()
	for _, m := range c.api.backend.Members() {
		if m.Name == name {
			return c.json(http.StatusOK, m)
		}
	}
	return check.Errorf(check.NotFound, "no leader is known")
}

func showIsLeader(c *call) error {
	if c.api.isLeader() {
		return c.json(http.StatusOK, "I am a leader")
	}
	return c.json(http.StatusNotFound, "I am a follower")
}

type leaveParams struct {
	Now bool `query:"now" doc:"kill running jobs instead of waiting for them"`
}

// leave responds with the remaining servers.
func leave(c *call, q leaveParams) error {
	if err := c.api.backend.Leave(c.r.Context(), q.Now); err != nil {
		return err
	}
	remaining := []string{}
	for _, m := range c.api.backend.Members() {
		if m.Server && m.Status == api.MemberAlive && m.Name != c.api.self {
			remaining = append(remaining, m.Name)
		}
	}
	return c.json(http.StatusOK, remaining)
}

func join(c *call) error {
	if err := c.api.backend.Join(c.r.Context()); err != nil {
		return err
	}
	return c.json(http.StatusOK, c.api.self+" is joining")
}

// drain runs on the member itself, which stores the setting and reports it to the leader. DELETE undoes it.
func drain(c *call) error {
	name := c.r.PathValue("name")
	yes := c.r.Method == http.MethodPost
	m, err := c.api.member(name)
	switch {
	case name == c.api.self:
		err = c.api.backend.Drain(c.r.Context(), yes)
	case err != nil:
	case m.Remote != nil:
		err = drainRemote(c, m, yes)
	case m.Status != api.MemberAlive:
		err = check.Errorf(check.Conflict, "member %q is not alive: it gets no work anyway", name)
	default:
		return forward(c, name, c.api.self+" is not "+name)
	}
	if err != nil {
		return err
	}
	if yes {
		return c.json(http.StatusOK, name+" gets no new work")
	}
	return c.json(http.StatusOK, name+" gets new work again")
}

// removeMember removes a member from the cluster. It removes a server from raft first, which only the leader can do,
// because once gossip has forgotten the member, nothing shows that it was a server. For the same reason a member
// unknown to gossip may still be a server.
func removeMember(c *call) error {
	name := c.r.PathValue("name")
	m, unknown := c.api.member(name)
	// The list of members may lag behind the state, and lacks a worker whose name another member has taken.
	if unknown != nil || m.Remote != nil || m.Status != api.MemberFailed {
		switch found, err := c.client().Workers(name); {
		case len(found) > 0 && m.Remote == nil && m.Status == api.MemberAlive:
			return removeDisplaced(c, found[0])
		case len(found) > 0:
			return removeRemote(c, m, found[0])
		case m.Remote != nil && err != nil:
			return err
		case m.Remote != nil:
			return check.Errorf(check.NotFound, "no member %q", name)
		}
	}
	if !c.who.Forwarded {
		if err := c.record(c.op.auditAction, name, ""); err != nil {
			return err
		}
	}
	if unknown == nil && m.Status == api.MemberAlive {
		return check.Errorf(check.Conflict,
			"member %q is alive: ask it to leave, or, if it has just stopped, try again once it is listed as failed", name)
	}
	m.Name = name
	return removeAbsent(c, m, unknown)
}

// removeRemote removes a remote worker. m is empty if that is not listed.
func removeRemote(c *call, m api.Member, w *orrerypb.WorkerRecord) error {
	awaited, _ := c.client().HasOpenExecution(w.GetName()) // a key must be voided even if this fails
	err := c.client().RemoveWorker(w)
	if err == nil && awaited {
		warnOfLostAttempts(c, w.GetName())
	}
	return c.reply(removed(m, w.GetName()), err)
}

func warnOfLostAttempts(c *call, member string) {
	c.warn("open attempts on " + member + " are declared lost, but may have finished or may still be running. " +
		"Attempts with on_lost: wait are not retried automatically; the others follow their job's retry settings. " +
		"They no longer count for overlap and locks, so pause any job whose next execution must not run at " +
		"the same time")
}

func warnOfWaitingAttempts(c *call, member string) {
	c.client().Warn("", "attempts with on_lost: wait may still wait for "+member+": repeat this when there is a leader")
}

// removeAbsent removes a member of the gossip that is not alive, and ends the wait of its attempts. unknown is the
// error for one that is not listed, and is returned if nothing else is left of it.
func removeAbsent(c *call, m api.Member, unknown error) error {
	awaited, err := c.client().HasOpenExecution(m.Name)
	if err != nil || (awaited && c.api.backend.Leader() == "") { // a cluster without a leader must be repairable
		awaited = false
		warnOfWaitingAttempts(c, m.Name)
	}
	mayVote := unknown != nil || m.Server
	if mayVote || awaited {
		if done, err := toLeader(c); done {
			return err
		}
	}
	if mayVote {
		err := c.api.backend.RemovePeer(c.r.Context(), m.Name)
		if err != nil && check.CodeOf(err) != check.NotFound {
			return err
		}
		m.Server = m.Server || err == nil
	}
	if awaited { // first, since a remote worker may get the name next
		c.api.backend.GiveUp(m.Name)
		warnOfLostAttempts(c, m.Name)
		if err := status.RecordDeletion(c.client(), m.Name); err != nil {
			warnOfWaitingAttempts(c, m.Name)
		}
	}
	if unknown == nil {
		return c.reply(m, c.api.backend.Remove(c.r.Context(), m.Name))
	}
	// The status reports a member that gossip has forgotten, until the audit log has this request.
	known, _ := c.client().KnownProblems()
	if m.Server || awaited || known["member:"+m.Name].GetSighting() != nil {
		return c.json(http.StatusOK, removed(m, m.Name))
	}
	return withSpelling(c, m.Name, unknown)
}

// removeDisplaced removes a remote worker whose name an alive member of the gossip has taken.
func removeDisplaced(c *call, worker *orrerypb.WorkerRecord) error {
	client := c.client()
	if err := client.RemoveWorker(worker); err != nil {
		return err
	}
	client.Warn("", "only the remote worker "+worker.GetName()+" was removed: the member that has taken its name stays")
	return c.json(http.StatusOK, removed(api.Member{}, worker.GetName()))
}

// withSpelling adds to the error for an unknown name the member whose name differs only in case, since that one keeps
// a remote worker from being admitted under it. It is for admins, who see all members.
func withSpelling(c *call, name string, unknown error) error {
	for _, m := range c.api.backend.Members() {
		if m.Name != name && strings.EqualFold(m.Name, name) {
			return check.Errorf(check.NotFound, "no member %q: did you mean %s?", name, m.Name)
		}
	}
	return unknown
}

// removed completes what is known of a member that has been removed.
func removed(m api.Member, name string) api.Member {
	m.Name = name
	m.ID = name
	if m.Tags == nil {
		m.Tags = map[string]string{}
	}
	m.SetStatus(placement.MemberLeft)
	return m
}

func showRecording(c *call) error {
	if done, err := toMember(c); done {
		return err
	}
	about, err := c.api.backend.Recording()
	if err != nil {
		return err
	}
	return c.json(http.StatusOK, about)
}

type recordingParams struct {
	Plain bool `query:"plain" doc:"do not mask commands and output"`
}

// saveRecording sends the recording of a member. If it fails midway, the connection is aborted.
func saveRecording(c *call, q recordingParams) error {
	if done, err := toMember(c); done {
		return err
	}
	if about, err := c.api.backend.Recording(); err != nil {
		return err
	} else if about.Limit == 0 {
		return check.Errorf(check.NotFound, "%s has no recording: recording is 0 in its configuration", about.Member)
	}
	c.w.Header().Set("Content-Type", "application/octet-stream")
	c.w.Header().Set("Content-Disposition", `attachment; filename="orrery.recording"`)
	return c.api.backend.SaveRecording(c.r.Context(), slowWriter{c.w, c}, !q.Plain)
}
