package actors

import (
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/members"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

var testLink = Link{Worker: "w1", Admission: 7, Incarnation: 3}

// as returns a message of a type that claims to be from or for the worker of a link.
func (l Link) as(kind protoreflect.MessageType) proto.Message {
	m := kind.New()
	for name, value := range map[protoreflect.Name]any{
		"member":      l.Worker,
		"incarnation": l.Incarnation,
		"admission":   l.Admission,
	} {
		if field := m.Descriptor().Fields().ByName(name); field != nil {
			m.Set(field, protoreflect.ValueOf(value))
		}
	}
	if r, ok := m.Interface().(*orrerypb.ClientRequest); ok {
		r.Request = &orrerypb.Request{
			Body: &orrerypb.Request_Book{Book: &orrerypb.BookRequest{Member: l.Worker, Key: job.FileKey(nil)}},
		}
	}
	return m.Interface()
}

func TestTheLinkFilterHasARuleForEveryMessage(t *testing.T) {
	rules := map[protoreflect.Name]string{
		"Heartbeat": "in", "AskLeader": "in", "OfferAccepted": "in", "AttemptStarted": "in",
		"AttemptRefused": "in", "AttemptDone": "in", "ClientRequest": "in",
		"HeartbeatGranted": "out", "NotLeader": "out", "LeaderKnown": "out",
		"OfferAttempts": "out", "CancelAttempt": "out", "UpdateAttempt": "out",
		"AttemptDoneAck": "out", "ClientReply": "out", "RunAttempt": "addressed",
		"Watches": "addressed", "ExpectCalls": "addressed",
		"AskHash": "neither", "HashKnown": "neither", "CheckRoute": "neither",
		"AskLeases": "neither", "LeasesLeft": "neither",
	}
	namesake, other := Link{"w1", 0, 3}, Link{"s1", 7, 3}
	protoregistry.GlobalTypes.RangeMessages(func(kind protoreflect.MessageType) bool {
		name := kind.Descriptor().Name()
		if wire.ReceiverOf(kind.New().Interface()) == "" {
			return true
		}
		_, in, err := testLink.Inbound(namesake.as(kind), nil)
		_, out := testLink.Outbound(testLink.as(kind))
		_, outToAny := testLink.Outbound(namesake.as(kind))
		got := map[[3]bool]string{
			{true}:              "in",
			{false, true, true}: "out",
			{false, true}:       "addressed",
			{}:                  "neither",
		}[[3]bool{err == nil, out, outToAny}]
		if got == "" || got != rules[name] {
			t.Errorf("%s goes %q, want %q", name, got, rules[name])
		}
		if err == nil && wire.ReceiverOf(in) == DispatcherName && !members.FromRemote(in) {
			t.Errorf("%s is not stamped", name)
		}
		if _, _, err := testLink.Inbound(other.as(kind), nil); err == nil {
			t.Errorf("%s passes under another name", name)
		}
		return true
	})
}

func TestTheLinkFilterRefuses(t *testing.T) {
	request := func(r *orrerypb.Request) proto.Message {
		return &orrerypb.ClientRequest{Member: "w1", Incarnation: 3, Request: r}
	}
	book := func(b *orrerypb.BookRequest) proto.Message {
		return request(&orrerypb.Request{Body: &orrerypb.Request_Book{Book: b}})
	}
	key, long := job.FileKey(nil), strings.Repeat("x", maxWorkerTexts+1)
	for name, msg := range map[string]proto.Message{
		"a server":            &orrerypb.Heartbeat{Member: "w1", Incarnation: 3, Server: true},
		"another incarnation": &orrerypb.Heartbeat{Member: "w1", Incarnation: 4},
		"long texts":          &orrerypb.Heartbeat{Member: "w1", Incarnation: 3, RunAs: long},
		"many executors":      &orrerypb.Heartbeat{Member: "w1", Incarnation: 3, Executors: []string{long}},
		"many resources":      &orrerypb.Heartbeat{Member: "w1", Incarnation: 3, Resources: map[string]int64{long: 1}},
		"a long lineage":      &orrerypb.Heartbeat{Member: "w1", Incarnation: 3, Lineage: make([]uint64, len(long))},
		"a long request id": request(&orrerypb.Request{
			RequestId: long,
			Body:      &orrerypb.Request_Book{Book: &orrerypb.BookRequest{Member: "w1", Key: key}},
		}),
		"a long boot id": &orrerypb.Heartbeat{Member: "w1", Incarnation: 3, Boot: long},
		"a long message": &orrerypb.AttemptRefused{
			Member:      "w1",
			Incarnation: 3,
			Reason:      strings.Repeat("x", maxWorkerMessage),
		},
		"no request":           request(nil),
		"a read":               request(&orrerypb.Request{Body: &orrerypb.Request_ListSecrets{}}),
		"a run elsewhere":      book(&orrerypb.BookRequest{Key: key}),
		"the key of a user":    book(&orrerypb.BookRequest{Member: "w1", Key: "customer-42"}),
		"another key of users": book(&orrerypb.BookRequest{Member: "w1", Key: key, OtherKey: "customer-42"}),
		"a long path":          book(&orrerypb.BookRequest{Member: "w1", Key: key, Source: long}),
	} {
		if _, screened, err := testLink.Inbound(msg, nil); check.CodeOf(err) != check.Forbidden || screened != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
	if _, _, err := (Link{"w1", 7, 0}).Inbound(&orrerypb.Heartbeat{Member: "w1"}, nil); err == nil {
		t.Error("a link without an incarnation passes")
	}
}

func TestABookingAndItsAnswerCrossTheLinkFilter(t *testing.T) {
	book := &orrerypb.BookRequest{
		Name:     "import",
		Uid:      5,
		Member:   "w1",
		Key:      job.FileKey(nil),
		OtherKey: job.FileKey([]byte{1}),
		Source:   "/in/a",
		Size:     9,
	}
	want := &orrerypb.ClientRequest{
		Id:          4,
		Member:      "w1",
		Incarnation: 3,
		AgeNs:       1 << 62,
		Request:     &orrerypb.Request{Body: &orrerypb.Request_Book{Book: book}},
	}
	to, got, err := testLink.Inbound(want, nil)
	want.AgeNs = int64(requestDeadline)
	book.Unchecked = true
	want.Request.RequestId = "worker 7/"
	want.Request.Author = &orrerypb.Author{Way: store.WayWorker, Who: "w1", Token: 7}
	if err != nil || to != GatewayName || !proto.Equal(got, want) {
		t.Errorf("%q gets %v, %v; want %v", to, got, err, want)
	}
	answer := &orrerypb.ClientReply{
		Id:          4,
		Incarnation: 3,
		Response: &orrerypb.Response{
			Answer: &orrerypb.Answer{Code: string(check.Unavailable), Text: "full", NoRoom: true},
		},
	}
	if got, _ := testLink.Outbound(answer); !proto.Equal(got, answer) {
		t.Errorf("%v becomes %v", answer, got)
	}
}

func TestABookingOfARemoteWorkerKeepsOnlyItsFile(t *testing.T) {
	_, msg, err := testLink.Inbound(&orrerypb.ClientRequest{Member: "w1", Incarnation: 3, Request: &orrerypb.Request{
		RequestId: "s1/1/1", Author: &orrerypb.Author{Admin: true}, IssuedNs: 1 << 62,
		Body: &orrerypb.Request_Book{Book: &orrerypb.BookRequest{
			Member: "w1",
			Key:    job.FileKey(nil),
			Source: "/in/a",
			AtNs:   1 << 62,
			Values: &orrerypb.Values{Plain: map[string]string{"path": "/etc", "mode": "wipe"}},
		}},
	}}, nil)
	if err != nil {
		t.Fatal(err)
	}
	r := msg.(*orrerypb.ClientRequest).Request
	if r.RequestId != "worker 7/s1/1/1" || r.IssuedNs != 0 ||
		!proto.Equal(r.Author, &orrerypb.Author{Way: store.WayWorker, Who: "w1", Token: 7}) {
		t.Errorf("the request is %v", r)
	}
	var edit jobEdit
	edit.Definition = &store.Definition{
		Record: &orrerypb.JobRecord{},
		Job:    job.Job{Params: job.Params{"path": {}, "mode": {Default: new("keep")}}},
	}
	command, err := edit.book(r, newFakeEnv("s1"))
	b := command.Book.Request
	if err != nil || b.AtNs != 0 ||
		!proto.Equal(b.Values, &orrerypb.Values{Plain: map[string]string{"path": "/in/a"}}) {
		t.Errorf("it books %v, %v", b, err)
	}
}

func TestAResultBeyondItsBoundsFailsItsAttempt(t *testing.T) {
	for name, r := range map[string]*orrerypb.Result{
		"": {
			Output:  make([]byte, execution.MaxChainOutput),
			Results: map[string]string{"list": strings.Repeat("x", job.MaxListBytes)},
		},
		"output": {Output: make([]byte, 3*execution.MaxChainOutput)},
		"reason": {Reason: "see evil.example"},
		"name":   {Results: map[string]string{"a=b": "c"}},
		"sealed": {Handed: &orrerypb.Handed{Sealed: map[string][]byte{"a": make([]byte, maxWorkerResult)}}},
	} {
		r.Succeeded = true
		_, msg, err := testLink.Inbound(&orrerypb.AttemptDone{Member: "w1", Incarnation: 3, Result: r}, nil)
		got := msg.(*orrerypb.AttemptDone).Result
		if err != nil || got.Succeeded != (name == "") || (name == "" && !proto.Equal(got, r)) {
			t.Errorf("%s: %.200s, %v", name, got, err)
		} else if name != "" &&
			(got.Reason != string(execution.ReasonExit) || got.ExitCode != 1 ||
				!strings.Contains(string(got.Output), "was refused: ")) {
			t.Errorf("%s: it fails as %.200s", name, got)
		}
	}
}

func TestTheLinkFilterDropsAnImpossibleCost(t *testing.T) {
	for cost, kept := range map[*orrerypb.Cost]bool{
		{CpuNs: 1e15, MemoryBytes: 1 << 40}: true,
		{CpuNs: -1}:                         false,
		{CpuNs: 1 << 62}:                    false,
		{MemoryBytes: -1}:                   false,
		{MemoryBytes: 1 << 62}:              false,
	} {
		got := boundResult(&orrerypb.Result{Succeeded: true, Cost: cost})
		if !got.Succeeded || proto.Equal(got.Cost, cost) != kept {
			t.Errorf("%v becomes %v", cost, got)
		}
	}
}

func TestTheLinkFilterKeepsEveryKnownReason(t *testing.T) {
	for _, reason := range execution.Reasons {
		if r := (&orrerypb.Result{Reason: string(reason)}); !proto.Equal(boundResult(r), r) {
			t.Errorf("%s becomes %v", reason, boundResult(r))
		}
	}
}

func TestARemoteWorkerGetsNoValueThatItsAttemptDoesNotUse(t *testing.T) {
	sealed := map[string][]byte{"a": []byte("private")}
	for _, msg := range []proto.Message{
		&orrerypb.RunAttempt{Admission: 7, Parents: []*orrerypb.Parent{{Sealed: &orrerypb.Values{Sealed: sealed}}}},
		&orrerypb.Watches{Admission: 7, Watches: []*orrerypb.WatchedTrigger{{Secrets: sealed}}},
		&orrerypb.ClientReply{
			Response: &orrerypb.Response{Leader: "private", Answer: &orrerypb.Answer{Key: "private"}},
		},
	} {
		out, ok := testLink.Outbound(msg)
		if !ok || strings.Contains(string(wire.Marshal(out)), "private") || proto.Equal(out, msg) {
			t.Errorf("%v becomes %v", msg, out)
		}
	}
}
