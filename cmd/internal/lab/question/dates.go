package question

import (
	"encoding/json"
	"net/url"
	"strconv"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// writeNamed writes, deletes or resumes a calendar or pause.
func writeNamed(w *orrerypb.WriteNamed) (q Question, err error) {
	named := api.FromCalendar(wire.ToCalendar(w.GetNamed()))
	if w.GetNamed().GetKind() == wire.KindPause {
		named = api.FromPause(wire.ToPause(w.GetNamed()))
	}
	q = Question{Path: "/v1/" + named.Kind() + "s/" + url.PathEscape(named.Name()), Header: ifMatch(w.GetCheckVersion()), read: parseEmpty}
	switch {
	case w.GetDelete():
		q.Method = "DELETE"
	case w.GetResume():
		q.Method, q.Path = "POST", q.Path+"/end?missed="+named.Missed
	default:
		q.Method = "PUT"
		q.Body, err = encodeJSON(named)
	}
	return q, err
}

func startBackfill(b *orrerypb.StartBackfillRequest) (Question, error) {
	body, err := encodeJSON(api.Backfill{
		Jobs: b.GetNames(), From: orrery.Date(b.GetFromDate()).String(), To: orrery.Date(b.GetToDate()).String(),
		Parallel: int(b.GetParallel()), LatestFirst: b.GetLatestFirst(),
	})
	return Question{Method: "POST", Path: "/v1/backfills", Body: body, read: parseEmpty}, err
}

// parseBackfill parses the latest backfill of a job, if it has one. It keeps only the id.
func parseBackfill(r *orrerypb.Response, body []byte) error {
	var b api.BackfillJob
	if err := json.Unmarshal(body, &b); err != nil || b.Total == 0 {
		return err
	}
	id, err := strconv.ParseUint(b.ID, 10, 64)
	r.Backfills = []*orrerypb.BackfillRecord{{Id: id}}
	return err
}
