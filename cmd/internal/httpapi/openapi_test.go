package httpapi_test

import (
	"cmp"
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

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi"
	"github.com/orrery-scheduler/orrery/store"
)

// The document has every option that validation knows, and marks the required ones.
func TestTheDocumentKnowsEveryOption(t *testing.T) {
	type schema struct {
		Required   []string
		Properties map[string]struct{ Description string }
	}
	doc := as[struct {
		Components struct{ Schemas map[string]schema }
	}](newWorld(t).a.ask("GET", "/openapi.json", ""))
	lists := []any{[]any{"A: b", 7.}}
	samples := map[orrery.OptionKind][]any{ // accepted in place of a string
		orrery.OptionSwitch: {true}, orrery.OptionShell: {true}, orrery.OptionDuration: {1.5}, orrery.OptionSize: {7.}, orrery.OptionNumber: {7.},
		orrery.OptionCodes: append(lists, 7.), orrery.OptionStatuses: append(lists, 7.), orrery.OptionCommand: lists, orrery.OptionServers: lists,
		orrery.OptionHeaders: append(lists, map[string]any{"A": "b"}), orrery.OptionVariables: append(lists, map[string]any{"A": "b"}), orrery.OptionJSON: append(lists, map[string]any{"A": "b"}),
	}
	schemas := httpapi.Document().Components.Schemas
	for prefix, sets := range map[string][]*orrery.OptionSet{"ExecutorOptions-": orrery.ExecutorSets(), "ProcessorOptions-": orrery.ProcessorSets()} {
		for _, set := range sets {
			s := doc.Components.Schemas[prefix+set.Name]
			required := 0
			for _, o := range set.Options {
				if !strings.HasPrefix(s.Properties[o.Name].Description, o.About) {
					t.Errorf("%s.%s is described as %q", set.Name, o.Name, s.Properties[o.Name].Description)
				}
				for _, value := range append(samples[o.Kind], cmp.Or(o.Default, append(o.Words, "text")[0])) {
					found := &huma.ValidateResult{}
					huma.Validate(schemas, schemas.Map()[prefix+set.Name].Properties[o.Name], huma.NewPathBuffer(nil, 0), huma.ModeWriteToServer, value, found)
					if len(found.Errors) > 0 {
						t.Errorf("%s.%s may not be %v: %v", set.Name, o.Name, value, found.Errors)
					}
				}
				if o.Required {
					required++
				}
			}
			if len(s.Properties) != len(set.Options) || len(s.Required) != required {
				t.Errorf("%s: %d options, of which %v are required", set.Name, len(s.Properties), s.Required)
			}
		}
	}
}

// testdata/operations.txt summarizes each operation of the document.
func TestDocumentSummary(t *testing.T) {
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
			fmt.Fprintf(&got, "%s %s: %s, %s: %s\n", o.method, at, o.OperationID, scope, o.Summary)
			for _, p := range o.Parameters {
				fmt.Fprintf(&got, "  %s %s: %s %v, required %t, empty %t\n", p.In, p.Name, p.Schema.Type, p.Schema.Enum, p.Required, p.AllowEmptyValue)
			}
			if o.RequestBody != nil {
				fmt.Fprintf(&got, "  body: %s, required %t\n", mediaOf(t, o.RequestBody.Content), o.RequestBody.Required)
			}
			for _, status := range slices.Sorted(maps.Keys(o.Responses)) {
				if line := fmt.Sprintf("  %s: %s\n", status, mediaOf(t, o.Responses[status].Content)); status != "default" || !strings.Contains(got.String(), line) {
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
func TestWebTypesMatchTheAPI(t *testing.T) {
	w := typeWriter{written: map[reflect.Type]bool{}}
	streamed := []reflect.Type{
		reflect.TypeFor[httpapi.BeginEvent](), reflect.TypeFor[api.Event](), reflect.TypeFor[api.Digest](), reflect.TypeFor[httpapi.OutputEvent](), reflect.TypeFor[httpapi.EndEvent](), reflect.TypeFor[api.JobNow](), reflect.TypeFor[api.RehearsalProgress](),
		reflect.TypeFor[api.TestRunStart](), reflect.TypeFor[api.TestRunEnd](),
	}
	for _, answer := range append(append(httpapi.ResponseTypes(), reflect.TypeFor[api.Problem]()), streamed...) {
		w.name(answer)
	}
	slices.Sort(w.declared)
	want := "// What the API answers. Written by go test ./cmd/internal/httpapi -update\n\n" + strings.Join(w.declared, "\n")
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
	if policy := page.header.Get("Content-Security-Policy"); !strings.Contains(policy, "default-src 'none'; script-src 'self'") {
		t.Errorf("%v", page.header)
	}
	w.b.ask("GET", "/ui/", "", "If-None-Match: "+page.header.Get("ETag")).want(304, "")
	w.b.ask("GET", "/ui/nothing.js", "").want(404, `no file "nothing.js"`)
	w.b.api.SetPages(false)
	if policy := w.b.ask("GET", "/", "").want(200, "Orrery on this machine<").header.Get("Content-Security-Policy"); !strings.HasPrefix(policy, "default-src 'none'") {
		t.Errorf("the page without scripts may run some: %q", policy)
	}
	w.b.ask("GET", "/ui/", "").want(200, "Orrery on this machine<")
}

// The web interface of a member outside a cluster shows what is wrong.
func TestWebInterfaceOutsideACluster(t *testing.T) {
	w := newWorld(t, withPages, func(o *httpapi.Options) { o.Out = errors.New("turned away") })
	w.a.ask("GET", "/ui/", "").want(200, "<title>")
	w.a.ask("GET", "/v1/jobs", "").want(500, "turned away")
	w.a.api.SetPages(false)
	w.a.ask("GET", "/", "").want(500, "turned away")
	w.host.Post(actors.StoreName, store.LeadershipLost{Term: 1})
	w.host.Post(actors.StoreName, store.LeaderChanged{Term: 2})
	if r := w.a.ask("POST", "/v1/join", "").want(200, "a is joining"); r.header.Get("Warning") != "" {
		t.Errorf("it asked a cluster that it is not part of: %v", r.header)
	}
}
