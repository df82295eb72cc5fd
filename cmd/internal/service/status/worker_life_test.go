package status

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func TestWhatAStatusSaysAboutTheLifeOfAWorker(t *testing.T) {
	const hour, day = int64(time.Hour), int64(24 * time.Hour)
	now := time.Now().UnixNano()
	type record = orrerypb.WorkerRecord
	copied := &orrerypb.WorkerCopy{AtNs: now - day, Address: "192.0.2.1", OtherAddress: "192.0.2.2"}
	for name, c := range map[string]struct {
		record           *record
		problem, warning string
	}{
		"connected":       {&record{TrustEndsNs: now + 31*day}, "", ""},
		"away":            {&record{AwaySinceNs: now - hour, Address: "192.0.2.1"}, "last connected from 192.0.2.1", ""},
		"for the night":   {&record{AwaySinceNs: now - 13*hour, AwayUpToNs: 14 * hour}, "", ""},
		"overslept":       {&record{AwaySinceNs: now - 15*hour, AwayUpToNs: 14 * hour}, "than the expected 14h", ""},
		"drained":         {&record{AwaySinceNs: now - 99*day, Drained: true}, "", "drained"},
		"to be forgotten": {&record{AwaySinceNs: now - hour, ForgetAfterNs: day}, "", ""},
		"not forgotten":   {&record{AwaySinceNs: now - day, ForgetAfterNs: hour}, "unfinished attempt", ""},
		"expiring":        {&record{TrustEndsNs: now + 29*day}, "", "need in order to reconnect expires on"},
		"locked out":      {&record{AwaySinceNs: now - hour, TrustEndsNs: now - day}, "expired on", "renew"},
		"copied":          {&record{Copy: copied}, "from 192.0.2.1 and from 192.0.2.2", ""},
	} {
		connected := c.record.AwaySinceNs == 0
		m := api.Member{Name: "till", Status: api.MemberFailed, Draining: c.record.Drained}
		m.Remote = api.FromWorker(c.record, connected, time.Now())
		if connected {
			m.Status = api.MemberAlive
		}
		var s api.Status
		addWorkers(&s, []api.Member{m}, nil, nil)
		word(&s)
		says := func(all []string, want string) bool {
			return (len(all) == 0) == (want == "") && strings.Contains(fmt.Sprint(all), want)
		}
		if !says(s.Problems, c.problem) || !says(s.Warnings, c.warning) || s.Members+len(s.Away) != 1 {
			t.Errorf("%s: %d members, away %v, problems %q, warnings %q", name, s.Members, s.Away, s.Problems, s.Warnings)
		}
	}
}
