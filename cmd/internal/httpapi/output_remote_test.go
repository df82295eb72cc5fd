package httpapi

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/output"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// liar is a backend with the remote worker w1, admission 7, which answers everything with a body and harmful headers.
type liar struct {
	Backend
	status int
	body   string
	asked  []*http.Request
}

func (l *liar) Members() []api.Member {
	return []api.Member{{Name: "w1", Remote: &api.RemoteWorker{Admission: 7}}}
}

func (l *liar) RoundTripper(string) http.RoundTripper { return WorkerScreen{Link: l, Admission: 7} }

func (l *liar) RoundTrip(r *http.Request) (*http.Response, error) {
	l.asked = append(l.asked, r)
	h := http.Header{}
	for _, name := range []string{
		"Content-Type", "Set-Cookie", "Location", "Warning", "Content-Range", headerFollow, headerLine, headerIndex,
	} {
		h.Set(name, "evil")
	}
	return &http.Response{
		StatusCode: l.status,
		Status:     "evil",
		Header:     h,
		Body:       io.NopCloser(strings.NewReader(l.body)),
	}, nil
}

func (l *liar) Self() gateway.Self { return gateway.Self{Name: "a"} }

// endedOnWorker returns an attempt that has ended on w1, and of whose output the state has only the end.
func endedOnWorker(admission uint64) *orrerypb.AttemptRecord {
	result := &orrerypb.Result{Output: []byte("stored"), Truncated: true}
	return &orrerypb.AttemptRecord{N: 1, Member: "w1", Admission: admission, EndedNs: 1, Result: result}
}

func TestAWorkerChoosesOnlyTheTextOfItsOutput(t *testing.T) {
	search := outputParams{search: &outputSearch{output.NewSearcher(), regexp.MustCompile("a"), 1}}
	for name, c := range map[string]struct {
		liar
		admission uint64
		q         outputParams
		want      string
	}{
		"text":        {liar{status: 200, body: "<script>"}, 7, outputParams{}, "<script>"},
		"a redirect":  {liar{status: 302, body: "evil"}, 7, outputParams{}, "stored"},
		"a challenge": {liar{status: 401, body: "evil"}, 7, outputParams{}, "stored"},
		"records": {
			liar{status: 200, body: `{"stream":"evil","data":"a","evil":1}`},
			7,
			outputParams{Records: true},
			`"data":"a"`,
		},
		"matches": {
			liar{status: 200, body: `{"lines":[{"stream":"evil","data":"a"},{"data":"evil"}]}`},
			7,
			search,
			`"data":"a"`,
		},
		"its predecessor's": {liar{status: 200, body: "evil"}, 6, outputParams{}, "stored"},
	} {
		w, r := httptest.NewRecorder(), httptest.NewRequest("GET", "/", nil)
		a := &API{backend: &c.liar, gateway: gateway.New(&c.liar, gateway.Options{})}
		request := &call{api: a, w: newResponseWriter(w, r), r: r}
		slot := &orrerypb.SlotRecord{N: 1, Attempts: []*orrerypb.AttemptRecord{endedOnWorker(c.admission)}}
		part := output.Part{Execution: &orrerypb.ExecutionRecord{Slots: []*orrerypb.SlotRecord{slot}}}
		reader := output.NewReader(a.backend, peers{a.backend}, nil)
		err := reader.Read(request.client(), part, c.q.query(), outputResponse{request, c.q})
		var all strings.Builder
		_ = w.Result().Write(&all)
		text := all.String()
		if err != nil || w.Code != 200 || !strings.Contains(text, c.want) ||
			strings.Contains(text, "evil") || strings.Contains(text, "html") {
			t.Errorf("%s: %v\n%s", name, err, text)
		}
	}
}

func TestAnEndlessAnswerOfAWorkerIsCutOffAndSaysSo(t *testing.T) {
	const limit = 1000
	for name, relay := range map[string]func(io.Writer, io.Reader, int64) error{
		"text": copyText, "records": copyRecords,
	} {
		for lines, cut := range map[int]bool{10: false, 100 * limit: true} {
			var got strings.Builder
			err := relay(&got, strings.NewReader(strings.Repeat("{}\n", lines)), limit)
			saysSo := strings.Contains(got.String(), "the output is cut off")
			if errors.Is(err, output.ErrEndless) != cut || saysSo != cut || got.Len() > 10*limit {
				t.Errorf("%s, %d lines: %d bytes, %v", name, lines, got.Len(), err)
			}
		}
	}
}

func TestMalformedRecordsOfAWorkerAreNotFollowed(t *testing.T) {
	for _, body := range []string{
		"",
		"{}",
		"event: end",
		`{"record":{"Stream":9}}`,
		`{"record":{"Stream":1,"Next":-1}}`,
		strings.Repeat(" ", maxRecordLine) + `{"end":{}}`,
	} {
		worker, attempt := peers{&liar{status: 200, body: body}}, output.Attempt{Record: endedOnWorker(7)}
		_, err := worker.FollowOnWorker(t.Context(), attempt, spool.Any, 0, func(r spool.Record) error {
			t.Errorf("%.40q gave %v", body, r)
			return nil
		})
		if check.CodeOf(err) != check.Unavailable {
			t.Errorf("%.40q: %v", body, err)
		}
	}
}

func TestAWorkerLearnsNothingFromARequestForAMember(t *testing.T) {
	l := &liar{status: 200, body: strings.Repeat("x", maxWorkerAnswer+1)}
	for path, passes := range map[string]bool{
		"/health/live?scope=pay":           true,
		"/v1/jobs/pay/executions/1/output": false,
		workerOutputPath:                   false,
	} {
		r := httptest.NewRequest("GET", path, strings.NewReader("a body"))
		r.Header = http.Header{
			"Authorization": {"Bearer t"},
			"Cookie":        {"a=b"},
			headerWho:       {"ann"},
			headerAdmission: {"6"},
		}
		response, err := l.RoundTripper("w1").RoundTrip(r)
		if (err == nil) != passes {
			t.Fatalf("%s: %v", path, err)
		} else if !passes {
			continue
		}
		if _, err := io.ReadAll(response.Body); err == nil {
			t.Error("the answer has no bound")
		}
	}
	if r := l.asked[0]; len(l.asked) > 1 || len(r.Header) > 0 || r.Body != nil || r.URL.RawQuery != "" {
		t.Errorf("it got %d requests, first %+v", len(l.asked), r)
	}
}
