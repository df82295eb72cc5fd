package gateway

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/health"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Member is the member whose API is served.
type Member interface {
	Self() Self

	// Ask sends a request to the Gateway actor, and calls [Sent] once it is queued behind earlier ones. The only error
	// is that of the context.
	Ask(context.Context, *orrerypb.Request) (*orrerypb.Response, error)

	// Members returns all members, sorted by name.
	Members() []api.Member

	// Leader returns the name of the leader, or "" if this member knows none.
	Leader() string

	// Standing returns this member's current view of the cluster.
	Standing() Standing
}

// Self describes a member.
type Self struct {
	Name    string
	Version string
	Server  bool
	Serf    map[string]string // serf's statistics
	Tags    map[string]string
	RunAs   string // as configured
}

// Standing is a member's view of its cluster.
type Standing struct {
	Leader string    // the last known leader; "": none
	Since  time.Time // when the member learned of Leader; without a leader, when it lost the last one or started

	// CaughtUp reports that the state has reached everything committed before this agent started. Until
	// then its answers may be outdated. It is false while the state has diverged, or has fallen behind because
	// the disk hangs. It is always true on members without a state, which ask others.
	CaughtUp bool

	// Comparison is what a server has found by comparing its state. nil: nothing needs attention.
	Comparison *api.Comparison

	// Unsent is the member's output that is not in the archive. nil: none waits, and none was dropped lately.
	Unsent *api.UnsentOutput

	// Memory is the agent's use of memory. nil: it is not near its limit.
	Memory *api.MemoryUse

	// FlushOutput has the member begin to send that output, and that of running attempts. It may be nil.
	FlushOutput func()

	// LinkWarning says, on a remote worker, what may keep it from connecting again. "": nothing. LinkAtRisk reports that
	// its next dial or start may fail.
	LinkWarning string
	LinkAtRisk  bool

	// Cluster is, on a server, the origin of the cluster's id. "": not known yet.
	Cluster string
	// ClusterID is the whole id, on any member. "": not known yet.
	ClusterID string

	// ArchiveError says, on a server, why it does not find the cluster's archive at its address, and ArchiveFailing
	// since when. "": it does.
	ArchiveError   string
	ArchiveFailing time.Time

	// OtherCredentials says that a server reaches the archive with other credentials than it is configured for.
	OtherCredentials bool

	// SnapshotError says, on the leader, why a snapshot cannot be stored in the archive, and SnapshotFailing
	// since when. "": it can.
	SnapshotError   string
	SnapshotFailing time.Time

	// Waits describes in one sentence what the member is waiting for while it knows no leader: the servers
	// that are present, missing and unreachable. "": it knows a leader.
	Waits string

	// Bugs describes the commands that triggered a bug on this server. "": none did.
	Bugs string

	// Health says whether the member's machine finishes its writes and starts its jobs.
	Health health.State

	// LogUnwritable says that a trouble of the disk affects the raft log too.
	LogUnwritable bool

	// TooOld lists, on the leader, the servers whose release is too old for the state.
	TooOld []string

	// Certificate describes a certificate of the member that has expired or soon will, and what to do. "": none.
	Certificate string

	// ClockAhead is how far the member's clock is ahead of the cluster's time; negative if it is behind.
	ClockAhead time.Duration

	// Reports has, on the leader, what each member last reported about its resources and triggers.
	Reports map[string]actors.MemberReported

	// Unwatched has, on the leader, the jobs whose triggers it could give to no member.
	Unwatched []string

	// Undelivered returns, on the leader, the notifications that keep failing. It is nil on other members.
	Undelivered func() []Undelivered
}

// Undelivered is the latest notification of a job, or the latest incident, that a receiver did not take.
type Undelivered struct {
	Job      string    // its current name; "": it is an incident
	Deleted  bool      // the job is gone, and another may have its name
	Scope    string    // whose receiver of incidents it is; "": the cluster's
	Receiver string    // its name in the list of receivers; "": the job's own webhook
	Made     time.Time // when the notification was made
	Since    time.Time // of the first failure in a row
	At       time.Time // of the latest
	Err      string    // names the receiver's host, and nothing else of its address
}

// Members returns the members that the caller sees, on the leader with their resources and users. A remote worker
// belongs to its scope: its name and tags may be those of a team's customer.
func (c *Client) Members() []api.Member {
	members, reports := slices.Clone(c.gateway.member.Members()), c.gateway.member.Standing().Reports
	for i, m := range members {
		r := reports[m.Name]
		members[i].Resources = r.Resources
		members[i].RunAs = r.RunAs
		members[i].OnlySu = r.OnlySu
		members[i].Outdated = r.Outdated
		members[i].Sick = r.Sick && m.Status == api.MemberAlive
	}
	return slices.DeleteFunc(members, func(m api.Member) bool { return !c.SeesMember(m) })
}

// MembersAsLeaderSees is [Client.Members], and says which are outdated also on other members than the leader. It asks
// the leader only while their versions differ.
func (c *Client) MembersAsLeaderSees() []api.Member {
	members := c.Members()
	if c.gateway.leaderMembers == nil ||
		!slices.ContainsFunc(members, func(m api.Member) bool { return m.Version != members[0].Version }) {
		return members
	}
	reported := map[string]api.Member{}
	for _, m := range c.gateway.leaderMembers(c) {
		reported[m.Name] = m
	}
	for i, m := range members {
		members[i].Outdated = reported[m.Name].Outdated
	}
	return members
}

// MembersAsReported is [Client.Members], with what only the leader knows of them if it can be asked.
func (c *Client) MembersAsReported() []api.Member {
	if c.gateway.leaderMembers == nil {
		return c.Members()
	}
	return c.gateway.leaderMembers(c)
}

// WithPauses sets PausedBy in some members, and returns them. Without the state it sets nothing.
func (c *Client) WithPauses(members []api.Member) []api.Member {
	if c.gateway.member.Leader() == "" { // a read may wait for one
		return members
	}
	k, _ := c.Catalog()
	for i, m := range members {
		if window, isPaused := k.Pauses.OfMember(m.Tags).At(time.Now()); isPaused {
			members[i].PausedBy = window.Pause
		}
	}
	return members
}

// SeesMember reports whether a member is among [Client.Members].
func (c *Client) SeesMember(m api.Member) bool {
	return m.Remote == nil || m.Remote.Scope == access.AllScopes || c.Sees(m.Remote.Scope)
}

// Candidates returns the alive ones of [Client.Members], regardless of their load.
func (c *Client) Candidates() []placement.Candidate { return CandidatesOf(c.Members()) }

// CandidatesOf returns the alive ones of some members.
func CandidatesOf(members []api.Member) []placement.Candidate {
	all := make([]placement.Candidate, 0, len(members))
	for _, m := range members {
		if m.Status == api.MemberAlive {
			all = append(all, candidateOf(m))
		}
	}
	return all
}

// Disconnected returns the remote workers among [Client.Members] that are not connected.
func (c *Client) Disconnected() []placement.Candidate { return DisconnectedOf(c.Members()) }

// Failed returns the members among [Client.Members] that gossip considers failed, and the remote workers that are not
// connected.
func (c *Client) Failed() []placement.Candidate { return failedOf(c.Members()) }

// DisconnectedOf returns the remote workers among some members that are not connected.
func DisconnectedOf(members []api.Member) []placement.Candidate { return OnlyRemote(failedOf(members)) }

func failedOf(members []api.Member) (all []placement.Candidate) {
	for _, m := range members {
		if m.Status == api.MemberFailed {
			all = append(all, candidateOf(m))
		}
	}
	return all
}

func candidateOf(m api.Member) placement.Candidate {
	return placement.Candidate{
		Member:       m.Name,
		Tags:         m.Tags,
		Executors:    m.Executors,
		Slots:        m.Slots,
		Drains:       m.Draining || m.Outdated,
		Sick:         m.Sick,
		Has:          m.Resources,
		Remote:       m.Remote.ToDomain(),
		Outdated:     m.Outdated,
		RunAs:        m.RunAs,
		OnlySu:       m.OnlySu,
		UsersUnknown: m.Resources == nil && m.RunAs == "",
	}
}

// IsRemote reports whether a member is a remote worker.
func IsRemote(m placement.Candidate) bool { return !m.Remote.IsZero() }

// WithoutRemote returns a copy of some members without the remote workers.
func WithoutRemote(members []placement.Candidate) []placement.Candidate {
	return slices.DeleteFunc(slices.Clone(members), IsRemote)
}

// OnlyRemote returns a copy of the remote workers among some members.
func OnlyRemote(members []placement.Candidate) []placement.Candidate {
	return slices.DeleteFunc(slices.Clone(members), func(m placement.Candidate) bool { return !IsRemote(m) })
}

// AsOrdinary returns a copy of some members in which remote workers take any job, as the others do.
func AsOrdinary(members []placement.Candidate) []placement.Candidate {
	members = slices.Clone(members)
	for i := range members {
		members[i].Remote = placement.Remote{}
	}
	return members
}

// Listed returns a function that reports whether a member is among [Client.Members], in any status. The members are
// read once, at its first call.
func (c *Client) Listed() func(name string) bool {
	names := sync.OnceValue(func() map[string]bool {
		listed := map[string]bool{}
		for _, m := range c.Members() {
			listed[m.Name] = true
		}
		return listed
	})
	return func(name string) bool { return names()[name] }
}

// HasOpenExecution reports whether an open execution has had an attempt on a member.
func (c *Client) HasOpenExecution(member string) (bool, error) {
	search := &orrerypb.ListExecutionsRequest{Open: true, Member: member, Limit: 1}
	for {
		found, more, err := c.SearchExecutions(search)
		if err != nil || len(found) > 0 || more == 0 {
			return len(found) > 0, err
		}
		search.Before = more
	}
}
