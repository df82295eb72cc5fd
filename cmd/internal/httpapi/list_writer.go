package httpapi

import (
	"bytes"
	"net/http"
	"strconv"

	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
)

const (
	// maxBufferedList is the size in bytes above which a list is streamed: that of some thousand jobs. Until then, the
	// response has a Content-Length, and an error has its status. A later error aborts the connection.
	maxBufferedList = 4 << 20

	// pagesEncoded is how many pages of a list are encoded while the next is read.
	pagesEncoded = 2
)

// listWriter responds with a JSON list of any length in bounded memory. Only c must be set.
type listWriter struct {
	c     *call
	total int // for X-Total-Count

	encoding []chan []byte // oldest first
	buffered [][]byte
	size     int // of all pages so far
}

// add appends a page. encode runs concurrently, and returns a JSON list that is not empty.
func (w *listWriter) add(encode func() []byte) error {
	done := make(chan []byte, 1)
	go func() { done <- w.c.indented(encode()) }()
	w.encoding = append(w.encoding, done)
	if len(w.encoding) <= pagesEncoded {
		return nil
	}
	w.bufferOldest()
	if w.size > maxBufferedList {
		return w.stream()
	}
	return nil
}

// bufferOldest waits for the oldest page that is being encoded, and continues the list with its elements.
func (w *listWriter) bufferOldest() {
	page := bytes.TrimSuffix(<-w.encoding[0], w.closing())
	if w.size > 0 {
		page[0] = ','
	}
	w.encoding = w.encoding[1:]
	w.buffered = append(w.buffered, page)
	w.size = w.size + len(page)
}

// closing returns what follows the last element.
func (w *listWriter) closing() []byte {
	if w.c.params.Pretty {
		return []byte("\n]")
	}
	return []byte("]")
}

// stream writes what is buffered.
func (w *listWriter) stream() error {
	if w.c.w.code == 0 {
		w.setHeaders()
		w.c.w.beginLong()
	}
	for _, page := range w.buffered {
		if _, err := (slowWriter{w.c.w, w.c}).Write(page); err != nil {
			return gateway.ErrClientGone
		}
	}
	w.buffered = nil
	return nil
}

func (w *listWriter) setHeaders() {
	w.c.w.Header().Set("Content-Type", "application/json; charset=utf-8")
	w.c.w.Header().Set("X-Total-Count", strconv.Itoa(w.total))
}

// wait returns when no page is being encoded.
func (w *listWriter) wait() {
	for len(w.encoding) > 0 {
		w.bufferOldest()
	}
}

// end completes the response.
func (w *listWriter) end() error {
	w.wait()
	if w.size == 0 {
		w.buffered = [][]byte{[]byte("[]")}
	} else {
		w.buffered = append(w.buffered, w.closing())
	}
	if w.c.w.code != 0 {
		return w.stream()
	}
	w.setHeaders()
	return w.c.send(http.StatusOK, w.buffered...)
}
