package httpapi

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/output"
)

var outputRoutes = []operation{{
	method: "GET",
	path:   "/v1/jobs/{job}/executions/{id}/output",
	id:     "output",
	summary: "output of an attempt so far, or a range of it. With follow, server-sent events; the last has the id end. " +
		"The header " + headerFollow + " has the value of after that continues this response",
	needs:   readScope,
	media:   plainText,
	handler: withParams(showOutput),
}}

type outputParams struct {
	Follow  bool       `query:"follow" doc:"stream the output until the attempt ends"`
	Records bool       `query:"records" doc:"return JSON lines with the stream and time of each part, in the schema OutputEvent; the header X-Orrery-Line has the number of the first line"`
	Stream  string     `query:"stream" enum:"stdout,stderr,any"`
	Attempt numberText `query:"attempt" doc:"number of the attempt; default the latest"`
	Tail    int        `query:"tail" max:"256000" doc:"return only this many bytes from the end"`

	// Handled by http.ServeContent.
	Range string `header:"Range" doc:"such as bytes=0-999, or bytes=-1000 for the end"`

	After       string `query:"after" doc:"with follow: start after this event id or value of X-Orrery-Follow"`
	LastEventID string `header:"Last-Event-ID" doc:"id of the last event received"`

	search *outputSearch // respond with its matches; nil: with the output
}

func (q outputParams) query() output.Query {
	return output.Query{Attempt: string(q.Attempt), Stream: parseStream(q.Stream), Tail: q.Tail, Search: q.search != nil}
}

// parseStream returns the stream with a name, or [spool.Any].
func parseStream(name string) spool.Stream {
	switch name {
	case "stdout":
		return spool.Stdout
	case "stderr":
		return spool.Stderr
	}
	return spool.Any
}

// showOutput responds with the output of an attempt or a range of it; with follow, as server-sent events.
func showOutput(c *call, q outputParams) error {
	part, err := c.api.outputs.Find(c.client(), c.r.PathValue("job"), c.r.PathValue("id"), string(q.Attempt))
	if err != nil {
		return err
	}
	if q.Follow {
		return followOutput(c, q, part)
	}
	return c.api.outputs.Read(c.client(), part, q.query(), outputResponse{c, q})
}

// notKeptPhrase is a warning that members accept from a remote worker, so it must not change.
const notKeptPhrase = "the end of the output was not kept: it was too long, or the disk was full"

// outputResponse implements [output.Response].
type outputResponse struct {
	c *call
	q outputParams
}

// SendText responds with the text, the requested range of it, or the matches of a search.
func (o outputResponse) SendText(text output.Text) error {
	c, q := o.c, o.q
	if n := text.Omitted(); n > 0 {
		c.warn(fmt.Sprintf(output.OmittedPhrase, n))
	} else if text.Truncated() && (q.Records || q.search != nil) {
		c.warn(notKeptPhrase)
	}
	if q.search != nil {
		return q.search.serve(c, text)
	}
	w := followable{slowWriter{c.w, c}, text}
	if q.Records {
		c.w.Header().Set("Content-Type", recordLines)
		http.ServeContent(&recordWriter{w}, c.r, "", time.Time{}, text)
		return nil
	}
	c.w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	http.ServeContent(&w, c.r, "", time.Time{}, text)
	return nil
}

func (o outputResponse) SendTail(end []byte) error {
	o.c.w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	return o.c.send(http.StatusOK, end)
}

func (o outputResponse) RelayMember(name string) error {
	return forward(o.c, name, "the output is on "+name)
}

// followable adds the header that says where to continue after the response.
type followable struct {
	slowWriter
	text output.Text
}

func (w *followable) WriteHeader(status int) {
	_, end := w.servedRange(status)
	offset, skip := w.text.Position(end)
	w.Header().Set(headerFollow, output.Position{Offset: offset, Skip: skip}.String())
	w.slowWriter.WriteHeader(status)
}

// servedRange returns the range of a response.
func (w *followable) servedRange(status int) (from, to int64) {
	if status == http.StatusPartialContent {
		var first, last int64
		n, _ := fmt.Sscanf(w.Header().Get("Content-Range"), "bytes %d-%d/", &first, &last)
		if n == 2 { // otherwise there are several ranges
			return first, last + 1
		}
	}
	return 0, w.text.Size()
}

// recordLines is the media type of outputs with separate records.
const recordLines = "application/x-ndjson"

// recordWriter converts output to records as it is written, one [api.OutputEvent] per line.
type recordWriter struct{ followable }

func (w *recordWriter) WriteHeader(status int) {
	if status == http.StatusOK || status == http.StatusPartialContent {
		w.Header().Del("Content-Length")
		from, _ := w.servedRange(status)
		w.Header().Set(headerLine, strconv.FormatInt(1+w.linesBefore(from), 10))
	}
	w.followable.WriteHeader(status)
}

// linesBefore counts the lines that end before a position.
func (w *recordWriter) linesBefore(at int64) (n int64) {
	_, _ = w.text.Seek(0, io.SeekStart)
	buffer := make([]byte, 64<<10)
	for rest := io.LimitReader(w.text, at); ; {
		read, err := rest.Read(buffer)
		n += int64(bytes.Count(buffer[:read], []byte("\n")))
		if err != nil { // other errors recur when the range is read
			_, _ = w.text.Seek(at, io.SeekStart)
			return n
		}
	}
}

func (w *recordWriter) Write(p []byte) (int, error) {
	if w.Header().Get("Content-Type") != recordLines {
		return w.followable.Write(p) // an error
	}
	stream, at := w.text.Of()
	line, err := json.Marshal(output.Event(stream, at, p))
	if err == nil {
		_, err = w.followable.Write(append(line, '\n'))
	}
	if err != nil {
		return 0, err
	}
	return len(p), nil
}
