package recording

import (
	"embed"
	"encoding/json"
	"fmt"
	"reflect"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/actors"
)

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
