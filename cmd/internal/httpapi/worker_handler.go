package httpapi

import (
	"encoding/json"
	"net/http"
	"regexp"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/status"
)

// workerOutputPath is served only by remote workers. Its parameter q is an outputRequest as JSON.
const workerOutputPath = "/output"

// workerRoutes is all that members may ask a remote worker. None reads the state or knows a caller: the asking member
// has checked the rights.
var workerRoutes = map[string]func(*call) error{
	"GET " + workerOutputPath:         serveOwnOutput,
	"GET " + withheldPath:             func(c *call) error { return c.json(http.StatusOK, c.api.opts.Withheld) },
	"GET /health/live":                func(c *call) error { return c.json(http.StatusOK, c.api.reporter.Health()) },
	"POST /v1/members/{name}/drain":   func(c *call) error { return c.api.backend.Drain(c.r.Context(), true) },
	"DELETE /v1/members/{name}/drain": func(c *call) error { return c.api.backend.Drain(c.r.Context(), false) },
}

// WorkerHandler returns what a remote worker serves over its links instead of the API. It uses only the backend's
// Self, Leader, Standing, Ready, Spool and Drain. withheld is as in [Options].
func WorkerHandler(b Backend, withheld []string) http.Handler {
	return workerMux(&API{
		backend: b, opts: Options{Withheld: withheld}, reporter: status.New(b, nil, nil), longSearches: make(chan struct{}, maxLongSearches),
	})
}

func workerMux(a *API) *http.ServeMux {
	mux := http.NewServeMux()
	for pattern, serve := range workerRoutes {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
			c := &call{api: a, w: &responseWriter{ResponseWriter: w}, r: r, query: r.URL.Query()}
			if err := serve(c); err != nil {
				c.reject(err)
			}
		})
	}
	return mux
}

// outputRequest asks a remote worker for the output of one of its attempts. The response is that of the API, except
// with Follow.
type outputRequest struct {
	Attempt orrery.AttemptID `json:"attempt"`
	Stream  string           `json:"stream,omitzero"`
	Tail    int              `json:"tail,omitzero"`
	Records bool             `json:"records,omitzero"`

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

func serveOwnOutput(c *call) error {
	var r outputRequest
	if err := json.Unmarshal([]byte(c.query.Get("q")), &r); err != nil {
		return orrery.Invalidf("q: %v", err)
	}
	q := outputParams{Stream: r.Stream, Tail: r.Tail, Records: r.Records}
	if r.Grep != nil {
		q.search = &outputSearch{r.Grep, r.Limit}
	}
	if !r.Follow {
		return serveFile(c, q, c.api.backend.Spool(), r.Attempt)
	}
	lines := json.NewEncoder(c.w)
	end, err := c.api.backend.Spool().Follow(c.r.Context(), r.Attempt, q.stream(), r.Offset, func(record spool.Record) error {
		if err := lines.Encode(followed{Record: &record}); err != nil {
			return err
		}
		return c.w.FlushError()
	})
	if err != nil {
		return err
	}
	return lines.Encode(followed{End: &end})
}
