package main

import (
	"google.golang.org/protobuf/compiler/protogen"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// writeMerge writes a function that reads fields in the form in which we write them, and gives up on any other.
func (f *file) writeMerge(m *protogen.Message) {
	f.line("func merge%s(m *%s, b []byte, depth int) bool {", m.GoIdent.GoName, m.GoIdent)
	f.line("r := %s(b)", fieldPackage.Ident("NewReader"))
	f.line("r.Require(depth > 0)")
	f.line("for r.More() { switch r.Varint() {")
	for _, field := range m.Fields {
		f.line("case %d:", tag(field))
		f.mergeField(field, "m."+field.GoName)
	}
	f.line("default: return false } }")
	f.line("return r.Done() }\n")
}

// packedRoom bounds the elements that are allocated ahead for a packed list, whose bytes only limit their number.
const packedRoom = 64

func (f *file) mergeField(field *protogen.Field, target string) {
	switch {
	case field.Desc.IsMap():
		key, value := entryOf(field)
		f.line("entry := %s(r.Bytes())", fieldPackage.Ident("NewReader"))
		f.line("entry.Require(entry.Varint() == %d)", tag(key))
		f.readNew(key, "entry", "k")
		f.line("entry.Require(entry.Varint() == %d)", tag(value))
		f.readNew(value, "entry", "v")
		f.line("r.Require(entry.Done())")
		f.line("if %s == nil { %[1]s = map[string]%s{} }", target, f.goType(value))
		f.line("%s[k] = v", target)
	case field.Desc.IsPacked():
		f.line("list := r.Bytes()")
		f.line("%s = %s(%[1]s, min(len(list), %[3]d))", target, protogen.GoImportPath("slices").Ident("Grow"), packedRoom)
		f.line("packed := %s(list)", fieldPackage.Ident("NewReader"))
		f.line("for packed.More() { %s = append(%[1]s, %s) }", target, f.scalar(field, "packed"))
		f.line("r.Require(packed.Done())")
	case field.Desc.IsList():
		f.readNew(field, "r", "v")
		f.line("%s = append(%[1]s, v)", target)
	case inOneof(field):
		f.line("o, ok := m.%s.(*%s)", field.Oneof.GoName, field.GoIdent)
		f.line("if !ok { o = new(%s); m.%s = o }", field.GoIdent, field.Oneof.GoName)
		f.readInto(field, "o."+field.GoName)
	case isPointer(field):
		f.readNew(field, "r", "v")
		f.line("%s = &v", target)
	case isBytes(field) && !field.Desc.HasPresence():
		f.line("%s = append([]byte(nil), r.Bytes()...)", target)
	default:
		f.readInto(field, target)
	}
}

// readNew declares a variable with the next value of a Reader.
func (f *file) readNew(field *protogen.Field, reader, variable string) {
	if field.Message == nil {
		f.line("%s := %s", variable, f.scalar(field, reader))
		return
	}
	f.line("%s := new(%s)", variable, field.Message.GoIdent)
	f.readMessage(field, reader, variable)
}

// readInto replaces a scalar with the next value of r, or merges that into a message.
func (f *file) readInto(field *protogen.Field, target string) {
	if field.Message == nil {
		f.line("%s = %s", target, f.scalar(field, "r"))
		return
	}
	f.line("if %s == nil { %[1]s = new(%s) }", target, field.Message.GoIdent)
	f.readMessage(field, "r", target)
}

func (f *file) readMessage(field *protogen.Field, reader, target string) {
	merge := f.function(field.Message, "merge", "MergeNested")
	f.line("%s.Require(%s(%s, %s.Bytes(), depth-1))", reader, merge, target, reader)
}

// scalar returns the expression that reads a value which is not a message.
func (f *file) scalar(field *protogen.Field, reader string) string {
	switch field.Desc.Kind() {
	case protoreflect.StringKind:
		return reader + ".Text()"
	case protoreflect.BytesKind:
		return f.copyOf(field, reader+".Bytes()")
	case protoreflect.Fixed64Kind:
		return reader + ".Fixed64()"
	case protoreflect.BoolKind:
		return reader + ".Varint() != 0"
	}
	return f.code("%s(%s.Varint())", f.goType(field), reader)
}
