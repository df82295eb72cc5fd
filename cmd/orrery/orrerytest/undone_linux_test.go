package orrerytest

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
)

func TestARunForAnOldDateDoesNotEndTodaysFailure_long(t *testing.T) {
	s := newSession(t)
	var mu sync.Mutex
	var heard []string
	receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		mu.Lock()
		defer mu.Unlock()
		heard = append(heard, string(body)+" "+r.Header.Get("Idempotency-Key"))
	}))
	defer receiver.Close()
	due := time.Now().UTC().Add(4 * time.Second)
	s.apply(fmt.Sprintf(`
- name: payroll
  schedule: %q
  timezone: UTC
  finish_by: %q
  command: test $ORRERY_DATE = 2020-01-31 -o -e DIR/up
  notify: {when: [failure, recovery], after: {url: %q, payload: "{{.News}}"}}
- {name: payslips, needs: [{job: payroll}], command: "echo $ORRERY_DATE >> DIR/ran"}`,
		due.Format("5 4 15 * * *"), due.Add(2*time.Hour).Format("15:04"), receiver.URL))
	today := due.Format(time.DateOnly)
	problems := []string{"payroll is late", "payroll failed .*for " + today + ": exit code 1", "also stranded: payslips"}
	s.untilStatus(problems...)

	s.do("job run payroll --date 2020-01-31 --wait")
	s.latest("payslips", "succeeded")
	s.pipe("", "status", exit.Failed, problems...)

	s.write("up", "")
	s.do("job retry payroll --wait")
	s.untilFile("ran", "2020-01-31", today)
	s.do("status", "all is well")
	repair := s.latest("payroll", "succeeded")
	s.poll(func() error {
		mu.Lock()
		defer mu.Unlock()
		slices.Sort(heard)
		if len(heard) != 2 || !strings.HasPrefix(heard[1], "recovery") || !strings.HasSuffix(heard[1], "-"+repair+"-after") {
			return fmt.Errorf("the receiver has %q, want the failure and the recovery by %s", heard, repair)
		}
		return nil
	})
}

func TestEachCustomerIsOwed_long(t *testing.T) {
	s := newSession(t)
	s.apply(`{name: invoice, params: {customer: {}}, history: 1, command: "test -e DIR/$customer && echo $customer >> DIR/ran"}`)
	for _, customer := range []string{"acme", "closed", "initech", "umbrella"} {
		s.pipe("", "job run invoice --wait -p customer="+customer, exit.Failed)
		s.write(customer, "")
	}
	s.write("globex", "")
	s.do("job run invoice --wait -p customer=globex")
	s.pipe("", "status", exit.Failed, "customer=umbrella: exit code 1.*orrery job attention invoice lists 1 more")
	s.do("job list", `invoice .* failed .*\(and 3 more\)`)
	s.do("job attention invoice", `customer=acme: .*orrery execution retry 1\b`)

	s.pipe("", "job dismiss invoice", exit.Usage, "4 executions have unfinished work")
	s.pipe("", "job dismiss invoice --date yesterday", exit.Usage)
	s.pipe("", "job dismiss invoice --execution 5", exit.Conflict)
	s.do("job dismiss invoice --execution 2 --note 'no account'", "3 runs left")
	s.do("audit", "dismiss .*invoice.*no account")
	s.do("job retry invoice --all --wait")
	s.untilFile("ran", "globex", "acme", "initech", "umbrella")
	s.do("status", "all is well")

	s.pipe("", "job run invoice --wait -p customer=late", exit.Failed)
	s.write("late", "")
	s.do("job run invoice --wait -p customer=late")
	s.pipe("", "job retry invoice", exit.Conflict, "has done the work")
	s.pipe("", "job run invoice --wait -p customer=gone", exit.Failed)
	s.do("job dismiss invoice")
	s.pipe("", "job retry 'inv*'", exit.Conflict, "was dismissed")
}

func TestAnAcknowledgementWithADurationSurvivesASuccess_long(t *testing.T) {
	s := newSession(t)
	s.apply(`{name: feed, schedule: "@manually", command: "test $ORRERY_EXECUTION = 2"}`)
	s.pipe("", "job run feed --wait", exit.Failed)
	s.do("job acknowledge feed --for 24h")
	s.do("job run feed --wait")
	s.pipe("", "job run feed --wait", exit.Failed)
	s.do("status", `KNOWN +feed \(failed\)`)
}

func TestATeamSilencesOnlyItsOwnJobs_long(t *testing.T) {
	admin := newGuarded(t)
	admin.apply(`
- {scope: shop, run_as: any}
- {scope: bank, run_as: any}
- {name: orders, scope: shop, params: {region: {}}, command: "false"}
- {name: stock, scope: shop, needs: [{job: orders}], command: "true"}
- {name: ledger, scope: bank, needs: [{job: orders}], command: "true"}`)
	shop := admin.session
	token := admin.id("token create ci --scope shop --role run --expires 30d")
	shop.addr = strings.Replace(admin.url, "://", "://x:"+token+"@", 1)
	shop.pipe("", "job run orders -p region=north --wait", exit.Failed)

	shop.do("job acknowledge orders --for 90d")
	admin.pipe("", "status", exit.Failed, "job ledger is stranded")
	admin.do("job list --status acknowledged", "stock .* stranded")
	admin.do("job acknowledge orders")
	admin.do("status")

	shop.do("job dismiss orders")
	shop.do("job attention -o json", `^\[\]`)
	admin.pipe("", "status", exit.Failed, "job ledger is stranded")
	admin.do("job dismiss ledger")
	admin.do("status")
}
