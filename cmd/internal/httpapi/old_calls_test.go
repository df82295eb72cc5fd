package httpapi

import (
	"fmt"
	"testing"
	"time"
)

func TestOldCallsAreBoundedAndExpire(t *testing.T) {
	var o oldClients
	now := time.Now()
	failure := oldCall{Caller: "backup", At: now, Failure: "failed"}
	o.add(failure, true)
	for i := range 2 * maxOldCalls {
		o.add(oldCall{From: fmt.Sprint(i), At: now}, true)
	}
	if kept, failing := len(o.list()), len(stillFailing(o.list(), now)); kept != maxOldCalls || failing != 1 {
		t.Errorf("%d calls are kept, of which %d fail: want %d, and 1", kept, failing, maxOldCalls)
	}
	if failing := stillFailing(o.list(), now.Add(oldClientKept)); failing != nil {
		t.Errorf("%v has not expired", failing)
	}
	if failing := stillFailing([]oldCall{failure, {Caller: "backup", At: now.Add(time.Second)}}, now); failing != nil {
		t.Errorf("%v outlasts a success at another server", failing)
	}
}

func TestOlderRelease(t *testing.T) {
	for agent, want := range map[string]string{
		"orrery":             "1.1.0 or earlier",
		"orrery/1.9.3+devel": "1.9.3+devel",
		"orrery/1.1.0+devel": "1.2.0+devel",
		"orrery/1.10.0":      "",
		"orrery/2.0.0":       "",
		"orrery/x":           "",
		"orrery-go":          "",
		"curl/1.0":           "",
	} {
		if got := olderRelease(agent, "1.10.2"); got != want {
			t.Errorf("%s: %q, want %q", agent, got, want)
		}
	}
}
