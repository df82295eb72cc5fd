package main

import "google.golang.org/protobuf/compiler/protogen"

func (f *file) writeClone(m *protogen.Message) {
	f.line("func clone%s(m *%s) *%[2]s { if m == nil { return nil }", m.GoIdent.GoName, m.GoIdent)
	f.line("c := new(%s)", m.GoIdent)
	for _, field := range plainFields(m) {
		f.cloneField(field, "c."+field.GoName, valueOf(field))
	}
	for _, oneof := range oneofs(m) {
		f.switchOneof(oneof, func(field *protogen.Field, v string) {
			f.line("c.%s = &%s{%s: %s}", oneof.GoName, field.GoIdent, field.GoName, f.copyOf(field, v))
		})
	}
	f.line("if b := *unknown%s.In(m); len(b) > 0 { *unknown%[1]s.In(c) = append([]byte{}, b...) }", m.GoIdent.GoName)
	f.line("return c }\n")
}

func (f *file) cloneField(field *protogen.Field, target, v string) {
	switch {
	case field.Desc.IsMap():
		_, value := entryOf(field)
		f.line("if %s { %s = make(map[string]%s, len(%s))", present(field), target, f.goType(value), v)
		f.line("for k, v := range %s { %s[k] = %s } }", v, target, f.copyOf(value, "v"))
	case field.Desc.IsList() && needsCopy(field):
		f.line("if %s { %s = make([]%s, len(%s))", present(field), target, f.goType(field), v)
		f.line("for i, v := range %s { %s[i] = %s } }", v, target, f.copyOf(field, "v"))
	case field.Desc.IsList():
		f.line("if %s { %s = append(%[2]s, %s...) }", present(field), target, v)
	case isPointer(field):
		f.line("if %s { v := %s; %s = &v }", present(field), v, target)
	case needsCopy(field):
		f.line("if %s { %s = %s }", present(field), target, f.copyOf(field, v))
	default:
		f.line("%s = %s", target, v)
	}
}

// needsCopy reports whether an assignment of one value would share memory that can change.
func needsCopy(field *protogen.Field) bool { return field.Message != nil || isBytes(field) }

// copyOf returns a deep copy of one value. As in the library, the copy of a nil element is empty, and not nil.
func (f *file) copyOf(field *protogen.Field, v string) string {
	switch {
	case field.Message != nil:
		return f.code("%s(%s(%s))", fieldPackage.Ident("OrNew"), f.function(field.Message, "clone", "Clone"), v)
	case isBytes(field):
		return "append([]byte{}, " + v + "...)"
	}
	return v
}
