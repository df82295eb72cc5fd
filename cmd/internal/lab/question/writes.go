package question

import (
	"encoding/json"
	"net/url"
	"strconv"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// writeNamed writes, deletes or resumes a calendar, pause or resource.
func writeNamed(w *orrerypb.WriteNamed) (q Question, err error) {
	named := api.FromNamed(w.GetNamed())
	q = Question{
		Path:   "/v1/" + named.Kind() + "s/" + url.PathEscape(named.Name()),
		Header: ifMatch(w.GetCheckVersion()),
		read:   parseReadBack,
	}
	switch {
	case w.GetDelete():
		q.Method = "DELETE"
	case w.GetResume():
		q.Method = "POST"
		q.Path = q.Path + "/end?missed=" + named.Missed
	default:
		q.Method = "PUT"
		q.Body, err = encodeJSON(named)
	}
	return q, err
}

func startBackfill(b *orrerypb.StartBackfillRequest) (Question, error) {
	params := map[string]api.Scalar{}
	for name, value := range b.GetValues().GetPlain() {
		params[name] = api.Scalar(value)
	}
	body, err := encodeJSON(api.Backfill{
		Jobs:          b.GetNames(),
		From:          schedule.Date(b.GetFromDate()).String(),
		To:            schedule.Date(b.GetToDate()).String(),
		Parallel:      int(b.GetParallel()),
		LatestFirst:   b.GetLatestFirst(),
		StopOnFailure: b.GetStopOnFailure(),
		Params:        params,
	})
	return Question{Method: "POST", Path: "/v1/backfills", Body: body, read: parseReadBack}, err
}

func book(b *orrerypb.BookRequest) (Question, error) {
	query := url.Values{"key": {b.GetKey()}}
	if b.GetAtNs() != 0 {
		query.Set("at", wire.Time(b.GetAtNs()).Format(time.RFC3339Nano))
	}
	return post(pathOf(b.GetName())+"/bookings?"+query.Encode(), b.GetValues().GetPlain())
}

// post returns a request whose body has the values, if there are any.
func post(path string, values map[string]string) (q Question, err error) {
	q = Question{Method: "POST", Path: path, read: parseReadBack}
	if len(values) > 0 {
		q.Body, err = encodeJSON(values)
	}
	return q, err
}

// parseBackfill parses the latest backfill of a job, if it has one. It keeps the id and the number of open runs.
func parseBackfill(r *orrerypb.Response, body []byte) error {
	var b api.BackfillJob
	if err := json.Unmarshal(body, &b); err != nil || b.Total == 0 {
		return err
	}
	id, err := strconv.ParseUint(b.ID, 10, 64)
	r.Backfills = []*orrerypb.BackfillRecord{{Id: id, Open: uint64(b.Waiting + b.Running)}}
	return err
}

// parseReadBack parses the response to a write after which the API may read the result. Its index is then that of the
// read, so it is left for the log to supply.
func parseReadBack(r *orrerypb.Response, _ []byte) error {
	r.Answer.Changed = true
	r.Answer.Index = 0
	return nil
}
