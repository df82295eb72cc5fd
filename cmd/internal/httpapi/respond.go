package httpapi

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
)

// reply responds with the result of a service: its error, or else v in JSON.
func (c *call) reply(v any, err error) error {
	if err != nil {
		return err
	}
	return c.json(http.StatusOK, v)
}

// replyList is reply for a page of a list, which has a total length; -1 if that is not known.
func (c *call) replyList(page any, total int, err error) error {
	if err == nil && total >= 0 {
		c.w.Header().Set("X-Total-Count", strconv.Itoa(total))
	}
	return c.reply(page, err)
}

// json responds with a value.
func (c *call) json(status int, v any) error {
	text, err := json.Marshal(v)
	if err != nil {
		return fmt.Errorf("encode the response: %w", err)
	}
	return c.jsonText(status, text)
}

// jsonText responds with a value that is already encoded.
func (c *call) jsonText(status int, pieces ...[]byte) error {
	c.w.Header().Set("Content-Type", "application/json; charset=utf-8")
	if c.params.Pretty {
		pieces = [][]byte{c.indented(slices.Concat(pieces...))}
	}
	return c.send(status, pieces...)
}

// indented indents JSON if the client asked for it.
func (c *call) indented(text []byte) []byte {
	if !c.params.Pretty {
		return text
	}
	var b bytes.Buffer
	_ = json.Indent(&b, text, "", "    ") // the JSON is valid
	return b.Bytes()
}

// yaml responds with a definition.
func (c *call) yaml(text []byte) error {
	c.w.Header().Set("Content-Type", "text/yaml; charset=utf-8")
	return c.send(http.StatusOK, text)
}

// send responds with a complete body. The Content-Type must already be set.
func (c *call) send(status int, pieces ...[]byte) error {
	length := 0
	for _, text := range pieces {
		length += len(text)
	}
	c.w.Header().Set("Content-Length", strconv.Itoa(length))
	c.w.WriteHeader(status)
	for _, text := range pieces {
		if _, err := c.w.Write(text); err != nil {
			break // the client disconnected
		}
	}
	return nil
}

// maxWarning limits the length of a warning header.
const maxWarning = 1 << 10

// warn adds a Warning header.
func (c *call) warn(message string) {
	c.w.Header().Add("Warning", warningPrefix+strconv.QuoteToASCII(text.Shorten(message, maxWarning)))
}

// warningPrefix is the code and the agent in a Warning header.
const warningPrefix = "299 orrery "

// setETag sets the version of a job or of a named definition.
func (c *call) setETag(version uint64) {
	c.w.Header().Set("ETag", strconv.Quote(strconv.FormatUint(version, 10)))
}

// setResultHeaders sets the headers for the version and the execution that a write created.
func (c *call) setResultHeaders(done gateway.Written) {
	if version := done.GetVersion(); version > 0 {
		c.w.Header().Set(headerVersion, strconv.FormatUint(version, 10))
	}
	if id := done.GetExecution(); id > 0 {
		c.w.Header().Set(headerExecution, strconv.FormatUint(id, 10))
	}
}

// slowWriter writes a long response, extending the deadline as long as it makes progress.
type slowWriter struct {
	http.ResponseWriter
	c *call
}

func (w slowWriter) Write(p []byte) (int, error) {
	w.c.extendDeadline(time.Minute)
	return w.ResponseWriter.Write(p)
}

func (w slowWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }
