package main

import (
	"slices"

	"google.golang.org/protobuf/compiler/protogen"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// keysOnStack is how many keys of a map are sorted without an allocation. Few jobs have more options or tags.
const keysOnStack = 8

func (f *file) writeSize(m *protogen.Message) {
	f.line("func size%s(m *%s) int { if m == nil { return 0 }", m.GoIdent.GoName, m.GoIdent)
	f.line("n := len(*unknown%s.In(m))", m.GoIdent.GoName)
	for _, field := range plainFields(m) {
		f.line("if %s {", present(field))
		f.sizeField(field, valueOf(field))
		f.line("}")
	}
	for _, oneof := range oneofs(m) {
		f.switchOneof(oneof, f.sizeField)
	}
	f.line("return n }\n")
}

func (f *file) sizeField(field *protogen.Field, v string) {
	switch {
	case field.Desc.IsMap():
		key, value := entryOf(field)
		entry := f.sizeOf(key, "k") + " + " + f.sizeOf(value, "v")
		f.line("for k, v := range %s { n += %s }", v, f.sizeWrapped(field, entry))
	case field.Desc.IsPacked():
		f.line("packed := 0")
		f.line("for _, v := range %s { packed += %s(%s) }", v, wirePackage.Ident("SizeVarint"), f.varint(field, "v"))
		f.line("n += %s", f.sizeWrapped(field, "packed"))
	case field.Desc.IsList():
		f.line("for _, v := range %s { n += %s }", v, f.sizeOf(field, "v"))
	default:
		f.line("n += %s", f.sizeOf(field, v))
	}
}

// sizeOf returns the size of one value with its tag.
func (f *file) sizeOf(field *protogen.Field, v string) string {
	tagSize := protowire.SizeVarint(tag(field))
	switch field.Desc.Kind() {
	case protoreflect.MessageKind:
		return f.sizeWrapped(field, f.code("%s(%s)", f.function(field.Message, "size", "Size"), v))
	case protoreflect.StringKind, protoreflect.BytesKind:
		return f.sizeWrapped(field, "len("+v+")")
	case protoreflect.Fixed64Kind:
		return f.code("%d + 8", tagSize)
	}
	return f.code("%d + %s(%s)", tagSize, wirePackage.Ident("SizeVarint"), f.varint(field, v))
}

// sizeWrapped returns the size of a tag, a length, and content of that length.
func (f *file) sizeWrapped(field *protogen.Field, length string) string {
	return f.code("%d + %s(%s)", protowire.SizeVarint(tag(field)), wirePackage.Ident("SizeBytes"), length)
}

func (f *file) varint(field *protogen.Field, v string) string {
	if field.Desc.Kind() == protoreflect.BoolKind {
		return f.code("%s(%s)", wirePackage.Ident("EncodeBool"), v)
	}
	return "uint64(" + v + ")"
}

// writePut takes everything in reverse order, since a Writer moves backward.
func (f *file) writePut(m *protogen.Message) {
	writer := fieldPackage.Ident("Writer")
	f.line("func put%s(w %s, m *%s) %s { if m == nil { return w }", m.GoIdent.GoName, writer, m.GoIdent, writer)
	f.line("if b := *unknown%s.In(m); len(b) > 0 { w = w.Raw(b) }", m.GoIdent.GoName)
	for _, oneof := range slices.Backward(oneofs(m)) {
		f.switchOneof(oneof, f.putField)
	}
	for _, field := range slices.Backward(plainFields(m)) {
		f.line("if %s {", present(field))
		f.putField(field, valueOf(field))
		f.line("}")
	}
	f.line("return w }\n")
}

func (f *file) putField(field *protogen.Field, v string) {
	switch {
	case field.Desc.IsMap():
		key, value := entryOf(field)
		f.line("for _, k := range %s(make([]string, 0, %d), %s) {", fieldPackage.Ident("Descending"), keysOnStack, v)
		f.line("end := w.Free()")
		f.putValue(value, v+"[k]")
		f.putValue(key, "k")
		f.line("w = w.Wrap(%d, end) }", tag(field))
	case field.Desc.IsPacked():
		f.line("end := w.Free()")
		f.line("for i := len(%s) - 1; i >= 0; i-- { w = w.RawVarint(%s) }", v, f.varint(field, v+"[i]"))
		f.line("w = w.Wrap(%d, end)", tag(field))
	case field.Desc.IsList():
		f.line("for i := len(%s) - 1; i >= 0; i-- {", v)
		f.putValue(field, v+"[i]")
		f.line("}")
	default:
		f.putValue(field, v)
	}
}

func (f *file) putValue(field *protogen.Field, v string) {
	switch field.Desc.Kind() {
	case protoreflect.MessageKind:
		f.line("w = %s(w, %s).Wrap(%d, w.Free())", f.function(field.Message, "put", "PutNested"), v, tag(field))
	case protoreflect.StringKind:
		f.line("w = w.Text(%d, %s)", tag(field), v)
	case protoreflect.BytesKind:
		f.line("w = w.Bytes(%d, %s)", tag(field), v)
	case protoreflect.Fixed64Kind:
		f.line("w = w.Fixed64(%d, %s)", tag(field), v)
	default:
		f.line("w = w.Varint(%d, %s)", tag(field), f.varint(field, v))
	}
}
