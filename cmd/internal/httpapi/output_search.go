package httpapi

import (
	"net/http"
	"regexp"
	"strconv"
	"strings"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/output"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/runs"
	"github.com/orrery-scheduler/orrery/internal/execution"
)

// To search many runs, a client lists them and asks for each attempt. So it sees the progress, and can stop
// at any time.

var outputSearchRoutes = []operation{{
	method:   "GET",
	path:     "/v1/jobs/{job}/executions/{id}/output/matches",
	id:       "searchOutput",
	summary:  "the lines in the output of an attempt that match a regular expression; the member that has the output searches it",
	needs:    readScope,
	response: typeOf[api.Matches](),
	handler:  withParams(searchOutput),
}, {
	method:   "GET",
	path:     "/v1/archive/unrecorded",
	id:       "listUnrecorded",
	summary:  "the attempts whose output is in the archive while their executions have no record, newest first",
	needs:    readCluster,
	common:   prettyOnly,
	response: typeOf[[]api.UnrecordedAttempt](),
	handler:  withParams(listUnrecorded),
}}

type unrecordedParams struct {
	FromID int `query:"from_id" doc:"lowest id of an execution"`
	ToID   int `query:"to_id" doc:"highest id of an execution"`
}

func listUnrecorded(c *call, q unrecordedParams) error {
	return c.reply(c.api.outputs.Unrecorded(c.client(), execution.ID(q.FromID), execution.ID(q.ToID)))
}

// maxMatchedLines is the highest limit of a search.
const maxMatchedLines = 10_000

type searchParams struct {
	Grep       string     `query:"grep" doc:"a regular expression in the syntax of RE2, such as ERROR|timeout"`
	IgnoreCase bool       `query:"ignore_case"`
	Attempt    numberText `query:"attempt" doc:"number of the attempt; default the latest"`
	Limit      int        `query:"limit" default:"1000" max:"10000" doc:"maximum number of lines; default 1000"`
}

// outputSearch is what to look for in an output.
type outputSearch struct {
	searcher *output.Searcher
	pattern  *regexp.Regexp
	limit    int
}

// searchOutput finds an output as showOutput does.
func searchOutput(c *call, q searchParams) error {
	pattern, err := runs.ParsePattern(q.Grep, q.IgnoreCase)
	if err != nil {
		return err
	}
	return showOutput(c, outputParams{Attempt: q.Attempt, search: &outputSearch{c.api.searcher, pattern, q.Limit}})
}

// serve responds with the matches in an output. Warnings about the output move from the headers into the body.
func (s *outputSearch) serve(c *call, text output.Text) error {
	found, err := s.searcher.Search(c.r.Context(), text, s.pattern, s.limit)
	missing := takeWarnings(c.w.Header())
	if found.Missing != "" {
		missing = append(missing, found.Missing)
	}
	found.Missing = strings.Join(missing, "; ")
	return c.reply(found, err)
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
