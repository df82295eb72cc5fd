package httpapi

import (
	"fmt"
	"net/http"
	"regexp"
	"strconv"
	"strings"

	"github.com/orrery-scheduler/orrery/cmd/internal/service/output"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/podwait"
)

// headerAdmission says which holder of a name a request for output is meant for.
const headerAdmission = "Orrery-Admission"

// Limits for the response of a remote worker, in bytes.
const (
	maxWorkerAnswer = maxNamesBytes
	maxWorkerOutput = 1 << 30 // the 64 MB of an attempt, as small records
)

// workerHeaders are the headers that are accepted from a remote worker, with their forms.
var workerHeaders = map[string]*regexp.Regexp{
	"Content-Range": regexp.MustCompile(`^bytes (\d{1,18}-\d{1,18}|\*)/\d{1,18}$`),
	headerFollow:    regexp.MustCompile(`^\d{1,18}(-\d{1,18})?$`),
	headerLine:      regexp.MustCompile(`^\d{1,18}$`),
	"Warning":       regexp.MustCompile(warningPattern(notKeptPhrase) + "|" + warningPattern(output.OmittedPhrase)),
}

// warningPattern matches the header for a phrase, which may format a number.
func warningPattern(phrase string) string {
	return `^` + strings.Replace(regexp.QuoteMeta(warningPrefix+strconv.Quote(phrase)), "%d", `\d{1,18}`, 1) + `$`
}

// askable only matches requests.
var askable = workerMux(nil)

// WorkerScreen stands between the API and the link to a remote worker, so that a handler that takes the worker for a
// trusted member does no harm. Only requests for [WorkerHandler] pass, without a body or anything about the caller. A
// response is bounded, and has nothing that a browser acts on; its body may still be anything.
type WorkerScreen struct {
	Link      http.RoundTripper
	Admission uint64
}

// RoundTrip implements [http.RoundTripper].
func (s WorkerScreen) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Body != nil {
		_ = r.Body.Close()
	}
	if _, pattern := askable.Handler(r); pattern == "" {
		return nil, fmt.Errorf("a remote worker does not serve %s %s", r.Method, r.URL.Path)
	}
	out, err := http.NewRequestWithContext(r.Context(), r.Method, "http://worker"+r.URL.EscapedPath(), nil)
	if err != nil {
		return nil, err
	}
	limit := int64(maxWorkerAnswer)
	if r.URL.Path == workerOutputPath {
		if r.Header.Get(headerAdmission) != strconv.FormatUint(s.Admission, 10) {
			return nil, errOtherWorker
		}
		out.URL.RawQuery = r.URL.RawQuery
		out.Header["Range"] = r.Header["Range"]
		limit = maxWorkerOutput
	} else if strings.HasPrefix(r.URL.Path, podWaitsPath) {
		limit = podwait.MaxBytes
	}
	response, err := s.Link.RoundTrip(out)
	if err != nil {
		return nil, fmt.Errorf("%.200s", err.Error()) // it may quote a malformed response
	}
	return screenResponse(response, limit), nil
}

func screenResponse(r *http.Response, limit int64) *http.Response {
	status := http.StatusServiceUnavailable
	switch r.StatusCode {
	case http.StatusOK, http.StatusPartialContent, http.StatusNotFound,
		http.StatusConflict, http.StatusRequestedRangeNotSatisfiable:
		status = r.StatusCode
	}
	header := http.Header{"Content-Type": {"text/plain; charset=utf-8"}}
	copyWorkerHeaders(header, r.Header)
	return &http.Response{
		StatusCode: status, Status: fmt.Sprint(status, " ", http.StatusText(status)), Header: header,
		ContentLength: -1, Body: http.MaxBytesReader(nil, r.Body, limit),
	}
}

func copyWorkerHeaders(to, from http.Header) {
	for name, form := range workerHeaders {
		if value := from.Get(name); form.MatchString(value) {
			to.Add(name, value)
		}
	}
}
