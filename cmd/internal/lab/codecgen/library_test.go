package main

import (
	"bytes"
	"fmt"
	"reflect"
	"slices"
	"testing"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"pgregory.net/rapid"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/supervisorpb"
	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
	"github.com/orrery-scheduler/orrery/internal/codec"
	"github.com/orrery-scheduler/orrery/internal/codec/field"
	_ "github.com/orrery-scheduler/orrery/internal/fixedseed"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// This file compares the generated code with the protobuf library.

var library = proto.MarshalOptions{Deterministic: true}

type failer interface {
	Fatalf(format string, args ...any)
}

// kinds returns all messages that have generated code, and one that has none.
func kinds(t failer) (all []protoreflect.MessageType) {
	names := []protoreflect.FullName{"orrery.v1.Notification"}
	for _, name := range hot {
		names = append(names, protoreflect.FullName("orrery.v1."+name))
	}
	messages := supervisorpb.File_supervisor_proto.Messages()
	for i := range messages.Len() {
		names = append(names, messages.Get(i).FullName())
	}
	for _, name := range names {
		kind, err := protoregistry.GlobalTypes.FindMessageByName(name)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		all = append(all, kind)
	}
	return all
}

func forEachKind(t *testing.T, check func(*rapid.T, protoreflect.MessageType)) {
	for _, kind := range kinds(t) {
		t.Run(string(kind.Descriptor().FullName()), rapid.MakeCheck(func(t *rapid.T) { check(t, kind) }))
	}
}

// visit calls fn for the corresponding parts of two messages, until it returns false.
func visit(a, b reflect.Value, fn func(a, b reflect.Value) bool) bool {
	if !a.IsValid() || !b.IsValid() {
		return true
	}
	ok := fn(a, b)
	switch a.Kind() {
	case reflect.Pointer, reflect.Interface:
		ok = ok && visit(a.Elem(), b.Elem(), fn)
	case reflect.Struct:
		for i := 1; i < a.NumField(); i++ {
			ok = ok && visit(a.Field(i), b.Field(i), fn)
		}
		if a.Field(0).CanInterface() { // else it is the library's own state
			ok = ok && visit(a.Field(0), b.Field(0), fn)
		}
	case reflect.Slice:
		for i := range a.Len() {
			ok = ok && visit(a.Index(i), b.Index(i), fn)
		}
	case reflect.Map:
		for _, key := range a.MapKeys() {
			ok = ok && visit(a.MapIndex(key), b.MapIndex(key), fn)
		}
	}
	return ok
}

func isReference(v reflect.Value) bool {
	return v.Kind() == reflect.Pointer || v.Kind() == reflect.Slice || v.Kind() == reflect.Map
}

// same is like proto.Equal, and also tells nil from empty.
func same(a, b proto.Message) bool {
	return proto.Equal(a, b) && visit(reflect.ValueOf(a), reflect.ValueOf(b), func(a, b reflect.Value) bool {
		return !isReference(a) || a.IsNil() == b.IsNil()
	})
}

// separate reports whether equal messages share nothing that can change.
func separate(a, b proto.Message) bool {
	return visit(reflect.ValueOf(a), reflect.ValueOf(b), func(a, b reflect.Value) bool {
		return !isReference(a) || a.IsNil() || (a.Kind() == reflect.Slice && a.Cap() == 0) || a.Pointer() != b.Pointer()
	})
}

// compareEncoding returns the encoding of m, or nil if it has none.
func compareEncoding(t failer, m proto.Message) []byte {
	want, wantErr := library.Marshal(m)
	got, err := codec.Marshal(m)
	if !reflect.DeepEqual(got, want) || fmt.Sprint(err) != fmt.Sprint(wantErr) {
		t.Fatalf("Marshal of %T %[1]v:\n got %x, %v\nwant %x, %v", m, got, err, want, wantErr)
	}
	if wantErr != nil {
		want = nil
	}
	got, err = codec.Append([]byte("before"), m)
	if string(got) != "before"+string(want) || fmt.Sprint(err) != fmt.Sprint(wantErr) {
		t.Fatalf("Append of %T %[1]v:\n got %x, %v\nwant %x, %v", m, got, err, want, wantErr)
	}
	if codec.Size(m) != proto.Size(m) {
		t.Fatalf("Size of %T %[1]v: got %d, want %d", m, codec.Size(m), proto.Size(m))
	}
	if clone := codec.Clone(m); !same(clone, proto.Clone(m)) || !separate(clone, m) {
		t.Fatalf("Clone of %T %[1]v differs or shares memory: %v", m, clone)
	}
	return want
}

// compareDecoding decodes b into got.
func compareDecoding(t failer, b []byte, got proto.Message) error {
	want := got.ProtoReflect().New().Interface()
	wantErr := proto.Unmarshal(b, want)
	input := bytes.Clone(b)
	err := codec.Unmarshal(input, got)
	if !bytes.Equal(input, b) {
		t.Fatalf("Unmarshal of %x into %T changed its input", b, got)
	}
	clear(input)
	if !same(got, want) || fmt.Sprint(err) != fmt.Sprint(wantErr) {
		t.Fatalf("Unmarshal of %x into %T:\n got %[2]v, %v\nwant %v, %v", b, got, err, want, wantErr)
	}
	return err
}

func TestAnyMessageIsEncodedAsByTheLibrary(t *testing.T) {
	forEachKind(t, func(t *rapid.T, kind protoreflect.MessageType) {
		d := drawing{t, rapid.Bool().Draw(t, "unknown"), rapid.Bool().Draw(t, "invalid")}
		m := d.message(kind)
		if d.oneIn(2) {
			d.plantNils(reflect.ValueOf(&m).Elem())
		}
		_ = compareDecoding(t, compareEncoding(t, m), kind.New().Interface())
	})
}

func TestAnyBytesAreDecodedAsByTheLibrary(t *testing.T) {
	forEachKind(t, func(t *rapid.T, kind protoreflect.MessageType) {
		d := drawing{T: t}
		used := d.message(kind)
		b := slices.Concat(compareEncoding(t, used), compareEncoding(t, d.message(kind))) // which merges them
		for range 4 {
			_ = compareDecoding(t, b, used)
			b = d.damage(b)
		}
	})
}

// The library steps in when generated code gives up, so the other tests would pass if it always did.
func TestGeneratedCodeHandlesEveryField(t *testing.T) {
	for _, kind := range kinds(t) {
		fields := kind.Descriptor().Fields()
		for i := range fields.Len() {
			m := rapid.Custom(func(t *rapid.T) protoreflect.Message {
				m := kind.New()
				for d := (drawing{T: t}); d.oneIn(2) || !m.Has(fields.Get(i)); {
					d.set(m, fields.Get(i), 1)
				}
				return m
			}).Example(i).Interface()
			if codec.Size(m) == 0 {
				t.Fatalf("%s has no generated code: run make proto", fields.Get(i).FullName())
			}
			b := compareEncoding(t, m)
			if !codec.PutNested(field.NewWriter(b), m).Done() {
				t.Errorf("encoding gives up on %s", fields.Get(i).FullName())
			}
			if got := kind.New().Interface(); !codec.MergeNested(got, b, 10) || !proto.Equal(got, m) {
				t.Errorf("decoding gives up on %s, or changes it", fields.Get(i).FullName())
			}
		}
	}
}

func TestNestingIsLimitedAsByTheLibrary(t *testing.T) {
	author := &orrerypb.Author{}
	fields := author.ProtoReflect().Descriptor().Fields()
	var nested protowire.Number
	for i := range fields.Len() {
		if f := fields.Get(i); f.Message() == f.ContainingMessage() {
			nested = f.Number()
		}
	}
	const limit = protowire.DefaultRecursionLimit
	var b []byte
	for depth := 1; depth <= limit+1; depth++ {
		if depth < 100 || depth >= limit {
			if err := compareDecoding(t, b, author); (err != nil) != (depth > limit) {
				t.Fatalf("%d deep: %v", depth, err)
			}
		}
		b = protowire.AppendBytes(protowire.AppendTag(nil, nested, protowire.BytesType), b)
	}
}

func FuzzAgainstTheLibrary(f *testing.F) {
	all := kinds(f)
	for i, kind := range all {
		m := rapid.Custom(func(t *rapid.T) proto.Message { return drawing{T: t, unknown: true}.message(kind) })
		f.Add(uint8(i), compareEncoding(f, m.Example(i)))
	}
	f.Fuzz(func(t *testing.T, kind uint8, b []byte) {
		m := all[int(kind)%len(all)].New().Interface()
		if compareDecoding(t, b, m) == nil {
			compareEncoding(t, m)
		}
	})
}
