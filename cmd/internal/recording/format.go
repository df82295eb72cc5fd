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
	"github.com/orrery-scheduler/orrery/internal/instrument"
)

// A recording is a sequence of parts from one or more members, so files can be concatenated. A part is a one-line
// text header followed by frames.

// Header is the first line of a part.
type Header struct {
	Release     string    `json:"release"`
	Layout      string    `json:"layout"`
	Zones       string    `json:"zones"`
	Member      string    `json:"member"`
	Incarnation uint64    `json:"incarnation"`
	Part        uint64    `json:"part"` // number within that life, from 1
	At          time.Time `json:"at"`   // when the part starts, by the member's clock
	Server      bool      `json:"server,omitempty"`
	Offers      uint32    `json:"offers,omitempty"` // version of Apply, for servers
	Local       bool      `json:"local,omitempty"`  // the member's clock shows local time
	Masked      bool      `json:"masked,omitempty"`
	Knobs       []string  `json:"knobs,omitempty"`

	// Only simulated servers have these; see [store.State.LimitArchive].
	ArchiveFileBytes   int64 `json:"archive_file_bytes,omitempty"`
	ArchiveOutboxBytes int64 `json:"archive_outbox_bytes,omitempty"`
}

// preamble starts each part. The number is the format version.
const preamble = Magic + "2 "

// Magic starts every recording.
const Magic = "orrery-recording "

func (h Header) encode() []byte {
	line, err := json.Marshal(h)
	if err != nil {
		panic("recording: " + err.Error()) // unreachable: strings and numbers only
	}
	return append(append([]byte(preamble), line...), '\n')
}

// The kinds of frames.
const (
	frameSteps    = 'S' // steps, written when finished
	frameActor    = 'A' // in a checkpoint: an actor, and the step after which it was saved
	frameState    = 'B' // in a checkpoint: a piece of the state
	frameComplete = 'E' // end of a complete checkpoint
	frameLayout   = 'L' // the part's layout; it follows the checkpoint because older releases stop reading at it
	frameRestored = 'R' // a step's number and a piece of the snapshot that the Store restored in that step
)

// maxFrame exceeds any frame that a recorder writes, so a greater length means corruption.
const maxFrame = 256 << 20

// appendFrame appends a frame: its kind, then the compressed body's length, checksum and bytes. S2 is ten times as
// fast as deflate for a fifth more bytes. spare is a buffer for compression.
func appendFrame(b []byte, kind byte, body, spare []byte) []byte {
	//lint:ignore SA1019 S2 is part of the released format
	packed := s2.Encode(spare, body)
	b = appendNumber(append(b, kind), uint64(len(packed)))
	b = binary.LittleEndian.AppendUint32(b, crc32.Checksum(packed, castagnoli))
	return append(b, packed...)
}

// frame is a frame as stored in a recording.
type frame struct {
	kind   byte
	packed []byte
	whole  []byte // the raw frame
}

func (f frame) body() ([]byte, error) {
	if size, err := s2.DecodedLen(f.packed); err != nil || size > maxFrame {
		return nil, corruptError{fmt.Sprintf("frame of kind %q has an invalid size, %d bytes", f.kind, size)}
	}
	body, err := s2.Decode(nil, f.packed)
	if err != nil {
		return nil, corruptError{fmt.Sprintf("cannot decompress frame of kind %q: %v", f.kind, err)}
	}
	return body, nil
}

// nextFrame splits the first frame off b. ok is false if the frame is corrupt, or truncated as after a crash.
func nextFrame(b []byte) (f frame, rest []byte, ok bool) {
	if len(b) == 0 {
		return f, nil, false
	}
	f.kind = b[0] // not covered by the checksum
	length, size := binary.Uvarint(b[1:])
	if size <= 0 || length > maxFrame || !strings.ContainsRune("SABELR", rune(f.kind)) {
		return f, nil, false
	}
	at := 1 + size
	end := uint64(at) + 4 + length
	if end > uint64(len(b)) {
		return f, nil, false
	}
	f.packed = b[at+4 : end]
	f.whole = b[:end]
	return f, b[end:], crc32.Checksum(f.packed, castagnoli) == binary.LittleEndian.Uint32(b[at:])
}

// A Part is a section of a recording. If its checkpoint is complete, it can be replayed without earlier parts.
type Part struct {
	Header   Header
	Complete bool // the checkpoint is complete
	frames   []frame
	written  *layout // cached by the layout method
}

// layout returns the layout that the part was written with.
func (p *Part) layout() (l *layout, err error) {
	if p.written != nil {
		return p.written, nil
	}
	var encoded []byte
	for _, f := range p.frames {
		if f.kind == frameLayout {
			if encoded, err = f.body(); err != nil {
				return nil, err
			}
			break
		}
	}
	p.written, err = layoutOf(p.Header.Layout, encoded)
	return p.written, err
}

// Parse parses concatenated recordings. The parts share memory with b. A truncated part is accepted; an error means
// that b is not a recording.
func Parse(b []byte) (parts []*Part, err error) {
	for len(b) > 0 {
		p := &Part{}
		p.Header, b, err = parseHeader(b)
		if err != nil {
			return nil, err
		}
		for len(b) > 0 && !bytes.HasPrefix(b, []byte(preamble)) {
			f, rest, ok := nextFrame(b)
			if !ok {
				b = skipToPart(b)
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

// skipToPart skips corrupt data up to the next part.
func skipToPart(b []byte) []byte {
	if i := bytes.Index(b, []byte(preamble)); i >= 0 {
		return b[i:]
	}
	return nil
}

func parseHeader(b []byte) (h Header, rest []byte, err error) {
	line, rest, ok := bytes.Cut(b, []byte("\n"))
	switch {
	case !bytes.HasPrefix(line, []byte(Magic)):
		return h, nil, fmt.Errorf("not a recording: it does not start with %q", Magic)
	case !bytes.HasPrefix(line, []byte(preamble)):
		format, _, _ := bytes.Cut(line[len(Magic):], []byte(" "))
		return h, nil, fmt.Errorf("unsupported recording format %q: this release reads format 2", format)
	case !ok:
		return h, nil, fmt.Errorf("the recording's header is truncated")
	}
	if err := json.Unmarshal(line[len(preamble):], &h); err != nil {
		return h, nil, fmt.Errorf("invalid recording header: %w", err)
	}
	return h, rest, nil
}

// A layout describes how a build encodes messages, actors and acts. Each part contains its layout, so that every
// later release can read it. Lists are only ever extended.
type layout struct {
	Acts   []string `json:"acts"`   // formats by number
	Actors []string `json:"actors"` // names by number
	Kinds  []int    `json:"kinds"`  // types of messages, numbered from 1
	States []int    `json:"states"` // types of the actors, by number
	Types  []*shape `json:"types"`

	acts []act // this build's act for each entry of Acts; 0 if it has none
}

// A shape describes a type. It refers to other types by their index in the layout.
type shape struct {
	Name   string       `json:"name"` // see instrument.TypeName
	Kind   reflect.Kind `json:"kind"`
	Form   form         `json:"form,omitempty"`
	Key    int          `json:"key,omitempty"`
	Elem   int          `json:"elem,omitempty"`
	Len    int          `json:"len,omitempty"`
	Fields []field      `json:"fields,omitempty"`

	goType reflect.Type // this build's type of that name; nil if it has none
}

type field struct {
	Name string `json:"name"`
	Type int    `json:"type"`

	at int // index in this build's struct; negative if it has no such field
}

// former holds, by hash, the layouts of releases that did not embed them in their recordings.
//
//go:embed former/*.json
var former embed.FS

// layoutOf returns a part's layout: this build's, the one in the part's layout frame, or one from former.
func layoutOf(hash string, frame []byte) (*layout, error) {
	if hash == Layout() {
		return &kinds().layout, nil
	}
	if frame == nil {
		var err error
		if frame, err = former.ReadFile("former/" + hash + ".json"); err != nil {
			return nil, fmt.Errorf("the recording does not include its layout (%s)", hash)
		}
	}
	l := &layout{}
	if err := json.Unmarshal(frame, l); err != nil {
		return nil, corruptError{"invalid layout: " + err.Error()}
	}
	return l, l.link()
}

// link matches a layout's types, fields and acts with those of this build.
func (l *layout) link() error {
	known := func(i int) bool { return i >= 0 && i < len(l.Types) }
	for _, list := range [][]int{l.Kinds, l.States} {
		for _, i := range list {
			if !known(i) {
				return corruptError{"the layout refers to an unknown type"}
			}
		}
	}
	for _, s := range l.Types {
		if s == nil || !known(s.Key) || !known(s.Elem) {
			return corruptError{"the layout refers to an unknown type"}
		}
		if goType := kinds().named[s.Name]; goType != nil && goType.Kind() == s.Kind && cachedForm(goType) == s.Form {
			s.goType = goType
		}
		for i := range s.Fields {
			f := &s.Fields[i]
			if !known(f.Type) {
				return corruptError{"the layout refers to an unknown type"}
			}
			f.at = -1
			if s.goType != nil && s.goType.Kind() == reflect.Struct {
				if field, ok := s.goType.FieldByName(f.Name); ok && len(field.Index) == 1 {
					f.at = field.Index[0]
				}
			}
		}
	}
	l.acts = make([]act, len(l.Acts))
	for i, format := range l.Acts {
		for a, current := range acts {
			if current == format && format != "" {
				l.acts[i] = act(a)
			}
		}
	}
	return nil
}

// add describes a type and its components, and returns its index.
func (l *layout) add(c *catalogue, t reflect.Type) int {
	if at, known := c.shapes[address(t)]; known {
		return at
	}
	at, s := len(l.Types), &shape{Name: instrument.TypeName(t), Kind: t.Kind(), Form: formOf(t), goType: t}
	l.Types = append(l.Types, s)
	c.shapes[address(t)] = at
	c.forms[address(t)] = s.Form
	c.named[s.Name] = t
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

// encode returns the body of a layout frame.
func (l *layout) encode() []byte {
	b, err := json.Marshal(l)
	if err != nil {
		panic("recording: " + err.Error()) // unreachable: strings and numbers only
	}
	return b
}

// actorTypes are the types of the actors, in the order of actorNames.
var actorTypes = []reflect.Type{
	reflect.TypeFor[*actors.Gateway](),
	reflect.TypeFor[*actors.Proposer](),
	reflect.TypeFor[*actors.Store](),
	reflect.TypeFor[*actors.Scheduler](),
	reflect.TypeFor[*actors.Dispatcher](),
	reflect.TypeFor[*actors.Chain](),
	reflect.TypeFor[*actors.Executor](),
	reflect.TypeFor[*actors.Roster](),
	reflect.TypeFor[*actors.Janitor](),
	reflect.TypeFor[*actors.Notifier](),
	reflect.TypeFor[*actors.Watcher](),
	reflect.TypeFor[*actors.Archiver](),
}
