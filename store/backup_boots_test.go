package store

import "testing"

func TestABootThatStartsJobsCallsForASnapshot(t *testing.T) {
	s := scripted(t, "set-archive file:///a", "put mount schedule=@reboot", "at 1m", "boot idle one")
	if changed := s.state.Meta().Archive.ChangedNs; changed >= ns(s.now) {
		t.Error("a boot without jobs calls for a snapshot")
	}
	s.do(t, "boot w1 two mount")
	if changed := s.state.Meta().Archive.ChangedNs; changed != ns(s.now) {
		t.Error("the archive's snapshots would lack the boot until the next day")
	}
}

func TestARebuildKnowsABootUnderAnyName(t *testing.T) {
	for name, test := range map[string]struct {
		cluster string
		boots   []string
		runs    int
	}{
		"the same member":                    {"NEW", []string{"w1 one mount"}, 0},
		"the same machine with a new name":   {"NEW", []string{"new1 one mount"}, 0},
		"machines that have swapped names":   {"NEW", []string{"w1 two mount", "w2 one mount"}, 0},
		"a machine that has rebooted":        {"NEW", []string{"w1 three mount"}, 1},
		"a reboot under the new name":        {"NEW", []string{"new1 one mount", "new1 three mount"}, 1},
		"a member that has left and returns": {"NEW", []string{"w1", "w1 one mount"}, 1},
		"a second member, without a rebuild": {"OLD", []string{"new1 one mount"}, 1},
	} {
		t.Run(name, func(t *testing.T) {
			lost := scripted(t, "put mount schedule=@reboot overlap=allow", "boot w1 one mount", "done 1 ok",
				"boot w2 two mount", "done 2 ok")
			s, _ := backUp(t, lost).into(test.cluster, scripted(t))
			for _, boot := range test.boots {
				s.run("boot " + boot)
			}
			if open := s.state.OpenIDs(); len(open) != test.runs {
				t.Errorf("it starts the executions %v, want %d", open, test.runs)
			}
		})
	}
}

func TestInheritedBootsOutlastASecondRestore(t *testing.T) {
	lost := scripted(t, "put mount schedule=@reboot", "boot w1 one mount", "done 1 ok")
	r := backUp(t, lost)
	s, _ := r.into("NEW", scripted(t))
	s, _ = r.into("NEW", s)
	s.do(t, "boot new1 one mount")
	if open := s.state.OpenIDs(); len(open) != 0 {
		t.Errorf("it starts the executions %v", open)
	}
}
