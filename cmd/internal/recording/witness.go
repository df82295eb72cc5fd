package recording

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"reflect"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// witness sits between an actor and its Env, and records what the actor does and the answers it
// gets. It is also used in a replay, where the Env returns recorded answers.
type witness struct {
	env   actors.Env
	index uint8

	// Of the current step.
	step uint64
	sent uint32 // messages to local actors, and timers
	said said
	heard
}

// heard contains what the Env told an actor during one message.
type heard struct {
	now     time.Time     // zero: not asked
	boot    time.Duration // only with hasBoot
	hasBoot bool
	asks    uint64   // of Chance and Knob
	yes     []uint64 // which of them returned true
	servers [][]string
}

var _ actors.Env = (*witness)(nil)

func (w *witness) begin(step uint64) {
	w.step, w.sent = step, 0
	w.said.bytes = w.said.bytes[:0]
	w.heard = heard{yes: w.yes[:0], servers: w.servers[:0]}
}

func (w *witness) Self() string        { return w.env.Self() }
func (w *witness) Incarnation() uint64 { return w.env.Incarnation() }

// Now is constant while an actor handles a message, and so is Boot: only one reading of each is
// stored.
func (w *witness) Now() time.Time {
	if w.now.IsZero() {
		w.now = w.env.Now()
	}
	return w.now
}

func (w *witness) Boot() time.Duration {
	if !w.hasBoot {
		w.boot, w.hasBoot = w.env.Boot(), true
	}
	return w.boot
}

func (w *witness) Chance(what string) bool { return w.answer(w.env.Chance(what)) }
func (w *witness) Knob(name string) bool   { return w.answer(w.env.Knob(name)) }

func (w *witness) answer(yes bool) bool {
	if yes {
		w.yes = append(w.yes, w.asks)
	}
	w.asks++
	return yes
}

func (w *witness) Send(to actors.Address, msg any) {
	if to.Member != "" && to.Member != w.env.Self() {
		w.transmit(to, msg)
		return
	}
	index, ok := indexOf(to.Actor)
	if !ok {
		w.said.act(actAnswer, w.kind(msg))
		w.env.Send(to, msg)
		return
	}
	if due, ok := msg.(actors.FireDue); ok {
		w.said.act(actDecide, w.kind(msg), fired(due), uint64(index))
	} else {
		w.said.act(actSend, w.kind(msg), uint64(index))
	}
	w.env.Send(to, w.letter(msg))
}

// fired counts the due times that a decision fires. What else decisions say shows when they are
// proposed.
func fired(due actors.FireDue) (n uint64) {
	for _, item := range due.Items {
		n += uint64(len(item.Item.GetDecision().GetFires()))
	}
	return n
}

func (w *witness) transmit(to actors.Address, msg any) {
	size := 0
	if m, ok := msg.(proto.Message); ok {
		size = proto.Size(m)
	}
	index, ok := indexOf(to.Actor)
	if !ok { // a client that is not a member
		w.said.act(actAnswer, w.kind(msg))
	} else {
		w.said.act(actTransmit, w.kind(msg), uint64(size), uint64(index))
		w.said.text(to.Member)
	}
	w.env.Send(to, msg)
}

func (w *witness) After(d time.Duration, msg any) (stop func()) {
	w.said.act(actTimer, w.kind(msg), uint64(max(d, 0)))
	return w.env.After(d, w.letter(msg))
}

func (w *witness) Emit(event any) {
	switch e := event.(type) {
	case actors.Probe:
		w.said.act(actProbe)
		w.said.text(string(e))
	case actors.StateHash:
		w.said.act(actHash, e.Index)
		w.said.hash(e.Hash)
	default:
		w.said.act(actEmit, w.kind(event))
	}
	w.env.Emit(event)
}

// letter wraps a message with its origin.
func (w *witness) letter(msg any) actors.Letter {
	w.sent++
	return actors.Letter{Message: msg, Step: w.step, Nth: w.sent, From: w.index}
}

// kind returns the number of a message's type. A missing type is a bug, which the tests of this
// package find; recording must continue.
func (w *witness) kind(msg any) uint64 {
	kind := kindOf(msg)
	if kind == 0 {
		w.said.act(actUnknownKind)
		w.said.text(fmt.Sprintf("%T", msg))
		return 1
	}
	return uint64(kind)
}

// witnessed wraps a member's ports for one actor.
func (w *witness) witnessed(p actors.Ports) actors.Ports {
	if p.Log != nil {
		p.Log = logWitness{w, p.Log}
	}
	if p.Notify != nil {
		p.Notify = notifyWitness{w, p.Notify}
	}
	p.Disk = diskWitness{w, p.Disk}
	p.Supervisor = supervisorWitness{w, p.Supervisor}
	p.Membership = membershipWitness{w, p.Membership}
	return p
}

type logWitness struct {
	*witness
	log store.Log
}

func (l logWitness) Propose(seq, term uint64, entry []byte) {
	l.said.act(actPropose, seq, term, uint64(len(entry)))
	l.said.hash(uint64(crc32.Checksum(entry, castagnoli)))
	l.log.Propose(seq, term, entry)
}

func (l logWitness) Verify(seq, term uint64) {
	l.said.act(actVerify, seq, term)
	l.log.Verify(seq, term)
}

func (l logWitness) TransferLeadership() {
	l.said.act(actTransfer)
	l.log.TransferLeadership()
}

func (l logWitness) Servers() []string {
	servers := l.log.Servers()
	l.servers = append(l.servers, servers)
	return servers
}

func (l logWitness) Applied(index uint64) {
	l.said.act(actApplied, index)
	l.log.Applied(index)
}

// SnapshotChunk only records the snapshot: the size of pieces depends on the log.
func (l logWitness) SnapshotChunk(id, index uint64, chunk []byte, last bool) {
	l.said.act(actChunk, id)
	l.log.SnapshotChunk(id, index, chunk, last)
}

func (l logWitness) Restored(id uint64, err error) {
	l.said.act(actRestored, id)
	l.said.text(errText(err))
	l.log.Restored(id, err)
}

func errText(err error) string {
	if err == nil {
		return "done"
	}
	return err.Error()
}

type diskWitness struct {
	*witness
	disk store.Disk
}

func (d diskWitness) Put(key string, value []byte) {
	d.said.act(actPut)
	d.said.text(key)
	d.said.bytes = appendNumber(d.said.bytes, uint64(len(value)))
	d.disk.Put(key, value)
}

func (d diskWitness) Delete(key string) {
	d.said.act(actDelete)
	d.said.text(key)
	d.disk.Delete(key)
}

type supervisorWitness struct {
	*witness
	processes actors.Supervisor
}

func (s supervisorWitness) Start(p actors.StartProcess) {
	s.said.act(actStart, p.Run.GetAttempt().GetFence())
	s.processes.Start(p)
}

func (s supervisorWitness) End(fence orrery.Fence, reason orrery.Reason) {
	s.said.act(actEnd, uint64(fence))
	s.said.text(string(reason))
	s.processes.End(fence, reason)
}

func (s supervisorWitness) SetLease(until time.Duration) {
	s.said.act(actLease, uint64(until))
	s.processes.SetLease(until)
}

func (s supervisorWitness) SetLeased(fence orrery.Fence, leased bool) {
	bound := uint64(0)
	if leased {
		bound = 1
	}
	s.said.act(actLeased, uint64(fence), bound)
	s.processes.SetLeased(fence, leased)
}

func (s supervisorWitness) Forget(fence orrery.Fence) {
	s.said.act(actForget, uint64(fence))
	s.processes.Forget(fence)
}

type membershipWitness struct {
	*witness
	gossip actors.Membership
}

func (m membershipWitness) SetTags(tags map[string]string) {
	m.said.act(actSetTags, uint64(len(tags)))
	m.gossip.SetTags(tags)
}

func (m membershipWitness) Leave() {
	m.said.act(actLeave)
	m.gossip.Leave()
}

type notifyWitness struct {
	*witness
	notify actors.Notify
}

func (n notifyWitness) Notify(notification *orrerypb.Notification) {
	n.said.act(actNotify, notification.GetId())
	n.notify.Notify(notification)
}

// act is an effect of an actor. A recording contains the acts of each step in order, with just
// enough of their content to detect a different decision.
type act uint8

const (
	actSend        act = iota + 1 // to an actor of the member
	actDecide                     // likewise, for decisions
	actAnswer                     // to a caller that is not an actor
	actTransmit                   // to an actor of another member
	actTimer                      // set a timer
	actEmit                       // emit an event
	actProbe                      // emit a probe
	actHash                       // emit the hash of the state
	actPropose                    // ports of the log, in the order of store.Log
	actVerify                     //
	actTransfer                   //
	actApplied                    //
	actChunk                      //
	actRestored                   //
	actPut                        // of the disk
	actDelete                     //
	actStart                      // of the processes
	actEnd                        //
	actLease                      //
	actLeased                     //
	actForget                     //
	actSetTags                    // of the gossip
	actLeave                      //
	actNotify                     // of the notifications
	actUnknownKind                // a message of an unlisted type
)

// acts contains a format for each act, with a verb for each field: %a is an actor, %k a kind of
// message, %d a number, %t a duration, %s a text, and %h a checksum, which is 0 if texts are
// masked.
var acts = [...]string{
	actSend:        "%k to %a",
	actDecide:      "%k of %d due times to %a",
	actAnswer:      "%k to a client",
	actTransmit:    "%k of %d bytes to %a of %s",
	actTimer:       "a timer, %k in %t",
	actEmit:        "told: %k",
	actProbe:       "told: came by %s",
	actHash:        "told: the state has index %d and hash %h",
	actPropose:     "propose entry %d in term %d: %d bytes, checksum %h",
	actVerify:      "verify leadership, question %d in term %d",
	actTransfer:    "hand over leadership",
	actApplied:     "applied up to %d",
	actChunk:       "a piece of snapshot %d",
	actRestored:    "restored snapshot %d: %s",
	actPut:         "write record %s of %d bytes",
	actDelete:      "delete record %s",
	actStart:       "start a process, fence %d",
	actEnd:         "end the process with fence %d: %s",
	actLease:       "processes may run until %t after the machine's start",
	actLeased:      "the lease binds the process with fence %d: %d",
	actForget:      "forget the process with fence %d",
	actSetTags:     "set %d tags",
	actLeave:       "leave the cluster",
	actNotify:      "send notification %d",
	actUnknownKind: "something unknown: %s",
}

// names are the actors by their numbers in recordings.
var names = []string{
	actors.GatewayName, actors.ProposerName, actors.StoreName, actors.SchedulerName, actors.DispatcherName,
	actors.ChainName, actors.ExecutorName, actors.RosterName, actors.JanitorName, actors.NotifierName,
}

// indexOf returns the number of an actor; ok is false if there is none.
func indexOf(name string) (n uint8, ok bool) {
	for i, known := range names {
		if known == name {
			return uint8(i), true
		}
	}
	return 0, false
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// said contains the acts of one step.
type said struct {
	bytes  []byte
	masked bool // checksums cover texts that a masked recording lacks
}

func (s *said) act(a act, numbers ...uint64) {
	s.bytes = append(s.bytes, byte(a))
	for _, n := range numbers {
		s.bytes = binary.AppendUvarint(s.bytes, n)
	}
}

func (s *said) text(t string) {
	s.bytes = binary.AppendUvarint(s.bytes, uint64(len(t)))
	s.bytes = append(s.bytes, t...)
}

func (s *said) hash(h uint64) {
	if s.masked {
		h = 0
	}
	s.bytes = binary.LittleEndian.AppendUint64(s.bytes, h)
}

// done is an act as a recording has it.
type done struct {
	act     act    // 0: this build has none like it
	text    string // the whole in words
	kind    string // the type of a message
	numbers []uint64
	texts   []string // names of actors, too
}

// acted returns the acts of a step.
func acted(l *layout, said []byte) (all []done) {
	for r := (reader{in: said, layout: l}); len(r.in) > 0; {
		all = append(all, r.act(nil))
	}
	return all
}

// told returns acts in words.
func told(l *layout, said []byte) (lines []string) {
	for _, d := range acted(l, said) {
		lines = append(lines, d.text)
	}
	return lines
}

// act reads an act. It passes the position of each checksum to hash, so that it can be masked.
func (r *reader) act(hash func(at []byte)) (d done) {
	a := r.bytes(1)[0]
	if a == 0 || int(a) >= len(r.by().Acts) {
		panic(broken{fmt.Sprintf("an act of kind %d", a)})
	}
	d.act = r.layout.acts[a]
	var b strings.Builder
	for line := r.layout.Acts[a]; ; {
		plain, verb, more := strings.Cut(line, "%")
		b.WriteString(plain)
		if !more {
			d.text = b.String()
			return d
		}
		if verb == "" {
			panic(broken{"an act without an end"})
		}
		switch verb[0] {
		case 'a':
			d.texts = append(d.texts, r.actor(r.number()))
			b.WriteString(d.texts[len(d.texts)-1])
		case 'k':
			d.kind = r.layout.Types[r.kind()].short()
			b.WriteString(d.kind)
		case 'd':
			d.numbers = append(d.numbers, r.number())
			fmt.Fprint(&b, d.numbers[len(d.numbers)-1])
		case 't':
			fmt.Fprint(&b, time.Duration(r.number()))
		case 's':
			d.texts = append(d.texts, r.text())
			b.WriteString(d.texts[len(d.texts)-1])
		case 'h':
			sum := r.bytes(8)
			if hash != nil {
				hash(sum)
			}
			d.numbers = append(d.numbers, binary.LittleEndian.Uint64(sum))
			fmt.Fprintf(&b, "%x", d.numbers[len(d.numbers)-1])
		}
		line = verb[1:]
	}
}

// NameOf returns the name of a message's type.
func NameOf(msg any) string {
	if name, ok := msg.(Named); ok {
		return string(name)
	}
	t := reflect.TypeOf(msg)
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	return t.Name()
}
