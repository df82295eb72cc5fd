package sim

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"hash"
	"reflect"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/orrery-scheduler/orrery/internal/instrument"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Kind is the kind of a trace record.
type Kind uint8

const (
	Delivered Kind = iota + 1 // a message was given to an actor
	Sent                      // a frame left a member
	Arrived                   // a frame arrived at a member
	Dropped                   // a frame was lost on the way
	Emitted                   // an actor emitted an event
	Noted                     // a remark, such as an election, a crash or the end of a process
	Faulted                   // a fault began or ended
	Asked                     // a client sent a request or got an answer
	Said                      // an agent printed a line
)

var kindWords = [...]string{
	Delivered: "deliver",
	Sent:      "send",
	Arrived:   "arrive",
	Dropped:   "drop",
	Emitted:   "emit",
	Noted:     "note",
	Faulted:   "fault",
	Asked:     "client",
	Said:      "say",
}

func (k Kind) String() string { return kindWords[k] }

// Record is one line of a trace.
type Record struct {
	Step   uint64        // number of the record, from 1
	Cause  uint64        // the step that caused it; 0: the clock or the scenario
	At     time.Duration // virtual time
	Kind   Kind
	Member string // or client, or "" for the world
	Actor  string // or peer of a frame
	What   string // type of the message, or a sentence
	Data   any    // the message itself, if any; must not be changed
}

// String formats the record as in `sim trace`.
func (r Record) String() string {
	s := fmt.Sprintf("%8d %8s %12s %-7s %-4s %-11s %s",
		r.Step, causeText(r.Cause), Clock(r.At), r.Kind, r.Member, r.Actor, r.What)
	if text := r.Text(); text != "" {
		s += " " + text
	}
	return s
}

// Text returns the message of a record, field by field. It is "" if there is none, or if it
// equals What.
func (r Record) Text() string {
	if text := render(r.Data); text != r.What {
		return text
	}
	return ""
}

func causeText(step uint64) string {
	if step == 0 {
		return "-"
	}
	return fmt.Sprintf("<%d", step)
}

// trace hashes all records in order, and keeps them if requested. Two runs with the same
// hash are identical. The hash covers Member, Actor and What, so the text of a note and the
// type name of a message are part of it.
type trace struct {
	sum    hash.Hash
	buf    []byte
	step   uint64
	keep   bool
	blocks [][]Record   // kept records
	watch  func(Record) // called with each record as it happens
	names  map[reflect.Type]string
}

func newTrace(keep bool, watch func(Record)) *trace {
	return &trace{sum: sha256.New(), keep: keep, watch: watch, names: map[reflect.Type]string{}}
}

// add adds a record and returns its step. content is hashed too: the bytes of a frame, or
// the hash of the state.
func (t *trace) add(r Record, content []byte) uint64 {
	t.step++
	r.Step = t.step
	if r.What == "" {
		r.What = t.nameOf(r.Data)
	}
	b := append(t.buf[:0], byte(r.Kind))
	b = binary.AppendUvarint(b, r.Step)
	b = binary.AppendUvarint(b, r.Cause)
	b = binary.AppendUvarint(b, uint64(r.At))
	for _, s := range [...]string{r.Member, r.Actor, r.What} {
		b = binary.AppendUvarint(b, uint64(len(s)))
		b = append(b, s...)
	}
	b = binary.AppendUvarint(b, uint64(len(content)))
	b = append(b, content...)
	t.sum.Write(b)
	t.buf = b
	if t.keep {
		t.store(r)
	}
	if t.watch != nil {
		t.watch(r)
	}
	return t.step
}

// blockSize is how many records are stored in one piece. A run has hundreds of thousands,
// and a single growing slice would be copied a dozen times.
const blockSize = 8192

func (t *trace) store(r Record) {
	last := len(t.blocks) - 1
	if last < 0 || len(t.blocks[last]) == blockSize {
		t.blocks = append(t.blocks, make([]Record, 0, blockSize))
		last++
	}
	t.blocks[last] = append(t.blocks[last], r)
}

// records returns the kept records.
func (t *trace) records() []Record { return slices.Concat(t.blocks...) }

// digest returns the hash of all records so far, shortened for display.
func (t *trace) digest() string { return hex.EncodeToString(t.sum.Sum(nil)[:16]) }

func (t *trace) nameOf(v any) string {
	typ := reflect.TypeOf(v)
	if typ == nil {
		return "nil"
	}
	name, ok := t.names[typ]
	if !ok {
		for typ.Kind() == reflect.Pointer {
			typ = typ.Elem()
		}
		name = typ.Name()
		t.names[reflect.TypeOf(v)] = name
	}
	return name
}

// Render formats a message as in a trace.
func Render(msg any) string { return render(msg) }

// render formats a message. Protobuf messages are formatted by field number, because
// their own text form is unstable on purpose.
func render(v any) string {
	switch m := v.(type) {
	case nil:
		return ""
	case proto.Message:
		return renderProto(m.ProtoReflect())
	case interface{ String() string }:
		return m.String()
	default:
		return renderStruct(reflect.ValueOf(v))
	}
}

// stableText formats an error for the trace. The protobuf library writes a space or a no-break space in its
// errors, depending on the binary, and that must not change the hash.
func stableText(err any) string { return strings.ReplaceAll(fmt.Sprint(err), "\u00a0", " ") }

// Clock formats virtual time as traces and stories do: 00:01:30.000.
func Clock(d time.Duration) string {
	ms := d.Milliseconds()
	return fmt.Sprintf("%02d:%02d:%02d.%03d", ms/3_600_000, ms/60_000%60, ms/1000%60, ms%1000)
}

// attemptText formats an attempt for a sentence.
func attemptText(a *orrerypb.AttemptRef) string {
	return fmt.Sprintf("%d.%d.%d", a.GetExecution(), a.GetSlot(), a.GetN())
}

// Diverge returns the first records in which two traces differ, as text.
func Diverge(a, b []Record) (string, bool) {
	for i := range max(len(a), len(b)) {
		one, other := "(the end)", "(the end)"
		if i < len(a) {
			one = a[i].String()
		}
		if i < len(b) {
			other = b[i].String()
		}
		if one != other {
			return "  " + one + "\n  " + other, true
		}
	}
	return "", false
}

// renderProto formats the set fields of m by number, nested ones in braces.
func renderProto(m protoreflect.Message) string {
	var b strings.Builder
	fields := m.Descriptor().Fields()
	order := make([]protoreflect.FieldDescriptor, fields.Len())
	for i := range order {
		order[i] = fields.Get(i)
	}
	slices.SortFunc(order, func(a, b protoreflect.FieldDescriptor) int { return int(a.Number()) - int(b.Number()) })
	for _, f := range order {
		if !m.Has(f) {
			continue
		}
		if b.Len() > 0 {
			b.WriteByte(' ')
		}
		fmt.Fprintf(&b, "%s=%s", f.Name(), renderField(f, m.Get(f)))
	}
	return b.String()
}

func renderField(f protoreflect.FieldDescriptor, v protoreflect.Value) string {
	switch {
	case f.IsList():
		parts := make([]string, v.List().Len())
		for i := range parts {
			parts[i] = renderValue(f, v.List().Get(i))
		}
		return "[" + strings.Join(parts, ", ") + "]"
	case f.IsMap():
		var parts []string
		v.Map().Range(func(k protoreflect.MapKey, v protoreflect.Value) bool {
			parts = append(parts, k.String()+":"+renderValue(f.MapValue(), v))
			return true
		})
		slices.Sort(parts)
		return "{" + strings.Join(parts, ", ") + "}"
	}
	return renderValue(f, v)
}

func renderValue(f protoreflect.FieldDescriptor, v protoreflect.Value) string {
	switch f.Kind() {
	case protoreflect.MessageKind:
		return "{" + renderProto(v.Message()) + "}"
	case protoreflect.StringKind:
		return v.String()
	case protoreflect.BytesKind:
		return fmt.Sprintf("%d bytes", len(v.Bytes()))
	}
	return fmt.Sprint(v.Interface())
}

// renderStruct formats the exported non-zero fields of a local message.
func renderStruct(v reflect.Value) string {
	if v.Kind() != reflect.Struct {
		return fmt.Sprint(v)
	}
	var parts []string
	for i := range v.NumField() {
		f := v.Type().Field(i)
		if f.IsExported() && !v.Field(i).IsZero() {
			parts = append(parts, f.Name+"="+renderGo(v.Field(i)))
		}
	}
	return strings.Join(parts, " ")
}

func renderGo(v reflect.Value) string {
	switch x := v.Interface().(type) {
	case proto.Message:
		return "{" + renderProto(x.ProtoReflect()) + "}"
	case time.Time:
		return x.UTC().Format("15:04:05.000")
	case time.Duration:
		return x.String()
	case []byte:
		return fmt.Sprintf("%d bytes", len(x))
	}
	switch v.Kind() {
	case reflect.Slice:
		return fmt.Sprintf("%d×%s", v.Len(), instrument.TypeName(v.Type().Elem()))
	case reflect.Struct:
		return "{" + renderStruct(v) + "}"
	case reflect.Map, reflect.Func, reflect.Interface, reflect.Pointer:
		return instrument.TypeName(v.Type())
	}
	return fmt.Sprint(v)
}
