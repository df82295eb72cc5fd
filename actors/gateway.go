package actors

import (
	"cmp"
	"fmt"
	"strconv"
	"time"

	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/codec"
	"github.com/orrery-scheduler/orrery/internal/message"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

const (
	// maxOpen bounds the concurrent requests of a Gateway: ten times what is in flight at 4 000
	// writes a second and a tenth of a second each.
	maxOpen = 4096

	// maxSeen is how many messages are remembered to detect duplicates: those of the last few
	// seconds at the highest rate.
	maxSeen = 2 * maxOpen

	// requestDeadline is the maximum time that a client waits for an answer: longer than an
	// election, but not too long for a person.
	requestDeadline = 5 * time.Second

	// resendAfter is when an unanswered request is repeated, and retryRefusedAfter when a refused one
	// is: there may be a leader by then.
	resendAfter       = time.Second
	retryRefusedAfter = 250 * time.Millisecond

	// MaxRequest bounds a request in bytes, to keep entries near the size of a batch.
	MaxRequest = 256 << 10

	// maxReplyBytes bounds an answer to another member: it must fit into an envelope.
	maxReplyBytes = wire.MaxMessage - 4<<10
)

// ClientName is the actor in a client's address, in place of a Gateway.
const ClientName = "client"

// Ask is a client's request, from the API to the Gateway of the same member. Each gets exactly
// one Answered, unless it is withdrawn. The request must not be modified afterwards.
type Ask struct {
	ReplyTo string // actor
	Ref     uint64
	Request *orrerypb.Request
}

// Answered is the answer to Ask.
type Answered struct {
	Ref      uint64
	Response *orrerypb.Response
}

// gatewayAgain and gatewayOverdue are the Gateway's timers for a request. turn is the request's timerID when the timer
// was set.
type (
	gatewayAgain   struct{ key, turn uint64 }
	gatewayOverdue struct{ key uint64 }
)

// Gateway serves clients on every member, and gives each request exactly one answer. Reads use
// the local state, or a server's if this is an agent; writes and consistent reads go to the
// leader's Gateway, which alone stamps times.
//
// A request takes this path. Without a final answer it is routed again with the same request
// id, until the deadline:
//
//	         ┌──▶ parked (no leader) ──LeaderHeard, a while──▶ routing
//	         ├──▶ sent to a member ────ClientReply─────────▶ answered
//	routing ─┼──▶ reading the state ───ReadDone────────────▶ answered
//	         ├──▶ quorum check ────────Verified──▶ reading
//	         └──▶ queued ───▶ reading the job ──▶ proposing ──Proposed─▶ answered
//
// At the deadline, the answer is Unknown for a write that was sent or proposed, and Unavailable
// for one that certainly did not happen.
type Gateway struct {
	env    Env
	server bool
	log    store.Log // servers only

	leader LeaderHeard // the leader, according to the Roster

	term  uint64 // of the current leadership; 0: none
	clock actor.LeaderClock

	readers  []readServer    // by name; see gateway_readers.go
	names    map[string]bool // of the members of the gossip, which no remote worker may take
	nextRead int             // round-robin index

	last uint64                    // last number issued, for requests, queries and timers
	open map[uint64]*clientRequest // by key
	refs map[uint64]*clientRequest // pending queries, by ref
	seen dedupSet

	queues   writeQueues // leader only
	edits    pendingEdits
	settings settingsWrites
	checks   quorumChecks
}

// NewGateway returns the Gateway of a server, or of an agent, which has no state and no log.
func NewGateway(env Env, server bool, log store.Log) *Gateway {
	return &Gateway{
		env:    env,
		server: server,
		log:    log,
		open:   make(map[uint64]*clientRequest),
		refs:   make(map[uint64]*clientRequest),
		edits:  make(pendingEdits),
		seen:   newDedupSet(maxSeen),
		names:  make(map[string]bool),
	}
}

// Receive handles one message.
func (g *Gateway) Receive(msg any) {
	switch m := msg.(type) {
	case Start:
	case Ask:
		g.admit(origin{to: Address{Actor: m.ReplyTo}, id: m.Ref}, m.Request, 0)
	case Withdraw:
		g.withdraw(origin{to: Address{Actor: m.ReplyTo}, id: m.Ref})
	case *orrerypb.ClientRequest:
		g.arrived(m)
	case *orrerypb.ClientReply:
		g.replied(m)
	case LeaderHeard:
		g.leaderChanged(m)
	case LeadershipGained:
		g.lead(m)
	case LeadershipLost:
		g.stepDown(m.Term)
	case ClockSet:
		g.clock.Clock = m.Clock
	case MemberChanged:
		g.memberChanged(m.Member)
	case message.MemberForgotten:
		delete(g.names, m.Name)
	case message.AwaitSettings:
		g.settings.awaited = m.Awaits
	case ReadDone:
		g.readDone(m)
	case JobRead:
		g.jobRead(m)
	case Proposed:
		g.proposed(m)
	case store.Verified:
		g.verified(m)
	case gatewayAgain:
		g.retry(m)
	case gatewayOverdue:
		g.overdue(m.key)
	default:
		actor.Unexpected(GatewayName, msg)
	}
}

func (g *Gateway) nextID() uint64 {
	g.last++
	return g.last
}

// arrived handles a request from another member's Gateway or from a client's address.
// Duplicates are ignored, as their answer is on its way or was sent. So are requests without an
// address to answer.
func (g *Gateway) arrived(m *orrerypb.ClientRequest) {
	actor := cmp.Or(m.GetActor(), GatewayName)
	from := origin{Address{Member: m.GetMember(), Actor: actor}, m.GetId(), m.GetIncarnation()}
	foreign := m.GetMember() != "" && m.GetMember() != g.env.Self()
	if !foreign || (actor != GatewayName && actor != ClientName) {
		return
	}
	if id := m.GetWithdraws(); id != 0 {
		g.withdraw(origin{from.to, id, from.incarnation})
		return
	}
	if !g.seen.add(from) {
		g.env.Emit(ProbeSendingDoubled)
		return
	}
	g.admit(from, m.GetRequest(), time.Duration(max(0, m.GetAgeNs())))
}

// admit accepts a request, or refuses it immediately.
func (g *Gateway) admit(from origin, body *orrerypb.Request, age time.Duration) {
	r := &clientRequest{origin: from, body: body, kind: kindOf(body), since: actor.UptimeOf(g.env).Add(-age)}
	if refused := g.check(r); refused != nil {
		g.answer(r, &orrerypb.Response{Answer: refused})
		return
	}
	r.key = g.nextID()
	if r.kind == requestWrite && body.GetRequestId() == "" {
		r.body = g.withRequestID(body, r.key)
	}
	g.open[r.key] = r
	r.stopOverdue = g.env.After(max(0, requestDeadline-age), gatewayOverdue{r.key})
	g.route(r)
}

// check rejects requests that are invalid or cannot be accepted now.
func (g *Gateway) check(r *clientRequest) *orrerypb.Answer {
	switch {
	case r.kind == requestInvalid:
		// The API matches this text, also from members of other releases.
		return refusal(check.Invalid, "a request of a kind that this member does not know")
	case len(g.open) >= maxOpen, len(g.open) >= maxOpen/4 && r.body.GetAuthor().GetWay() == store.WayWorker:
		// They leave room for others.
		return refusal(check.Unavailable, "%d requests are open at this member; try again", len(g.open))
	}
	if size := codec.Size(r.body); size > MaxRequest {
		return refusal(check.Invalid, "a request of %d bytes: at most %d are accepted", size, MaxRequest)
	}
	if r.origin.to.Member != "" { // it was decoded, so it can be encoded
		return nil
	}
	if _, err := codec.Marshal(r.body); err != nil {
		return refusal(check.Invalid, "the request contains text that is not UTF-8")
	}
	return nil
}

// withRequestID gives a write a unique id, so that it can safely be sent again. Member, incarnation and key make it
// unique in this cluster. The time sets it apart from the ids in a backup of another cluster, whose member of the same
// name may have had the same incarnation.
func (g *Gateway) withRequestID(body *orrerypb.Request, key uint64) *orrerypb.Request {
	return &orrerypb.Request{
		RequestId: fmt.Sprintf("%s/%d/%d/%s",
			g.env.Self(), g.env.Incarnation(), key, strconv.FormatInt(g.env.Now().UnixNano(), 36)),
		IssuedNs: body.GetIssuedNs(),
		Author:   body.GetAuthor(),
		Body:     body.GetBody(),
	}
}

// route routes a request, for the first time or again. Earlier queries may still be answered.
func (g *Gateway) route(r *clientRequest) {
	if r.mayHaveHappened() && g.env.Knob(KnobRetryAsNew) {
		r.body = g.withRequestID(r.body, g.nextID())
	}
	switch {
	case r.kind == requestRead && g.server:
		g.readState(r)
	case r.kind == requestRead:
		g.forwardRead(r)
	case g.term != 0 && g.readsSettingsEarly(r):
		g.awaitSettings(r)
	case g.term != 0 && r.kind == requestConsistent:
		g.verifyRead(r)
	case g.term != 0:
		g.beginWrite(r)
	case r.origin.forwarded():
		g.rejectNotLeader(r)
	default:
		g.forward(r, g.leader.Leader)
	}
}

// forward sends a request to another member. It is parked if there is none, or if this member
// is about to lead.
func (g *Gateway) forward(r *clientRequest, member string) {
	g.retryAfter(r, resendAfter)
	if member == "" || member == g.env.Self() {
		g.env.Emit(ProbeParked)
		return
	}
	if r.forwards > 0 {
		g.env.Emit(ProbeForwardedAgain)
	}
	r.forwards++
	ref := g.newRef(r)
	r.sentTo = append(r.sentTo, origin{to: Address{Member: member, Actor: GatewayName}, id: ref})
	g.sendRequest(r, member, ref)
}

func (g *Gateway) sendRequest(r *clientRequest, member string, ref uint64) {
	g.env.Send(Address{Member: member, Actor: GatewayName}, &orrerypb.ClientRequest{
		Id: ref, Member: g.env.Self(), Incarnation: g.env.Incarnation(), Request: r.body,
		AgeNs: int64(actor.UptimeOf(g.env).Sub(r.since)),
	})
}

// newRef returns a new ref for a query about a request.
func (g *Gateway) newRef(r *clientRequest) uint64 {
	ref := g.nextID()
	g.refs[ref] = r
	r.refs = append(r.refs, ref)
	return ref
}

// takeRef returns the request that an answer is for, and closes the query. It returns nil for a
// duplicate or late answer.
func (g *Gateway) takeRef(ref uint64) *clientRequest {
	r := g.refs[ref]
	delete(g.refs, ref)
	return r
}

// retryAfter routes the request again after a delay.
func (g *Gateway) retryAfter(r *clientRequest, d time.Duration) {
	if r.stopRetry != nil {
		r.stopRetry()
	}
	r.timerID = g.nextID()
	r.stopRetry = g.env.After(d, gatewayAgain{r.key, r.timerID})
}

func (g *Gateway) retry(m gatewayAgain) {
	if r := g.open[m.key]; r != nil && r.timerID == m.turn && !r.proposed {
		g.route(r)
	}
}

// replied handles another member's answer. If the request was not done there, or the outcome is
// unknown, it is repeated with the same id to find out.
func (g *Gateway) replied(m *orrerypb.ClientReply) {
	if m.GetIncarnation() != g.env.Incarnation() {
		return
	}
	g.readerAnswered(m)
	r := g.takeRef(m.GetId())
	if r == nil {
		g.env.Emit(ProbeReplyLate)
		return
	}
	answer := m.GetResponse().GetAnswer()
	switch code := check.Code(answer.GetCode()); {
	case answer.GetWritesPaused():
		r.forwards--
		g.refusedByPause(r, answer)
	case code == check.Unavailable, code == check.Unknown:
		if code == check.Unavailable {
			r.forwards--
		}
		r.refusal = answer
		g.retryAfter(r, retryRefusedAfter)
	default:
		g.finish(r, m.GetResponse())
	}
}

// overdue answers a request that has reached its deadline.
func (g *Gateway) overdue(key uint64) {
	if r := g.open[key]; r != nil {
		g.giveUp(r)
	}
}

// rejectNotLeader replies to another Gateway that this member is not the leader.
func (g *Gateway) rejectNotLeader(r *clientRequest) {
	g.env.Emit(ProbeTurnedAway)
	if r.refusal == nil {
		r.refusal = refusal(check.Unavailable, "%s does not lead", g.env.Self())
	}
	g.giveUp(r)
}

// giveUp answers an unfinished request with what is known.
func (g *Gateway) giveUp(r *clientRequest) {
	code := check.Unavailable
	if r.mayHaveHappened() && !g.env.Knob(KnobAnswerUnavailableForUnknown) {
		code = check.Unknown
	}
	why := "no leader answered in time"
	if g.isReading(r) {
		why = fmt.Sprintf("%s could not finish the read within %s; try again, or ask for less",
			g.env.Self(), requestDeadline)
	} else if r.refusal != nil {
		why = r.refusal.GetText()
	}
	if code == check.Unknown {
		g.env.Emit(ProbeWriteUnknown)
		why = "it may or may not have happened: " + why
	}
	g.finish(r, &orrerypb.Response{Answer: refusal(code, "%s", why)})
}

// finish answers a request and forgets it.
func (g *Gateway) finish(r *clientRequest, response *orrerypb.Response) {
	g.drop(r)
	g.answer(r, response)
	if next := g.queues.leave(r); next != nil {
		g.beginWrite(next)
	}
}

// drop forgets a request.
func (g *Gateway) drop(r *clientRequest) {
	if g.isReading(r) {
		g.env.Send(Address{Actor: StoreName}, AbandonRead{ReplyTo: GatewayName, Ref: r.reading})
	}
	for _, ref := range r.refs {
		delete(g.refs, ref)
	}
	if r.stopRetry != nil {
		r.stopRetry()
	}
	r.stopOverdue()
	delete(g.open, r.key)
	g.checks.forget(r)
}

// answer sends the answer to the origin.
func (g *Gateway) answer(r *clientRequest, response *orrerypb.Response) {
	if r.origin.to.Member == "" {
		g.env.Send(r.origin.to, Answered{Ref: r.origin.id, Response: response})
		return
	}
	if codec.Size(response) > maxReplyBytes { // the API matches the text, also from members of other releases
		response = &orrerypb.Response{
			Answer: refusal(
				check.Invalid, "the answer is longer than a message between members; ask for a page of it",
			),
		}
	}
	g.env.Send(r.origin.to, &orrerypb.ClientReply{
		Id:          r.origin.id,
		Incarnation: r.origin.incarnation,
		Response:    response,
	})
}

// refusal returns an answer to a request that had no effect.
func refusal(code check.Code, format string, args ...any) *orrerypb.Answer {
	return &orrerypb.Answer{Code: string(code), Text: fmt.Sprintf(format, args...)}
}

// clientRequest is a request in progress.
type clientRequest struct {
	key    uint64
	origin origin
	body   *orrerypb.Request
	kind   requestKind
	since  actor.Uptime // when the request reached its first gateway

	refs         []uint64         // its pending queries
	reading      uint64           // the latest of them that was a Read
	sentTo       []origin         // where it was forwarded, and with which ids
	timerID      uint64           // of its latest gatewayAgain
	tries        int              // proposals that failed because of other changes
	proposed     bool             // a proposal is pending
	maybeApplied bool             // an earlier proposal may have been applied
	forwards     int              // times forwarded, except those known to have had no effect
	refusal      *orrerypb.Answer // the last refusal; nil: none
	write        *pendingWrite    // leader only

	stopOverdue func()
	stopRetry   func()
}

// mayHaveHappened reports whether a write may have been done, or still be.
func (r *clientRequest) mayHaveHappened() bool {
	return r.kind == requestWrite && (r.maybeApplied || r.proposed || r.forwards > 0)
}

// origin is where a request came from and where its answer goes.
type origin struct {
	to          Address
	id          uint64
	incarnation uint64
}

// forwarded reports whether another member's Gateway forwarded the request to this one as the
// leader. It is not forwarded again.
func (o origin) forwarded() bool { return o.to.Actor == GatewayName }

type requestKind uint8

const (
	requestInvalid requestKind = iota
	requestRead
	requestConsistent
	requestWrite
)

// kindOf classifies a request.
func kindOf(r *orrerypb.Request) requestKind {
	switch b := r.GetBody().(type) {
	case *orrerypb.Request_GetJob:
		return readKind(b.GetJob.GetConsistent())
	case *orrerypb.Request_ListJobs:
		return readKind(b.ListJobs.GetConsistent())
	case *orrerypb.Request_FindJobs:
		return readKind(b.FindJobs.GetConsistent())
	case *orrerypb.Request_Schedules:
		return readKind(b.Schedules.GetConsistent())
	case *orrerypb.Request_ListRuns:
		return readKind(b.ListRuns.GetConsistent())
	case *orrerypb.Request_Chain:
		return readKind(b.Chain.GetConsistent())
	case *orrerypb.Request_ListBackfills:
		return readKind(b.ListBackfills.GetConsistent())
	case *orrerypb.Request_Forecast:
		return readKind(b.Forecast.GetConsistent())
	case *orrerypb.Request_Attention:
		return readKind(b.Attention.GetConsistent())
	case *orrerypb.Request_Work:
		return readKind(b.Work.GetConsistent())
	case *orrerypb.Request_Count:
		return readKind(b.Count.GetConsistent())
	case *orrerypb.Request_ListExecutions:
		return readKind(b.ListExecutions.GetConsistent())
	case *orrerypb.Request_GetExecution:
		return readKind(b.GetExecution.GetConsistent())
	case *orrerypb.Request_Recall:
		return readKind(b.Recall.GetConsistent())
	case *orrerypb.Request_Stats:
		return readKind(b.Stats.GetConsistent())
	case *orrerypb.Request_Status:
		return readKind(b.Status.GetConsistent())
	case *orrerypb.Request_ListSecrets:
		return readKind(b.ListSecrets.GetConsistent())
	case *orrerypb.Request_ListBookings:
		return readKind(b.ListBookings.GetConsistent())
	case *orrerypb.Request_ResourceUse:
		return readKind(b.ResourceUse.GetConsistent())
	case *orrerypb.Request_ListNamed:
		return readKind(b.ListNamed.GetConsistent())
	case *orrerypb.Request_ListAudit:
		return readKind(b.ListAudit.GetConsistent())
	case *orrerypb.Request_ListArchiveRows:
		return readKind(b.ListArchiveRows.GetConsistent())
	case *orrerypb.Request_ListTokens:
		return readKind(b.ListTokens.GetConsistent())
	case *orrerypb.Request_ListWorkers:
		return readKind(b.ListWorkers.GetConsistent())
	case *orrerypb.Request_Trial:
		return readKind(b.Trial.GetConsistent())
	case *orrerypb.Request_Identify:
		return readKind(b.Identify.GetConsistent())
	case nil:
		return requestInvalid
	}
	return requestWrite
}

// IsLocalRead reports whether a request is answered from the state of the server that receives
// it, however old that is.
func IsLocalRead(r *orrerypb.Request) bool { return kindOf(r) == requestRead }

func readKind(consistent bool) requestKind {
	if consistent {
		return requestConsistent
	}
	return requestRead
}

// dedupSet remembers recent messages from other members, to detect duplicates.
type dedupSet struct {
	known map[origin]bool
	order []origin // a ring once it has reached limit; next is the oldest
	next  int
	limit int
}

func newDedupSet(limit int) dedupSet {
	return dedupSet{known: make(map[origin]bool), limit: limit}
}

// add records a message and reports whether it is new.
func (s *dedupSet) add(o origin) bool {
	if s.known[o] {
		return false
	}
	s.known[o] = true
	if len(s.order) < s.limit {
		s.order = append(s.order, o)
		return true
	}
	delete(s.known, s.order[s.next])
	s.order[s.next] = o
	s.next = (s.next + 1) % s.limit
	return true
}
