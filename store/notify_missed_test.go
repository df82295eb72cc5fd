package store

import "testing"

func TestMissedRunsAreNotifiedByDefault(t *testing.T) {
	s := newScript()
	defer s.state.Close()
	s.runAll(
		"config notify_after=all", "put a start_deadline=10s after=http://h/ next=1m", "at 2m", "fire a fires=1m next=2h",
	)
	missed := 0
	for _, n := range s.state.Notifications(0, 10) {
		if n.Kind == NotificationMissed {
			missed++
		}
	}
	if missed != 2 {
		t.Errorf("%d notifications, want one for the job's webhook and one for the cluster's", missed)
	}
}
