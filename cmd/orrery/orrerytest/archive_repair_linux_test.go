package orrerytest

import (
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
)

func TestAnArchivedExecutionIsRepairedOnce_long(t *testing.T) {
	s := newSession(t)
	s.apply(`
- {name: bill, schedule: "@manually", params: {customer: {}, pin: {secret: true, default: ""}},
   command: "test -e DIR/fixed && echo $customer-$pin >> DIR/billed"}
- {name: mail, needs: [{job: bill}], overlap: queue, params: {customer: {}}, command: "echo $customer >> DIR/mailed"}
- {name: list, schedule: "@manually", command: "echo no list"}
- {name: load, needs: [{job: list}], each: {shop: {from: list.output}}, command: "echo $shop"}`)
	s.setArchive()
	fail := func(values string) string {
		id := s.id("job run bill " + values)
		s.until("execution get "+id, "failed")
		return id
	}
	clearHistory := func() {
		if got := s.status("DELETE", "/v1/jobs/bill/executions", "Accept", "application/json", ""); got >= 300 {
			t.Fatalf("clearing the history answers %d", got)
		}
	}
	retried := fail("-p customer=a")
	marked := fail("-p customer=b")
	done := fail("-p customer=c")
	secret := fail("-p customer=d -p pin=1234")
	s.write("fixed", "")
	s.do("job run bill -p customer=c --wait")
	s.untilFile("mailed", "c")
	s.latest("mail", "succeeded")
	clearHistory()

	s.do("execution retry " + retried + " --wait")
	s.untilFile("mailed", "c", "a")
	s.do("execution done " + marked)
	s.untilFile("mailed", "c", "a", "b")
	s.pipe("", "execution retry "+done, exit.Conflict, "has done the work")
	s.pipe("", "execution retry "+secret, exit.Conflict, "keeps no secret values")
	s.do("execution retry " + secret + " -p pin=1234 --wait")
	s.untilFile("mailed", "c", "a", "b", "d")
	clearHistory()
	for _, id := range []string{retried, marked, secret} {
		s.pipe("", "execution retry "+id, exit.Conflict, "already repaired")
	}
	s.untilFile("billed", "c-", "a-", "d-1234")

	s.do("job run list")
	load := s.latest("load", "failed")
	s.status("DELETE", "/v1/jobs/load/executions", "Accept", "application/json", "")
	s.pipe("", "execution retry "+load, exit.Conflict, "that it takes from the jobs before it") // and not: add --yes
}
