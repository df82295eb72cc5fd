package link

import (
	"bytes"
	"io"
	"net/http"
	"slices"
	"testing"
	"time"
)

// rawLink returns the connection below a new link to s1.
func (w *world) rawLink() io.ReadWriteCloser {
	a := w.connect(1, &path{})
	a.Leave()
	time.Sleep(time.Second)
	c, err := w.net.Dial(w.Context(), w.address)
	if err != nil {
		w.Fatal(err)
	}
	r, _ := http.NewRequest(http.MethodGet, "http://lb"+Path+"?server=s1", nil)
	r.Header = a.credentials()
	r.Header.Set("Connection", "Upgrade")
	r.Header.Set("Upgrade", "websocket")
	r.Header.Set("Sec-Websocket-Version", "13")
	r.Header.Set("Sec-Websocket-Key", "AAAAAAAAAAAAAAAAAAAAAA==")
	go io.Copy(io.Discard, c)
	if err := r.Write(c); err != nil {
		w.Fatal(err)
	}
	time.Sleep(time.Second)
	return c
}

// wsFrame returns a short frame of WebSocket, with a mask that changes nothing.
func wsFrame(first byte, payload ...byte) []byte {
	return append([]byte{first, wsMasked | byte(len(payload)), 0, 0, 0, 0}, payload...)
}

func TestFramesWithoutContentAreBounded(t *testing.T) {
	const begins, pong = 0x02, wsFinal | 0x0a
	const muxSize = sessionHeader + muxHeader
	smallest := []byte{laneUrgent, byte(kindPong), 0, 0, 0, 0}
	emptyData := []byte{laneStreams, byte(kindRequests), 0, 0, 0, muxSize, 1, frameHeader + muxSize: 0}
	for name, c := range map[string]struct {
		start, repeated []byte
		violations      int64
	}{
		"fragments":               {wsFrame(begins), wsFrame(0), 1},
		"fragments between pongs": {wsFrame(begins), append(wsFrame(0), wsFrame(pong)...), 1},
		"chunks":                  {nil, wsFrame(wsFinal|begins, laneMessages), 1},
		"pongs":                   {nil, wsFrame(pong), 0},
		"data of yamux":           {nil, wsFrame(wsFinal|begins, emptyData...), 0},
		"many fragments in each message": {
			nil, slices.Concat(wsFrame(begins, smallest...), bytes.Repeat(wsFrame(0), 100), wsFrame(wsFinal)), 0,
		},
	} {
		inWorld(t, func(w *world) {
			link := w.rawLink()
			defer link.Close()
			frames, _ := new(frameCounter).count(c.repeated)
			const threeSeconds = 3 * bytesPerSecond / costFrame
			go link.Write(append(c.start, bytes.Repeat(c.repeated, threeSeconds/frames)...))
			time.Sleep(3 * time.Second)
			slowed := w.s1.Stats().Throttled > time.Second
			if w.violations.Load() != c.violations || slowed != (c.violations == 0) {
				w.Errorf("%s: %+v", name, w.s1.Stats())
			}
		})
	}
}

func TestFramesAreCountedHoweverTheyAreCut(t *testing.T) {
	stream := slices.Concat(
		wsFrame(0),
		[]byte{0, wsMasked | wsLength16, 1, 2}, make([]byte, wsMaskSize+258),
		[]byte{0, wsMasked | wsLength64, 8: 1, 9: 3}, make([]byte, wsMaskSize+259),
		wsFrame(wsFinal, 1, 2, 3),
	)
	for size := 1; size <= len(stream); size++ {
		var f frameCounter
		frames := 0
		for piece := range slices.Chunk(stream, size) {
			n, _ := f.count(piece)
			frames += n
		}
		if frames != 4 || f.skip != 0 || f.fragments != 0 {
			t.Fatalf("in pieces of %d bytes: %d frames, %+v", size, frames, f)
		}
	}
}
