package apply

import (
	"fmt"
	"reflect"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Table has the row of each command. It is immutable.
type Table[T Subject] struct {
	rows    map[reflect.Type]*Row[T]
	unknown Row[T]
}

// NewTable returns the table of some rows. It panics if two have the same body.
func NewTable[T Subject](groups ...[]Row[T]) *Table[T] {
	t := &Table[T]{rows: map[reflect.Type]*Row[T]{}}
	for _, r := range slices.Concat(groups...) {
		if t.rows[r.body] != nil {
			panic(fmt.Sprintf("store: the command %v is declared twice", r.body))
		}
		t.rows[r.body] = &r
	}
	t.unknown = Declare(Command[T, *orrerypb.Command]{
		AdminOnly: true,
		Apply:     func(T, *orrerypb.Command) *orrerypb.Answer { panic(UnknownCommand{}) },
		NoAudit:   Internal,
	})
	return t
}

// UnknownCommand is the panic of a command that this release does not know. A command of a later version stops Apply
// before that, so its entry is malformed. The server stops.
type UnknownCommand struct{}

func (UnknownCommand) Error() string {
	return "store: command has no body, or one that this version should know but does not"
}

// Find returns the row of a command, and the body to call its functions with. If the command has no body that is
// declared, the row's Apply panics with [UnknownCommand].
func (t *Table[T]) Find(command *orrerypb.Command) (row *Row[T], body proto.Message) {
	body = bodyOf(command)
	if row = t.rows[reflect.TypeOf(body)]; row != nil {
		return row, body
	}
	return &t.unknown, command
}

// bodyOf returns the message in a command's oneof, or nil if that is not set. A wrapper that is nil or empty still has
// a kind, and gives a nil message of its type.
func bodyOf(command *orrerypb.Command) proto.Message {
	if command.GetBody() == nil {
		return nil
	}
	wrapper := reflect.ValueOf(command.Body)
	if wrapper.IsNil() {
		wrapper = reflect.New(wrapper.Type().Elem())
	}
	return wrapper.Elem().Field(0).Interface().(proto.Message)
}

// Declares reports whether the table has the row of a command.
func (t *Table[T]) Declares(command *orrerypb.Command) bool {
	row, _ := t.Find(command)
	return row != &t.unknown
}
