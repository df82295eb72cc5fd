package status

import (
	"cmp"
	"fmt"
	"maps"
	"sync"
	"time"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// starts remembers since when this member has seen each problem. The zero value is empty. It is safe for concurrent use.
type starts struct {
	mu    sync.Mutex
	byKey map[string]sighting
}

type sighting struct{ first, last time.Time }

// see records that a problem exists now, and returns its start: began, or if that is zero, its first sighting.
func (s *starts) see(key string, began, now time.Time) time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.byKey == nil {
		s.byKey = map[string]sighting{}
	}
	first := cmp.Or(began, s.byKey[key].first, now).UTC()
	s.byKey[key] = sighting{first, time.Now()}
	return first
}

// has reports whether a problem was seen, and is not forgotten.
func (s *starts) has(key string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	_, seen := s.byKey[key]
	return seen
}

// forget drops the problems that were last seen before a time. One that comes back has a new start.
func (s *starts) forget(before time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.byKey, func(_ string, seen sighting) bool { return seen.last.Before(before) })
}

// startOf returns since when this member has seen a concern.
func (r *Reporter) startOf(k *orrerypb.Concern, now time.Time) time.Time {
	return r.starts.see(keyOf(k), time.Time{}, now)
}

// keyOf returns the id under which the start of a concern is kept. It is stored, and is never that of a finding.
func keyOf(k *orrerypb.Concern) string { return fmt.Sprintf("%d %s", k.GetUid(), k.GetKind()) }
