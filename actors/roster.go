package actors

import (
	"hash/fnv"
	"maps"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/internal/message"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// askEvery is how often a member without a leader asks for one: as often as it would send
// heartbeats by default.
const askEvery = time.Second

// RosterBoot is what a member knows about itself when it starts.
type RosterBoot struct {
	Member Member // alive, under the incarnation that starts
}

// rosterAsk is the Roster's timer: ask for the leader if necessary.
type rosterAsk struct{}

// Roster tracks the members, as gossip reports them, and the leader, as reported by the log,
// the leader or a server. It is the only place that discards stale updates.
//
// For a member, a higher incarnation is newer. Within one, any status may follow any other, as
// networks heal, but nothing follows left. For leaders, a higher term is newer; within one the
// latest report counts, as the log may briefly name the previous leader for a new term.
//
// Recordings of earlier releases are read into its fields by name.
type Roster struct {
	env  Env
	port Membership
	self Member

	members map[string]Member // of the gossip
	workers map[string]Member // remote ones; see roster_remote.go
	term    uint64            // latest known
	leader  string            // in term; "": unknown
	led     string            // the last leader that was another member
	asked   int               // number of AskLeader messages sent
}

// NewRoster returns the Roster of a member.
func NewRoster(env Env, port Membership, boot RosterBoot) *Roster {
	return &Roster{
		env: env, port: port, self: boot.Member,
		members: map[string]Member{boot.Member.Name: boot.Member}, workers: map[string]Member{},
	}
}

// Receive handles one message.
func (r *Roster) Receive(msg any) {
	switch m := msg.(type) {
	case Start:
		r.start()
	case MemberChanged:
		r.changed(m.Member)
	case message.MemberForgotten:
		r.forgetMember(m.Name)
	case WorkersChanged:
		r.workersChanged(m)
	case LinkChanged:
		r.linkChanged(m)
	case RosterWanted:
		r.env.Send(Address{Actor: m.ReplyTo}, RosterRead{Members: r.list(), Led: r.led})
	case store.LeaderChanged:
		r.leaderReported(m.Term, m.Leader, m.Term >= r.term)
	case *orrerypb.LeaderKnown:
		r.leaderReported(m.GetTerm(), m.GetLeader(), m.GetLeader() != "" && m.GetTerm() >= r.term)
	case *orrerypb.AskLeader:
		r.answerAskLeader(m)
	case *orrerypb.CheckRoute:
		r.forwardCheck(m)
	case rosterAsk:
		r.ask()
	default:
		actor.Unexpected(RosterName, msg)
	}
}

// start reports the only known member to the local actors. An agent starts asking for the
// leader, as it has no log to learn it from.
func (r *Roster) start() {
	r.port.SetTags(r.self.Tags)
	r.publish(r.self)
	if !r.self.Server {
		r.env.After(askEvery, rosterAsk{})
	}
}

// changed handles an update of a member. Updates of this member only change its tags.
func (r *Roster) changed(m Member) {
	known := r.members[m.Name]
	r.emitProbes(m, known)
	if m.Name == r.self.Name {
		r.retag(m)
		return
	}
	if r.older(m, known) {
		return
	}
	if lostTags(m, known) {
		m.Tags = known.Tags
		m.Server = known.Server
	}
	if sameMember(m, known) {
		return
	}
	r.members[m.Name] = m
	r.publish(r.holder(m.Name))
}

// lostTags reports whether gossip has lost tags that the agent still has. An agent never stops being a server, so
// such an update is incomplete even if it has some tags.
func lostTags(update, known Member) bool {
	return update.Incarnation == known.Incarnation && (update.Tags == nil || (known.Server && !update.Server))
}

// retag adopts tags of this member that its operator changed.
func (r *Roster) retag(m Member) {
	if m.Incarnation != r.self.Incarnation || lostTags(m, r.self) || maps.Equal(m.Tags, r.self.Tags) {
		return
	}
	r.self.Tags = m.Tags
	r.members[r.self.Name] = r.self
	r.publish(r.self)
}

// emitProbes emits probes for rare updates.
func (r *Roster) emitProbes(update, known Member) {
	again := known.Name != "" && update.Incarnation > known.Incarnation
	switch {
	case update.Name == r.self.Name:
		if update.Status != placement.MemberAlive {
			r.env.Emit(ProbeDoubted)
		}
	case update.Incarnation < known.Incarnation:
		r.env.Emit(ProbeOldIncarnation)
	case again && known.Status == placement.MemberLeft:
		r.env.Emit(ProbeCameBack)
	case again && known.Status == placement.MemberAlive:
		r.env.Emit(ProbeRestartUnannounced)
	case update.Status == placement.MemberLeft:
		r.env.Emit(ProbeMemberLeft)
	case update.Tags == nil && known.Tags != nil:
		r.env.Emit(ProbeTagsForgotten)
	}
}

// older reports whether an update is older than what is known.
func (r *Roster) older(update, known Member) bool {
	if r.env.Knob(KnobBelieveOld) && known.Name != "" && update.Incarnation != known.Incarnation {
		return update.Incarnation > known.Incarnation
	}
	return update.Incarnation < known.Incarnation ||
		(update.Incarnation == known.Incarnation && known.Status == placement.MemberLeft)
}

func sameMember(a, b Member) bool {
	return (a.Tags == nil) == (b.Tags == nil) && // no tags are not the same as unknown ones
		a.Remote.Admission == b.Remote.Admission && a.Incarnation == b.Incarnation &&
		*actor.LifeOf(&a) == *actor.LifeOf(&b) &&
		a.Status == b.Status && a.Server == b.Server && maps.Equal(a.Tags, b.Tags)
}

func (r *Roster) publish(m Member) {
	if r.self.Server {
		r.env.Send(Address{Actor: DispatcherName}, MemberChanged{Member: m})
	}
	r.env.Send(Address{Actor: GatewayName}, MemberChanged{Member: m})
	r.env.Send(Address{Actor: ExecutorName}, MemberChanged{Member: m})
}

func (r *Roster) list() []Member {
	var list []Member
	names := slices.AppendSeq(slices.Collect(maps.Keys(r.members)), maps.Keys(r.workers))
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		list = append(list, r.holder(name))
	}
	return list
}

// leaderReported adopts a report of the leader if it is newer than what is known.
func (r *Roster) leaderReported(term uint64, leader string, newer bool) {
	if term < r.term && leader != "" {
		r.env.Emit(ProbeOldLeader)
	}
	if !newer || (term == r.term && leader == r.leader) {
		return
	}
	r.term = term
	r.leader = leader
	if leader != "" && leader != r.self.Name {
		r.led = leader
	}
	heard := LeaderHeard{Term: term, Leader: leader}
	r.env.Send(Address{Actor: GatewayName}, heard)
	r.env.Send(Address{Actor: ExecutorName}, heard)
}

// answerAskLeader answers an AskLeader if this member leads, and otherwise forwards it to the leader it knows.
// Only the leader answers, as nothing would correct a wrong answer to an agent. The term in the
// message grows at each server, so it cannot loop.
func (r *Roster) answerAskLeader(m *orrerypb.AskLeader) {
	switch {
	case r.leader == r.self.Name:
		r.env.Send(
			Address{Member: m.GetMember(), Actor: RosterName},
			&orrerypb.LeaderKnown{Term: r.term, Leader: r.leader},
		)
	case r.leader != "" && r.term > m.GetTerm():
		r.env.Send(
			Address{Member: r.leader, Actor: RosterName},
			&orrerypb.AskLeader{Term: r.term, Member: m.GetMember()},
		)
	}
}

// forwardCheck sends a CheckRoute on its next hop.
func (r *Roster) forwardCheck(m *orrerypb.CheckRoute) {
	switch {
	case m.GetAnswered():
		r.env.Send(actor.AddressOn(r.env, m.GetLeader(), DispatcherName), m)
	case m.GetWorker() == r.self.Name:
		answer := proto.CloneOf(m)
		answer.Answered = true
		r.env.Send(Address{Member: m.GetServer(), Actor: RosterName}, answer)
	default:
		r.env.Send(Address{Member: m.GetWorker(), Actor: RosterName}, m)
	}
}

// ask asks the servers in rotation, starting with one derived from this member's name, which
// spreads the load.
func (r *Roster) ask() {
	r.env.After(askEvery, rosterAsk{})
	if r.leader != "" && r.members[r.leader].Status == placement.MemberAlive {
		return
	}
	servers := r.servers()
	if len(servers) == 0 {
		return
	}
	hash := fnv.New32a()
	hash.Write([]byte(r.self.Name))
	server := servers[(uint64(hash.Sum32())+uint64(r.asked))%uint64(len(servers))]
	r.asked++
	r.env.Send(Address{Member: server, Actor: RosterName}, &orrerypb.AskLeader{Term: r.term, Member: r.self.Name})
}

// servers returns the servers to ask. Suspect or failed ones are included only if there are no
// others.
func (r *Roster) servers() []string {
	var alive, others []string
	for _, m := range r.list() {
		switch {
		case !m.Server || m.Status == placement.MemberLeft:
		case m.Status == placement.MemberAlive:
			alive = append(alive, m.Name)
		default:
			others = append(others, m.Name)
		}
	}
	if alive == nil {
		return others
	}
	return alive
}
