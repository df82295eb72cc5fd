package store

import "testing"

func TestMissedRunsAreNotifiedByDefaultFromVersion7(t *testing.T) {
	for raise, want := range map[string]int{"raise-version 6": 0, "raise-version 7": 2} {
		s := newScript()
		defer s.state.Close()
		for _, step := range []string{
			raise,
			"config notify_after=all",
			"put a start_deadline=10s after=http://h/ next=1m",
			"at 2m",
			"fire a fires=1m next=2h",
		} {
			s.run(step)
		}
		missed := 0
		for _, n := range s.state.Notifications(0, 10) {
			if n.Kind == NotificationMissed {
				missed++
			}
		}
		if missed != want {
			t.Errorf("%s: %d notifications, want %d", raise, missed, want)
		}
	}
}
