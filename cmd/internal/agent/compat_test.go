package agent_test

import (
	"net/http"
	"strings"
	"testing"
)

// With compat: dkron, jobs run as in Dkron unless they set their own compat.
func TestDkronCompat(t *testing.T) {
	t.Parallel()
	r := start(t, devConfig(t, "--compat", "dkron"))
	r.until("rules", func() bool { return strings.Contains(r.must("GET", "/v1/cluster/config", nil), `"compat":"dkron"`) })
	there := map[string]any{
		"name": "there", "schedule": "@manually", "executor": "shell", "retries": 1,
		"executor_config": map[string]string{"command": `printf "a\tb"; false`, "colour": "red"},
	}
	here := map[string]any{
		"name": "here", "schedule": "@manually", "executor": "shell", "compat": "none",
		"executor_config": map[string]string{"command": `printf "a\tb"; printf c`},
	}
	for name, want := range map[string]string{"there": "a\tb", "here": "a\tbc"} {
		r.must("POST", "/v1/jobs", map[string]any{"there": there, "here": here}[name])
		r.must("POST", "/v1/jobs/"+name+"/run", nil)
		r.until("output of "+name, func() bool {
			x := r.executions(name)
			return len(x) == 1 && x[0].State == "succeeded" && x[0].Output == want
		})
		r.must("POST", "/v1/jobs/"+name+"/toggle", nil)
	}
	if code, _ := r.ask("POST", "/v1/jobs/there/run", nil); code != http.StatusNotFound {
		t.Errorf("a disabled job is run by hand: status %d", code)
	}
	r.must("POST", "/v1/jobs/here/run", nil)
	r.endsWell()
}

// The cluster's compat can change while it has jobs; their next due times follow.
func TestCompatChangeMovesDueTimes(t *testing.T) {
	t.Parallel()
	r := start(t, devConfig(t))
	r.must("POST", "/v1/jobs", shell("invoice", "0 0 6 ~ * *", "true"))
	day := func() string {
		_, next, _ := strings.Cut(r.must("GET", "/v1/jobs/invoice", nil), `"next":"`)
		return next[:min(len(next), len("2027-01-22"))][8:]
	}
	if got := day(); got != "12" {
		t.Errorf("by our rules it is due on the %s", got)
	}
	r.must("PUT", "/v1/cluster/config", map[string]any{"compat": "dkron"})
	r.until("the day that Dkron draws", func() bool { return day() == "22" })
	r.endsWell()
}
