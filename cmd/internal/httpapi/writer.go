package httpapi

import (
	"compress/gzip"
	"io"
	"net/http"
	"strconv"
	"strings"
	"sync"

	"golang.org/x/sync/semaphore"
)

// responseWriter records the status of a response and compresses it if that is worthwhile.
//
// The middleware gzhttp does not fit: it hides flush errors, by which event streams detect stuck clients, has no
// limit on concurrent compressors, and completes the gzip stream of a truncated body.
type responseWriter struct {
	http.ResponseWriter
	code        int
	acceptsGzip bool // the client accepts gzip
	head        bool // the request's method is HEAD
	long        bool // see beginLong

	gzip      *gzip.Writer // nil: the response is not compressed
	remaining int64        // bytes of the announced length that are still to be written
}

// maxUncompressed is the size up to which a response is not compressed, since it fits in one packet anyway. Nor are
// most responses without a length: they are streams or already compressed.
const maxUncompressed = 1 << 10

// maxCompressors limits the number of responses compressed at once, each of which takes about a megabyte until
// its client has read it. Further responses are sent uncompressed.
const maxCompressors = 64

var (
	gzipPool = sync.Pool{New: func() any {
		w, _ := gzip.NewWriterLevel(nil, gzip.BestSpeed) // the level is valid
		return w
	}}
	compressors = semaphore.NewWeighted(maxCompressors)
)

func newResponseWriter(w http.ResponseWriter, r *http.Request) *responseWriter {
	return &responseWriter{ResponseWriter: w, acceptsGzip: acceptsGzip(r), head: r.Method == http.MethodHead}
}

func (w *responseWriter) WriteHeader(status int) {
	if w.code == 0 && status >= http.StatusOK { // not for informational responses
		w.code = status
		if length, ok := w.shouldCompress(); ok {
			w.startCompression(length)
		}
	}
	w.ResponseWriter.WriteHeader(status)
}

// beginLong begins a successful response that is worth compressing, although its length is not known. Its handler must
// not return without an error unless it is complete.
func (w *responseWriter) beginLong() {
	w.long = true
	w.WriteHeader(http.StatusOK)
}

// shouldCompress reports whether to compress the response. One with an ETag is left alone, since compression would
// have to change the ETag, which clients send back in conditions.
func (w *responseWriter) shouldCompress() (length int64, ok bool) {
	h := w.Header()
	length, _ = strconv.ParseInt(h.Get("Content-Length"), 10, 64) // 0 if unknown
	kind, _, _ := strings.Cut(h.Get("Content-Type"), ";")
	isText := strings.HasPrefix(kind, "text/") || strings.Contains(kind, "json") || strings.Contains(kind, "yaml")
	return length, (length > maxUncompressed || w.long) && w.code < 300 && w.code != http.StatusPartialContent &&
		isText && h.Get("ETag") == "" && h.Get("Content-Encoding") == ""
}

func (w *responseWriter) startCompression(length int64) {
	h := w.Header()
	h.Add("Vary", "Accept-Encoding")
	if !w.acceptsGzip {
		return
	}
	if !compressors.TryAcquire(1) {
		return
	}
	h.Set("Content-Encoding", "gzip")
	h.Del("Content-Length")
	w.gzip = gzipPool.Get().(*gzip.Writer)
	w.gzip.Reset(w.ResponseWriter)
	w.remaining = length
	if w.head {
		w.gzip.Reset(io.Discard)
		w.remaining = 0
	}
}

func (w *responseWriter) Write(p []byte) (int, error) {
	if w.code == 0 {
		w.WriteHeader(http.StatusOK)
	}
	if w.gzip != nil && w.head {
		return len(p), nil
	}
	if w.gzip != nil {
		n, err := w.gzip.Write(p)
		w.remaining -= int64(n)
		return n, err
	}
	return w.ResponseWriter.Write(p)
}

// FlushError sends buffered data.
func (w *responseWriter) FlushError() error {
	if w.gzip != nil {
		if err := w.gzip.Flush(); err != nil {
			return err
		}
	}
	return http.NewResponseController(w.ResponseWriter).Flush()
}

// end completes the response. If it is shorter than announced, end aborts the connection, so the client
// notices that it is incomplete.
func (w *responseWriter) end() {
	if w.gzip == nil {
		return
	}
	if w.remaining != 0 && !w.long {
		panic(http.ErrAbortHandler)
	}
	if err := w.gzip.Close(); err != nil {
		panic(http.ErrAbortHandler)
	}
}

// release returns the compressor to its pool. It must be called last, even after a panic.
func (w *responseWriter) release() {
	if w.gzip == nil {
		return
	}
	w.gzip.Reset(io.Discard)
	gzipPool.Put(w.gzip)
	w.gzip = nil
	compressors.Release(1)
}

func (w *responseWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

func (w *responseWriter) status() int { return max(w.code, http.StatusOK) }

// acceptsGzip reports whether the client accepts compressed responses. Range requests refer to uncompressed
// bytes.
func acceptsGzip(r *http.Request) bool {
	if r.Header.Get("Range") != "" {
		return false
	}
	for coding := range strings.SplitSeq(strings.Join(r.Header.Values("Accept-Encoding"), ","), ",") {
		name, weight, _ := strings.Cut(coding, ";")
		if strings.EqualFold(strings.TrimSpace(name), "gzip") {
			_, q, _ := strings.Cut(weight, "=")
			quality, err := strconv.ParseFloat(strings.TrimSpace(q), 64)
			return err != nil || quality > 0
		}
	}
	return false
}
