package orrerytest

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/live"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

// Each definition does the same on release 1.0.0 and after the upgrade, until it is changed.
func TestDefinitionsOfVersion6KeepTheirMeaning_upgrade(t *testing.T) {
	former := longtest.Former(t)
	t.Parallel()
	programs, err := live.Build{}.Make(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	cluster, err := live.New(live.Options{Programs: programs, Servers: 1, Direct: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { cluster.Close() })
	receiver := httptest.NewServer(
		http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, r.URL.Path) }),
	)
	defer receiver.Close()
	definitions := `
- {resource: db, capacity: 1}
- {pause: freeze, from: 2020-01-01T00:00:00Z, until: 2100-01-01T00:00:00Z, jobs: [report]}
- {name: import, schedule: '@manually', command: 'true'}
- {name: report, needs: [{job: import}], command: 'true'}
- {name: dispatch, params: {repo: {}}, executor: http, executor_config: {url: '` + receiver.URL + `/repos/{{param "repo"}}/dispatches'}}
- {name: invoice, params: {customer: {}}, uses: {db: 1}, command: 'echo "for $customer"'}
- {name: sync, schedule: '@every 1s', uses: {db: 1}, command: 'true', disabled: true}
`
	m := cluster.Members()[0]
	s := session{t, m.URL(), t.TempDir()}
	check := func(chained int) {
		t.Helper()
		s.do("job run dispatch -p repo=acme/shop --wait", "/repos/acme/shop/dispatches")
		s.do("job run import --wait")
		s.until("job get report -o json", fmt.Sprintf(`"success_count": %d`, chained))
	}
	m.Upgrade(former)
	s.start(m)
	s.poll(func() error {
		_, err := s.try(definitions, "job apply -f -", exit.OK)
		return err
	})
	check(1)

	m.Kill()
	m.Upgrade(programs.Agent)
	s.start(m)
	s.until("pause get freeze", "holds: due")
	s.pipe(definitions, "job plan -f - -o json", exit.OK, `"action": "none"`)
	s.apply(definitions)
	check(2)
	s.do("pause set freeze --for 2h --jobs report")
	s.do("pause get freeze", "holds: due")

	definitions = strings.Replace(definitions, "jobs: [report]}", "jobs: [report], holds: due}", 1)
	s.do("resource set db 0")
	waiting := s.id("job run invoice -p customer=42")
	s.apply(
		`{name: invoice, params: {client: {}}, uses: {db: 1}, command: 'echo "for client $client"'}`,
		"keeps the former definition",
	)
	s.do("job enable sync")
	s.until("execution list sync --state queued", `(?s)(sync +queued.*){12}`)
	s.do("job disable sync")
	s.do("resource set db 1")
	s.until("execution get "+waiting, "succeeded")
	s.do("logs invoice", "for 42")

	s.apply(strings.Replace(definitions, "name: dispatch,", "name: dispatch, description: edited,", 1))
	s.do("job run dispatch -p repo=acme/shop --wait", "/repos/acme/shop/dispatches")
	s.apply(strings.Replace(definitions, "name: dispatch,", "name: dispatch, rules: 8,", 1))
	s.pipe("", "job run dispatch -p repo=acme/shop --wait", exit.Failed, "slash: allow")
	s.apply(strings.Replace(definitions, "{repo: {}}", "{repo: {slash: allow}}", 1))
	check(3)
}

// The leader of 1.0.0 would confirm a list with keys that it does not know, and ignore them.
func TestALeaderOfVersion6GetsNoNewKeys_upgrade(t *testing.T) {
	former := longtest.Former(t)
	t.Parallel()
	programs, err := live.Build{}.Make(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	cluster, err := live.New(live.Options{Programs: programs, Servers: 1, Agents: 1, Direct: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { cluster.Close() })
	server, worker := cluster.Members()[0], cluster.Members()[1]
	server.Upgrade(former)
	session{t, server.URL(), t.TempDir()}.start(server)
	s := session{t, worker.URL(), t.TempDir()}
	s.start(worker)
	s.apply("{name: old, schedule: '@daily', command: 'true'}")
	s.pipe(
		"{name: new, schedule: '@daily', command: 'true', rules: 8}",
		"job apply -f - --patience 1s",
		exit.Unavailable,
		"needs version 8",
	)
}
