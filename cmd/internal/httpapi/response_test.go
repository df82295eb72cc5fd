package httpapi_test

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi"
	"github.com/orrery-scheduler/orrery/internal/execution"
)

// raw sends a request without transparent decompression.
func (m *member) raw(method, path string, headers ...string) (*http.Response, []byte) {
	m.t.Helper()
	r, err := http.NewRequest(method, m.outer.URL+path, nil)
	if err != nil {
		m.t.Fatal(err)
	}
	r.Header.Set("Accept-Encoding", "identity")
	for _, h := range headers {
		name, value, _ := strings.Cut(h, ": ")
		r.Header.Set(name, value)
	}
	response, err := noRedirects.Do(r)
	if err != nil {
		m.t.Fatal(err)
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		m.t.Fatal(err)
	}
	return response, body
}

// Both local and forwarded responses are compressed if the client accepts gzip.
func TestLongResponsesAreCompressed(t *testing.T) {
	w := newWorld(t)
	for n := range 10 {
		w.a.ask("POST", "/v1/jobs", jobJSON(fmt.Sprint("j", n), "say "+strings.Repeat("a line\n", 500))).want(201, "")
	}
	id := w.a.ask("POST", "/v1/jobs/j0?wait=30s", "").want(200, "").header.Get("X-Orrery-Execution")
	for path, packs := range map[string]bool{
		"/v1/jobs":        true,
		"/v1/jobs?pretty": true,
		"/openapi.json":   true,
		"/v1/jobs/j0/executions/" + id + "/output": true,
		"/v1/leader":      false,
		"/v1/jobs/j0":     false,
		"/v1/jobs?_end=0": false, // short, with an ETag, short
	} {
		for _, m := range []*member{w.a, w.b} {
			_, plain := m.raw("GET", path)
			response, packed := m.raw("GET", path, "Accept-Encoding: br, gzip")
			if got := response.Header.Get("Content-Encoding") == "gzip"; got != packs {
				t.Errorf("%s of %s: %v", path, m.name, response.Header)
				continue
			}
			if !packs {
				continue
			}
			zip, err := gzip.NewReader(strings.NewReader(string(packed)))
			if err != nil {
				t.Fatal(err)
			}
			if text, err := io.ReadAll(zip); err != nil || string(text) != string(plain) ||
				len(packed) > len(plain)/2 || !strings.Contains(response.Header.Get("Vary"), "Accept-Encoding") {
				t.Errorf("%s of %s: %d bytes for %d, %v, %v",
					path, m.name, len(packed), len(plain), err, response.Header)
			}
		}
	}
}

func TestUncompressedResponses(t *testing.T) {
	w := newWorld(t)
	w.a.ask("POST", "/v1/jobs", jobJSON("a", "say "+strings.Repeat("a line\n", 500))).want(201, "")
	id := w.a.ask("POST", "/v1/jobs/a?wait=30s", "").want(200, "").header.Get("X-Orrery-Execution")
	output := "/v1/jobs/a/executions/" + id + "/output"
	for _, takes := range []string{"gzip;q=0", "gzip; q=0.0", "br"} {
		response, _ := w.a.raw("GET", output, "Accept-Encoding: "+takes)
		if response.Header.Get("Content-Encoding") != "" || response.ContentLength != 3500 {
			t.Errorf("with Accept-Encoding %q: %v", takes, response.Header)
		}
	}
	part, text := w.b.raw("GET", output, "Accept-Encoding: gzip", "Range: bytes=7-12")
	if part.StatusCode != 206 || string(text) != "a line" || part.Header.Get("Content-Range") != "bytes 7-12/3500" {
		t.Errorf("a part: %s %v %q", part.Status, part.Header, text)
	}
	head, _ := w.a.raw("HEAD", "/openapi.json", "Accept-Encoding: gzip")
	if head.Header.Get("Content-Encoding") != "gzip" || head.ContentLength > 0 {
		t.Errorf("the headers alone: %v", head.Header)
	}
	if head, _ = w.a.raw("HEAD", output, "Accept-Encoding: gzip"); head.StatusCode != 200 {
		t.Errorf("the headers of a file alone: %s %v", head.Status, head.Header)
	}
	events := w.b.listen(output+"?follow", "Accept-Encoding: gzip")
	if first := <-events; first.data == "" {
		t.Errorf("%+v", first)
	}
}

// A compressed response has no Content-Length, so truncation must abort the connection.
func TestTruncatedResponseIsAborted(t *testing.T) {
	for written, whole := range map[int]bool{3000: false, 5000: true} {
		server := httptest.NewServer(httpapi.Answering(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "text/plain")
			w.Header().Set("Content-Length", "5000")
			io.WriteString(w, strings.Repeat("a", written))
		}))
		response, err := server.Client().Get(server.URL) // it accepts gzip by default
		if err == nil {
			_, err = io.Copy(io.Discard, response.Body)
			response.Body.Close()
		}
		if (err == nil) != whole || (whole && !response.Uncompressed) {
			t.Errorf("of 5000 bytes %d were written, and the client sees %v", written, err)
		}
		server.Close()
	}
}

// Uploaded files come in whatever encoding the editor used.
func TestBodyEncodings(t *testing.T) {
	w := newWorld(t)
	sent := strings.ReplaceAll(jobJSON("backup", "true", `"owner":"Müller"`), ",", ",\r\n")
	var wide strings.Builder
	for _, unit := range utf16.Encode([]rune("\ufeff" + sent)) {
		wide.Write([]byte{byte(unit), byte(unit >> 8)})
	}
	for name, body := range map[string]string{"with a mark": "\ufeff" + sent, "in UTF-16": wide.String()} {
		t.Log(name)
		w.a.ask("POST", "/v1/jobs", body).want(201, `"owner":"Müller"`)
		w.a.ask("POST", "/v1/jobs:plan", body[:0]+"\ufeff["+sent+"]").want(200, `"action":"none"`)
	}
	latin := strings.ReplaceAll(sent, "ü", "\xfc")
	w.a.ask("POST", "/v1/jobs", latin).want(400, "Unable to parse payload: line 5, column 11: byte 0xfc is not UTF-8")
}

// Binary output arrives unchanged: whole or followed, local or forwarded, spooled or short.
func TestBinaryOutput(t *testing.T) {
	w := newWorld(t)
	written := []byte("\x1b[1mM\xfcnchen\x00\r\n\xf0\x9f") // Latin-1, and half a character
	for _, name := range []string{"spooled", "short"} {
		w.a.ask("POST", "/v1/jobs", jobJSON(name, "hang")).want(201, "")
		id := w.a.run(name)
		run := w.running(id)
		if name == "spooled" {
			w.Say(run, string(written))
		}
		w.Machine.Finish(run.GetAttempt().GetExecution(), execution.Result{Succeeded: true, Output: written})
		for _, m := range []*member{w.a, w.b} {
			path := "/v1/jobs/" + name + "/executions/" + id + "/output"
			events, followed := m.listen(path+"?follow"), []byte(nil)
			for e := range events {
				var output api.OutputEvent
				if err := json.Unmarshal([]byte(e.data), &output); err != nil {
					t.Fatal(err)
				}
				if e.kind == "output" {
					followed = append(followed, output.Bytes()...)
				}
			}
			if !bytes.Equal(followed, written) {
				t.Errorf("%s on %s: followed as %q, want %q", name, m.name, followed, written)
			}
			if got := m.ask("GET", path, "").want(200, "").body; got != string(written) {
				t.Errorf("%s on %s: read as %q, want %q", name, m.name, got, written)
			}
		}
	}
}
