package recording

import "time"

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
