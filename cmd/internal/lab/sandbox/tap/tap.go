// Package tap defines the records that an agent in the sandbox sends to the simulator, as messages on the device
// "tap". The agent encodes them with [Append], and the simulator decodes them with [Decode].
package tap

import (
	"encoding/binary"
	"errors"
	"fmt"
)

// Device is the name of the device.
const Device = "tap"

// Record is one of the types below.
type Record interface {
	kind() byte
	append(to []byte) []byte
	read(r *reader)
}

// Probe reports that an actor reached a probe.
type Probe struct{ Name string }

// StateHash reports the hash of the state after an entry; see actors.StateHash.
type StateHash struct {
	Index, Hash uint64
	Restored    bool
}

// Emitted is any other event emitted by an actor, except events of the state, which follow from the log.
type Emitted struct {
	Actor string
	Kind  string // the name of its type
	Text  string
}

// Committed is an entry delivered to the Store, in order. Entry is empty for internal entries of the log.
type Committed struct {
	Index, Term uint64
	Entry       []byte
}

// Logged is an entry that the server is about to write to its log. Data is empty for entries that are not
// delivered to the Store. PrevTerm is the term of the previous entry, 0 for the first one.
type Logged struct {
	Index, Term, PrevTerm uint64
	Data                  []byte
}

// Raft is an event of the server's raft, with a kind of package raftlog.
type Raft struct {
	Kind string
	Term uint64
	Text string
}

// The kinds of records in the encoding. Numbers are never reused.
const (
	kindProbe byte = iota + 1
	kindStateHash
	kindEmitted
	kindCommitted
	kindLogged
	kindRaft
)

func (*Probe) kind() byte     { return kindProbe }
func (*StateHash) kind() byte { return kindStateHash }
func (*Emitted) kind() byte   { return kindEmitted }
func (*Committed) kind() byte { return kindCommitted }
func (*Logged) kind() byte    { return kindLogged }
func (*Raft) kind() byte      { return kindRaft }

// blank returns an empty record of a kind, or nil if the kind is unknown.
func blank(kind byte) Record {
	switch kind {
	case kindProbe:
		return &Probe{}
	case kindStateHash:
		return &StateHash{}
	case kindEmitted:
		return &Emitted{}
	case kindCommitted:
		return &Committed{}
	case kindLogged:
		return &Logged{}
	case kindRaft:
		return &Raft{}
	}
	return nil
}

// Append appends the record as a message.
func Append(to []byte, r Record) []byte { return r.append(append(to, r.kind())) }

// Decode decodes a message. The record shares the message's bytes. Missing or extra bytes are errors.
func Decode(message []byte) (Record, error) {
	if len(message) == 0 {
		return nil, errors.New("tap: empty message")
	}
	record := blank(message[0])
	if record == nil {
		return nil, fmt.Errorf("tap: unknown record kind %d", message[0])
	}
	r := &reader{rest: message[1:]}
	record.read(r)
	switch {
	case r.short:
		return nil, fmt.Errorf("tap: a record of kind %d is truncated", message[0])
	case len(r.rest) > 0:
		return nil, fmt.Errorf("tap: %d bytes follow a record of kind %d", len(r.rest), message[0])
	}
	return record, nil
}

func (p *Probe) append(to []byte) []byte { return appendBytes(to, p.Name) }
func (p *Probe) read(r *reader)          { p.Name = string(r.bytes()) }

func (s *StateHash) append(to []byte) []byte {
	return appendFlag(appendNumbers(to, s.Index, s.Hash), s.Restored)
}

func (s *StateHash) read(r *reader) {
	s.Index, s.Hash = r.number(), r.number()
	s.Restored = r.flag()
}

func (e *Emitted) append(to []byte) []byte {
	return appendBytes(appendBytes(appendBytes(to, e.Actor), e.Kind), e.Text)
}

func (e *Emitted) read(r *reader) {
	e.Actor = string(r.bytes())
	e.Kind = string(r.bytes())
	e.Text = string(r.bytes())
}

func (c *Committed) append(to []byte) []byte {
	return appendBytes(appendNumbers(to, c.Index, c.Term), c.Entry)
}

func (c *Committed) read(r *reader) {
	c.Index, c.Term = r.number(), r.number()
	c.Entry = r.bytes()
}

func (l *Logged) append(to []byte) []byte {
	return appendBytes(appendNumbers(to, l.Index, l.Term, l.PrevTerm), l.Data)
}

func (l *Logged) read(r *reader) {
	l.Index = r.number()
	l.Term = r.number()
	l.PrevTerm = r.number()
	l.Data = r.bytes()
}

func (e *Raft) append(to []byte) []byte {
	return appendBytes(appendBytes(appendNumbers(to, e.Term), e.Kind), e.Text)
}

func (e *Raft) read(r *reader) {
	e.Term = r.number()
	e.Kind, e.Text = string(r.bytes()), string(r.bytes())
}

// In the encoding, numbers are varints, bytes are preceded by their length, and flags are 0 or 1.

func appendNumbers(to []byte, numbers ...uint64) []byte {
	for _, n := range numbers {
		to = binary.AppendUvarint(to, n)
	}
	return to
}

func appendBytes[T string | []byte](to []byte, b T) []byte {
	return append(binary.AppendUvarint(to, uint64(len(b))), b...)
}

func appendFlag(to []byte, f bool) []byte {
	if f {
		return append(to, 1)
	}
	return append(to, 0)
}

// reader parses a message. After the first error it returns only zero values.
type reader struct {
	rest  []byte
	short bool
}

func (r *reader) number() uint64 {
	v, n := binary.Uvarint(r.rest)
	if n <= 0 {
		r.fail()
		return 0
	}
	r.rest = r.rest[n:]
	return v
}

// bytes returns nil instead of an empty slice.
func (r *reader) bytes() []byte {
	n := r.number()
	if n > uint64(len(r.rest)) {
		r.fail()
		return nil
	}
	if n == 0 {
		return nil
	}
	b := r.rest[:n:n]
	r.rest = r.rest[n:]
	return b
}

func (r *reader) flag() bool {
	if len(r.rest) == 0 || r.rest[0] > 1 {
		r.fail()
		return false
	}
	f := r.rest[0] == 1
	r.rest = r.rest[1:]
	return f
}

func (r *reader) fail() {
	r.rest = nil
	r.short = true
}
