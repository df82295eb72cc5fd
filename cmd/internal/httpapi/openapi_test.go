package httpapi_test

import (
	"encoding"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"maps"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/danielgtaylor/huma/v2"
	diff "github.com/google/go-cmp/cmp"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/store"
)

// What a later release adds must not break a generated client, and each choice of types would become a class.
func TestThePublishedSchemasAreOpenAndPlain(t *testing.T) {
	doc := as[struct {
		Components struct{ Schemas json.RawMessage }
	}](newWorld(t).a.ask("GET", "/openapi.json", "").want(200, `"openapi":"3.1.0"`))
	for part, want := range map[string]int{
		`"additionalProperties":false`: 0,
		`"enum":`:                      0,
		`"oneOf":`:                     0,
		`"anyOf":`:                     6, // a number or something else: capacity, uses, quotas, parallel, canary and each
		`known values: [\"failure\",\"recovery\",\"missed\",\"slow\",\"late\"]`: 2,
		`known values: [\"one\",\"all\"]`:                                       1,
	} {
		if got := strings.Count(string(doc.Components.Schemas), part); got != want {
			t.Errorf("%s occurs %d times, want %d", part, got, want)
		}
	}
}

// Responses have results in their headers, which generated clients only show if they are described.
func TestResponseHeadersAreDescribed(t *testing.T) {
	w := atWork(t)
	for _, c := range []struct{ method, route, query, header string }{
		{"POST", "/v1/jobs/{job}/run", "", "X-Orrery-Execution"},
		{"POST", "/v1/jobs/{job}", "?wait=1m", "X-Orrery-Outcome"},
		{"GET", "/v1/jobs", "", "X-Total-Count"},
		{"GET", "/v1/jobs/{job}", "", "ETag"},
		{"GET", "/v1/jobs/{job}", "", "X-Orrery-Index"},
		{"GET", "/v1/calendars/{name}", "", "ETag"},
		{"GET", "/v1/executions", "?limit=1", "X-Orrery-More"},
		{"GET", "/v1/jobs/{job}/executions/{id}/output", "", "X-Orrery-Follow"},
	} {
		item := httpapi.Document().Paths[c.route]
		op := map[string]*huma.Operation{"GET": item.Get, "POST": item.Post}[c.method]
		r := w.a.ask(
			c.method, strings.NewReplacer("{job}", "a", "{id}", "1", "{name}", "a").Replace(c.route)+c.query, "",
		).want(200, "")
		if described := op.Responses["200"].Headers[c.header] != nil; !described || r.header.Get(c.header) == "" {
			t.Errorf("%s %s: %s is %q; described: %t", c.method, c.route, c.header, r.header.Get(c.header), described)
		}
	}
}

// Most HTTP libraries ask for JSON on their own, also in programs that read errors as text.
func TestErrorsAreTextUnlessProblemsAreAccepted(t *testing.T) {
	w := newWorld(t)
	bad := jobJSON("a", "true", `"schedule":"@at badtime"`)
	for _, accept := range []string{"*/*", "application/json", "application/json, text/plain, */*"} {
		r := w.a.ask("POST", "/v1/jobs", bad, "Accept: "+accept)
		if !strings.HasPrefix(r.body, "Job validation failed: can't parse job schedule") ||
			!strings.HasPrefix(r.header.Get("Content-Type"), "text/plain") {
			t.Errorf("%s gets %s", accept, r.body)
		}
	}
	p := as[api.Problem](w.a.ask("POST", "/v1/jobs", bad, "Accept: application/json, application/problem+json"))
	if p.Code != check.Invalid {
		t.Errorf("%+v", p)
	}
}

// testdata/operations.txt summarizes each operation of the document.
func TestDocumentSummary_golden(t *testing.T) {
	var got strings.Builder
	doc := httpapi.Document()
	for _, at := range slices.Sorted(maps.Keys(doc.Paths)) {
		item := doc.Paths[at]
		for _, o := range []struct {
			method string
			*huma.Operation
		}{{"GET", item.Get}, {"POST", item.Post}, {"PUT", item.Put}, {"PATCH", item.Patch}, {"DELETE", item.Delete}} {
			if o.Operation == nil {
				continue
			}
			scope := "for all"
			for _, by := range o.Security {
				for name, scopes := range by {
					scope = scopes[0]
					if !slices.Equal(scopes, o.Security[0]["token"]) || doc.Components.SecuritySchemes[name] == nil {
						t.Errorf("%s %s is for %v", o.method, at, o.Security)
					}
				}
			}
			fmt.Fprintf(&got, "%s %s: %s.%s, %s: %s\n", o.method, at, o.Tags[0], o.OperationID, scope, o.Summary)
			if o.Extensions["x-internal"] == true {
				got.WriteString("  internal\n")
			}
			for _, p := range o.Parameters {
				fmt.Fprintf(&got, "  %s %s: %s %v, required %t, empty %t\n",
					p.In, p.Name, p.Schema.Type, p.Schema.Enum, p.Required, p.AllowEmptyValue)
			}
			if o.RequestBody != nil {
				fmt.Fprintf(&got, "  body: %s, required %t\n",
					mediaOf(t, o.RequestBody.Content), o.RequestBody.Required)
			}
			for _, status := range slices.Sorted(maps.Keys(o.Responses)) {
				line := fmt.Sprintf("  %s: %s\n", status, mediaOf(t, o.Responses[status].Content))
				if !strings.HasSuffix(status, "XX") || !strings.Contains(got.String(), line) {
					got.WriteString(line)
				}
			}
		}
	}
	golden(t, "testdata/operations.txt", got.String())
}

// golden compares a text with a file, or rewrites the file.
func golden(t *testing.T, path, got string) {
	t.Helper()
	if *update {
		if err := os.WriteFile(path, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if diff := diff.Diff(strings.Split(string(want), "\n"), strings.Split(got, "\n")); diff != "" {
		t.Errorf("rewrite %s with -update if this is meant (-want +got):\n%s", path, diff)
	}
}

// mediaOf returns the media types of a content, each with its schema.
func mediaOf(t *testing.T, content map[string]*huma.MediaType) string {
	var all []string
	for _, name := range slices.Sorted(maps.Keys(content)) {
		schema, err := json.Marshal(content[name].Schema)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, name+" "+string(schema))
	}
	return strings.Join(all, ", ")
}

var update = flag.Bool("update", false, "rewrite the types of the API for the pages of the web interface")

const typesPath = "../web/api.d.ts"

// The web interface's types are generated from the API's, so that the type checker finds a page that reads a
// nonexistent field.
func TestWebTypesMatchTheAPI_golden(t *testing.T) {
	w := typeWriter{written: map[reflect.Type]bool{}}
	streamed := []reflect.Type{
		reflect.TypeFor[api.BeginEvent](),
		reflect.TypeFor[api.Event](),
		reflect.TypeFor[api.Digest](),
		reflect.TypeFor[api.OutputEvent](),
		reflect.TypeFor[api.EndEvent](),
		reflect.TypeFor[api.JobNow](),
		reflect.TypeFor[api.RehearsalProgress](),
		reflect.TypeFor[api.TestRunStart](),
		reflect.TypeFor[api.TestRunEnd](),
	}
	for _, answer := range append(append(httpapi.ResponseTypes(), reflect.TypeFor[api.Problem]()), streamed...) {
		w.name(answer)
	}
	slices.Sort(w.declared)
	want := "// What the API answers. Written by go test ./cmd/internal/httpapi -update\n\n" +
		strings.Join(w.declared, "\n")
	if *update {
		if err := os.WriteFile(typesPath, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := os.ReadFile(typesPath); err != nil || string(got) != want {
		t.Errorf("%s is stale (%v): go test ./cmd/internal/httpapi -update", typesPath, err)
	}
}

// typeWriter converts Go types to TypeScript.
type typeWriter struct {
	written  map[reflect.Type]bool
	declared []string
}

// name returns the TypeScript name of a type. It declares a struct on first use.
func (w *typeWriter) name(t reflect.Type) string {
	switch {
	case t == reflect.TypeFor[api.Time]():
		return "string | null"
	case t == reflect.TypeFor[api.Steps]():
		return "number | string"
	case t == reflect.TypeFor[api.Threshold]():
		return "number"
	case t == reflect.TypeFor[api.Each]():
		return "number | Record<string, unknown>"
	case t == reflect.TypeFor[time.Time](), t.Implements(reflect.TypeFor[encoding.TextMarshaler]()):
		return "string"
	}
	switch t.Kind() {
	case reflect.Pointer:
		return w.name(t.Elem()) + " | null"
	case reflect.Slice, reflect.Array:
		return "Array<" + w.name(t.Elem()) + ">"
	case reflect.Map:
		return "Record<string, " + w.name(t.Elem()) + ">"
	case reflect.Struct:
		w.declare(t)
		return t.Name()
	case reflect.String:
		return "string"
	case reflect.Bool:
		return "boolean"
	case reflect.Interface:
		return "unknown"
	}
	return "number"
}

func (w *typeWriter) declare(t reflect.Type) {
	if w.written[t] {
		return
	}
	w.written[t] = true
	text := fmt.Sprintf("export interface %s {\n", t.Name())
	for _, field := range reflect.VisibleFields(t) {
		name, options, _ := strings.Cut(field.Tag.Get("json"), ",")
		if name == "" || name == "-" {
			continue
		}
		if doc := field.Tag.Get("doc"); doc != "" {
			text += "  /** " + doc + " */\n"
		}
		if strings.Contains(options, "omit") {
			name += "?"
		}
		kind := w.name(field.Type)
		if words := field.Tag.Get("enum"); words != "" {
			kind = `"` + strings.ReplaceAll(words, ",", `" | "`) + `"`
			if field.Type.Kind() == reflect.Slice {
				kind = "(" + kind + ")[]"
			}
		}
		text += fmt.Sprintf("  %s: %s;\n", name, kind)
	}
	w.declared = append(w.declared, text+"}\n")
}

func withPages(o *httpapi.Options) { o.Pages = true }

func TestWebInterface(t *testing.T) {
	w := newWorld(t, withTokens, withPages)
	for _, path := range []string{"/", "/ui"} {
		if r := w.b.ask("GET", path, "").want(303, ""); r.header.Get("Location") != "ui/" {
			t.Errorf("%s leads to %q, which is not below the path of a proxy", path, r.header.Get("Location"))
		}
	}
	page := w.b.ask("GET", "/ui/", "").want(200, "<title>")
	policy := page.header.Get("Content-Security-Policy")
	if !strings.Contains(policy, "default-src 'none'; script-src 'self'") {
		t.Errorf("%v", page.header)
	}
	w.b.ask("GET", "/ui/", "", "If-None-Match: "+page.header.Get("ETag")).want(304, "")
	w.b.ask("GET", "/ui/nothing.js", "").want(404, `no file "nothing.js"`)
	w.b.api.SetPages(false)
	if policy := w.b.ask("GET", "/", "").want(200, "Orrery on this machine<").header.Get(
		"Content-Security-Policy",
	); !strings.HasPrefix(policy, "default-src 'none'") {
		t.Errorf("the page without scripts may run some: %q", policy)
	}
	w.b.ask("GET", "/ui/", "").want(200, "Orrery on this machine<")
}

// The web interface of a member outside a cluster shows what is wrong.
func TestWebInterfaceOutsideACluster(t *testing.T) {
	w := newWorld(t, withPages, func(o *httpapi.Options) { o.NoCluster = errors.New("turned away") })
	w.a.ask("GET", "/ui/", "").want(200, "<title>")
	w.a.ask("GET", "/v1/jobs", "").want(500, "turned away")
	w.a.api.SetPages(false)
	w.a.ask("GET", "/", "").want(500, "turned away")
	w.Host.Post(actors.StoreName, store.LeadershipLost{Term: 1})
	w.Host.Post(actors.StoreName, store.LeaderChanged{Term: 2})
	if r := w.a.ask("POST", "/v1/join", "").want(200, "a is joining"); r.header.Get("Warning") != "" {
		t.Errorf("it asked a cluster that it is not part of: %v", r.header)
	}
}
