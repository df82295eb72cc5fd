package dispatch_test

import (
	"iter"
	"reflect"
	"slices"

	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/attempts"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/members"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// A few tests check what no message shows, such as that a table is bounded or empty again. They reach the private
// fields of the parts by reflection, so that the parts export nothing for tests.

// field returns the field at the end of a path of names, beginning in the struct that part points to. It panics if
// there is no such field.
func field(part any, path ...string) reflect.Value {
	v := reflect.ValueOf(part)
	for _, name := range path {
		v = reflect.Indirect(v).FieldByName(name)
	}
	return reflect.NewAt(v.Type(), v.Addr().UnsafePointer()).Elem()
}

// private is like field, but returns a pointer to a field of type T.
func private[T any](part any, path ...string) *T { return field(part, path...).Addr().Interface().(*T) }

func count[T any](all iter.Seq[T]) int { return len(slices.Collect(all)) }

func (k *harness) member(name string) *members.Member { return k.d.Members().Find(name) }

func (k *harness) checksBegun() uint64 { return *private[uint64](k.d, "sessionHistory", "lastCheck") }

func (k *harness) watches(member string) *orrerypb.Watches {
	lists := *private[map[*members.Member]*orrerypb.Watches](k.d, "watches", "lists")
	return lists[k.member(member)]
}

func (k *harness) strays(member string) map[execution.Fence]*attempts.Stray {
	all := *private[map[*members.Member]map[execution.Fence]*attempts.Stray](k.d.Attempts().Strays, "byMember")
	return all[k.member(member)]
}

// waitQueue has those methods of the queue that do not mention the private type of its waiters.
type waitQueue interface {
	Lines() int
	HasSlots() bool
	WithSlots() []execution.ID
}

func (k *harness) queue() waitQueue {
	return field(k.d.Placing().Tracker, "queue").Interface().(waitQueue)
}

// waitingSlots returns how many slots of an execution are in the queue.
func (k *harness) waitingSlots(id execution.ID) int {
	return reflect.ValueOf(k.queue()).MethodByName("Slots").Call([]reflect.Value{reflect.ValueOf(id)})[0].Len()
}

// inLine reports whether an execution is in a line for resources.
func (k *harness) inLine(id execution.ID) bool {
	return field(k.queue(), "runs").MapIndex(reflect.ValueOf(id)).IsValid()
}
