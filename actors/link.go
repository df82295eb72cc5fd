package actors

import (
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/instrument"
	"github.com/orrery-scheduler/orrery/internal/job"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// Members trust each other, but nobody trusts a remote worker. All that crosses its link passes the filter in this
// file, at the server's end. The filter has no state: it decides what a worker may say, and stamps who has said it.
// Whether an attempt or a trigger is that worker's is decided where this is known, in the Dispatcher and in Apply.

// Link identifies the remote worker at the other end of a link. The host has checked its key.
type Link struct {
	Worker      string
	Admission   uint64 // from the worker's record
	Incarnation uint64 // as the worker claims; from 1
}

// The knobs for remote workers.
const (
	KnobLinkAnyName       = "link-any-name"
	KnobLinkAsServer      = "link-as-server"
	KnobLinkAnyRequest    = "link-any-request"
	KnobLinkAnyMessage    = "link-any-message"
	KnobCountWorkerClocks = actor.KnobCountWorkerClocks
	KnobPlaceOnAnyWorker  = actor.KnobPlaceOnAnyWorker
	KnobBrokerToWorker    = actor.KnobBrokerToWorker
	KnobKeepRemovedWorker = "keep-removed-worker"
)

var linkKnobs = instrument.Knobs{
	{Name: KnobLinkAnyName, Component: "link", Breaks: "a remote worker speaks under the name of another member"},
	{
		Name:      KnobLinkAsServer,
		Component: "link",
		Breaks:    "a remote worker passes for a server, whose time a new leader adopts",
	},
	{Name: KnobLinkAnyRequest, Component: "link", Breaks: "a remote worker makes requests with the rights of a member"},
	{Name: KnobLinkAnyMessage, Component: "link", Breaks: "a remote worker sends the messages of servers"},
	{
		Name:      KnobCountWorkerClocks,
		Component: "Dispatcher",
		Breaks:    "the clocks of remote workers count for the cluster's time",
	},
	{Name: KnobPlaceOnAnyWorker, Component: "Dispatcher", Breaks: "a remote worker gets jobs that do not name it"},
	{Name: KnobBrokerToWorker, Component: "Dispatcher", Breaks: "a remote worker gets the triggers of brokers"},
	{
		Name:      KnobKeepRemovedWorker,
		Component: "Store",
		Breaks:    "a remote worker keeps its links and gets work after its removal",
	},
	{
		Name:      actor.KnobForgetEarly,
		Component: "Dispatcher",
		Breaks:    "a remote worker is forgotten as soon as it is away",
	},
	{
		Name:      actor.KnobForgetBusyWorker,
		Component: "Dispatcher",
		Breaks:    "a remote worker with an open attempt is forgotten",
	},
	{
		Name:      actor.KnobIgnoreWorkerDrain,
		Component: "Dispatcher",
		Breaks:    "a remote worker gets work although it was drained",
	},
}

var secretKnobs = instrument.Knobs{
	{
		Name:      actor.KnobAllSecretsToWorker,
		Component: "Dispatcher",
		Breaks:    "a remote worker gets the secrets of its jobs' webhooks and triggers",
	},
	{
		Name:      actor.KnobNoSecretsToWorker,
		Component: "Dispatcher",
		Breaks:    "a remote worker gets attempts without their secrets",
	},
}

// Bounds on what a remote worker sends, far above what its agent does.
const (
	maxWorkerMessage = 1 << 20   // a heartbeat that lists thirty thousand attempts
	maxWorkerResult  = 256 << 10 // a list of items, in the clear and sealed
	maxWorkerTexts   = 16 << 10  // the executors, users and resources in a heartbeat, or the names in a booking
	maxWorkerID      = 256       // of a boot or a request
)

// Inbound screens a message from the worker. It returns what to post instead, and to which actor; msg is not
// modified. An error means that the worker has broken the protocol, and the host must close the link. knob is as in
// [Env], or nil.
func (l Link) Inbound(msg proto.Message, knob func(string) bool) (to string, screened proto.Message, err error) {
	broken := func(name string) bool { return knob != nil && knob(name) }
	to = wire.ReceiverOf(msg)
	if size := proto.Size(msg); size > maxWorkerMessage {
		return "", nil, forbidden(msg, "has %d bytes; at most %d are accepted", size, maxWorkerMessage)
	}
	if m, named := msg.(interface{ GetMember() string }); named && m.GetMember() != l.Worker {
		if broken(KnobLinkAnyName) {
			return to, msg, nil
		}
		return "", nil, forbidden(msg, "claims to be from %.64q", m.GetMember())
	}
	if m, ok := msg.(interface {
		GetMember() string
		GetIncarnation() uint64
	}); ok && (m.GetIncarnation() != l.Incarnation || l.Incarnation == 0) {
		return "", nil, forbidden(msg, "is from incarnation %d, and its link from %d",
			m.GetIncarnation(), l.Incarnation)
	}
	switch screened = proto.Clone(msg); m := screened.(type) {
	case *orrerypb.AskLeader:
	case *orrerypb.Heartbeat:
		m.Admission, err = l.Admission, checkHeartbeat(m, broken(KnobLinkAsServer))
	case *orrerypb.OfferAccepted:
		m.Admission = l.Admission
	case *orrerypb.AttemptStarted:
		m.Admission = l.Admission
	case *orrerypb.AttemptRefused:
		m.Admission = l.Admission
	case *orrerypb.AttemptDone:
		m.Admission = l.Admission
		m.Attempt = wire.FromAttempt(wire.ToAttempt(m.Attempt))
		m.Result = boundResult(m.Result)
	case *orrerypb.ClientRequest:
		if !broken(KnobLinkAnyRequest) {
			screened, err = l.booking(m)
		}
	default:
		if !broken(KnobLinkAnyMessage) {
			err = forbidden(msg, "is not accepted from remote workers")
		}
	}
	if err != nil {
		return "", nil, err
	}
	return to, screened, nil
}

func forbidden(msg proto.Message, format string, args ...any) error {
	return check.Errorf(check.Forbidden, "its %s %s", proto.MessageName(msg).Name(), fmt.Sprintf(format, args...))
}

func checkHeartbeat(h *orrerypb.Heartbeat, mayBeServer bool) error {
	texts := proto.Size(&orrerypb.Heartbeat{
		Executors: h.Executors,
		RunAs:     h.RunAs,
		OnlySu:    h.OnlySu,
		Resources: h.Resources,
		Lineage:   h.Lineage,
	})
	switch {
	case h.Server && !mayBeServer:
		return forbidden(h, "claims to be from a server")
	case texts > maxWorkerTexts || len(h.Boot) > maxWorkerID:
		return forbidden(h, "has more than %d bytes of executors, users and resources, or too long a boot id",
			maxWorkerTexts)
	}
	return nil
}

// boundResult returns a result that the state can keep, and other jobs can be given. Any other fails its attempt: if
// the link were closed instead, the worker would repeat it forever.
func boundResult(reported *orrerypb.Result) *orrerypb.Result {
	r := wire.FromResult(wire.ToResult(reported)) // without unknown fields
	if !execution.IsPossibleCost(wire.ToCost(r.Cost)) {
		r.Cost = nil // nothing depends on it, so the attempt need not fail
	}
	r.Excerpt = r.Excerpt[:min(len(r.Excerpt), execution.MaxOutputTail)]
	err := job.CheckReportedResults(r.Results)
	longest := max(len(r.Output), len(r.Handed.GetOutput()), len(r.Handed.GetStdout()))
	if size := proto.Size(r); size > maxWorkerResult || longest > 2*execution.MaxChainOutput {
		err = fmt.Errorf("its output or values are too long (%d bytes in all)", size)
	}
	if r.Reason != "" && !slices.Contains(execution.Reasons, execution.Reason(r.Reason)) {
		// Clients and notifications rely on that list.
		err = fmt.Errorf("it has the unknown reason %.64q", r.Reason)
	}
	if err != nil {
		return &orrerypb.Result{
			Reason:   string(execution.ReasonExit),
			ExitCode: 1,
			Output:   fmt.Appendf(nil, "the result from the remote worker was refused: %v", err),
		}
	}
	return r
}

// booking returns the only request that a worker may make: to run a job on itself, now, for a file. The leader computes
// the values. The request's id gets a prefix, or the worker could take up the id of another's request.
func (l Link) booking(m *orrerypb.ClientRequest) (*orrerypb.ClientRequest, error) {
	b, id := m.GetRequest().GetBook(), m.GetRequest().GetRequestId()
	switch {
	case b.GetMember() != l.Worker || !job.IsFileKey(b.Key) || (b.OtherKey != "" && !job.IsFileKey(b.OtherKey)):
		return nil, forbidden(m, "is not the booking of one of its files")
	case len(b.Name)+len(b.Source) > maxWorkerTexts || len(id) > maxWorkerID:
		return nil, forbidden(m, "has too long a name, path or id")
	}
	return &orrerypb.ClientRequest{
		Id: m.Id, Member: l.Worker, Incarnation: l.Incarnation, AgeNs: min(m.AgeNs, int64(requestDeadline)),
		Request: &orrerypb.Request{
			RequestId: fmt.Sprintf("worker %d/%s", l.Admission, id),
			Author:    &orrerypb.Author{Way: store.WayWorker, Who: l.Worker, Token: l.Admission},
			Body: &orrerypb.Request_Book{Book: &orrerypb.BookRequest{
				Name:      b.Name,
				Uid:       b.Uid,
				Key:       b.Key,
				OtherKey:  b.OtherKey,
				Source:    b.Source,
				Size:      b.Size,
				ArrivedNs: b.ArrivedNs,
				Member:    l.Worker,
				Unchecked: true,
			}},
		},
	}, nil
}

// Outbound screens a message to the worker. It returns what to send instead, which may be msg, or false if the message
// is for another holder of the name or not for remote workers. The only sealed values left are the secrets and the
// parameters of a RunAttempt. That is a copy, in which the host seals them for the worker.
func (l Link) Outbound(msg proto.Message) (screened proto.Message, ok bool) {
	if m, addressed := msg.(interface{ GetAdmission() uint64 }); addressed && m.GetAdmission() != l.Admission {
		return nil, false
	}
	switch m := msg.(type) {
	case *orrerypb.HeartbeatGranted, *orrerypb.NotLeader,
		*orrerypb.LeaderKnown, *orrerypb.OfferAttempts, *orrerypb.ExpectCalls,
		*orrerypb.CancelAttempt, *orrerypb.UpdateAttempt, *orrerypb.AttemptDoneAck:
		return msg, true
	case *orrerypb.RunAttempt:
		m = proto.CloneOf(m)
		for _, parent := range m.Parents {
			parent.Sealed = nil // what the job takes of them is in its parameters
		}
		return m, true
	case *orrerypb.Watches:
		m = proto.CloneOf(m)
		for _, w := range m.Watches {
			w.Secrets = nil
		}
		return m, true
	case *orrerypb.ClientReply:
		a := m.GetResponse().GetAnswer()
		answer := &orrerypb.Answer{Code: a.GetCode(), Text: a.GetText(), NoRoom: a.GetNoRoom()}
		return &orrerypb.ClientReply{
			Id:          m.Id,
			Incarnation: m.Incarnation,
			Response:    &orrerypb.Response{Answer: answer},
		}, true
	}
	return nil, false
}
