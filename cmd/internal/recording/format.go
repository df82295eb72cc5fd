package recording

import (
	"bytes"
	"embed"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"reflect"
	"strings"
	"time"

	"github.com/klauspost/compress/s2"
	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/actors"
)

// A recording is a sequence of parts from one or more members; files can simply be
// concatenated. A part is a header, which is one line of text, and frames.

// Header is the first line of a part.
type Header struct {
	Release     string    `json:"release"`
	Layout      string    `json:"layout"`
	Zones       string    `json:"zones"`
	Member      string    `json:"member"`
	Incarnation uint64    `json:"incarnation"`
	Part        uint64    `json:"part"` // number within that life, from 1
	At          time.Time `json:"at"`   // its start, by the member's clock
	Server      bool      `json:"server,omitempty"`
	Offers      uint32    `json:"offers,omitempty"` // version of Apply, for servers
	Local       bool      `json:"local,omitempty"`  // its clock shows local time
	Masked      bool      `json:"masked,omitempty"`
	Knobs       []string  `json:"knobs,omitempty"`
}

// preamble begins each part. The number is the format version.
const preamble = Word + "2 "

// Word begins each recording.
const Word = "orrery-recording "

func (h Header) encode() []byte {
	line, err := json.Marshal(h)
	if err != nil {
		panic("recording: " + err.Error()) // texts and numbers
	}
	return append(append([]byte(preamble), line...), '\n')
}

// The kinds of frames.
const (
	frameSteps    = 'S' // steps, written when finished
	frameActor    = 'A' // in a checkpoint: an actor, and the step after which it was saved
	frameState    = 'B' // in a checkpoint: a piece of the state
	frameComplete = 'E' // end of a complete checkpoint
	frameLayout   = 'L' // how the part is written; after the checkpoint, as a release that does not know it reads no further
	frameRestored = 'R' // a piece of a state that the log passed to the Store, and the step
)

// maxFrame exceeds any frame that a recorder writes: a greater length is damage.
const maxFrame = 256 << 20

// appendFrame appends a frame: kind, length of the compressed body, a checksum of that, and the
// compressed body. S2 takes a tenth of the time of deflate for a fifth more bytes. spare is memory
// for the compressed body.
func appendFrame(b []byte, kind byte, body, spare []byte) []byte {
	packed := s2.Encode(spare, body)
	b = appendNumber(append(b, kind), uint64(len(packed)))
	b = binary.LittleEndian.AppendUint32(b, crc32.Checksum(packed, castagnoli))
	return append(b, packed...)
}

// frame is a frame as stored in a recording.
type frame struct {
	kind   byte
	packed []byte
	whole  []byte // as it is written
}

func (f frame) body() ([]byte, error) {
	if size, err := s2.DecodedLen(f.packed); err != nil || size > maxFrame {
		return nil, broken{fmt.Sprintf("a frame of kind %q with %d bytes", f.kind, size)}
	}
	body, err := s2.Decode(nil, f.packed)
	if err != nil {
		return nil, broken{fmt.Sprintf("a frame of kind %q does not unpack: %v", f.kind, err)}
	}
	return body, nil
}

// nextFrame splits the first frame off b. ok is false if it is truncated, as after a crash, or
// damaged.
func nextFrame(b []byte) (f frame, rest []byte, ok bool) {
	if len(b) == 0 {
		return f, nil, false
	}
	f.kind = b[0] // which the checksum does not cover
	length, size := binary.Uvarint(b[1:])
	if size <= 0 || length > maxFrame || !strings.ContainsRune("SABELR", rune(f.kind)) {
		return f, nil, false
	}
	at := 1 + size
	end := uint64(at) + 4 + length
	if end > uint64(len(b)) {
		return f, nil, false
	}
	f.packed, f.whole = b[at+4:end], b[:end]
	return f, b[end:], crc32.Checksum(f.packed, castagnoli) == binary.LittleEndian.Uint32(b[at:])
}

// Part is a piece of a recording that can be replayed separately if its checkpoint is complete.
type Part struct {
	Header   Header
	Complete bool // the checkpoint is whole
	frames   []frame
	written  *layout // once somebody has asked for it
}

// layout returns how the part is written.
func (p *Part) layout() (l *layout, err error) {
	if p.written != nil {
		return p.written, nil
	}
	var says []byte
	for _, f := range p.frames {
		if f.kind == frameLayout {
			if says, err = f.body(); err != nil {
				return nil, err
			}
			break
		}
	}
	p.written, err = layoutOf(p.Header.Layout, says)
	return p.written, err
}

// Parse parses concatenated recordings. The parts share memory with b. A part may lack its last
// frames; the error means that b is not a recording.
func Parse(b []byte) (parts []*Part, err error) {
	for len(b) > 0 {
		p := &Part{}
		if p.Header, b, err = parseHeader(b); err != nil {
			return nil, err
		}
		for len(b) > 0 && !bytes.HasPrefix(b, []byte(preamble)) {
			f, rest, ok := nextFrame(b)
			if !ok {
				_, b = untilPart(b)
				break
			}
			p.Complete = p.Complete || f.kind == frameComplete
			p.frames = append(p.frames, f)
			b = rest
		}
		parts = append(parts, p)
	}
	return parts, nil
}

// untilPart finds the next part after damage.
func untilPart(b []byte) (damaged, rest []byte) {
	if i := bytes.Index(b, []byte(preamble)); i >= 0 {
		return b[:i], b[i:]
	}
	return b, nil
}

func parseHeader(b []byte) (h Header, rest []byte, err error) {
	line, rest, ok := bytes.Cut(b, []byte("\n"))
	switch {
	case !bytes.HasPrefix(line, []byte(Word)):
		return h, nil, fmt.Errorf("not a recording: it does not begin with %q", Word)
	case !bytes.HasPrefix(line, []byte(preamble)):
		format, _, _ := bytes.Cut(line[len(Word):], []byte(" "))
		return h, nil, fmt.Errorf("a recording of format %q; this release reads format 2", format)
	case !ok:
		return h, nil, fmt.Errorf("a recording that ends in its first line")
	}
	if err := json.Unmarshal(line[len(preamble):], &h); err != nil {
		return h, nil, fmt.Errorf("the first line of the recording: %w", err)
	}
	return h, rest, nil
}

// layout says how a build writes down messages, actors and acts. Each part of a recording contains
// it, so that every later release can read what this one recorded. Lists are only ever extended.
type layout struct {
	Acts   []string `json:"acts"`   // formats by number
	Actors []string `json:"actors"` // names by number
	Kinds  []int    `json:"kinds"`  // types of messages, numbered from 1
	States []int    `json:"states"` // types of the actors, by number
	Types  []*shape `json:"types"`

	acts []act // of this build, by number; 0: it has none like it
}

// shape is the structure of a type. Others are referred to by their position in the layout.
type shape struct {
	Name   string       `json:"name"` // as Go prints it
	Kind   reflect.Kind `json:"kind"`
	Form   form         `json:"form,omitempty"`
	Key    int          `json:"key,omitempty"`
	Elem   int          `json:"elem,omitempty"`
	Len    int          `json:"len,omitempty"`
	Fields []field      `json:"fields,omitempty"`

	now reflect.Type // the type of this name in this build; nil: it has none
}

type field struct {
	Name string `json:"name"`
	Type int    `json:"type"`

	at int // its position in this build's type; < 0: it has none
}

// former are the layouts of releases whose recordings do not contain them, by their hash.
//
//go:embed former/*.json
var former embed.FS

// layoutOf returns the layout of a part, which its frame contains unless it is that of this build or
// of a release in former.
func layoutOf(hash string, frame []byte) (*layout, error) {
	if hash == Layout() {
		return &kinds().layout, nil
	}
	if frame == nil {
		var err error
		if frame, err = former.ReadFile("former/" + hash + ".json"); err != nil {
			return nil, fmt.Errorf("it does not say how it was written (layout %s)", hash)
		}
	}
	l := &layout{}
	if err := json.Unmarshal(frame, l); err != nil {
		return nil, broken{"its layout: " + err.Error()}
	}
	return l, l.link()
}

// link finds what this build has of a layout.
func (l *layout) link() error {
	known := func(i int) bool { return i >= 0 && i < len(l.Types) }
	for _, list := range [][]int{l.Kinds, l.States} {
		for _, i := range list {
			if !known(i) {
				return broken{"its layout refers to nothing"}
			}
		}
	}
	for _, s := range l.Types {
		if s == nil || !known(s.Key) || !known(s.Elem) {
			return broken{"its layout refers to nothing"}
		}
		if now := kinds().named[s.Name]; now != nil && now.Kind() == s.Kind && formsOf(now) == s.Form {
			s.now = now
		}
		for i := range s.Fields {
			f := &s.Fields[i]
			if !known(f.Type) {
				return broken{"its layout refers to nothing"}
			}
			f.at = -1
			if s.now != nil && s.now.Kind() == reflect.Struct {
				if now, ok := s.now.FieldByName(f.Name); ok && len(now.Index) == 1 {
					f.at = now.Index[0]
				}
			}
		}
	}
	l.acts = make([]act, len(l.Acts))
	for i, format := range l.Acts {
		for a, now := range acts {
			if now == format && format != "" {
				l.acts[i] = act(a)
			}
		}
	}
	return nil
}

// add describes a type and all that it consists of, and returns its position.
func (l *layout) add(c *catalogue, t reflect.Type) int {
	if at, known := c.shapes[address(t)]; known {
		return at
	}
	at, s := len(l.Types), &shape{Name: t.String(), Kind: t.Kind(), Form: formOf(t), now: t}
	l.Types = append(l.Types, s)
	c.shapes[address(t)], c.forms[address(t)], c.named[s.Name] = at, s.Form, t
	switch {
	case s.Form == asProto:
		c.protos = append(c.protos, fieldsOf(t)...)
		return at
	case s.Form != asValue:
		return at
	}
	switch t.Kind() {
	case reflect.Struct:
		for i := range t.NumField() {
			s.Fields = append(s.Fields, field{Name: t.Field(i).Name, Type: l.add(c, t.Field(i).Type), at: i})
		}
	case reflect.Map:
		s.Key, s.Elem = l.add(c, t.Key()), l.add(c, t.Elem())
	case reflect.Array:
		s.Len, s.Elem = t.Len(), l.add(c, t.Elem())
	case reflect.Pointer, reflect.Slice:
		s.Elem = l.add(c, t.Elem())
	}
	return at
}

// fieldsOf lists the fields of a protobuf message.
func fieldsOf(t reflect.Type) (list []byte) {
	fields := reflect.Zero(t).Interface().(proto.Message).ProtoReflect().Descriptor().Fields()
	for i := range fields.Len() {
		list = fmt.Appendln(list, fields.Get(i).Number(), fields.Get(i).Name(), fields.Get(i).Kind())
	}
	return list
}

// encode returns the layout as a recording contains it.
func (l *layout) encode() []byte {
	b, err := json.Marshal(l)
	if err != nil {
		panic("recording: " + err.Error()) // texts and numbers
	}
	return b
}

// actorTypes are the types of the actors, in the order of names.
var actorTypes = []reflect.Type{
	reflect.TypeFor[*actors.Gateway](), reflect.TypeFor[*actors.Proposer](), reflect.TypeFor[*actors.Store](), reflect.TypeFor[*actors.Scheduler](),
	reflect.TypeFor[*actors.Dispatcher](), reflect.TypeFor[*actors.Chain](), reflect.TypeFor[*actors.Executor](), reflect.TypeFor[*actors.Roster](),
	reflect.TypeFor[*actors.Janitor](), reflect.TypeFor[*actors.Notifier](),
}
