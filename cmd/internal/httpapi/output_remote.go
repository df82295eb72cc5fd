package httpapi

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/output"
)

// This file implements [output.Peers], and reads output from remote workers. A worker chooses the text of an output, as
// its job does. Everything else in its answer is decoded, checked and encoded again by this member.

const (
	// outputStallTimeout is how long a remote worker may send nothing, unless the output is followed.
	outputStallTimeout = output.SearchTimeout + 5*time.Second

	// maxWatchedRead takes a second at 64 kbit/s. A read of a chunked body returns only when its buffer is full.
	maxWatchedRead = 8 << 10

	// In JSON, a byte of output takes up to eight. A record has up to 64 KiB, and the matches of a search 1 MiB.
	maxRecordLine  = 512 << 10
	maxMatchesText = 10 << 20
)

var (
	errOtherWorker = errors.New("another worker has its name now")
	errMalformed   = errors.New("its answer is incomplete or malformed")
)

// askWorker asks the remote worker that ran an attempt for its output. byteRange may be "". It returns a successful
// response, or one that refuses the range.
func (p peers) askWorker(
	ctx context.Context, a output.Attempt, r outputRequest, byteRange string,
) (*http.Response, error) {
	r.Attempt = a.ID
	r.CreatedNs = a.CreatedNs
	h := http.Header{headerAdmission: {strconv.FormatUint(a.Record.GetAdmission(), 10)}}
	if byteRange != "" && !strings.Contains(byteRange, ",") { // for several ranges, HTTP allows all of the output
		h.Set("Range", byteRange)
	}
	query, _ := json.Marshal(r) // strings and numbers never fail
	response, err := p.get(ctx, a.Record.GetMember(), workerOutputPath+"?q="+url.QueryEscape(string(query)), h)
	if err != nil {
		return nil, a.Unavailable(err)
	}
	switch response.StatusCode {
	case http.StatusOK, http.StatusPartialContent, http.StatusRequestedRangeNotSatisfiable:
		return response, nil
	case http.StatusNotFound:
		err = output.ErrRemoved
	default:
		err = a.Unavailable(errors.New(response.Status))
	}
	_ = response.Body.Close()
	return nil, err
}

// RelayWorker responds as SendText or SendTail has on the worker.
func (o outputResponse) RelayWorker(a output.Attempt) (answered bool, err error) {
	c, q := o.c, o.q
	r := outputRequest{Stream: q.Stream, Tail: q.Tail, Records: q.Records && q.Tail == 0}
	if q.search != nil {
		r.Grep = q.search.pattern
		r.Limit = q.search.limit
	}
	ctx, cancel := context.WithCancel(c.r.Context())
	defer cancel()
	stalled := time.AfterFunc(outputStallTimeout, cancel)
	defer stalled.Stop()
	response, err := peers{c.api.backend}.askWorker(ctx, a, r, q.Range)
	if err != nil {
		return false, err
	}
	defer response.Body.Close()
	body := watchedReader{response.Body, stalled}
	if q.search != nil {
		found, err := readMatches(a, body, r.Limit)
		c.extendDeadline(time.Minute) // a slow line may have used it up
		return true, c.reply(found, err)
	}
	err = copyOutput(c, response, body, r.Records)
	if errors.Is(err, output.ErrEndless) {
		_ = c.w.FlushError() // the error aborts the response, whose last line says why
	}
	return true, err
}

// copyOutput responds with the text or the records in a worker's response, which it reads from body.
func copyOutput(c *call, response *http.Response, body io.Reader, records bool) error {
	w := slowWriter{c.w, c}
	copyWorkerHeaders(w.Header(), response.Header)
	w.Header().Set("Accept-Ranges", "bytes")
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	switch {
	case response.StatusCode == http.StatusRequestedRangeNotSatisfiable:
		return statusError(response.StatusCode, "Range: expected a part of the output, such as bytes=0-999")
	case records:
		w.Header().Set("Content-Type", recordLines)
		w.WriteHeader(response.StatusCode)
		return copyRecords(w, body, spool.MaxFile)
	}
	w.WriteHeader(response.StatusCode)
	return copyText(w, body, spool.MaxFile)
}

// endlessLine ends an output that is cut off.
var endlessLine = append([]byte("\n"), spool.Own(output.ErrEndless.Error())...)

// copyText copies an output. At a limit in bytes it says so, and fails with [output.ErrEndless].
func copyText(w io.Writer, body io.Reader, limit int64) error {
	n, err := io.Copy(w, io.LimitReader(body, limit))
	if n < limit {
		return err
	}
	_, _ = w.Write(endlessLine)
	return output.ErrEndless
}

// copyRecords is copyText for records, which count as a spool would store them.
func copyRecords(w io.Writer, body io.Reader, limit int64) error {
	var size int64
	lines := json.NewEncoder(w)
	return readLines(body, func(e api.OutputEvent) error {
		e = checkedEvent(e)
		size = spool.Record{Data: e.Bytes()}.From(size).Next
		if size < limit {
			return lines.Encode(e)
		}
		_ = lines.Encode(output.Event(spool.Stderr, e.At, endlessLine))
		return output.ErrEndless
	})
}

// watchedReader lets a timer run only while it waits for data.
type watchedReader struct {
	io.Reader
	stalled *time.Timer
}

func (r watchedReader) Read(p []byte) (int, error) {
	r.stalled.Reset(outputStallTimeout)
	defer r.stalled.Stop()
	return r.Reader.Read(p[:min(len(p), maxWatchedRead)])
}

// readMatches decodes the answer of a worker to a search, and keeps at most limit lines.
func readMatches(a output.Attempt, body io.Reader, limit int) (api.Matches, error) {
	var sent struct {
		api.Matches
		Lines [maxMatchedLines]*api.MatchedLine `json:"lines"` // a slice would take any number
	}
	if json.NewDecoder(io.LimitReader(body, maxMatchesText)).Decode(&sent) != nil {
		return api.Matches{}, a.Unavailable(errMalformed)
	}
	found := api.Matches{Lines: []api.MatchedLine{}, Total: max(0, sent.Total), Bytes: max(0, sent.Bytes)}
	for _, line := range sent.Lines[:min(limit, maxMatchedLines)] {
		if line != nil {
			found.Lines = append(found.Lines, api.MatchedLine{
				Line:        max(1, line.Line),
				OutputEvent: checkedEvent(line.OutputEvent),
			})
		}
	}
	quoted := strconv.Quote(sent.Missing[:min(len(sent.Missing), maxWarning)])
	found.Missing = quoted[1 : len(quoted)-1]
	return found, nil
}

// checkedEvent returns an event that clients can rely on.
func checkedEvent(e api.OutputEvent) api.OutputEvent {
	stream := cmp.Or(parseStream(e.Stream), spool.Stdout)
	return output.Event(stream, time.Unix(0, e.At.UnixNano()).UTC(), e.Bytes())
}

// readLines calls each for lines of JSON, until it fails.
func readLines[T any](body io.Reader, each func(T) error) error {
	lines := bufio.NewScanner(body)
	lines.Buffer(nil, maxRecordLine)
	for lines.Scan() {
		var line T
		if json.Unmarshal(lines.Bytes(), &line) != nil {
			return errMalformed
		}
		if err := each(line); err != nil {
			return err
		}
	}
	return lines.Err()
}

func (p peers) FollowOnWorker(
	ctx context.Context, a output.Attempt, stream spool.Stream, offset int64, each func(spool.Record) error,
) (spool.End, error) {
	response, err := p.askWorker(ctx, a, outputRequest{Stream: stream.String(), Follow: true, Offset: offset}, "")
	if err != nil {
		return spool.End{Next: offset}, err
	}
	defer response.Body.Close()
	var end *spool.End
	err = readLines(response.Body, func(line followed) error {
		r := line.Record
		switch {
		case end == nil && line.End != nil:
			end = line.End
			return nil
		case r == nil || !r.Valid() || r.Ends() || r.Begin < 0 || r.Next < 0:
			return errMalformed
		}
		r.At = time.Unix(0, r.At.UnixNano()).UTC()
		return each(*r)
	})
	if end == nil {
		return spool.End{}, a.Unavailable(cmp.Or(err, errMalformed))
	}
	return *end, nil
}

func (p peers) TailOnWorker(ctx context.Context, a output.Attempt, n int) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, peerTimeout)
	defer cancel()
	response, err := p.askWorker(ctx, a, outputRequest{Tail: max(1, n)}, "")
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	return io.ReadAll(io.LimitReader(response.Body, int64(n)))
}

func (p peers) TailOnMember(c *gateway.Client, x *api.Execution, n int) (text []byte, err error) {
	path := fmt.Sprintf("/v1/jobs/%s/executions/%s/output?tail=%d&attempt=%d",
		url.PathEscape(x.JobName), url.PathEscape(x.ID), n, x.Attempt)
	err = p.read(c, x.NodeName, path, func(body io.Reader) (err error) {
		text, err = io.ReadAll(io.LimitReader(body, int64(n)))
		return err
	})
	return text, err
}
