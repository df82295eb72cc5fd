package client

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/internal/check"
)

// serving serves a text, with support for ranges.
func serving(text string) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "text/plain")
		w.Header().Set("X-Orrery-Follow", "behind "+r.Header.Get("Range"))
		http.ServeContent(w, r, "", time.Time{}, strings.NewReader(text))
	})
}

func TestLastLinesOffset(t *testing.T) {
	for _, c := range []struct {
		text  string
		lines int
		want  int64
	}{
		{"one\ntwo\nthree\n", 1, 8},
		{"one\ntwo\nthree", 2, 4},
		{"one\ntwo\nthree\n", 3, 0},
		{"one\ntwo\n", 9, 0},
		{"one\n", 0, 4},
		{"one\n\n", 1, 4},
		{"", 2, 0},
		{strings.Repeat("x", maxTail) + "\nlast", 1, maxTail + 1},
		{strings.Repeat("x", maxTail+7), 1, 7},
	} {
		from, err := connect(t, serving(c.text)).LastLines(t.Context(), "a", "7", 1, c.lines)
		if err != nil || from != c.want {
			t.Errorf("the last %d lines of %d bytes begin at %d, %v; want %d", c.lines, len(c.text), from, err, c.want)
		}
	}
}

func TestRecords(t *testing.T) {
	records := func(text string) http.Handler {
		return &replies{
			all: []func(http.ResponseWriter){with("Content-Type", "application/x-ndjson", status(200, text))},
		}
	}
	for name, c := range map[string]struct {
		handler http.Handler
		from    int64
		want    string
		code    check.Code
	}{
		"records": {
			records("{\"stream\":\"stderr\",\"data\":\"one\"}\n{\"stream\":\"stdout\",\"data\":\"two\"}\n"),
			0,
			"stderr one stdout two ",
			"",
		},
		"half a record": {
			records("{\"stream\":\"stderr\",\"data\":\"one\"}\n{\"str"), 0, "stderr one ", check.Unavailable,
		},
		"nothing": {serving(""), 0, "", ""},
	} {
		got := ""
		_, err := connect(t, c.handler).Records(t.Context(), "a", "7", 1, c.from, func(o api.OutputEvent) error {
			got += fmt.Sprintf("%s %s ", o.Stream, o.Bytes())
			return nil
		})
		if got != c.want || check.CodeOf(err) != c.code {
			t.Errorf("%s: %q, %v; want %q", name, got, err, c.want)
		}
	}
	_, err := connect(t, records(`{"data":"one"}`)).Records(t.Context(), "a", "7", 1, 0, func(api.OutputEvent) error {
		return http.ErrBodyNotAllowed
	})
	if err != http.ErrBodyNotAllowed {
		t.Errorf("%v, want the callback's error", err)
	}
}

func TestPosition(t *testing.T) {
	for from, want := range map[int64]string{0: "", 1: "behind bytes=0-0", 3: "behind bytes=2-2"} {
		after, err := connect(t, serving("one")).Position(t.Context(), "a", "7", 1, from)
		if err != nil || after != want {
			t.Errorf("after %d bytes: %q, %v; want %q", from, after, err, want)
		}
	}
}

// Digests continue until the callback stops them, the server fails, or the stream keeps breaking.
func TestDigests(t *testing.T) {
	const digest = "event: digest\ndata: {\"jobs\":[\"a\"]}\n\n"
	for name, c := range map[string]struct {
		all  []func(http.ResponseWriter)
		want []api.Digest
		code check.Code
	}{
		"after a break": {
			[]func(http.ResponseWriter){
				status(200, "event: begin\ndata: {}\n\n"+digest),
				status(200, digest),
				status(200, "event: error\ndata: {\"code\":\"not_found\"}\n\n"),
			},
			[]api.Digest{{More: true, Cluster: true}, {Jobs: []string{"a"}}, {Jobs: []string{"a"}}},
			check.NotFound,
		},
		"nobody":        {[]func(http.ResponseWriter){status(404, "no such job")}, nil, check.NotFound},
		"nothing comes": {[]func(http.ResponseWriter){status(200, "")}, nil, check.Unavailable},
		"nonsense": {
			[]func(http.ResponseWriter){status(200, "event: digest\ndata: x\n\n")}, nil, check.Internal,
		},
	} {
		var got []api.Digest
		r := &replies{all: c.all}
		err := connectWith(t, r, time.Duration(len(c.all)-1)*time.Minute).
			Digests(t.Context(), "a", func(d api.Digest) error { got = append(got, d); return nil })
		if diff := cmp.Diff(c.want, got); diff != "" || check.CodeOf(err) != c.code {
			t.Errorf("%s: %v (-want +got):\n%s", name, err, diff)
		}
		if query := r.seen[0].URL.RawQuery; query != "digest=true&job=a" {
			t.Errorf("asked for %s", query)
		}
	}
}
