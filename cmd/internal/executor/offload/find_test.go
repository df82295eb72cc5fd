package offload

import (
	"math"
	"slices"
	"testing"

	"github.com/orrery-scheduler/orrery/internal/execution"
)

func TestOutputIsFoundOnAnyMember(t *testing.T) {
	m := &memory{objects: map[string][]byte{"output/README": nil}}
	origins := []Origin{{Member: "w1"}, {"w1", 7}, {"w1", 70}, {"a b", 9}}
	var all []Stored
	for i := range 5000 {
		s := Stored{execution.AttemptID{Execution: execution.ID(i + 1), N: 1}, origins[i%len(origins)]}
		name := s.folderOf(s.ID) + span{0, 1}.name()
		if i%11 == 0 {
			name = s.folder() + packName{s.ID, s.ID, hashOf(nil)}.String()
		}
		m.objects[name] = nil
		all = append(all, s)
	}
	r := NewReader(t.TempDir(), m)
	for _, ids := range [][2]execution.ID{{1, math.MaxUint64}, {4, 4}, {12, 12}, {990, 1010}, {1000, 4999}} {
		found, err := r.Find(t.Context(), ids[0], ids[1])
		if want := all[ids[0]-1 : min(ids[1], 5000)]; !slices.Equal(found.Attempts, want) || err != nil {
			t.Errorf("%v: %d attempts, want %d: %v", ids, len(found.Attempts), len(want), err)
		}
	}
}
