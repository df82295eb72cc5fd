package main

import (
	"cmp"
	"fmt"
	"slices"

	"google.golang.org/protobuf/compiler/protogen"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// plainFields returns the fields outside oneofs, by number. The library encodes them first, then the oneofs, and
// last the unknown fields.
func plainFields(m *protogen.Message) []*protogen.Field {
	fields := slices.DeleteFunc(slices.Clone(m.Fields), inOneof)
	slices.SortFunc(fields, func(a, b *protogen.Field) int { return cmp.Compare(a.Desc.Number(), b.Desc.Number()) })
	return fields
}

func oneofs(m *protogen.Message) []*protogen.Oneof {
	return slices.DeleteFunc(slices.Clone(m.Oneofs), func(o *protogen.Oneof) bool { return o.Desc.IsSynthetic() })
}

func inOneof(field *protogen.Field) bool {
	return field.Oneof != nil && !field.Oneof.Desc.IsSynthetic()
}

func isBytes(field *protogen.Field) bool { return field.Desc.Kind() == protoreflect.BytesKind }

// isPointer reports whether a field is an optional scalar that Go holds by a pointer.
func isPointer(field *protogen.Field) bool {
	return field.Desc.HasOptionalKeyword() && field.Message == nil && !isBytes(field)
}

// entryOf returns the two fields of a map's entries.
func entryOf(field *protogen.Field) (key, value *protogen.Field) {
	return field.Message.Fields[0], field.Message.Fields[1]
}

// wireType returns the type of one value of a field.
func wireType(field *protogen.Field) protowire.Type {
	switch field.Desc.Kind() {
	case protoreflect.BoolKind, protoreflect.EnumKind,
		protoreflect.Int32Kind, protoreflect.Int64Kind, protoreflect.Uint32Kind, protoreflect.Uint64Kind:
		return protowire.VarintType
	case protoreflect.StringKind, protoreflect.BytesKind, protoreflect.MessageKind:
		return protowire.BytesType
	case protoreflect.Fixed64Kind:
		if !field.Desc.IsList() {
			return protowire.Fixed64Type
		}
	}
	panic(fmt.Sprintf("codecgen: the type of %s is not implemented", field.Desc.FullName()))
}

func tag(field *protogen.Field) uint64 {
	kind := wireType(field)
	if field.Desc.IsPacked() {
		kind = protowire.BytesType
	}
	return protowire.EncodeTag(field.Desc.Number(), kind)
}

// goType returns the type of one value of a field.
func (f *file) goType(field *protogen.Field) string {
	switch field.Desc.Kind() {
	case protoreflect.MessageKind:
		return f.code("*%s", field.Message.GoIdent)
	case protoreflect.EnumKind:
		return f.code("%s", field.Enum.GoIdent)
	case protoreflect.BytesKind:
		return "[]byte"
	case protoreflect.Fixed64Kind:
		return "uint64"
	}
	return field.Desc.Kind().String()
}

// present returns the condition under which a plain field of m is encoded.
func present(field *protogen.Field) string {
	name := "m." + field.GoName
	switch {
	case field.Desc.HasPresence():
		return name + " != nil"
	case field.Desc.IsList() || wireType(field) == protowire.BytesType:
		return "len(" + name + ") > 0"
	case field.Desc.Kind() == protoreflect.BoolKind:
		return name
	}
	return name + " != 0"
}

// valueOf returns the value of a plain field of m that is present.
func valueOf(field *protogen.Field) string {
	if isPointer(field) {
		return "*m." + field.GoName
	}
	return "m." + field.GoName
}
