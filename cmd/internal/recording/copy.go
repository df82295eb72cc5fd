package recording

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"slices"

	"github.com/orrery-scheduler/orrery/store"
)

// Copy writes a part to w, masked unless mask is nil. A truncated last frame is omitted.
func (p *Part) Copy(w io.Writer, mask *Mask) (err error) {
	defer recoverCorrupt(&err)
	if mask == nil || p.Header.Masked {
		out := p.Header.encode()
		for _, f := range p.frames {
			if _, err := w.Write(out); err != nil {
				return err
			}
			out = f.whole
		}
		_, err := w.Write(out)
		return err
	}
	h := p.Header
	h.Masked = true
	if _, err := w.Write(h.encode()); err != nil {
		return err
	}
	written, err := p.layout()
	if err != nil {
		return err
	}
	m := maskWriter{mask: mask, to: w, layout: written, restored: map[uint64][]frame{}}
	for _, f := range p.frames {
		if err := m.frame(f); err != nil {
			return err
		}
	}
	return nil
}

// recoverCorrupt turns a corruptError panic into an error.
func recoverCorrupt(err *error) {
	if bug := recover(); bug != nil {
		b, ok := bug.(corruptError)
		if !ok {
			panic(bug)
		}
		*err = b
	}
}

// maskWriter masks and copies the frames of a part.
type maskWriter struct {
	mask     *Mask
	to       io.Writer
	layout   *layout
	state    []frame            // pieces in the checkpoint
	restored map[uint64][]frame // pieces of restored snapshots, by step
}

func (m *maskWriter) frame(f frame) error {
	switch f.kind {
	case frameState:
		m.state = append(m.state, f)
		return nil
	case frameComplete:
		if err := m.rewrite(m.state, frameState, nil); err != nil {
			return err
		}
		m.state = nil
		return m.write(f.kind, nil)
	}
	body, err := f.body()
	if err != nil {
		return err
	}
	r := reader{in: body, layout: m.layout, mask: m.mask}
	switch f.kind {
	case frameRestored:
		step := r.number()
		m.restored[step] = append(m.restored[step], f)
		return nil
	case frameActor:
		r.number()
		r.state()
	case frameSteps:
		for s := (stepReader{reader: r}); len(s.in) > 0; {
			if err := m.step(s.step()); err != nil {
				return err
			}
		}
	}
	return m.write(f.kind, body)
}

func (m *maskWriter) write(kind byte, body []byte) error {
	_, err := m.to.Write(appendFrame(nil, kind, body, nil))
	return err
}

// step masks a step in place.
func (m *maskWriter) step(s *recordedStep) error {
	for r := (reader{in: s.effects, layout: m.layout}); len(r.in) > 0; {
		r.act(func(sum []byte) { clear(sum) })
	}
	if s.content != nil {
		r := reader{in: s.content, layout: m.layout, mask: m.mask}
		r.message()
	}
	pieces := m.restored[s.n]
	delete(m.restored, s.n)
	return m.rewrite(pieces, frameRestored, appendNumber(nil, s.n))
}

// rewrite masks a state stored in frames, and writes it to new frames that start with head.
func (m *maskWriter) rewrite(pieces []frame, kind byte, head []byte) error {
	if len(pieces) == 0 {
		return nil
	}
	to := bufio.NewWriterSize(pieceWriter{m, kind, head}, pieceSize)
	if err := store.Rewrite(to, &frameReader{pieces: pieces, head: len(head) > 0}, m.mask.message); err != nil {
		return err
	}
	return to.Flush()
}

// pieceWriter writes each piece as a frame.
type pieceWriter struct {
	maskWriter *maskWriter
	kind       byte
	head       []byte
}

func (p pieceWriter) Write(b []byte) (int, error) {
	return len(b), p.maskWriter.write(p.kind, append(slices.Clone(p.head), b...))
}

// frameReader reads concatenated frames, decompressing each on demand.
type frameReader struct {
	pieces []frame
	head   bool // each starts with a number
	at     bytes.Reader
}

func (u *frameReader) Read(b []byte) (int, error) {
	for {
		n, err := u.at.Read(b)
		if !errors.Is(err, io.EOF) || len(u.pieces) == 0 {
			return n, err
		}
		body, err := u.pieces[0].body()
		if err != nil {
			return 0, err
		}
		r := reader{in: body}
		if u.head {
			r.number()
		}
		u.at.Reset(r.in)
		u.pieces = u.pieces[1:]
	}
}
