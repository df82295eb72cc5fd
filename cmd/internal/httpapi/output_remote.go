package httpapi

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

const (
	// outputStallTimeout is how long a remote worker may send nothing, unless the output is followed.
	outputStallTimeout = searchTimeout + 5*time.Second

	// In JSON, a byte of output takes up to eight. A record has up to 64 KiB, and the matches of a search 1 MiB.
	maxRecordLine  = 512 << 10
	maxMatchesText = 10 << 20
)

var (
	errOtherWorker = errors.New("another worker has its name now")
	errMalformed   = errors.New("its answer is incomplete or malformed")
)

// remoteOutput reads the output of an attempt from the remote worker that ran it. The worker chooses the text, as its
// job does. Everything else is decoded, and written again by this member.
//
// Errors are NotFound if the output is gone, and otherwise Unavailable.
type remoteOutput struct {
	api      *API
	attempt  *orrerypb.AttemptRecord
	received bool // Follow has passed a record on
}

func (o *remoteOutput) unavailable(err error) error {
	return orrery.Errorf(orrery.Unavailable, "the output is on %s, which cannot provide it: %v", o.attempt.GetMember(), err)
}

// get returns a successful response, or one about a range. byteRange may be "".
func (o *remoteOutput) get(ctx context.Context, r outputRequest, byteRange string) (*http.Response, error) {
	name, admission := o.attempt.GetMember(), o.attempt.GetAdmission()
	if m, _ := o.api.member(name); m.Remote == nil || m.Remote.Admission != admission {
		if o.attempt.GetEndedNs() == 0 { // this member may not know the worker yet
			return nil, o.unavailable(errors.New("it is not a member"))
		}
		return nil, explainUnavailable(nil, name, nil)
	}
	h := http.Header{headerAdmission: {strconv.FormatUint(admission, 10)}}
	if byteRange != "" && !strings.Contains(byteRange, ",") { // for several ranges, HTTP allows all of the output
		h.Set("Range", byteRange)
	}
	query, _ := json.Marshal(r) // strings and numbers never fail
	response, err := peers{o.api.backend}.get(ctx, name, workerOutputPath+"?q="+url.QueryEscape(string(query)), h)
	if err != nil {
		return nil, o.unavailable(err)
	}
	switch response.StatusCode {
	case http.StatusOK, http.StatusPartialContent, http.StatusRequestedRangeNotSatisfiable:
		return response, nil
	case http.StatusNotFound:
		err = errRemoved
	default:
		err = o.unavailable(errors.New(response.Status))
	}
	_ = response.Body.Close()
	return nil, err
}

// serve responds as [serveFile] does on the worker, or else from the archive or the state.
func (o *remoteOutput) serve(c *call, q outputParams, id orrery.AttemptID) error {
	r := outputRequest{Attempt: id, Stream: q.Stream, Tail: q.Tail, Records: q.Records && q.Tail == 0}
	if q.search != nil {
		r.Grep, r.Limit = q.search.pattern, q.search.limit
	}
	ctx, cancel := context.WithCancel(c.r.Context())
	defer cancel()
	stalled := time.AfterFunc(outputStallTimeout, cancel)
	defer stalled.Stop()
	response, err := o.get(ctx, r, q.Range)
	if err != nil {
		return serveArchived(c, q, id, o.attempt, err)
	}
	defer response.Body.Close()
	if q.search != nil {
		return c.reply(o.readMatches(response.Body, r.Limit))
	}
	body, w := watchedReader{response.Body, stalled}, slowWriter{c.w, c}
	copyWorkerHeaders(w.Header(), response.Header)
	w.Header().Set("Accept-Ranges", "bytes")
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	switch {
	case response.StatusCode == http.StatusRequestedRangeNotSatisfiable:
		return statusError(response.StatusCode, "Range: expected a part of the output, such as bytes=0-999")
	case r.Records:
		w.Header().Set("Content-Type", recordLines)
		w.WriteHeader(response.StatusCode)
		return readLines(body, func(e api.OutputEvent) error { return json.NewEncoder(w).Encode(checkedEvent(e)) })
	}
	w.WriteHeader(response.StatusCode)
	_, err = io.Copy(w, body)
	return err
}

// watchedReader lets a timer run only while it waits for data.
type watchedReader struct {
	io.Reader
	stalled *time.Timer
}

func (r watchedReader) Read(p []byte) (int, error) {
	r.stalled.Reset(outputStallTimeout)
	defer r.stalled.Stop()
	return r.Reader.Read(p)
}

func (o *remoteOutput) readMatches(body io.Reader, limit int) (api.Matches, error) {
	var sent struct {
		api.Matches
		Lines [maxMatchedLines]*api.MatchedLine `json:"lines"` // a slice would take any number
	}
	if json.NewDecoder(io.LimitReader(body, maxMatchesText)).Decode(&sent) != nil {
		return api.Matches{}, o.unavailable(errMalformed)
	}
	found := api.Matches{Lines: []api.MatchedLine{}, Total: max(0, sent.Total), Bytes: max(0, sent.Bytes)}
	for _, line := range sent.Lines[:min(limit, maxMatchedLines)] {
		if line != nil {
			found.Lines = append(found.Lines, api.MatchedLine{Line: max(1, line.Line), OutputEvent: checkedEvent(line.OutputEvent)})
		}
	}
	quoted := strconv.Quote(sent.Missing[:min(len(sent.Missing), maxWarning)])
	found.Missing = quoted[1 : len(quoted)-1]
	return found, nil
}

// checkedEvent returns an event that clients can rely on.
func checkedEvent(e api.OutputEvent) api.OutputEvent {
	return outputEvent(cmp.Or(outputParams{Stream: e.Stream}.stream(), spool.Stdout), time.Unix(0, e.At.UnixNano()).UTC(), e.Bytes())
}

// readLines calls each for lines of JSON, until it fails.
func readLines[T any](body io.Reader, each func(T) error) error {
	lines := bufio.NewScanner(body)
	for lines.Buffer(nil, maxRecordLine); lines.Scan(); {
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

// Follow is [spool.Spool.Follow].
func (o *remoteOutput) Follow(ctx context.Context, id orrery.AttemptID, stream spool.Stream, offset int64, each func(spool.Record) error) (spool.End, error) {
	response, err := o.get(ctx, outputRequest{Attempt: id, Stream: stream.String(), Follow: true, Offset: offset}, "")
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
		o.received, r.At = true, time.Unix(0, r.At.UnixNano()).UTC()
		return each(*r)
	})
	if end == nil {
		return spool.End{}, o.unavailable(cmp.Or(err, errMalformed))
	}
	return *end, nil
}

// tail returns the last n bytes, within peerTimeout.
func (o *remoteOutput) tail(ctx context.Context, id orrery.AttemptID, n int) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, peerTimeout)
	defer cancel()
	response, err := o.get(ctx, outputRequest{Attempt: id, Tail: max(1, n)}, "")
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	return io.ReadAll(io.LimitReader(response.Body, int64(n)))
}
