package txn

import (
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func TestAnArenaLendsOnlyZeroValues(t *testing.T) {
	var a arena[int]
	for range 2 {
		for i := range 2 * arenaKept {
			value := a.take()
			if *value != 0 {
				t.Fatalf("value %d is in use", i)
			}
			*value = 1
		}
		a.release()
	}
	if len(a.kept) != arenaKept {
		t.Errorf("it keeps %d values", len(a.kept))
	}
}

func TestNothingThatOutlivesAnEntryCanHoldItsScratch(t *testing.T) {
	reached := map[protoreflect.Name]bool{}
	var reach func(protoreflect.MessageDescriptor)
	reach = func(m protoreflect.MessageDescriptor) {
		if m == nil || reached[m.Name()] {
			return
		}
		reached[m.Name()] = true
		for i := range m.Fields().Len() {
			reach(m.Fields().Get(i).Message())
		}
	}
	for _, m := range []proto.Message{new(orrerypb.Answer), new(orrerypb.Event), new(orrerypb.StateMeta)} {
		reach(m.ProtoReflect().Descriptor())
	}
	if reached["JobState"] || reached["ExecutionRecord"] || !reached["AttemptRef"] {
		t.Errorf("they reach %v", reached)
	}
}
