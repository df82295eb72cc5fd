package httpapi_test

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"mime/multipart"
	"net/http"
	"net/http/httptest"
	"runtime"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

// listOf is a list of jobs of 100 bytes each, plus more. A list of 250,000 has 25 MB.
func listOf(jobs int, more string) string {
	var list strings.Builder
	for i := range jobs {
		fmt.Fprintf(&list, `,{"name":"j%06d","schedule":"@daily","executor":"shell","command":"%030d"%s}`, i, i, more)
	}
	return "[" + list.String()[1:] + "]"
}

// post returns a request with a list of jobs, in the form that the route takes.
func post(ctx context.Context, path, list string) *http.Request {
	body, kind := bytes.NewBufferString(list), "text/plain"
	if path == "/v1/restore" {
		body = new(bytes.Buffer)
		form := multipart.NewWriter(body)
		part, _ := form.CreateFormFile("file", "jobs.json")
		io.WriteString(part, list)
		form.Close()
		kind = form.FormDataContentType()
	}
	r := httptest.NewRequestWithContext(ctx, "POST", "http://127.0.0.1"+path, body)
	r.Header.Set("Content-Type", kind)
	return r
}

// firstWrite discards a response, and calls do when its body begins.
type firstWrite struct {
	*httptest.ResponseRecorder
	do     func()
	length int
}

func (w *firstWrite) WriteString(s string) (int, error) { return w.Write([]byte(s)) }

func (w *firstWrite) Write(p []byte) (int, error) {
	if w.length == 0 {
		w.do()
	}
	w.length += len(p)
	return len(p), nil
}

func liveHeap() int64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.GC() // which also empties the pools
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}

// TestMemoryOfLists_long measures what a request holds when its response begins. The collector lets the heap grow
// to twice that, so 300 bytes for a job of 100 mean 150 MB for 25 MB. The client then disconnects, which must
// end the work.
func TestMemoryOfLists_long(t *testing.T) {
	longtest.Only(t)
	if testing.Short() {
		t.Skip("slow under the race detector")
	}
	const jobs, buffers = 10_000, 2 << 20
	list := listOf(jobs, "")
	for _, test := range []struct{ path, list string }{
		{"/v1/jobs:plan?next=10", list},
		{"/v1/jobs:apply?dry_run&next=10", `{"jobs":` + list + `}`},
		{"/v1/restore", list},
	} {
		w := newWorld(t)
		ctx, disconnect := context.WithCancel(t.Context())
		r := post(ctx, test.path, test.list)
		var held int64
		before := liveHeap()
		out := &firstWrite{
			ResponseRecorder: httptest.NewRecorder(),
			do:               func() { held = liveHeap() - before; disconnect() },
		}
		func() {
			defer func() {
				if p := recover(); p != nil && p != http.ErrAbortHandler { // which cuts the connection
					panic(p)
				}
			}()
			w.a.api.ServeHTTP(out, r)
		}()
		runtime.KeepAlive(r)
		t.Logf("%s: %d bytes for each job", test.path, held/jobs)
		if out.Code != 200 || held > 300*jobs+buffers {
			t.Errorf("%s: status %d, and %d bytes for each job", test.path, out.Code, held/jobs)
		}
		if out.length > buffers || (test.path == "/v1/restore" && out.length > 2*jobs) {
			t.Errorf("%s: it wrote %d bytes after the client had left", test.path, out.length)
		}
	}
}

// TestMemoryOfHugeValues counts all that a request allocates, garbage included.
func TestMemoryOfHugeValues(t *testing.T) {
	const size = 3 << 20
	objects := "[{}" + strings.Repeat(",{}", size/3) + "]"
	huge := `{"name":"a","x":` + objects + `}`
	needs := `{"name":"a","needs":[{}` + strings.Repeat(",{}", 300_000) + `]}`
	w := newWorld(t)
	for name, test := range map[string]struct{ path, body, says string }{
		"a job in a list": {"/v1/jobs:plan", "[" + huge + "]", "expected at most 1048576"},
		"a job alone":     {"/v1/jobs:apply", huge, "expected at most 1048576"},
		"a job in a file": {"/v1/restore", "[" + huge + "]", "expected at most 1048576"},
		"a scope": {
			"/v1/jobs:plan", `{"jobs":[],"scope":"` + strings.Repeat("x", size) + `"}`, "scope: 3145730 bytes",
		},
		"a name of a field": {"/v1/jobs:plan", `{"` + strings.Repeat("x", size) + `":1}`, "unknown fields: xxx"},
		"a field of bulk":   {"/v1/jobs:bulk", `{"action":"run","x":` + objects + `}`, "expected at most 100000"},
		"needs in a list":   {"/v1/jobs:plan", "[" + needs + "]", "expected at most 100000"},
		"needs of a job":    {"/v1/jobs", needs, "expected at most 100000"},
		"YAML": {
			"/v1/jobs:plan", "name: a\nx: [" + strings.Repeat("1,", 500_000) + "1]", "expected at most 200000",
		},
	} {
		r, out := post(t.Context(), test.path, test.body), httptest.NewRecorder()
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		w.a.api.ServeHTTP(out, r)
		runtime.ReadMemStats(&after)
		took := after.TotalAlloc - before.TotalAlloc
		if took > 6*size || !strings.Contains(out.Body.String(), test.says) {
			t.Errorf("%s: took %d MB: %.200s", name, took>>20, out.Body)
		}
	}
}

func TestLimitsOfLists_long(t *testing.T) {
	longtest.Only(t)
	w := newWorld(t, withTokens)
	w.a.ask("POST", "/v1/jobs:plan", strings.Repeat(" ", 25<<20)+"[]", with("read")).
		want(413, "exceeds the maximum of 26214400 bytes")
	if testing.Short() {
		t.Skip("the rest is slow under the race detector")
	}
	var needs []string
	for i := range 64 {
		needs = append(needs, fmt.Sprintf(`{"job":"p%d"}`, i))
	}
	list := listOf(250_000/65+1, `,"needs":[`+strings.Join(needs, ",")+`]`)
	w.a.ask("POST", "/v1/jobs:plan", list, with("read")).want(400, "more than 250000 jobs and needs")
	restoreFile(w.a, "file", list, with("write")).want(400, "more than 250000 jobs and needs")
}

// TestALongPlan is sent in pieces, and is the same as a short one.
func TestALongPlan(t *testing.T) {
	w := newWorld(t)
	for _, query := range []string{"", "&pretty"} {
		got := w.a.ask("POST", "/v1/jobs:plan?next=10"+query, listOf(3000, "")).want(200, "")
		plan := as[api.Plan](got)
		if len(got.body) < 1<<20 || len(plan.Changes) != 3000 ||
			plan.Changes[2999].Name != "j002999" || len(plan.Changes[2999].Next) != 10 {
			t.Errorf("%q: %d changes in %d bytes", query, len(plan.Changes), len(got.body))
		}
	}
}

// TestWorkEndsWithItsRequest: the mistake at the end of the list is never found.
func TestWorkEndsWithItsRequest(t *testing.T) {
	w := newWorld(t)
	list := strings.TrimSuffix(listOf(2, ""), "]") + `,{"name":"wrong"}]`
	ctx, disconnect := context.WithCancel(t.Context())
	defer disconnect()
	r, out := post(ctx, "/v1/restore", list), httptest.NewRecorder()
	r.Body = readThen{r.Body, disconnect}
	w.a.api.ServeHTTP(out, r)
	if !strings.Contains(out.Body.String(), "the client disconnected") || strings.Contains(out.Body.String(), "wrong") {
		t.Errorf("answered %d %s", out.Code, out.Body)
	}
}

// readThen calls do after each read.
type readThen struct {
	io.ReadCloser
	do func()
}

func (r readThen) Read(p []byte) (int, error) {
	defer r.do()
	return r.ReadCloser.Read(p)
}
