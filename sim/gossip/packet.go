package gossip

import (
	"encoding/binary"
	"errors"
	"maps"
	"slices"

	"github.com/orrery-scheduler/orrery/internal/placement"
)

// kind is the purpose of a packet.
type kind uint8

const (
	ping     kind = iota + 1 // asks for a pong
	pong                     // answers a ping of target
	pingReq                  // asks for an indirect ping of target
	pushPull                 // the sender's member list; asks for the receiver's
	all                      // the sender's member list, or part of it
)

// packet is what nodes send each other: a header followed by updates.
type packet struct {
	kind    kind
	seq     uint64
	target  string
	updates []update
}

// format is the version of the encoding, its first byte.
const format = 1

const (
	// maxPacket keeps a ping and its updates within one Ethernet frame, including the IP and UDP headers. A larger
	// update is sent alone.
	maxPacket = 1400

	// maxSync keeps a full exchange within one UDP datagram, which has at most 65 507 bytes. A
	// member takes about 30 bytes plus its tags.
	maxSync = 60_000

	// maxVersion limits a member's updates about itself in one incarnation. It is enough for one per second for a
	// hundred years, and keeps refutations from overflowing.
	maxVersion = 1 << 32
)

// noTags are the tags of a member without any. They must not be changed.
var noTags = map[string]string{}

var errPacket = errors.New("gossip: invalid packet")

// encode returns the complete packet, as decode reads it.
func (p packet) encode() []byte {
	b := p.header()
	for _, s := range p.updates {
		b = s.append(b)
	}
	return b
}

// header returns the encoded packet without its updates.
func (p packet) header() []byte {
	b := append(make([]byte, 0, 128), format, byte(p.kind))
	return appendText(binary.AppendUvarint(b, p.seq), p.target)
}

func (n update) append(b []byte) []byte {
	b = appendText(b, n.Name)
	b = binary.AppendUvarint(b, n.Incarnation)
	b = binary.AppendUvarint(b, n.version)
	b = append(b, byte(n.Status), flag(n.Server))
	b = binary.AppendUvarint(b, uint64(len(n.Tags)))
	for _, key := range slices.Sorted(maps.Keys(n.Tags)) {
		b = appendText(appendText(b, key), n.Tags[key])
	}
	return b
}

func flag(v bool) byte {
	if v {
		return 1
	}
	return 0
}

func appendText(b []byte, s string) []byte {
	return append(binary.AppendUvarint(b, uint64(len(s))), s...)
}

// reader parses a packet. After the first error it returns only zeros.
type reader struct {
	rest []byte
	bad  bool
}

func (r *reader) fail() {
	r.bad = true
	r.rest = nil
}

func (r *reader) uvarint() uint64 {
	v, n := binary.Uvarint(r.rest)
	if n <= 0 {
		r.fail()
		return 0
	}
	r.rest = r.rest[n:]
	return v
}

func (r *reader) take(n uint64) []byte {
	if n > uint64(len(r.rest)) {
		r.fail()
		return nil
	}
	taken := r.rest[:n]
	r.rest = r.rest[n:]
	return taken
}

func (r *reader) byte() byte {
	if b := r.take(1); b != nil {
		return b[0]
	}
	return 0
}

func (r *reader) text() string { return string(r.take(r.uvarint())) }

// decode parses a packet. It returns an error if any part is invalid.
func decode(b []byte) (packet, error) {
	r := &reader{rest: b}
	if r.byte() != format {
		return packet{}, errPacket
	}
	p := packet{kind: kind(r.byte()), seq: r.uvarint(), target: r.text()}
	if p.kind < ping || p.kind > all {
		return packet{}, errPacket
	}
	for len(r.rest) > 0 {
		p.updates = append(p.updates, r.update())
	}
	if r.bad {
		return packet{}, errPacket
	}
	return p, nil
}

func (r *reader) update() update {
	var s update
	s.Name = r.text()
	s.Incarnation = r.uvarint()
	s.version = r.uvarint()
	status, server := r.byte(), r.byte()
	if s.Name == "" || s.version < 1 || s.version > maxVersion || status > byte(placement.MemberLeft) || server > 1 {
		r.fail()
	}
	s.Status = placement.MemberStatus(status)
	s.Server = server == 1
	s.Tags = noTags
	count := r.uvarint()
	if count > 0 && !r.bad {
		s.Tags = map[string]string{}
	}
	for ; count > 0 && !r.bad; count-- {
		key := r.text()
		s.Tags[key] = r.text()
	}
	return s
}
