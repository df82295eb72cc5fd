package agent_test

import "testing"

// Jobs can select a member by every tag that it is shown with, including one added to the leader by a
// reload.
func TestEveryShownTagMatches(t *testing.T) {
	t.Parallel()
	cfg := devConfig(t)
	r := start(t, cfg)
	run := func(name string, tags map[string]string) {
		job := shell(name, "@manually", "true")
		job["tags"] = tags
		r.must("POST", "/v1/jobs", job)
		r.must("POST", "/v1/jobs/"+name+"/run", nil)
	}
	ends := func(name string) {
		r.until("end of "+name, func() bool { x := r.executions(name); return len(x) == 1 && x[0].State == "succeeded" })
	}
	for name, tags := range map[string]map[string]string{
		"server": {"server": "true:1"}, "python": {"server": "True"}, "dkron": {"role": "dkron:1"}, "shown": {"role": "orrery"},
		"version": {"version": "test"}, "place": {"dc": "dc1", "region": "global:1"},
	} {
		run(name, tags)
		ends(name)
	}
	run("later", map[string]string{"disk": "ssd"})
	next := cfg
	next.Tags = map[string]string{"disk": "ssd"}
	r.reload <- next
	ends("later")
	r.endsWell()
}
