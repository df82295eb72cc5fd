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

// reader reads the output of a writer, which may have been that of another release: then fields are
// found by their names, and what this build does not have is passed over. It panics with a broken if
// the data is damaged.
type reader struct {
	in     []byte
	layout *layout // nil: that of this build
	seen   []reflect.Value
	ports  map[reflect.Type]any // nil: they stay unset
	masks  bool                 // mask the texts of jobs in place
	cover  cover                // for texts in the current field; nil: unchanged
	key    string               // of the current value, if that is in a map of the field
}

// broken means that a writer did not produce this data.
type broken struct{ what string }

func (b broken) Error() string { return "the recording is damaged: " + b.what }

func (r *reader) by() *layout {
	if r.layout == nil {
		r.layout = &kinds().layout
	}
	return r.layout
}

func (r *reader) number() uint64 {
	n, size := binary.Uvarint(r.in)
	if size <= 0 {
		panic(broken{"a number ends early"})
	}
	r.in = r.in[size:]
	return n
}

func (r *reader) signed() int64 {
	n, size := binary.Varint(r.in)
	if size <= 0 {
		panic(broken{"a number ends early"})
	}
	r.in = r.in[size:]
	return n
}

func (r *reader) bytes(n uint64) []byte {
	if n > uint64(len(r.in)) {
		panic(broken{"a text ends early"})
	}
	b := r.in[:n:n]
	r.in = r.in[n:]
	return b
}

func (r *reader) text() string { return string(r.bytes(r.number())) }

// covered reads a text, and masks it if required.
func (r *reader) covered(n uint64) []byte {
	b := r.bytes(n)
	if r.cover != nil {
		r.cover(r.key, b)
	}
	return b
}

func (r *reader) yes() bool { return r.bytes(1)[0] != 0 }

// actor reads the number of an actor and returns its name.
func (r *reader) actor(index uint64) string {
	if index >= uint64(len(r.by().Actors)) {
		panic(broken{fmt.Sprintf("an actor %d", index)})
	}
	return r.layout.Actors[index]
}

// kind reads the type of a message, as its position in the layout.
func (r *reader) kind() int {
	n := r.number()
	if n == 0 || n > uint64(len(r.by().Kinds)) {
		panic(broken{fmt.Sprintf("a message of kind %d", n)})
	}
	return r.layout.Kinds[n-1]
}

// state reads an actor in a checkpoint, by its number. It is invalid if this build has no such actor.
func (r *reader) state() (index uint8, actor reflect.Value) {
	index = r.bytes(1)[0]
	r.actor(uint64(index))
	if int(index) >= len(r.layout.States) {
		panic(broken{fmt.Sprintf("an actor %d", index)})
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
	case s.now != nil:
		return reflect.New(s.now).Elem()
	case s.Kind == reflect.String:
		return reflect.New(reflect.TypeFor[string]()).Elem()
	}
	return v
}

// fits reports whether values of a type can be set in v.
func (s *shape) fits(v reflect.Value) bool {
	if v.Type() == s.now {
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
	if s.now == nil {
		if r.masks {
			panic(broken{"a " + s.short() + ", which this release does not have and cannot mask"})
		}
		return v
	}
	v = reflect.New(s.now.Elem())
	m := v.Interface().(proto.Message)
	if r.masks {
		maskProto(b, m.ProtoReflect().Descriptor())
	}
	if err := proto.Unmarshal(b, m); err != nil {
		panic(broken{err.Error()})
	}
	return v
}

// value reads a value of the type at a position of the layout into v, which must be settable, or
// invalid: then it is passed over.
func (r *reader) value(at int, v reflect.Value) {
	s := r.by().Types[at]
	if v.IsValid() && !s.fits(v) {
		v = reflect.Value{}
	}
	switch s.Form {
	case asPort:
		if r.yes() && r.ports != nil && v.IsValid() {
			v.Set(reflect.ValueOf(r.ports[v.Type()]))
		}
		return
	case asSnapshot:
		return
	case asLocation:
		if name := r.text(); v.IsValid() {
			v.Set(reflect.ValueOf(locationOf(name)))
		}
		return
	}
	switch s.Kind {
	case reflect.Bool:
		if yes := r.yes(); v.IsValid() {
			v.SetBool(yes)
		}
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		if n := r.signed(); v.IsValid() {
			v.SetInt(n)
		}
	case reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		if n := r.number(); v.IsValid() {
			v.SetUint(n)
		}
	case reflect.String:
		if text := r.covered(r.number()); v.IsValid() {
			v.SetString(string(text))
		}
	case reflect.Func:
		if r.yes() && v.IsValid() {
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
		r.behind(v)
	default:
		panic(broken{s.Name})
	}
}

// indexed returns an element of a list, if there is a list.
func indexed(v reflect.Value, i int) reflect.Value {
	if v.IsValid() {
		v = v.Index(i)
	}
	return v
}

func (r *reader) fields(s *shape, v reflect.Value) {
	for _, f := range s.Fields {
		before, key := r.cover, r.key
		if r.masks && before == nil {
			r.cover, r.key = coverOf(s.Name, f.Name), ""
		}
		var to reflect.Value
		if v.IsValid() && f.at >= 0 {
			to = v.Field(f.at)
			to = reflect.NewAt(to.Type(), unsafe.Pointer(to.UnsafeAddr())).Elem()
		}
		r.value(f.Type, to)
		r.cover, r.key = before, key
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

// sized reads the length of a slice or map, and whether it is not nil. Elements take at least a
// byte, unless they have no size.
func (r *reader) sized() (n int, some bool) {
	size := r.number()
	if size == 0 {
		return 0, false
	}
	if size-1 > uint64(len(r.in)) {
		panic(broken{"a list ends early"})
	}
	return int(size - 1), true
}

func (r *reader) slice(s *shape, v reflect.Value) {
	n, some := r.sized()
	if !some {
		return
	}
	if v.IsValid() {
		v.Set(reflect.MakeSlice(v.Type(), n, n))
	}
	if r.layout.Types[s.Elem].Kind == reflect.Uint8 {
		if b := r.covered(uint64(n)); v.IsValid() {
			copy(v.Bytes(), b)
		}
		return
	}
	for i := range n {
		r.value(s.Elem, indexed(v, i))
	}
}

func (r *reader) pairs(s *shape, v reflect.Value) {
	n, some := r.sized()
	if !some {
		return
	}
	if v.IsValid() {
		v.Set(reflect.MakeMapWithSize(v.Type(), n))
	}
	for range n {
		key, value := r.layout.Types[s.Key].make(), r.layout.Types[s.Elem].make()
		cover, outer := r.cover, r.key
		r.cover = nil
		r.value(s.Key, key)
		r.cover = cover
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

// pointer reads what a pointer refers to even if nobody wants it here, as a later one may refer to
// the same.
func (r *reader) pointer(s *shape, v reflect.Value) {
	n := r.number()
	if n == 0 {
		return
	}
	if n > 1 {
		if n-2 >= uint64(len(r.seen)) {
			panic(broken{"a reference to nothing"})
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
		record := r.proto(&shape{now: reflect.TypeFor[*orrerypb.JobRecord]()}).Interface().(*orrerypb.JobRecord)
		r.seen[at] = reflect.ValueOf(store.Define(record, readRules(r.text())))
	case s.now != nil:
		r.seen[at] = reflect.New(s.now.Elem())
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
		panic(broken{"a reference to something else"})
	}
}

func (r *reader) behind(v reflect.Value) {
	if len(r.in) == 0 {
		panic(broken{"a value ends early"})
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
		panic(broken{fmt.Sprintf("%v where a %v belongs", held.Type(), v.Type())})
	}
}

// isOwn reports whether this build wrote the data, so that all of it must fit.
func (r *reader) isOwn() bool { return r.layout == &kinds().layout }

// taken is a recorded step.
type taken struct {
	n                uint64
	actor            uint8
	cause            uint64 // the step that sent the message; 0: from outside
	nth              uint32
	own              bool // an entry that this member proposed
	seq, index, term uint64
	now              int64
	boot             time.Duration
	yes              []uint64
	servers          [][]string
	panic            string
	said             []byte
	content          []byte
}

// stepReader reads the steps in a frame, whose times and numbers are stored as differences.
type stepReader struct {
	reader
	last, now, boot int64
}

func (r *stepReader) step() *taken {
	s := &taken{actor: r.bytes(1)[0]}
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
		s.own, s.seq, s.index, s.term = true, r.number(), r.number(), r.number()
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
	s.said = r.bytes(r.number())
	if has&hasContent != 0 {
		s.content = r.bytes(r.number())
	}
	return s
}
