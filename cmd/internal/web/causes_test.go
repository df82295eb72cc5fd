//go:build linux

package web_test

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/browsertest"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network/networktest"
)

func TestADeadMemberIsOneRowWithItsJobsBelowIt_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	secret, err := exec.Command(build(t), "keygen").Output()
	if err != nil {
		t.Fatal(err)
	}
	join := func(name, gossip string, flags ...string) *member {
		return launch(t, name, append(flags, "--node-name", name, "--allow-anonymous", "--encrypt", strings.TrimSpace(string(secret)),
			"--bind-addr", gossip, "--rpc-port", networktest.Port(t), "--data-dir", "data")...)
	}
	first := networktest.Address(t)
	m := join("s1", first, "--server", "--bootstrap-expect", "1")
	db := join("db1", networktest.Address(t), "--retry-join", first, "--tag", "role=db")
	m.ready()
	db.ready()
	m.ask("POST", "v1/jobs:apply", `
- {name: dump, schedule: "@every 6h", tags: {role: db}, command: "true"}
- {name: vacuum, schedule: "@every 6h", tags: {role: db}, command: "true"}
- {name: report, schedule: "@manually", command: "false"}`)
	m.run("report", 1)
	if err := db.process.Kill(); err != nil {
		t.Fatal(err)
	}
	m.until("the jobs are below the member", func() bool {
		return strings.Contains(string(m.ask("GET", "v1/status", "")), `"under":"member:db1"`)
	})
	b := browsertest.Open(t, browsertest.Start(t), m.page(""), m.url)
	b.Look(1300, 900, false)
	matches(b, `.causes [data-key="member:db1"]`, "db1 does not answer.*dump.*Edit.*vacuum.*Edit")
	matches(b, "h1", "^2 things need attention")
	matches(b, "nav .count", "^2$")
	b.Check("two rows", `document.querySelectorAll(".attention > ul > li, .problems li").length === 2`)
	inspect(b, "cause-now")
	b.Press("Acknowledge: member:db1")
	b.Press("Acknowledge")
	matches(b, "h1", "Job report is failing")
	matches(b, "nav .count", "^1$")
	inspect(b, "cause-acknowledged")
}
