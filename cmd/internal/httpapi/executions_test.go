package httpapi_test

import (
	"bufio"
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi"
)

// run runs a job and returns the execution's id.
func (m *member) run(name string) string {
	m.t.Helper()
	return m.ask("POST", "/v1/jobs/"+name+"/run", "").want(200, "").header.Get("X-Orrery-Execution")
}

func TestExecutionsOfAJob(t *testing.T) {
	w := newWorld(t)
	w.a.ask("POST", "/v1/jobs", jobJSON("a", "true")).want(201, "")
	w.a.ask("POST", "/v1/jobs", jobJSON("b", "hang on")).want(201, "")
	w.a.ask("GET", "/v1/jobs/a/executions", "").want(200, "[]")
	for range 3 {
		w.a.ask("POST", "/v1/jobs/a?wait=30s", "").want(200, "")
	}
	r := w.a.ask("GET", "/v1/jobs/a/executions", "")
	all := as[[]api.Execution](r)
	if len(all) != 3 || r.header.Get("X-Total-Count") != "3" {
		t.Fatalf("%d executions, total %s", len(all), r.header.Get("X-Total-Count"))
	}
	x := all[0]
	if all[2].Group > x.Group || x.JobName != "a" || x.NodeName != "a" ||
		x.Output != "brief" || !x.Success || x.Attempt != 1 || x.State != "succeeded" ||
		x.Cause != "manual" || x.StartedAt.IsZero() || x.FinishedAt.Before(x.StartedAt) || x.Fence == 0 {
		t.Errorf("newest first: %+v", all)
	}
	up := as[[]api.Execution](w.a.ask(
		"GET", "/v1/jobs/a/executions?_sort=started_at&_order=ASC&output_size_limit=2", "",
	))
	if up[0].ID != all[2].ID || up[0].Output != "ef" || !up[0].OutputTruncated {
		t.Errorf("%+v", up)
	}
	one := w.a.ask("GET", "/v1/jobs/a/executions/"+x.ID, "").want(200, `"output":"brief"`)
	if as[api.Execution](one).ID != x.ID {
		t.Errorf("%s", one.body)
	}
	for path, status := range map[string]int{
		"/v1/jobs/b/executions/" + x.ID:                   404,
		"/v1/jobs/a/executions/999":                       404,
		"/v1/jobs/a/executions/" + x.ID + ".1":            404,
		"/v1/jobs/a/executions/x":                         404,
		"/v1/jobs/a/executions/1700000000000000000-node1": 404,
		"/v1/jobs/nobody/executions":                      404,
		"/v1/jobs/a/executions?_sort=color":               400,
		"/v1/jobs/a/executions?state=odd":                 400,
		"/v1/jobs/a/executions?output_size_limit=x":       400,
		"/v1/jobs/a/executions?from=x":                    400,
	} {
		w.a.ask("GET", path, "").want(status, "")
	}
	id := w.a.run("b")
	eventually(t, "b is busy", func() bool {
		return strings.Contains(w.a.ask("GET", "/v1/busy", "").want(200, "").body, `"job_name":"b"`)
	})
	for query, n := range map[string]int{
		"":                       4,
		"?job=a":                 3,
		"?state=running":         1,
		"?state=succeeded":       3,
		"?state=queued":          0,
		"?state=failed":          0,
		"?_start=1&_end=3":       2,
		"?from=2100-01-01T00:00": 0,
		"?to=2100-01-01T00:00":   4,
	} {
		if got := as[[]api.Execution](w.a.ask("GET", "/v1/executions"+query, "")); len(got) != n {
			t.Errorf("%s: %d executions, want %d", query, len(got), n)
		}
	}
	w.a.ask("POST", "/v1/jobs/a/executions/"+id+"/cancel", "").want(404, "")
	w.a.ask("POST", "/v1/jobs/b/executions/"+id+"/cancel", "").want(200, `"id":"`+id+`"`)
	eventually(t, "b is cancelled", func() bool {
		return as[api.Execution](w.a.ask("GET", "/v1/jobs/b/executions/"+id, "")).State == "cancelled"
	})
	w.a.ask("GET", "/v1/busy", "").want(200, "[]")
}

// By default, Dkron's clients see only executions that ran.
func TestDkronClientsSeeOnlyStartedExecutions(t *testing.T) {
	w := newWorld(t)
	w.a.ask("POST", "/v1/jobs", jobJSON("a", "hang", `"overlap":"queue","queue_limit":2`)).want(201, "")
	for range 4 { // one runs, two wait, one is skipped
		w.a.ask("POST", "/v1/jobs/a/run", "").want(200, "")
	}
	running := ""
	eventually(t, "one runs", func() bool {
		all := as[[]api.Execution](w.a.ask("GET", "/v1/busy", ""))
		if len(all) == 1 {
			running = all[0].ID
		}
		return len(all) == 1
	})
	const ours = "application/json, application/problem+json"
	for _, test := range []struct {
		path, accept string
		want         string // counts by state
	}{
		{"/v1/jobs/a/executions", "", "running"},
		{"/v1/jobs/a/executions?_sort=started_at&_order=ASC&_start=0&_end=10", "", "running"},
		{"/v1/jobs/a/executions?_start=1", "", ""},
		{"/v1/jobs/a/executions?skipped", "", "running skipped"},
		{"/v1/jobs/a/executions?waiting", "", "queued queued running"},
		{"/v1/jobs/a/executions?waiting&skipped", "", "queued queued running skipped"},
		{"/v1/jobs/a/executions?state=skipped", "", "skipped"},
		{"/v1/jobs/a/executions?state=running&waiting&_start=0&_end=1", "", "running"},
		{"/v1/jobs/a/executions?state=queued", "", "queued queued"},
		{"/v1/jobs/a/executions", ours, "queued queued running skipped"},
		{"/v1/jobs/a/executions?skipped=false", ours, "queued queued running"},
		{"/v1/executions?job=a", "", "queued queued running skipped"},
		{"/v1/executions?job=a&skipped=false&waiting=false", "", "running"},
	} {
		r := w.a.ask("GET", test.path, "", "Accept: "+test.accept)
		var states []string
		for _, x := range as[[]api.Execution](r.want(200, "[")) {
			states = append(states, x.State)
		}
		slices.Sort(states)
		if got := strings.Join(states, " "); got != test.want {
			t.Errorf("%s %s: %s, want %s", test.path, test.accept, got, test.want)
		}
		total := r.header.Get("X-Total-Count")
		if total != strconv.Itoa(len(states)) && !strings.Contains(test.path, "_start=1") {
			t.Errorf("%s: total %s of %d", test.path, total, len(states))
		}
	}
	w.a.ask("POST", "/v1/jobs/a/executions/"+running+"/cancel", "").want(200, "")
}

func TestHistoryIsCleared(t *testing.T) {
	w := newWorld(t)
	w.a.ask("POST", "/v1/jobs", jobJSON("a", "true")).want(201, "")
	eventually(t, "the state is raised", func() bool {
		r := w.a.ask("DELETE", "/v1/jobs/a/executions", "")
		return r.status == 200
	})
	w.a.ask("POST", "/v1/jobs/a?wait=30s", "").want(200, `"success_count":1`)
	w.a.ask("DELETE", "/v1/jobs/a/executions", "").want(200, `"success_count":0`)
	w.a.ask("GET", "/v1/jobs/a/executions", "").want(200, "[]")
	w.a.ask("DELETE", "/v1/jobs/b/executions", "").want(404, "")
}

func TestOutputComesFromItsMember(t *testing.T) {
	w := newWorld(t)
	long := strings.Repeat("0123456789", 500) + "end"
	w.a.ask("POST", "/v1/jobs", jobJSON("long", "say "+long)).want(201, "")
	w.a.ask("POST", "/v1/jobs", jobJSON("short", "true")).want(201, "")
	id := w.a.ask("POST", "/v1/jobs/long?wait=30s", "").want(200, "").header.Get("X-Orrery-Execution")
	short := w.a.ask("POST", "/v1/jobs/short?wait=30s", "").want(200, "").header.Get("X-Orrery-Execution")
	for _, m := range []*member{w.a, w.b} { // the agent asks the one that ran it
		r := m.ask("GET", "/v1/jobs/long/executions/"+id+"/output", "")
		if r.want(200, "").body != long || r.header.Get("X-Whom") != m.name {
			t.Errorf("%s: %d bytes of %d, by %s", m.name, len(r.body), len(long), r.header.Get("X-Whom"))
		}
		if r := m.ask("GET", "/v1/jobs/long/executions/"+id+"/output?tail=3", ""); r.want(200, "").body != "end" {
			t.Errorf("%s: %q", m.name, r.body)
		}
		if r := m.ask("GET", "/v1/jobs/long/executions/"+id+"/output?stream=stderr", ""); r.want(200, "").body != "" {
			t.Errorf("%s: %q", m.name, r.body)
		}
		// Only in the state.
		for query, want := range map[string]string{"": "brief", "?tail=2": "ef", "?tail=9": "brief"} {
			if r := m.ask("GET", "/v1/jobs/short/executions/"+short+"/output"+query, ""); r.want(200, "").body != want {
				t.Errorf("%s: %q, want %q", m.name, r.body, want)
			}
		}
		m.ask("GET", "/v1/jobs/short/executions/"+short+"/output?tail=x", "").want(400, "tail")
		eventually(t, m.name+" shows all of it", func() bool { // the response waits briefly for the other member
			x := as[api.Execution](m.ask("GET", "/v1/jobs/long/executions/"+id, ""))
			return x.Output == long && !x.OutputTruncated
		})
		m.ask("GET", "/v1/jobs/long/executions/"+id+"/output?attempt=2", "").want(400, "attempt")
		m.ask("GET", "/v1/jobs/long/executions/"+id+"/output?stream=all", "").
			want(400, "expected stdout, stderr or any")
	}
	if all := as[[]api.Execution](w.a.ask("GET", "/v1/jobs/long/executions", "")); all[0].Output != long {
		t.Errorf("%d bytes of %d", len(all[0].Output), len(long))
	}
	all := as[[]api.Execution](w.b.ask("GET", "/v1/jobs/long/executions", ""))
	if len(all[0].Output) != 1024 || !all[0].OutputTruncated {
		t.Errorf("a list waited for another member: %d bytes", len(all[0].Output))
	}
}

// An attempt keeps its number, although the state stores only the latest ten.
func TestAttemptsAreFoundByTheirNumber(t *testing.T) {
	w := newWorld(t)
	w.a.ask("POST", "/v1/jobs", jobJSON("a", "fail on purpose", `"retries":12`, `"retry":{"backoff":{"initial":"0s"}}`)).
		want(201, "")
	id := w.a.ask("POST", "/v1/jobs/a?wait=30s", "").want(200, "").header.Get("X-Orrery-Execution")
	path := "/v1/jobs/a/executions/" + id
	x := as[api.Execution](w.a.ask("GET", path, ""))
	if x.Attempt != 13 || len(x.Attempts) != 10 || x.Attempts[0].N != 4 {
		t.Fatalf("it had %d attempts, and these are kept: %+v", x.Attempt, x.Attempts)
	}
	for _, m := range []*member{w.a, w.b} {
		for _, query := range []string{"", "?attempt=4", "?attempt=11", "?attempt=13"} {
			m.ask("GET", path+"/output"+query, "").want(200, "on purpose")
		}
		m.next(m.listen(path+"/output?follow&attempt=12"), "end", `"attempt":13`)
		m.ask("GET", path+"/output?attempt=3", "").
			want(404, "attempt 3 is no longer kept: only attempts 4 to 13 are available")
		m.ask("GET", path+"/output?attempt=14", "").want(400, "attempt")
	}
}

// Following an execution reports its end even if the job keeps no history.
func TestFollowWithoutHistory(t *testing.T) {
	w := newWorld(t)
	w.a.ask("POST", "/v1/jobs", jobJSON("a", "hang hello", `"history":0`)).want(201, `"history":0`)
	id := w.a.run("a")
	for _, m := range []*member{w.a, w.b} {
		events := m.listen("/v1/jobs/a/executions/" + id + "/output?follow")
		m.next(events, "output", "hello")
		defer m.next(events, "end", "")
	}
	w.a.ask("POST", "/v1/jobs/a/executions/"+id+"/cancel", "").want(200, "")
	eventually(t, "it is forgotten", func() bool {
		return w.a.ask("GET", "/v1/jobs/a/executions/"+id, "").status == 404
	})
}

// sse is one server-sent event.
type sse struct{ kind, id, data string }

// listen opens a stream of events.
func (m *member) listen(path string, headers ...string) <-chan sse {
	m.t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	m.t.Cleanup(cancel)
	r, _ := http.NewRequestWithContext(ctx, "GET", m.outer.URL+path, nil)
	for _, h := range headers {
		name, value, _ := strings.Cut(h, ": ")
		r.Header.Set(name, value)
	}
	response, err := http.DefaultClient.Do(r)
	if err != nil {
		m.t.Fatal(err)
	}
	h := response.Header
	if response.StatusCode != 200 || h.Get("Content-Type") != "text/event-stream" ||
		h.Get("Cache-Control") != "no-store" || h.Get("X-Accel-Buffering") != "no" {
		m.t.Fatalf("%s %s", response.Status, response.Header)
	}
	events := make(chan sse, 1000)
	go func() {
		defer response.Body.Close()
		defer close(events)
		var e sse
		for lines := bufio.NewScanner(response.Body); lines.Scan(); {
			switch field, value, _ := strings.Cut(lines.Text(), ": "); field {
			case "event":
				e.kind = value
			case "id":
				e.id = value
			case "data":
				e.data = value
			case "":
				if e.kind != "" {
					events <- e
				}
				e = sse{}
			}
		}
	}()
	return events
}

// next waits for an event of a kind.
func (m *member) next(events <-chan sse, kind, part string) sse {
	m.t.Helper()
	for {
		select {
		case e, more := <-events:
			if !more {
				m.t.Fatalf("the stream ended without a %s with %s", kind, part)
			}
			if e.kind == kind && strings.Contains(e.data, part) {
				return e
			}
		case <-afterPatience():
			m.t.Fatalf("no %s with %s", kind, part)
		}
	}
}

func TestOutputIsFollowed(t *testing.T) {
	w := newWorld(t)
	w.a.ask("POST", "/v1/jobs", jobJSON("a", "hang hello")).want(201, "")
	id := w.a.run("a")
	for _, m := range []*member{w.a, w.b} {
		events := m.listen("/v1/jobs/a/executions/" + id + "/output?follow")
		first := m.next(events, "output", "hello")
		if first.id == "" || !strings.Contains(first.data, `"stream":"stdout"`) {
			t.Errorf("%+v", first)
		}
		if m == w.b {
			w.a.ask("POST", "/v1/jobs/a/executions/"+id+"/cancel", "").want(200, "")
		}
	}
	w.a.ask("GET", "/v1/jobs/a/executions/"+id+"/output?follow", "", "Last-Event-ID: x").want(400, "Last-Event-ID")

	w.a.ask("POST", "/v1/jobs", jobJSON("short", "true")).want(201, "")
	id = w.a.run("short")
	events := w.a.listen("/v1/jobs/short/executions/" + id + "/output?follow")
	w.a.next(events, "output", "brief")
	end := w.a.next(events, "end", "")
	var ended api.EndEvent
	if err := json.Unmarshal([]byte(end.data), &ended); err != nil || ended.Execution.State != "succeeded" {
		t.Errorf("%v: %s", err, end.data)
	}
	if _, more := <-events; more {
		t.Error("something came after the end")
	}

	w.a.ask("POST", "/v1/jobs", jobJSON("nowhere", "true", `"tags":{"role":"db"}`)).want(201, "")
	id = w.a.run("nowhere")
	if r := w.a.ask("GET", "/v1/jobs/nowhere/executions/"+id+"/output", "").want(200, ""); r.body != "" {
		t.Errorf("an attempt that has not started wrote %q", r.body)
	}
	events = w.a.listen("/v1/jobs/nowhere/executions/" + id + "/output?follow")
	w.a.ask("POST", "/v1/jobs/nowhere/executions/"+id+"/cancel", "").want(200, "")
	w.a.next(events, "end", `"state":"cancelled"`)
}

// A page loads the end of an output and then follows it, getting each byte once.
func TestARangeOfAnOutputIsFollowed(t *testing.T) {
	w := newWorld(t)
	w.a.ask("POST", "/v1/jobs", jobJSON("a", "hang 0123456789")).want(201, "")
	w.a.ask("POST", "/v1/jobs", jobJSON("short", "true")).want(201, "")
	short := "/v1/jobs/short/executions/" +
		w.a.ask("POST", "/v1/jobs/short?wait=30s", "").want(200, "").header.Get("X-Orrery-Execution") + "/output"
	path := "/v1/jobs/a/executions/" + w.a.run("a") + "/output"
	w.a.next(w.a.listen(path+"?follow"), "output", "0123456789") // it has started
	for _, m := range []*member{w.a, w.b} {
		for _, test := range []struct {
			path, ask string
			status    int
			body, is  string
			follows   string // "": none
		}{
			{path, "", 200, "0123456789", "", ""},
			{path, "bytes=0-3", 206, "0123", "bytes 0-3/10", "456789"},
			{path, "bytes=-4", 206, "6789", "bytes 6-9/10", ""},
			{path, "bytes=10-", 416, "", "bytes */10", ""},
			{short, "bytes=-2", 206, "ef", "bytes 3-4/5", ""}, // only in the state
			{short, "bytes=0-1", 206, "br", "bytes 0-1/5", "ief"},
		} {
			r := m.ask("GET", test.path, "", "Range: "+test.ask).want(test.status, test.body)
			if r.header.Get("Content-Range") != test.is ||
				(r.header.Get("Accept-Ranges") != "bytes" && test.status != 416) {
				t.Errorf("%s %s: %v", m.name, test.ask, r.header)
			}
			after := r.header.Get("X-Orrery-Follow")
			events := m.listen(test.path + "?follow&after=" + after)
			if test.follows != "" {
				m.next(events, "output", `"data":"`+test.follows+`"`)
			} else if test.path == short {
				if e := <-events; e.kind != "end" {
					t.Errorf("%s %s: after the end, %s, comes %+v", m.name, test.ask, after, e)
				}
			}
		}
	}
	w.a.ask("GET", path+"?follow&after=1-x", "").want(400, "X-Orrery-Follow")
}

// A range of an output comes with line numbers, times and streams.
func TestRecordsOfAnOutput(t *testing.T) {
	w := newWorld(t)
	w.a.ask("POST", "/v1/jobs", jobJSON("a", "say one\ntwo\nthree")).want(201, "")
	path := "/v1/jobs/a/executions/" +
		w.a.ask("POST", "/v1/jobs/a?wait=30s", "").want(200, "").header.Get("X-Orrery-Execution") + "/output"
	for _, m := range []*member{w.a, w.b} {
		for _, test := range []struct {
			ask, is, line, data string
			status              int
		}{
			{"", "", "1", `one\ntwo\nthree`, 200},
			{"bytes=4-8", "bytes 4-8/13", "2", `two\nt`, 206},
			{"bytes=-5", "bytes 8-12/13", "3", "three", 206},
		} {
			r := m.ask("GET", path+"?records", "", "Range: "+test.ask).want(test.status, `"data":"`+test.data+`"}`)
			h := r.header
			if !strings.HasPrefix(r.body, `{"stream":"stdout","at":"20`) ||
				h.Get("Content-Range") != test.is ||
				h.Get("X-Orrery-Line") != test.line ||
				h.Get("X-Orrery-Follow") == "" {
				t.Errorf("%s %s: %v %s", m.name, test.ask, r.header, r.body)
			}
		}
		m.ask("GET", path+"?records", "", "Range: bytes=13-").want(416, "")
	}
}

func TestEventsAreStreamed(t *testing.T) {
	w := newWorld(t)
	for _, m := range []*member{w.a, w.b} { // the agent forwards it
		events := m.listen("/v1/events")
		some := m.listen("/v1/events?job=x-"+m.name+"&kind=job_put,job_deleted", "Last-Event-ID: 1")
		var begin api.BeginEvent
		err := json.Unmarshal([]byte(m.next(events, "begin", "").data), &begin)
		if err != nil || begin.Member != "a" || begin.Missed {
			t.Errorf("%v, %+v", err, begin)
		}
		m.next(some, "begin", "")
		name := "x-" + m.name
		w.a.ask("POST", "/v1/jobs", jobJSON("other"+m.name, "true")).want(201, "")
		index := w.a.ask("POST", "/v1/jobs", jobJSON(name, "true")).want(201, "").header.Get("X-Orrery-Index")
		e := m.next(events, "event", `"job_name":"`+name+`"`)
		if e.id != index || !strings.Contains(e.data, `"kind":"job_put"`) {
			t.Errorf("%+v, written at %s", e, index)
		}
		w.a.ask("POST", "/v1/jobs/"+name+"?wait=30s", "").want(200, "")
		m.next(events, "event", `"kind":"execution_closed"`)
		w.a.ask("DELETE", "/v1/jobs/"+name, "").want(200, "")
		if e := m.next(some, "event", ""); !strings.Contains(e.data, "job_put") || !strings.Contains(e.data, name) {
			t.Errorf("%+v", e)
		}
		if e := m.next(some, "event", ""); !strings.Contains(e.data, "job_deleted") {
			t.Errorf("%+v", e)
		}
	}
	w.a.ask("GET", "/v1/events", "", "Last-Event-ID: soon").want(400, "Last-Event-ID")
}

// A stream resumes after the last event received: on any member, and even within a log entry.
func TestAStreamOfEventsContinues(t *testing.T) {
	w := newWorld(t)
	all := w.a.listen("/v1/events")
	w.a.next(all, "begin", "")
	w.a.ask("POST", "/v1/jobs", jobJSON("a", "true")).want(201, "")
	w.a.ask("POST", "/v1/jobs/a?wait=30s", "").want(200, "")
	w.a.ask("DELETE", "/v1/jobs/a", "").want(200, "")
	var seen []sse
	for len(seen) == 0 || !strings.Contains(seen[len(seen)-1].data, "job_deleted") {
		seen = append(seen, w.a.next(all, "event", ""))
	}
	for _, m := range []*member{w.a, w.b} {
		for i := range seen[:len(seen)-1] {
			events := m.listen("/v1/events", "Last-Event-ID: "+seen[i].id)
			if begin := m.next(events, "begin", ""); strings.Contains(begin.data, "missed") {
				t.Errorf("after %s: %s", seen[i].id, begin.data)
			}
			for _, want := range seen[i+1:] {
				if got := m.next(events, "event", ""); got != want {
					t.Fatalf("after %s comes %+v, want %+v", seen[i].id, got, want)
				}
			}
		}
	}
	w.a.next(w.a.listen("/v1/events", "Last-Event-ID: 999999"), "begin", `"missed":true`) // of another cluster
	w.Observer.Emit(actors.StoreName, actors.StateHash{Restored: true})
	w.a.next(w.a.listen("/v1/events", "Last-Event-ID: "+seen[0].id), "begin", `"missed":true`)
}

// Each event of an execution says what caused it.
func TestEventsSayTheCause(t *testing.T) {
	w := newWorld(t)
	events := w.a.listen("/v1/events")
	w.a.next(events, "begin", "")
	w.a.ask("POST", "/v1/jobs", jobJSON("a", "false", `"retries":1`)).want(201, "")
	id := w.a.run("a")
	w.a.ask("POST", "/v1/jobs/a/executions/"+id+"/cancel", "").want(200, "")
	for kind := ""; kind != "execution_closed"; {
		e := as[api.Event](reply{t: t, body: w.a.next(events, "event", "").data})
		kind = e.Kind
		if e.Execution != "" && e.Cause != "manual" {
			t.Errorf("%s of a manual run: cause %q", e.Kind, e.Cause)
		}
	}
}

// Each member streams digests.
func TestDigestsAreStreamed(t *testing.T) {
	w := newWorld(t)
	for _, m := range []*member{w.a, w.b} {
		name := "x-" + m.name
		all, one := m.listen("/v1/events?digest"), m.listen("/v1/events?digest&job="+name)
		m.next(all, "begin", `"member":"a"`)
		m.next(one, "begin", "")
		w.a.ask("POST", "/v1/jobs", jobJSON("other", "true")).want(201, "")
		w.a.ask("POST", "/v1/jobs", jobJSON(name, "true")).want(201, "")
		id := w.a.run(name)
		for _, events := range []<-chan sse{all, one} {
			m.next(events, "digest", `{"execution":"`+id+`","job_name":"`+name+`","state":"succeeded"`)
		}
	}
	w.a.ask("GET", "/v1/events?digest&kind=job_put", "").want(400, "kind")
}

// A reader that is too slow gets a lost event and blocks no other.
func TestSlowReaderGetsLostEvent(t *testing.T) {
	w := newWorld(t)
	events := w.a.listen("/v1/events?kind=none")
	w.a.next(events, "begin", "")
	w.Observer.Emit(actors.StoreName, actors.StateHash{Restored: true}) // ends streams in the same way as a slow reader
	w.a.next(events, "lost", "too slow")
}

// A waiting execution has its reason, in lists and on its own.
func TestWaitingIsExplained(t *testing.T) {
	w := newWorld(t)
	w.a.ask("POST", "/v1/jobs", jobJSON("a", "true", `"tags":{"rack":"7"}`)).want(201, "")
	id := w.a.ask("POST", "/v1/jobs/a", "").header.Get("X-Orrery-Execution")
	const why = "no member has rack=7"
	w.a.ask("GET", "/v1/jobs/a/executions/"+id, "").want(200, why)
	w.a.ask("GET", "/v1/executions?state=queued", "").want(200, why)
}

// An execution can be read by its id alone, and includes what happens next.
func TestExecutionShowsNextSteps(t *testing.T) {
	w := newWorld(t)
	w.a.ask("POST", "/v1/jobs", jobJSON("parent", "true")).want(201, "")
	w.a.ask("POST", "/v1/jobs", jobJSON("child", "true", `"needs":[{"job":"parent"}]`)).want(201, "")
	w.a.ask("POST", "/v1/jobs", jobJSON("fails", "false", `"retry":{"max":1,"backoff":{"initial":"1h"}}`)).want(201, "")
	w.a.ask("POST", "/v1/jobs", jobJSON("queues", "hang", `"overlap":"queue"`)).want(201, "")
	one := func(m *member, id string) api.Execution {
		all := as[[]api.Execution](m.ask("GET", "/v1/executions/"+id, "").want(200, "["))
		if len(all) != 1 || all[0].JobVersion != 1 {
			t.Fatalf("%+v", all)
		}
		return all[0]
	}
	parent := w.a.run("parent")
	fails := w.a.run("fails")
	runs := w.a.run("queues")
	waits := w.a.run("queues")
	for _, m := range []*member{w.a, w.b} {
		eventually(t, "the parent has a child", func() bool {
			children := one(m, parent).Children
			return len(children) == 1 && children[0].JobName == "child" &&
				one(m, children[0].Execution).Parents[0].Execution == parent
		})
		eventually(t, "the next attempt has a time", func() bool {
			x := one(m, fails)
			return x.State == "backoff" && time.Until(x.RetryAt) > 50*time.Minute &&
				strings.Contains(x.WaitsFor, "attempt 1 failed")
		})
		if x := one(m, waits); x.WaitsFor != "an earlier execution of the job has not ended" {
			t.Errorf("%+v", x)
		}
	}
	w.a.ask("GET", "/v1/executions/"+runs+".1", "").want(404, "no part 1")
	w.a.ask("GET", "/v1/executions/999", "").want(404, "no execution 999")
	w.a.ask("GET", "/v1/executions/x", "").want(400, "expected a number")
}

// An EventSource reconnects whenever a stream ends, until it gets status 204.
func TestABrowserStopsAtTheEnd(t *testing.T) {
	w := newWorld(t)
	w.a.ask("POST", "/v1/jobs", jobJSON("short", "true")).want(201, "")
	path := "/v1/jobs/short/executions/" + w.a.run("short") + "/output?follow"
	for _, m := range []*member{w.a, w.b} {
		end := m.next(m.listen(path), "end", "")
		if r := m.ask("GET", path, "", "Last-Event-ID: "+end.id); r.status != 204 {
			t.Errorf("%s responds with %d to a client that has seen the end, want 204", m.name, r.status)
		}
	}
}

// HEAD returns immediately, even for endless streams.
func TestHeadEndsEverywhere(t *testing.T) {
	w := newWorld(t)
	w.a.ask("POST", "/v1/jobs", jobJSON("a", "hang")).want(201, "")
	id := w.a.ask("POST", "/v1/jobs/a/run", "").want(200, "").header.Get("X-Orrery-Execution")
	fill := strings.NewReplacer("{job}", "a", "{id}", id, "{name}", "a")
	paths := []string{"/v1/jobs/a/executions/" + id + "/output?follow", "/debug/pprof/profile?seconds=1000"}
	for path, item := range httpapi.Document().Paths {
		if item.Get != nil {
			paths = append(paths, fill.Replace(path))
		}
	}
	for _, path := range paths {
		for _, m := range []*member{w.a, w.b} {
			r, err := noRedirects.Head(m.outer.URL + path)
			if err != nil || r.StatusCode >= 500 {
				t.Errorf("%s, %s: %v %v", m.name, path, r, err)
			}
		}
	}
}
