package link

import (
	"bufio"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"net/http"

	"github.com/coder/websocket"
)

// upgrade answers a request for a link, and passes its WebSocket to open, which reports whether it has taken it.
//
// A worker dials side by side, and a member that was frozen passes on dials that were given up long ago. So if the
// same process has a link, open is called later, once the worker has sent something on the new one, or never.
func (h *Hub) upgrade(w http.ResponseWriter, r *http.Request, s *workerState, open func(*websocket.Conn) bool) {
	raw := &socket{ctx: h.ctx, budget: s.budget}
	ws, err := websocket.Accept(hijacker{w, raw}, r, &websocket.AcceptOptions{Subprotocols: []string{protocol}})
	if err != nil {
		return // Accept has responded
	}
	use := func() {
		if !open(ws) {
			_ = ws.CloseNow()
		}
	}
	h.mu.Lock()
	old := s.link
	if old == nil || old.ctx.Err() != nil { // that of another process was closed before
		h.mu.Unlock()
		use()
		return
	}
	defer h.mu.Unlock()
	h.wg.Go(func() {
		err := raw.awaitData()
		if err != nil || h.hasLaterLink(s, old) {
			_ = ws.CloseNow()
			return
		}
		use()
	})
}

// hasLaterLink reports whether a worker uses a link that has followed an old one.
func (h *Hub) hasLaterLink(s *workerState, old *accepted) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return s.up && s.link != old
}

// hijacker puts a socket between package websocket and the connection of a request.
type hijacker struct {
	http.ResponseWriter
	socket *socket
}

func (h hijacker) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	c, buffers, err := http.NewResponseController(h.ResponseWriter).Hijack()
	if err != nil {
		return nil, nil, err
	}
	h.socket.Conn = c
	h.socket.early = make([]byte, buffers.Reader.Buffered())
	_, _ = io.ReadFull(buffers, h.socket.early) // from the buffer
	return h.socket, buffers, nil
}

// socket is the connection below a server's end of a link. It charges the worker for each frame of WebSocket, because
// package websocket does not show fragments, and skips any number of empty ones.
type socket struct {
	net.Conn
	ctx    context.Context
	budget *budget
	early  []byte // received, but not read yet
	frames frameCounter
}

// awaitData waits until there is something to read, for at most deadAfter.
func (s *socket) awaitData() error {
	if len(s.early) > 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(s.ctx, deadAfter)
	defer cancel()
	defer context.AfterFunc(ctx, func() { _ = s.Close() })()
	s.early = make([]byte, 1)
	_, err := io.ReadFull(s.Conn, s.early)
	return err
}

func (s *socket) Read(p []byte) (n int, err error) {
	if len(s.early) > 0 {
		n = copy(p, s.early)
		s.early = s.early[n:]
	} else {
		n, err = s.Conn.Read(p)
	}
	frames, broken := s.frames.count(p[:n])
	for range frames {
		s.budget.spend(s.ctx, costFrame)
	}
	if broken != nil {
		return 0, broken
	}
	return n, err
}

// maxFragments lets a proxy cut a chunk into pieces of 64 bytes. An agent sends it whole.
const maxFragments = maxChunk / 64

// From RFC 6455, section 5.2: the bits of a header's first byte, and of its second.
const (
	wsFinal, wsControl = 0x80, 0x08
	wsMasked, wsLength = 0x80, 0x7f

	wsLength16, wsLength64 = 126, 127 // the length follows, with that many bits
	wsMaskSize             = 4
)

// frameCounter finds the frames of WebSocket in a stream. Package websocket checks them.
type frameCounter struct {
	header    []byte // the start of one
	skip      uint64 // bytes before the next header
	fragments int    // of the unfinished message
}

// count returns how many frames begin in the next bytes, and a violation if a message has too many.
func (f *frameCounter) count(data []byte) (frames int, err error) {
	for uint64(len(data)) > f.skip {
		f.header = append(f.header, data[f.skip])
		data = data[f.skip+1:]
		rest, complete := restOfFrame(f.header)
		f.skip = rest
		if !complete {
			continue
		}
		frames++
		switch f.header[0] & (wsFinal | wsControl) {
		case 0:
			f.fragments++
		case wsFinal:
			f.fragments = 0
		}
		f.header = f.header[:0]
		if f.fragments > maxFragments {
			return frames, violation{fmt.Errorf("a WebSocket message has more than %d fragments", maxFragments)}
		}
	}
	f.skip -= uint64(len(data))
	return frames, nil
}

// restOfFrame returns the size of the mask and the payload if a header ends with its length, and otherwise 0.
func restOfFrame(header []byte) (rest uint64, complete bool) {
	if len(header) < 2 {
		return 0, false
	}
	switch length, extended := header[1]&wsLength, header[2:]; {
	case length < wsLength16:
		rest = uint64(length)
	case length == wsLength16 && len(extended) == 2:
		rest = uint64(binary.BigEndian.Uint16(extended))
	case length == wsLength64 && len(extended) == 8:
		rest = binary.BigEndian.Uint64(extended)
	default:
		return 0, false
	}
	if header[1]&wsMasked != 0 {
		rest += wsMaskSize
	}
	return rest, true
}
