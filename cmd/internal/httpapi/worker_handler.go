package httpapi

import (
	"encoding/json"
	"net/http"
	"regexp"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/output"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/status"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
)

// workerOutputPath is served only by remote workers. Its parameter q is an outputRequest as JSON.
const workerOutputPath = "/output"

// workerRoutes is all that members may ask a remote worker. None reads the state or knows a caller: the asking member
// has checked the rights.
var workerRoutes = map[string]func(*workerAPI, *call) error{
	"GET " + workerOutputPath:         (*workerAPI).serveOutput,
	"GET " + withheldPath:             (*workerAPI).serveWithheld,
	"GET " + podWaitsPath + "{id}":    (*workerAPI).servePodWaits,
	"POST " + flushOutputPath:         (*workerAPI).serveFlushOutput,
	"GET /health/live":                (*workerAPI).serveHealth,
	"POST /v1/members/{name}/drain":   (*workerAPI).serveDrain,
	"DELETE /v1/members/{name}/drain": (*workerAPI).serveDrain,
}

// workerAPI serves workerRoutes. Its calls have no [API].
type workerAPI struct {
	backend  WorkerBackend
	withheld []string
	reporter *status.Reporter
	searcher *output.Searcher
}

// WorkerHandler returns what a remote worker serves over its links instead of the API. withheld is as in [Options].
func WorkerHandler(b WorkerBackend, withheld []string) http.Handler {
	return workerMux(&workerAPI{
		backend: b, withheld: withheld, reporter: status.New(b, nil, nil), searcher: output.NewSearcher(),
	})
}

func workerMux(a *workerAPI) *http.ServeMux {
	mux := http.NewServeMux()
	for pattern, serve := range workerRoutes {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
			c := &call{w: &responseWriter{ResponseWriter: w}, r: r, query: r.URL.Query()}
			if err := serve(a, c); err != nil {
				c.reject(err)
			}
		})
	}
	return mux
}

func (a *workerAPI) serveWithheld(c *call) error { return c.json(http.StatusOK, a.withheld) }

func (a *workerAPI) serveHealth(c *call) error { return c.json(http.StatusOK, a.reporter.Health()) }

func (a *workerAPI) serveDrain(c *call) error {
	return a.backend.Drain(c.r.Context(), c.r.Method == http.MethodPost)
}

// outputRequest asks a remote worker for the output of one of its attempts. The response is that of the API, except
// with Follow.
type outputRequest struct {
	Attempt   execution.AttemptID `json:"attempt"`
	CreatedNs int64               `json:"created_ns,omitzero"` // as in [output.Attempt]
	Stream    string              `json:"stream,omitzero"`
	Tail      int                 `json:"tail,omitzero"`
	Records   bool                `json:"records,omitzero"`

	Grep  *regexp.Regexp `json:"grep,omitzero"`
	Limit int            `json:"limit,omitzero"`

	Follow bool  `json:"follow,omitzero"` // respond with lines of followed
	Offset int64 `json:"offset,omitzero"`
}

// followed is a step of [spool.Spool.Follow]. One field is set.
type followed struct {
	Record *spool.Record `json:"record,omitzero"`
	End    *spool.End    `json:"end,omitzero"`
}

func (a *workerAPI) serveOutput(c *call) error {
	var r outputRequest
	if err := json.Unmarshal([]byte(c.query.Get("q")), &r); err != nil {
		return check.Invalidf("q: %v", err)
	}
	if output.IsOfOther(a.backend.Spool(), r.Attempt, r.CreatedNs) {
		return output.ErrRemoved
	}
	q := outputParams{Stream: r.Stream, Tail: r.Tail, Records: r.Records}
	if r.Grep != nil {
		q.search = &outputSearch{a.searcher, r.Grep, r.Limit}
	}
	if !r.Follow {
		return output.ReadSpool(a.backend.Spool(), r.Attempt, q.query(), outputResponse{c, q})
	}
	lines := json.NewEncoder(c.w)
	send := func(record spool.Record) error {
		if err := lines.Encode(followed{Record: &record}); err != nil {
			return err
		}
		return c.w.FlushError()
	}
	end, err := a.backend.Spool().Follow(c.r.Context(), r.Attempt, parseStream(r.Stream), r.Offset, send)
	if err != nil {
		return err
	}
	return lines.Encode(followed{End: &end})
}
