package recording

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"reflect"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
)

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
