package httpapi

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/runs"
)

// A client searches many runs by listing them and asking for each attempt. So it sees the progress, and can stop at any time.

var outputSearchRoutes = []operation{{
	method:   "GET",
	path:     "/v1/jobs/{job}/executions/{id}/output/matches",
	id:       "searchOutput",
	summary:  "the lines in the output of an attempt that match a regular expression; the member that has the output searches it",
	needs:    readScope,
	response: typeOf[api.Matches](),
	handler:  withParams(searchOutput),
}}

const (
	// searchTimeout limits the search of one output, so that its answer arrives within writeTimeout.
	searchTimeout = 30 * time.Second

	// maxLongSearches is how many outputs of more than shortOutput bytes a member searches at once. Each takes a core
	// from its jobs. Further ones wait.
	maxLongSearches = 2
	shortOutput     = 256 << 10

	maxMatchedLines = 10_000 // the highest limit
)

type searchParams struct {
	Grep       string     `query:"grep" doc:"a regular expression in the syntax of RE2, such as ERROR|timeout"`
	IgnoreCase bool       `query:"ignore_case"`
	Attempt    numberText `query:"attempt" doc:"number of the attempt; default the latest"`
	Limit      int        `query:"limit" default:"1000" max:"10000" doc:"maximum number of lines; default 1000"`
}

// outputSearch is what to look for in an output.
type outputSearch struct {
	pattern *regexp.Regexp
	limit   int
}

// searchOutput finds an output as showOutput does.
func searchOutput(c *call, q searchParams) error {
	pattern, err := runs.ParsePattern(q.Grep, q.IgnoreCase)
	if err != nil {
		return err
	}
	return showOutput(c, outputParams{Attempt: q.Attempt, search: &outputSearch{pattern, q.Limit}})
}

// serve responds with the matches in an output.
func (s *outputSearch) serve(c *call, output outputSnapshot) error {
	ctx, cancel := context.WithTimeout(c.r.Context(), searchTimeout)
	defer cancel()
	if output.Size() > shortOutput {
		select {
		case c.api.longSearches <- struct{}{}:
			defer func() { <-c.api.longSearches }()
		case <-ctx.Done():
		}
	}
	found, err := runs.Grep(ctx, output, s.pattern, s.limit)
	missing := takeWarnings(c.w.Header())
	switch {
	case c.r.Context().Err() != nil:
		return gateway.ErrClientGone
	case errors.Is(err, context.DeadlineExceeded):
		missing = append(missing, fmt.Sprintf("only %d of %d bytes were searched within %v", found.Bytes, output.Size(), searchTimeout))
	case err != nil:
		missing = append(missing, fmt.Sprintf("the output cannot be read after %d bytes: %v", found.Bytes, err))
	}
	found.Missing = strings.Join(missing, "; ")
	return c.json(http.StatusOK, found)
}

// takeWarnings removes what [call.warn] has added to a response, and returns the texts.
func takeWarnings(h http.Header) (texts []string) {
	for _, value := range h.Values("Warning") {
		text, _ := strconv.Unquote(strings.TrimPrefix(value, warningPrefix))
		texts = append(texts, text)
	}
	h.Del("Warning")
	return texts
}
