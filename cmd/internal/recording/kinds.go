package recording

import (
	"crypto/sha256"
	"encoding/hex"
	"reflect"
	"sync"

	"github.com/orrery-scheduler/orrery/actors"
)

// catalogue lists the types that this build can write and read.
type catalogue struct {
	layout
	says   []byte                  // the layout as recordings contain it
	protos []byte                  // the fields of protobuf messages, which need no layout to be read
	hash   string                  // of both
	types  []reflect.Type          // of messages, numbered from 1
	kinds  map[uintptr]uint16      // by the address of the type
	forms  map[uintptr]form        // likewise, of all types in messages and actors
	shapes map[uintptr]int         // likewise: their positions in the layout
	named  map[string]reflect.Type // the same, by name
}

// address identifies a type. As a key it is several times faster than the type itself, and every
// message is looked up.
func address(t reflect.Type) uintptr { return reflect.ValueOf(t).Pointer() }

// kinds builds the catalogue once.
var kinds = sync.OnceValue(func() *catalogue {
	c := &catalogue{kinds: map[uintptr]uint16{}, forms: map[uintptr]form{}, shapes: map[uintptr]int{}, named: map[string]reflect.Type{}}
	c.Acts, c.Actors = acts[:], names
	for _, value := range actors.Kinds() {
		t := reflect.TypeOf(value)
		c.types = append(c.types, t)
		c.kinds[address(t)] = uint16(len(c.types))
		c.Kinds = append(c.Kinds, c.add(c, t))
	}
	for _, t := range actorTypes {
		c.States = append(c.States, c.add(c, t))
	}
	for a := range acts {
		c.acts = append(c.acts, act(a))
	}
	c.says = c.encode()
	sum := sha256.Sum256(append(c.protos, c.says...))
	c.hash = hex.EncodeToString(sum[:8])
	return c
})

// Layout identifies the structure of messages, actors and acts in this build. A recording can be
// replayed by any build with the same layout.
func Layout() string { return kinds().hash }

// kindOf returns the number of a message's type, or 0 if it is unknown.
func kindOf(msg any) uint16 { return kindOfType(reflect.TypeOf(msg)) }

func kindOfType(t reflect.Type) uint16 { return kinds().kinds[address(t)] }

func formsOf(t reflect.Type) form { return kinds().forms[address(t)] }
