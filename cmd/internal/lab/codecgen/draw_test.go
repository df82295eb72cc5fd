package main

import (
	"reflect"
	"slices"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"pgregory.net/rapid"
)

// drawing fills messages at random.
type drawing struct {
	*rapid.T
	unknown bool // with unknown fields
	invalid bool // with strings that are not UTF-8
}

func (d drawing) below(n int) int { return rapid.IntRange(0, n-1).Draw(d.T, "choice") }

func (d drawing) oneIn(n int) bool { return d.below(n) == n-1 }

func (d drawing) message(kind protoreflect.MessageType) proto.Message {
	m := kind.New()
	d.fill(m, 3)
	return m.Interface()
}

func (d drawing) fill(m protoreflect.Message, depth int) {
	if fields := m.Descriptor().Fields(); fields.Len() > 0 {
		for range d.below(3*depth + 1) {
			d.set(m, fields.Get(d.below(fields.Len())), depth-1)
		}
	}
	if d.unknown && d.oneIn(3) {
		m.SetUnknown(d.field(1000))
	}
}

func (d drawing) set(m protoreflect.Message, f protoreflect.FieldDescriptor, depth int) {
	switch {
	case f.IsMap():
		pairs := m.Mutable(f).Map()
		for range d.below(keysOnStack + 4) {
			pairs.Set(protoreflect.ValueOf(d.text()).MapKey(), d.value(pairs.NewValue(), min(depth, 1)))
		}
	case f.IsList():
		list := m.Mutable(f).List()
		for range d.below(4) {
			list.Append(d.value(list.NewElement(), depth))
		}
	default:
		m.Set(f, d.value(m.NewField(f), depth))
	}
}

// value returns a value of the same type as empty.
func (d drawing) value(empty protoreflect.Value, depth int) protoreflect.Value {
	switch v := empty.Interface().(type) {
	case protoreflect.Message:
		d.fill(v, depth)
		return empty
	case string:
		return protoreflect.ValueOf(d.text())
	case []byte:
		return protoreflect.ValueOf(d.bytes())
	case bool:
		return protoreflect.ValueOf(d.oneIn(2))
	default:
		number := reflect.ValueOf(rapid.Int64().Draw(d.T, "number"))
		return protoreflect.ValueOf(number.Convert(reflect.TypeOf(v)).Interface())
	}
}

func (d drawing) bytes() []byte { return rapid.SliceOfN(rapid.Byte(), 0, 4).Draw(d.T, "bytes") }

func (d drawing) text() string {
	switch {
	case d.invalid && d.oneIn(4):
		return []string{"\xff", "a\xc3", "\xed\xa0\x80", "\xc0\x80"}[d.below(4)]
	case d.oneIn(8):
		return strings.Repeat("x", 120+d.below(16)) // around the first length that takes two bytes
	}
	return rapid.StringN(0, 3, -1).Draw(d.T, "text")
}

// field returns a well-formed field of any wire type.
func (d drawing) field(number protowire.Number) []byte {
	kind := []protowire.Type{
		protowire.VarintType, protowire.BytesType, protowire.Fixed32Type, protowire.Fixed64Type,
		protowire.StartGroupType,
	}[d.below(5)]
	b := protowire.AppendTag(nil, number, kind)
	switch kind {
	case protowire.VarintType:
		return protowire.AppendVarint(b, rapid.Uint64().Draw(d.T, "varint"))
	case protowire.BytesType:
		return protowire.AppendBytes(b, d.bytes())
	case protowire.Fixed32Type:
		return protowire.AppendFixed32(b, 1)
	case protowire.Fixed64Type:
		return protowire.AppendFixed64(b, 1)
	}
	return protowire.AppendGroup(b, number, nil)
}

// plantNils sets some elements, values of maps, wrappers of oneofs and their content to nil, as only Go code can.
func (d drawing) plantNils(v reflect.Value) {
	switch v.Kind() {
	case reflect.Pointer, reflect.Interface:
		if !v.IsNil() && v.CanSet() && d.oneIn(4) {
			v.Set(reflect.Zero(reflect.TypeOf(v.Interface())))
		}
		d.plantNils(v.Elem())
	case reflect.Struct:
		for _, f := range v.Fields() {
			if f.CanSet() {
				d.plantNils(f)
			}
		}
	case reflect.Slice:
		for i := range v.Len() {
			d.plantNils(v.Index(i))
		}
	case reflect.Map:
		if v.Len() > 0 && d.oneIn(2) {
			v.SetMapIndex(reflect.ValueOf("nil"), reflect.Zero(v.Type().Elem()))
		}
	}
}

// damage changes one field of an encoded message, at any depth. The lengths around it stay right.
func (d drawing) damage(b []byte) []byte {
	var fields [][]byte
	for rest := b; len(rest) > 0; {
		_, _, n := protowire.ConsumeField(rest)
		if n < 0 {
			return append(d.bytes(), b...)
		}
		fields = append(fields, rest[:n:n])
		rest = rest[n:]
	}
	if len(fields) == 0 {
		return d.bytes()
	}
	i := d.below(len(fields))
	fields[i] = d.damageField(fields[i])
	return slices.Concat(fields...)
}

func (d drawing) damageField(f []byte) []byte {
	number, kind, n := protowire.ConsumeTag(f)
	if kind == protowire.BytesType && d.oneIn(2) {
		content, _ := protowire.ConsumeBytes(f[n:])
		return protowire.AppendBytes(f[:n:n], d.damage(content))
	}
	switch d.below(5) {
	case 0:
		return f[:d.below(len(f))]
	case 1:
		return append(f, d.field(number)...)
	case 2:
		return append(f, f...)
	case 3: // a tag that is longer than necessary, or too long
		return slices.Concat(f[:n-1], []byte{f[n-1] | 0x80}, slices.Repeat([]byte{0x80}, d.below(10)), []byte{0}, f[n:])
	}
	f = slices.Clone(f)
	f[d.below(len(f))] ^= 1 << d.below(8)
	return f
}
