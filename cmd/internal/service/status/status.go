// Package status finds the problems of a cluster: of its members (members.go, states.go, workers.go), of its jobs
// (attention.go, worded by cure.go and summary.go; jobs.go, pods.go), of its pauses, calendars and resources
// (definitions.go), of its limits and quotas (fills.go), and what only deserves a warning (scopes.go, suspects.go). An
// overview adds counts for the first page of the web interface. findings.go dates and acknowledges the problems that
// are not in a job's attention, and monitor.go looks for problems while nobody asks. overdue.go notices that
// scheduling has stopped, and links.go that two members cannot connect. causes.go puts jobs below the member or the
// outage that has caused their problems, and memory.go hands problems on to the next leader.
// incidents.go lists it all for the receivers of alerts, and fates.go says why an alert has ended.
package status

import (
	"context"
	"errors"
	"math"
	"slices"
	"sync/atomic"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/podwait"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/withheld"
	"github.com/orrery-scheduler/orrery/internal/access"
)

// maxItems is the maximum number of jobs, executions and members of each kind in a status, so that it fits on a screen.
const maxItems = 5

// Member is the member that reports.
type Member interface {
	gateway.Member

	// Ready returns why this member cannot serve, or nil if it can.
	Ready() error

	// Leaves reports whether a draining member will leave the cluster when its attempts have ended.
	Leaves(member string) bool

	// Stops reports whether a member drains only because its agent waits for its attempts before it exits.
	Stops(member string) bool

	// Lags returns how many log entries each other voting server is missing, or [Silent]. It is nil on members other
	// than the leader.
	Lags() map[string]uint64
}

// Silent is the lag of a server that does not respond to the leader.
const Silent = math.MaxUint64

// Peers asks other members. Each call ends after a few seconds.
type Peers interface {
	podwait.Peers

	// Status, Overview and Attention ask on behalf of a caller.
	Status(c *gateway.Client, member string) (api.Status, error)
	Overview(c *gateway.Client, member string) (api.Overview, error)
	Attention(c *gateway.Client, member, job string, page []string) ([]api.Attention, error)

	// Liveness returns a member's [Reporter.Liveness]. The error is [ErrExpired] if its certificate is refused
	// for its age.
	Liveness(ctx context.Context, member string) (api.Health, error)

	// Reach returns a member's [Reporter.Reach], or nil if the member does not answer.
	Reach(ctx context.Context, member string) Reach
}

// ErrExpired is an error of [Peers].
var ErrExpired = errors.New("its certificate has expired")

// Reporter makes the reports of one member. It is safe for concurrent use.
type Reporter struct {
	member   Member
	self     string // its name
	peers    Peers
	withheld *withheld.Names

	overviews  overviews
	scan       sharedScan[suspect]
	complaints sharedScan[complaint]
	podWaits   sharedScan[podwait.Claim]
	starts     starts
	monitored  atomic.Pointer[[]api.Finding] // of the latest check; nil: this member does not lead

	brokenLinks atomic.Pointer[map[link]bool] // nil: this member does not lead, or has not tried the links yet
}

// New returns the reporter of a member.
func New(m Member, peers Peers, names *withheld.Names) *Reporter {
	return &Reporter{member: m, self: m.Self().Name, peers: peers, withheld: names}
}

// Status returns the cluster's health, from the leader if there is one, since it has the most complete view.
func (r *Reporter) Status(c *gateway.Client) (s api.Status) {
	leader := r.leaderFor(c)
	var err error
	if leader != "" {
		s, err = r.peers.Status(c, leader)
	}
	if leader == "" || err != nil {
		s = r.build(c, false)
		reportLeaderError(&s, leader, err)
		r.settle(c, &s)
	}
	s.AllProblems = s.CountProblems()
	s.AllEntries = s.CountEntries()
	s.Well = len(s.Problems) == 0
	return s
}

// leaderFor returns the leader to ask on behalf of a caller, or "" if this member must answer itself.
func (r *Reporter) leaderFor(c *gateway.Client) string {
	if leader := r.member.Leader(); leader != r.self && !c.Caller().Forwarded {
		return leader
	}
	return ""
}

// reportLeaderError reports that the leader did not return its status, unless that is already reported.
func reportLeaderError(s *api.Status, leader string, err error) {
	if err != nil && !slices.Contains(s.Failed, leader) {
		silentLeader.report(s, subject{name: leader},
			"leader %s did not report its status to %s: %v", leader, s.Member, err)
	}
}

// inspection adds one kind of facts and problems to a status. It fails if the state cannot be read.
type inspection func(*gateway.Client, *api.Status) error

// build returns the status as this member sees it. For an overview it has more about jobs that need attention, and
// lacks the warnings that need all jobs. Its findings are not settled yet.
func (r *Reporter) build(c *gateway.Client, forOverview bool) api.Status {
	complaints := make(chan []complaint, 1)
	go func() { complaints <- r.complaints.get(c.Context(), complaintsWait, r.askWorkers) }()
	if forOverview { // which is built every second
		return r.collect(c, complaints, r.addAttention(true))
	}
	return r.collect(c, complaints, r.addAttention(false), r.addSuspects)
}

// collect runs the checks that every status has, and then more. complaints is nil if the workers are not asked.
func (r *Reporter) collect(c *gateway.Client, complaints <-chan []complaint, more ...inspection) api.Status {
	standing := r.member.Standing()
	s := api.Status{
		Member:       r.self,
		Leader:       standing.Leader,
		Since:        standing.Since,
		Problems:     []string{},
		ProblemKinds: []string{},
		Attention:    []api.Attention{},
		Failed:       []string{},
		Behind:       []api.Lag{},
		Stuck:        []api.StuckRun{},
		FailedJobs:   []api.FailedJob{},
		Next:         []api.UpcomingStart{},
	}
	if s.Leader == "" {
		noLeader.report(&s, subject{since: s.Since}, "%s knows no leader: %s", s.Member, standing.Waits)
	}
	if standing.Bugs != "" && c.Sees(access.AllScopes) { // they name jobs
		bugs.report(&s, subject{}, "%s", standing.Bugs)
	}
	var withPods map[string]bool
	var recalled memory
	var forgotten []api.Member
	var unread error
	if s.Leader != "" { // otherwise a read may wait for one
		withPods = absentWithPods(c)
		recalled, unread = recall(c)
	}
	if unread == nil {
		forgotten, unread = r.forgottenMembers(c, recalled)
	}
	r.addMembers(c, &s, forgotten, standing.TooOld, withPods)
	r.addLinks(&s)
	r.addRecordedLinks(&s, recalled)
	var heard []complaint
	if complaints != nil {
		heard = <-complaints
	}
	addWorkers(&s, c.Members(), heard, withPods)
	checkSnapshot(&s, standing, c.Sees(access.AllScopes))
	checks := []inspection{
		func(*gateway.Client, *api.Status) error { return unread }, // or else the monitor would end absences
		addCatalog, addRestore, addUpgradeNotes, addOutdatedMembers, addSharedUsers, addUnreadable, addResources, addFills, r.addOutbox, r.addNext,
		addOpen, addOrphans, addEarly, addBothSides, r.addScopes, addDisplaced, r.addReceivers,
	}
	for _, add := range append(checks, more...) {
		if err := add(c, &s); err != nil {
			s.JobsUnknown = true
			if s.Leader != "" { // otherwise the reason was already reported
				unknownState.report(&s, subject{}, "the state of jobs is unknown: %v", err)
			}
			break
		}
	}
	return s
}

// first returns as much of a list as a status shows.
func first[T any](all []T) []T { return all[:min(len(all), maxItems)] }
