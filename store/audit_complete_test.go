package store

import (
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

func TestTheAuditLogKnowsSinceWhenItIsComplete(t *testing.T) {
	for name, c := range map[string]struct {
		times       []time.Duration // of the entries, by id
		dropped     uint64
		from        int64
		since       int64
		orderedFrom uint64
	}{
		"all are kept":         {times: []time.Duration{1, 2, 3}, orderedFrom: 1},
		"one gave way":         {times: []time.Duration{1, 2, 3, 4}, dropped: 2, since: ns(3) + 1, orderedFrom: 3},
		"before the range":     {times: []time.Duration{1, 2, 3, 4}, dropped: 2, from: ns(4), orderedFrom: 3},
		"one was too old":      {times: []time.Duration{1, AuditMaxAge + 5}, dropped: 1, since: ns(5), orderedFrom: 2},
		"the time has stepped": {times: []time.Duration{1, 3, 2, 4}, orderedFrom: 4},
	} {
		s := newState(t)
		for i, at := range c.times {
			s.Apply(uint64(i+2), 1, entryOf(noting(at, "")))
		}
		if c.dropped != 0 {
			s.data.KV.Update(func(t *kv.Tx) { t.Del(records.Audit.Key(ns(c.times[c.dropped-1]), c.dropped)) })
		}
		r := s.Answer(&orrerypb.Request{
			Body: &orrerypb.Request_ListAudit{ListAudit: &orrerypb.ListAuditRequest{Completeness: true, FromNs: c.from}},
		})
		if r.CompleteSinceNs != c.since || r.OrderedFrom != c.orderedFrom {
			t.Errorf("%s: got %v, want since %d and ordered from %d", name, r, c.since, c.orderedFrom)
		}
	}
}
