package observe

import (
	"slices"
	"testing"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Listeners that closed or were too slow are released.
func TestStreamReleasesListeners(t *testing.T) {
	s := newStream()
	left, _ := s.Listen(0, 0)
	slow, _ := s.Listen(0, 0)
	left.Close()
	for range listenerBuffer + 1 {
		s.publish(&orrerypb.Event{})
	}
	slow.Close() // it was closed already
	if n := len(s.listeners); n != 0 {
		t.Errorf("%d listeners are kept", n)
	}
}

// A listener that reconnects gets the events since, even from the middle of an entry. If some are no
// longer kept, Listen reports that.
func TestAListenerContinues(t *testing.T) {
	s := newStream()
	publish := func(index uint64) {
		for nth := range uint32(3) {
			s.publish(&orrerypb.Event{Index: index, Nth: nth})
		}
	}
	check := func(index uint64, nth uint32, known bool, want ...uint64) {
		t.Helper()
		l, is := s.Listen(index, nth)
		l.Close()
		var got []uint64
		for e := range l.C {
			got = append(got, e.GetIndex()*10+uint64(e.GetNth()))
		}
		if is != known || !slices.Equal(got, want) {
			t.Errorf("after %d.%d: %t, %d, want %t, %d", index, nth, is, got, known, want)
		}
	}
	check(1, 0, false)
	publish(5)
	publish(7)
	check(7, 2, true)
	check(7, 0, true, 71, 72)
	check(6, 4, true, 70, 71, 72)
	check(5, 1, true, 52, 70, 71, 72)
	check(4, 9, false)
	for index := range uint64(latestKept) {
		publish(8 + index)
	}
	check(7, 2, false)
	check(latestKept+7, 1, true, (latestKept+7)*10+2)
	live, _ := s.Listen(0, 0)
	s.reset()
	if _, more := <-live.C; more {
		t.Error("a listener outlives its state")
	}
	check(latestKept+7, 1, false)
}
