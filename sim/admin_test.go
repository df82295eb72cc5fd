package sim

import (
	"slices"
	"testing"
	"time"
)

const administering = `
members 1 server
lasts   30s
cluster archive-at 1s
job import manually takes 3s scope shop
job report after import scope bank

at 10s rename job import to fetch
at 11s detach job fetch
at 12s apply batch put check after fetch takes 2s | delete report
at 13s run fetch
at 14s pause writes
at 15s resume writes
at 16s acknowledge job fetch
at 17s unacknowledge job fetch
at 18s acknowledge problem behind:m1
at 19s unacknowledge problem behind:m1
at 20s put secret db
at 21s delete secret db
at 22s put token ci
at 23s delete token ci
at 24s put cluster misfire-after 1m
at 25s flush archive
`

func TestEachStepOfAnAdminChangesTheState(t *testing.T) {
	s := load(t, administering)
	h := run(t, s, 1, Options{}).History
	changed := map[time.Duration]bool{}
	for _, r := range h.Requests {
		if r.Client == "user" && r.Response.GetAnswer().GetChanged() {
			changed[r.Sent.Truncate(time.Second)] = true
		}
	}
	for _, step := range s.Steps {
		if !changed[step.When.Span.Lo] {
			t.Errorf("%s has changed nothing", step)
		}
	}
	var took []time.Duration
	for _, p := range h.Processes {
		took = append(took, (p.Ended - p.Started).Round(time.Second))
	}
	if want := []time.Duration{3 * time.Second, 2 * time.Second}; !slices.Equal(took, want) {
		t.Errorf("the renamed job and that of the batch took %v, want %v", took, want)
	}
}

func TestOtherEnginesRefuseTheStepsOfAnAdmin(t *testing.T) {
	err := load(t, "members 1 server\nlasts 1m\nat 5s pause writes").NeedsModel("the sandbox")
	const want = "test.scenario:3: the sandbox cannot pause writes: only the model can"
	if err == nil || err.Error() != want {
		t.Errorf("got %v, want %s", err, want)
	}
}
