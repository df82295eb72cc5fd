package recording

import (
	"encoding/binary"
	"fmt"
	"reflect"
	"strings"
	"time"
	"unsafe"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// A reader decodes the output of a writer, possibly that of another release. It then matches fields by name and skips
// those that this build lacks. It panics with a corruptError on invalid data.
type reader struct {
	in     []byte
	layout *layout // nil means this build's
	seen   []reflect.Value
	ports  map[reflect.Type]any // nil leaves ports unset
	mask   *Mask                // masks the texts in place; nil: they stay
	field  *treatment           // of the current field; nil: the value is in none
	key    string               // the current value's key, if the field is a map
}

// corruptError reports data that no writer can have produced.
type corruptError struct{ what string }

func (b corruptError) Error() string { return "the recording is damaged: " + b.what }

// schema returns the reader's layout, which defaults to this build's.
func (r *reader) schema() *layout {
	if r.layout == nil {
		r.layout = &kinds().layout
	}
	return r.layout
}

func (r *reader) number() uint64 {
	n, size := binary.Uvarint(r.in)
	if size <= 0 {
		panic(corruptError{"truncated number"})
	}
	r.in = r.in[size:]
	return n
}

func (r *reader) signed() int64 {
	n, size := binary.Varint(r.in)
	if size <= 0 {
		panic(corruptError{"truncated number"})
	}
	r.in = r.in[size:]
	return n
}

func (r *reader) bytes(n uint64) []byte {
	if n > uint64(len(r.in)) {
		panic(corruptError{"truncated string"})
	}
	b := r.in[:n:n]
	r.in = r.in[n:]
	return b
}

func (r *reader) text() string { return string(r.bytes(r.number())) }

// maskedBytes reads n bytes and masks them if required.
func (r *reader) maskedBytes(n uint64) []byte {
	b := r.bytes(n)
	if r.field != nil {
		r.mask.text(*r.field, r.key, b)
	}
	return b
}

func (r *reader) boolean() bool { return r.bytes(1)[0] != 0 }

// actor returns the name of an actor.
func (r *reader) actor(index uint64) string {
	if index >= uint64(len(r.schema().Actors)) {
		panic(corruptError{fmt.Sprintf("unknown actor %d", index)})
	}
	return r.layout.Actors[index]
}

// kind reads a message's type and returns its index in the layout.
func (r *reader) kind() int {
	n := r.number()
	if n == 0 || n > uint64(len(r.schema().Kinds)) {
		panic(corruptError{fmt.Sprintf("unknown message kind %d", n)})
	}
	return r.layout.Kinds[n-1]
}

// state reads an actor from a checkpoint. The value is invalid if this build has no such actor.
func (r *reader) state() (index uint8, actor reflect.Value) {
	index = r.bytes(1)[0]
	r.actor(uint64(index))
	if int(index) >= len(r.layout.States) {
		panic(corruptError{fmt.Sprintf("unknown actor %d", index)})
	}
	at := r.layout.States[index]
	actor = r.layout.Types[at].make()
	r.value(at, actor)
	return index, actor
}

// message reads a message. It is nil if this build has no such type.
func (r *reader) message() (msg any, name string) {
	at := r.kind()
	s := r.layout.Types[at]
	var v reflect.Value
	if s.Form == asProto {
		v = r.proto(s)
	} else {
		v = s.make()
		r.value(at, v)
	}
	if v.IsValid() {
		msg = v.Interface()
	}
	return msg, s.short()
}

// short returns the name of a type without its package.
func (s *shape) short() string { return s.Name[strings.LastIndexByte(s.Name, '.')+1:] }

// make returns a value of a type to read into; it is invalid if this build has no such type.
func (s *shape) make() (v reflect.Value) {
	switch {
	case s.goType != nil:
		return reflect.New(s.goType).Elem()
	case s.Kind == reflect.String:
		return reflect.New(reflect.TypeFor[string]()).Elem()
	}
	return v
}

// fits reports whether values of a type can be set in v.
func (s *shape) fits(v reflect.Value) bool {
	if v.Type() == s.goType {
		return true
	}
	switch v.Kind() {
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		return s.Kind >= reflect.Int && s.Kind <= reflect.Int64
	case reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		return s.Kind >= reflect.Uint && s.Kind <= reflect.Uint64
	case reflect.Bool, reflect.String:
		return s.Kind == v.Kind()
	}
	return false
}

// proto reads a protobuf message. The result is invalid if this build has no such message.
func (r *reader) proto(s *shape) (v reflect.Value) {
	b := r.bytes(uint64(binary.LittleEndian.Uint32(r.bytes(4))))
	if s.goType == nil {
		if r.mask != nil {
			panic(corruptError{"cannot mask " + s.short() + ", a message that this release does not have"})
		}
		return v
	}
	v = reflect.New(s.goType.Elem())
	m := v.Interface().(proto.Message)
	if r.mask != nil {
		r.mask.message(b, m.ProtoReflect().Descriptor())
	}
	if err := proto.Unmarshal(b, m); err != nil {
		panic(corruptError{err.Error()})
	}
	return v
}

// value decodes a value of the layout's type at into v, which must be settable. If v is invalid, the value is skipped.
func (r *reader) value(at int, v reflect.Value) {
	s := r.schema().Types[at]
	if v.IsValid() && !s.fits(v) {
		v = reflect.Value{}
	}
	switch s.Form {
	case asPort:
		if r.boolean() && r.ports != nil && v.IsValid() {
			v.Set(reflect.ValueOf(r.ports[v.Type()]))
		}
		return
	case asSnapshot:
		return
	case asLocation:
		name := r.text()
		if v.IsValid() {
			v.Set(reflect.ValueOf(locationOf(name)))
		}
		return
	}
	switch s.Kind {
	case reflect.Bool:
		yes := r.boolean()
		if v.IsValid() {
			v.SetBool(yes)
		}
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		n := r.signed()
		if v.IsValid() {
			v.SetInt(n)
		}
	case reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		n := r.number()
		if v.IsValid() {
			v.SetUint(n)
		}
	case reflect.String:
		text := r.maskedBytes(r.number())
		if v.IsValid() {
			v.SetString(string(text))
		}
	case reflect.Func:
		if r.boolean() && v.IsValid() {
			v.Set(reflect.MakeFunc(v.Type(), func([]reflect.Value) []reflect.Value { return nil }))
		}
	case reflect.Array:
		for i := range s.Len {
			r.value(s.Elem, indexed(v, i))
		}
	case reflect.Slice:
		r.slice(s, v)
	case reflect.Map:
		r.pairs(s, v)
	case reflect.Struct:
		r.fields(s, v)
	case reflect.Pointer:
		r.pointer(s, v)
	case reflect.Interface:
		r.iface(v)
	default:
		panic(corruptError{s.Name})
	}
}

// indexed returns element i of v, or v itself if it is invalid.
func indexed(v reflect.Value, i int) reflect.Value {
	if v.IsValid() {
		v = v.Index(i)
	}
	return v
}

func (r *reader) fields(s *shape, v reflect.Value) {
	for _, f := range s.Fields {
		before, key := r.field, r.key
		if r.mask != nil {
			r.field = new(treatmentOf(s.Name, f.Name))
			r.key = ""
		}
		var to reflect.Value
		if v.IsValid() && f.at >= 0 {
			to = v.Field(f.at)
			to = reflect.NewAt(to.Type(), unsafe.Pointer(to.UnsafeAddr())).Elem()
		}
		r.value(f.Type, to)
		r.field = before
		r.key = key
	}
}

func locationOf(name string) *time.Location {
	switch name {
	case "":
		return nil
	case "Local":
		return time.Local
	}
	return time.UTC // actors only keep times in UTC
}

// sized reads the length of a slice or map, and whether it is non-nil. Elements take at least a byte, unless they
// have size zero.
func (r *reader) sized() (n int, nonNil bool) {
	size := r.number()
	if size == 0 {
		return 0, false
	}
	if size-1 > uint64(len(r.in)) {
		panic(corruptError{"truncated list"})
	}
	return int(size - 1), true
}

func (r *reader) slice(s *shape, v reflect.Value) {
	n, nonNil := r.sized()
	if !nonNil {
		return
	}
	if v.IsValid() {
		v.Set(reflect.MakeSlice(v.Type(), n, n))
	}
	if r.layout.Types[s.Elem].Kind == reflect.Uint8 {
		b := r.maskedBytes(uint64(n))
		if v.IsValid() {
			copy(v.Bytes(), b)
		}
		return
	}
	for i := range n {
		r.value(s.Elem, indexed(v, i))
	}
}

func (r *reader) pairs(s *shape, v reflect.Value) {
	n, nonNil := r.sized()
	if !nonNil {
		return
	}
	if v.IsValid() {
		v.Set(reflect.MakeMapWithSize(v.Type(), n))
	}
	for range n {
		key, value := r.layout.Types[s.Key].make(), r.layout.Types[s.Elem].make()
		ofValues, outer := r.field, r.key
		if ofValues != nil {
			r.field = new(ofValues.ofKeys())
		}
		r.value(s.Key, key)
		r.field = ofValues
		if key.IsValid() && key.Kind() == reflect.String {
			r.key = key.String()
		}
		r.value(s.Elem, value)
		r.key = outer
		if v.IsValid() {
			v.SetMapIndex(key, value)
		}
	}
}

// pointer decodes the target even if v is invalid, because a later pointer may refer to it.
func (r *reader) pointer(s *shape, v reflect.Value) {
	n := r.number()
	if n == 0 {
		return
	}
	if n > 1 {
		if n-2 >= uint64(len(r.seen)) {
			panic(corruptError{"dangling reference"})
		}
		r.refer(v, r.seen[n-2])
		return
	}
	at := len(r.seen)
	r.seen = append(r.seen, reflect.Value{})
	switch {
	case s.Form == asProto:
		r.seen[at] = r.proto(s)
	case s.Form == asDefinition:
		record := r.proto(&shape{goType: reflect.TypeFor[*orrerypb.JobRecord]()}).Interface().(*orrerypb.JobRecord)
		config := readRules(r.text())
		if record.GetJob().GetDays() != nil {
			r.pointer(&shape{Form: asCalendars}, reflect.ValueOf(&config.Calendars).Elem())
		}
		r.seen[at] = reflect.ValueOf(store.Define(record, config))
	case s.Form == asCatalog || s.Form == asCalendars:
		catalog := store.NewCatalog(
			r.proto(&shape{goType: reflect.TypeFor[*orrerypb.Catalog]()}).Interface().(*orrerypb.Catalog),
		)
		r.seen[at] = reflect.ValueOf(catalog)
		if s.Form == asCalendars {
			r.seen[at] = reflect.ValueOf(catalog.Calendars())
		}
	case s.goType != nil:
		r.seen[at] = reflect.New(s.goType.Elem())
		r.value(s.Elem, r.seen[at].Elem())
	default:
		r.value(s.Elem, reflect.Value{})
	}
	r.refer(v, r.seen[at])
}

func (r *reader) refer(v, to reflect.Value) {
	switch {
	case !v.IsValid() || !to.IsValid():
	case to.Type() == v.Type():
		v.Set(to)
	case r.isOwn():
		panic(corruptError{"reference to a value of another type"})
	}
}

func (r *reader) iface(v reflect.Value) {
	if len(r.in) == 0 {
		panic(corruptError{"truncated value"})
	}
	if r.in[0] == 0 {
		r.in = r.in[1:]
		return
	}
	at := r.kind()
	held := r.layout.Types[at].make()
	r.value(at, held)
	switch {
	case !v.IsValid() || !held.IsValid():
	case held.Type().AssignableTo(v.Type()):
		v.Set(held)
	case r.isOwn():
		panic(corruptError{fmt.Sprintf("got %v, want %v", held.Type(), v.Type())})
	}
}

// isOwn reports whether this build wrote the data, so that all of it must fit.
func (r *reader) isOwn() bool { return r.layout == &kinds().layout }

// recordedStep is a step as a recording stores it.
type recordedStep struct {
	n                uint64
	actor            uint8
	cause            uint64 // the step that sent the message; 0 for external input
	nth              uint32
	own              bool // an entry that this member proposed
	seq, index, term uint64
	now              int64
	boot             time.Duration
	yes              []uint64
	servers          [][]string
	panic            string
	effects          []byte
	content          []byte
}

// stepReader reads the steps of a frame, whose times and numbers are delta-encoded.
type stepReader struct {
	reader
	last, now, boot int64
}

func (r *stepReader) step() *recordedStep {
	s := &recordedStep{actor: r.bytes(1)[0]}
	r.reader.actor(uint64(s.actor))
	has := r.bytes(1)[0]
	r.last += r.signed()
	s.n = uint64(r.last)
	if has&hasLetter != 0 {
		s.cause = s.n - r.number()
		r.bytes(1)
		s.nth = uint32(r.number())
	}
	if has&hasOwn != 0 {
		s.own = true
		s.seq = r.number()
		s.index = r.number()
		s.term = r.number()
	}
	if has&hasNow != 0 {
		r.now += r.signed()
		s.now = r.now
	}
	if has&hasBoot != 0 {
		r.boot += r.signed()
		s.boot = time.Duration(r.boot)
	}
	if has&hasYes != 0 {
		for range r.number() {
			s.yes = append(s.yes, r.number())
		}
	}
	if has&hasServers != 0 {
		for range r.number() {
			var list []string
			for range r.number() {
				list = append(list, r.text())
			}
			s.servers = append(s.servers, list)
		}
	}
	if has&hasPanic != 0 {
		s.panic = r.text()
	}
	s.effects = r.bytes(r.number())
	if has&hasContent != 0 {
		s.content = r.bytes(r.number())
	}
	return s
}
