package recording

import (
	"bytes"
	"encoding/binary"
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"
	"unsafe"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/testing/protocmp"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/internal/instrument"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/pause"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// TestRoundTrip round-trips every message and actor, both empty and fully populated. Truncated data must be
// reported.
func TestRoundTrip(t *testing.T) {
	for _, kind := range kinds().types {
		comesBack(
			t,
			kind,
			func(w *writer, v reflect.Value) { w.message(v.Interface()) },
			func(r *reader) reflect.Value {
				msg, _ := r.message()
				return reflect.ValueOf(msg)
			},
		)
	}
	for _, kind := range actorTypes {
		comesBack(t, kind, (*writer).value, func(r *reader) reflect.Value {
			v := reflect.New(kind).Elem()
			r.value(positionOf(v), v)
			return v
		})
	}
}

var holidays = schedule.Calendar{Name: "holidays", Dates: []string{"12-25 Christmas"}}

var sameMessage = cmp.Options{
	protocmp.Transform(), cmp.Exporter(func(reflect.Type) bool { return true }),
	cmp.Comparer(func(a, b *store.Definition) bool {
		return a == b ||
			(a != nil && b != nil && a.Zone == b.Zone && a.Compat == b.Compat && proto.Equal(a.Record, b.Record) &&
				a.Schedule.Next(time.Time{}).Equal(b.Schedule.Next(time.Time{})))
	}),
	cmp.Comparer(func(a, b *store.Catalog) bool {
		return a == b || (a != nil && b != nil && proto.Equal(a.Source(), b.Source()))
	}),
}

func comesBack(t *testing.T, kind reflect.Type, write func(*writer, reflect.Value), read func(*reader) reflect.Value) {
	written := func(v reflect.Value) []byte {
		w := writer{}
		write(&w, v)
		if w.err != nil {
			t.Fatalf("%v: %v", kind, w.err)
		}
		return w.out
	}
	breaks := func(b []byte) (err error) {
		defer recoverCorrupt(&err)
		read(&reader{in: b})
		return nil
	}
	full := reflect.New(kind).Elem()
	filler{}.fill(full)
	for _, v := range []reflect.Value{full, emptyOf(kind)} {
		all := written(v)
		r := reader{in: all}
		again := read(&r)
		if kind.Kind() != reflect.Pointer { // actors are pointers, and have timers and ports
			if diff := cmp.Diff(v.Interface(), again.Interface(), sameMessage); diff != "" {
				t.Errorf("%v (-written +read):\n%s", kind, diff)
			}
		}
		if len(r.in) > 0 || !bytes.Equal(written(again), all) {
			t.Errorf("%v: %d bytes are left, and it reads as\n%+v\nand was\n%+v", kind, len(r.in), again, v)
		}
		for _, length := range []int{0, len(all) / 3, len(all) / 2, len(all) - 1} {
			if length < len(all) && breaks(all[:length]) == nil {
				t.Errorf("%v: %d of %d bytes are read as all", kind, length, len(all))
			}
		}
	}
}

func TestEncodeErrors(t *testing.T) {
	for name, write := range map[string]func(*writer){
		"an unknown message":         func(w *writer) { w.message(struct{ A int }{1}) },
		"an unknown value in a list": func(w *writer) { w.value(reflect.ValueOf([]any{struct{ A int }{1}})) },
		"a channel":                  func(w *writer) { w.value(reflect.ValueOf(make(chan int))) },
		"a half-read snapshot":       func(w *writer) { w.value(reflect.ValueOf(&store.Snapshot{})) },
	} {
		w := writer{}
		write(&w)
		if w.err == nil {
			t.Errorf("%s is written as %x", name, w.out)
		}
	}
}

func TestDecodeErrors(t *testing.T) {
	last := uint64(len(kinds().types))
	for name, read := range map[string]func(*reader) any{
		"a message of no kind":      func(r *reader) any { r.in = []byte{0, 0, 0}; return r.kind() },
		"a message of a later kind": func(r *reader) any { r.in = binary.AppendUvarint(nil, last+1); return r.kind() },
		"a reference to nothing": func(r *reader) any {
			r.in = []byte{2}
			return reads[*actors.Roster](r)
		},
		"a reference to something else": func(r *reader) any {
			r.in = []byte{2}
			r.seen = []reflect.Value{reflect.ValueOf("")}
			return reads[*actors.Roster](r)
		},
		"a list that is too long": func(r *reader) any {
			r.in = []byte{200, 1, 0}
			return reads[[]string](r)
		},
	} {
		var got any
		err := func() (err error) {
			defer recoverCorrupt(&err)
			got = read(&reader{})
			return nil
		}()
		if err == nil {
			t.Errorf("%s is read as %v", name, got)
		}
	}
}

// positionOf returns the index of a value's type in this build's layout.
func positionOf(v reflect.Value) int { return kinds().shapes[address(v.Type())] }

func reads[T any](r *reader) (to T) {
	v := reflect.ValueOf(&to).Elem()
	r.value(positionOf(v), v)
	return to
}

// emptyOf returns an empty value. For a pointer type, it points to one.
func emptyOf(kind reflect.Type) reflect.Value {
	if kind.Kind() == reflect.Pointer {
		return reflect.New(kind.Elem())
	}
	return reflect.New(kind).Elem()
}

// filler sets everything in a value, unexported fields too. It has one pointer of each type.
type filler map[reflect.Type]reflect.Value

func (f filler) fill(v reflect.Value) {
	t := v.Type()
	switch cachedForm(t) {
	case asPort, asSnapshot:
		return
	case asLocation:
		v.Set(reflect.ValueOf(time.UTC))
		return
	case asDefinition:
		j := &orrerypb.Job{Name: "a", Schedule: "@daily", Days: &orrerypb.Days{Only: []string{holidays.Name}}}
		v.Set(reflect.ValueOf(store.Define(
			&orrerypb.JobRecord{Uid: 7, Job: j},
			job.ClusterConfig{Zone: "Asia/Tokyo", Calendars: schedule.NewCalendars(holidays)},
		)))
		return
	case asCalendars:
		v.Set(reflect.ValueOf(schedule.NewCalendars(holidays)))
		return
	case asCatalog:
		v.Set(reflect.ValueOf(store.NewCatalog(&orrerypb.Catalog{
			Revision: 3,
			ZoneSet:  2,
			Records: []*orrerypb.NamedRecord{
				{Named: wire.FromCalendar(holidays)},
				{Named: wire.FromPause(pause.Pause{Name: "p", Schedule: "@daily", For: time.Hour})},
			},
		})))
		return
	}
	switch v.Kind() {
	case reflect.Bool:
		v.SetBool(true)
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		v.SetInt(-100)
	case reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		v.SetUint(200)
	case reflect.String:
		v.SetString("text")
	case reflect.Func:
		v.Set(reflect.MakeFunc(t, nil))
	case reflect.Array:
		for i := range v.Len() {
			f.fill(v.Index(i))
		}
	case reflect.Slice:
		v.Set(reflect.MakeSlice(t, 2, 2))
		f.fill(v.Index(0))
		f.fill(v.Index(1))
	case reflect.Map:
		key, value := reflect.New(t.Key()).Elem(), reflect.New(t.Elem()).Elem()
		f.fill(key)
		f.fill(value)
		v.Set(reflect.MakeMap(t))
		v.SetMapIndex(key, value)
	case reflect.Struct:
		for _, field := range v.Fields() {
			f.fill(reflect.NewAt(field.Type(), unsafe.Pointer(field.UnsafeAddr())).Elem())
		}
	case reflect.Pointer:
		if _, known := f[t]; !known {
			f[t] = reflect.New(t.Elem())
			if cachedForm(t) != asProto {
				f.fill(f[t].Elem())
			} else if m := f[t].Interface().(proto.Message).ProtoReflect(); m.Descriptor().Fields().Len() > 0 {
				m.SetUnknown([]byte{0xf8, 0xff, 0x07, 1}) // a field that this release does not know
			}
		}
		v.Set(f[t])
	case reflect.Interface:
		for _, kind := range kinds().types {
			if kind.AssignableTo(t) && kind.Kind() == reflect.Struct {
				held := reflect.New(kind).Elem()
				v.Set(held)
				return
			}
		}
	}
}

// TestAllMessagesAreKnown checks that actors.Kinds is complete, because a step with an unlisted message
// cannot be replayed.
func TestAllMessagesAreKnown(t *testing.T) {
	known := map[string]bool{}
	for _, kind := range kinds().types {
		known[instrument.TypeName(kind)] = true
	}
	files, err := filepath.Glob("../../../actors/*.go")
	if err != nil {
		t.Fatal(err)
	}
	const dispatch = "../../../actors/internal/dispatch/"
	files = append(files, dispatch+"dispatcher.go", dispatch+"from_store.go")
	aliases := aliasesIn(t, "../../../actors/internal/actor/*.go", dispatch+"*/*.go")
	handled := 0
	for _, file := range files {
		if strings.HasSuffix(file, "_test.go") {
			continue
		}
		parsed, err := parser.ParseFile(token.NewFileSet(), file, nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		ast.Inspect(parsed, func(n ast.Node) bool {
			f, ok := n.(*ast.FuncDecl)
			if !ok {
				return true
			}
			routesProposals := parsed.Name.Name == "dispatch" && f.Name.Name == "proposed"
			if f.Name.Name != "Receive" && !routesProposals {
				return false
			}
			ast.Inspect(f, func(n ast.Node) bool {
				c, ok := n.(*ast.CaseClause)
				if !ok {
					return true
				}
				for _, expr := range c.List {
					name := typeIn(parsed.Name.Name, expr)
					if target, isAlias := aliases[name]; isAlias {
						name = target
					}
					handled++
					if !known[instrument.PublicName(name)] {
						t.Errorf("%s is handled in %s.%s and is not in actors.Kinds",
							name, f.Recv.List[0].Names[0], f.Name)
					}
				}
				return true
			})
			return false
		})
	}
	if handled < 50 {
		t.Errorf("only %d messages are handled: this sees nothing", handled)
	}
}

// aliasesIn returns the type that each alias in some files stands for. Both are written as Go prints types.
func aliasesIn(t *testing.T, patterns ...string) map[string]string {
	aliases := map[string]string{}
	for _, pattern := range patterns {
		files, err := filepath.Glob(pattern)
		if err != nil {
			t.Fatal(err)
		}
		for _, file := range files {
			parsed, err := parser.ParseFile(token.NewFileSet(), file, nil, 0)
			if err != nil {
				t.Fatal(err)
			}
			for n := range ast.Preorder(parsed) {
				if spec, ok := n.(*ast.TypeSpec); ok && spec.Assign.IsValid() {
					aliases[typeIn(parsed.Name.Name, spec.Name)] = typeIn(parsed.Name.Name, spec.Type)
				}
			}
		}
	}
	return aliases
}

// typeIn returns the type, as Go prints it, that an expression in a package refers to.
func typeIn(in string, expr ast.Expr) string {
	switch e := expr.(type) {
	case *ast.StarExpr:
		return "*" + typeIn(in, e.X)
	case *ast.SelectorExpr:
		return typeIn("", e.X) + "." + e.Sel.Name
	case *ast.Ident:
		if in != "" {
			return in + "." + e.Name
		}
		return e.Name
	}
	return "?"
}

// An actor without a type stops the recording of every member that runs it.
func TestEveryRecordedActorHasAType(t *testing.T) {
	if len(actorTypes) != len(actorNames) {
		t.Errorf("%d types for the actors %v", len(actorTypes), actorNames)
	}
}
