package members

import (
	"maps"
	"time"

	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/internal/queue"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// Report is what a member's latest heartbeat says about the member.
type Report struct {
	Server       bool
	ApplyVersion uint32 // the newest version of Apply that the member's release supports
	BootID       string // changes each time the member's machine boots; "" if the member reports none
	Lags         bool   // the member finds itself overloaded
	Sick         bool   // the member's machine cannot finish its writes or start its jobs
	noPods       bool   // the member has no access to Kubernetes

	Capacity int // the total cost of the attempts that the member can run at once; 0 means no limit

	// DefaultSlots says that the operator has not set the capacity. Calls then cost less, see [actor.ChargedCost], and no job
	// can keep others out, see [placement.Shares].
	DefaultSlots bool

	// Outdated says that the member's release is older than every version of the state that this one knows. It would run
	// jobs with other defaults, so it counts as draining: it finishes its attempts, and gets no new ones.
	Outdated bool

	executors []string
	runAs     string
	onlySu    string
	resources map[string]int64
	problems  map[string]string // why the member cannot watch a trigger, by the name of the job
	emitted   bool              // an [actor.MemberReported] of this term describes the member
}

// TakeReport copies a heartbeat into m.Report. It emits [actor.MemberReported] if that event's content has changed, and
// for the term's first heartbeat, because the agent may still show a report from an earlier term.
// problems replaces the heartbeat's problems with triggers, since a remote worker is not believed about all of them.
func (t *Table) TakeReport(m *Member, h *orrerypb.Heartbeat, problems map[string]string) {
	r := &m.Report
	r.Capacity = int(h.GetSlots()) * queue.SlotCost
	r.executors = h.GetExecutors()
	r.DefaultSlots = h.GetDenseCalls()
	r.Lags = h.GetLags()
	r.Server = h.GetServer()
	r.ApplyVersion = h.GetApplyVersion()
	r.BootID = h.GetBoot()
	sick, outdated := h.GetTrouble() != "", h.GetApplyVersion() < store.FirstVersion
	r.noPods = h.GetNoPods()

	if r.emitted && r.Sick == sick && r.Outdated == outdated && maps.Equal(r.resources, h.GetResources()) &&
		maps.Equal(r.problems, problems) && r.runAs == h.GetRunAs() && r.onlySu == h.GetOnlySu() {
		return
	}
	r.emitted = true
	r.Sick = sick
	r.resources = h.GetResources()
	r.problems = problems
	r.runAs = h.GetRunAs()
	r.onlySu = h.GetOnlySu()
	r.Outdated = outdated
	t.lead.Env.Emit(actor.MemberReported{
		Member:        m.Name,
		Resources:     r.resources,
		WatchProblems: r.problems,
		RunAs:         r.runAs,
		OnlySu:        r.onlySu,
		Outdated:      outdated,
		Sick:          sick,
	})
}

// withdrawReport emits an empty [actor.MemberReported], so that the member's last report is not shown for the next
// machine that takes its name.
func (t *Table) withdrawReport(m *Member) {
	r := &m.Report
	if !r.emitted {
		return
	}
	r.emitted = false
	r.Sick = false
	r.resources = nil
	r.problems = nil
	r.runAs = ""
	r.Outdated = false
	t.lead.Env.Emit(actor.MemberReported{Member: m.Name})
}

// GrantAge returns how old the member's latest grant was when the member sent a heartbeat. The age counts from the
// earlier heartbeat that the grant answered. It is 0 if the heartbeat names no grant.
func GrantAge(h *orrerypb.Heartbeat) time.Duration {
	if h.GetGrantedNs() == 0 {
		return 0
	}
	return time.Duration(h.GetSentNs() - h.GetGrantedNs())
}
