package orrerytest

import (
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
)

const chargeJob = `
- {name: charge, params: {customer: {}}, command: "echo $customer >> DIR/charged"}`

// restore restores a snapshot, and waits until the cluster works again. The plan must have all the patterns.
func (s session) restore(arguments string, patterns ...string) {
	s.Helper()
	s.do("snapshot restore --force "+arguments, patterns...)
	s.until("job list")
}

// save returns the path of a new snapshot.
func (s session) save() string {
	s.Helper()
	path := filepath.Join(s.dir, "state.snapshot")
	s.do("snapshot save " + path)
	return path
}

func TestARestoreKeepsFailuresSettled_long(t *testing.T) {
	s := newSession(t)
	s.apply(`
- {name: plain, schedule: "@manually", command: "test -e DIR/up"}
- {name: items, schedule: "@manually", each: {c: [a, b]}, command: "test -e DIR/up"}
- {name: booked, schedule: "@manually", command: "test -e DIR/up"}`)
	for _, run := range []string{"plain", "items", "booked --key k"} {
		s.pipe("", "job run --wait "+run, exit.Failed)
	}
	snapshot := s.save()
	s.write("up", "")
	s.do("job run plain --wait")
	s.do("job run items --item a --wait")
	s.do("job dismiss booked --all")

	s.restore(snapshot)
	s.pipe("", "job retry plain", exit.Conflict)
	s.pipe("", "job retry items --item a", exit.Conflict)
	s.do("job retry items --item b --wait")
	s.do("booking list booked --failed -o json", `^\[\]`)
}

func TestARestoreChargesNobodyTwice_long(t *testing.T) {
	old := newSession(t)
	old.apply(chargeJob + `
- {name: load, triggers: [{file: "DIR/*.csv", settle: 1s}], params: {path: {}}, command: "basename $path >> DIR/loaded"}`)
	old.do("pause")
	for _, customer := range []string{"41", "42", "43"} {
		old.do("job run charge --key inv-" + customer + " -p customer=" + customer)
	}
	snapshot := old.save()
	old.do("booking cancel charge inv-41")
	old.do("booking cancel charge inv-43")
	old.do("resume")
	old.write("a.csv", "a")
	old.untilFile("charged", "42")
	old.untilFile("loaded", "a.csv")
	old.latest("charge", "succeeded")
	old.latest("load", "succeeded")

	old.restore(snapshot, "from this cluster", `skip +booking +charge +inv-42 +has run`, `inv-41, inv-43 +was cancelled`)
	old.do("booking get charge inv-42", "succeeded") // it stays paused, so that it leaves the folder alone

	rebuilt := startSession(t)
	rebuilt.dir = old.dir
	rebuilt.restore(snapshot, `hold +booking +charge +inv-41, inv-42, inv-43`, `hold +trigger +- +load`)
	rebuilt.do("resume")
	rebuilt.untilStatus("job charge has bookings that a restore holds: 3 ", "job load has bookings that a restore holds: 1 ")
	rebuilt.do("execution why charge", "held: 3")
	rebuilt.do("job run charge --key inv-42 -p customer=42") // a script repeats its request
	rebuilt.do("booking list charge --held", `inv-42 .* held .*customer=42`)
	rebuilt.write("b.csv", "b")
	rebuilt.untilFile("loaded", "a.csv", "b.csv")
	rebuilt.do("booking release charge inv-43")
	rebuilt.untilFile("charged", "42", "43")
	rebuilt.do("booking discard --all", "charge that were discarded: 2", "load that were discarded: 1")
	rebuilt.do("job run charge --key last -p customer=44")
	rebuilt.untilFile("charged", "42", "43", "44")
	rebuilt.untilFile("loaded", "a.csv", "b.csv")
	rebuilt.until("status", "all is well")
	rebuilt.do("audit", "release_booking .*inv-43", "discard_booking")
}

func TestARestoreLeavesNoChainHalfDone_long(t *testing.T) {
	const jobs = `
- {name: pay, schedule: "@manually", params: {customer: {}},
   command: "echo $customer >> DIR/paid; until [ $customer != 3 -o -e DIR/go ]; do sleep 0.1; done"}
- {name: receipt, needs: [{job: pay}], overlap: queue, params: {customer: {}}, command: "echo $customer >> DIR/receipts"}`
	s := newSession(t)
	s.apply(jobs)
	snapshot := s.save()
	s.do("pause set mail --jobs receipt --for 1h")
	s.do("job run pay --key inv-1 -p customer=1 --wait")
	s.do("job run pay --key inv-2 -p customer=2 --wait")
	s.until("execution list receipt", `(?s)customer=2.*customer=1`)
	s.restore(snapshot, `continue +execution +receipt +\d+, \d+ `)
	s.do("resume mail")
	s.untilFile("receipts", "1", "2")

	s.do("job run pay --key inv-3 -p customer=3")
	s.untilFile("paid", "1", "2", "3")
	snapshot = s.save()
	s.do("pause set gone --jobs receipt --for 1h")
	s.write("go", "")
	id := s.latest("pay", "succeeded")

	rebuilt := startSession(t)
	rebuilt.dir = s.dir
	rebuilt.restore(snapshot+" --archive file://"+t.TempDir(), `hold +booking +pay +inv-3`, "it has no snapshots")
	rebuilt.do("booking list pay", "other bookings are on hold after a restore")
	rebuilt.do("booking list pay --held", `inv-3 .* held +`+id, "orrery execution done ID")
	rebuilt.do("booking discard pay inv-3", "orrery execution done "+id)
	rebuilt.do("job run pay --key inv-3 -p customer=3", "this key starts no execution")
	rebuilt.do("execution done " + id)
	rebuilt.untilStatus("job receipt .*if it already ran before the restore, run orrery execution done")
	rebuilt.do("job retry receipt --yes")
	rebuilt.untilFile("receipts", "1", "2", "3")
	rebuilt.untilFile("paid", "1", "2", "3")
	rebuilt.do("booking get pay inv-3", "succeeded")
}

func TestARunOutlivesARestore_long(t *testing.T) {
	s := newSession(t)
	const slow = `command: "echo $ORRERY_JOB >> DIR/starts; until [ -e DIR/go ]; do sleep 0.1; done"}`
	s.apply(`{name: payroll, schedule: "@manually", overlap: skip, ` + slow)
	snapshot := s.save()
	s.apply(`{name: newer, schedule: "@manually", ` + slow)
	payroll := s.id("job run payroll")
	s.untilFile("starts", "payroll")
	newer := s.id("job run newer")
	s.untilFile("starts", "payroll", "newer")

	s.restore(snapshot, `stop +execution +newer +`+newer, `continue +execution +payroll +`+payroll, `drop +job +- +newer`)
	s.until("execution get "+newer, "cancelled")
	_, _ = s.try("", "job run payroll", exit.OK) // the history says what became of it
	s.do("execution list payroll --state skipped", "overlap")
	s.write("go", "")
	s.until("execution get "+payroll, "succeeded")
	s.untilFile("starts", "payroll", "newer")
}

func TestARestoreIgnoresTheArchiveOfAnotherCluster_long(t *testing.T) {
	other := newSession(t)
	other.apply(chargeJob)
	other.do("archive set file://" + other.dir)
	other.poll(func() error {
		if stored, _ := filepath.Glob(filepath.Join(other.dir, "snapshots", "*.snapshot")); len(stored) == 0 {
			return errors.New("the archive has no snapshot")
		}
		return nil
	})
	other.do("job run charge --key inv-42 -p customer=42 --wait")
	other.do("archive flush")

	s := startSession(t)
	s.apply(chargeJob)
	s.restore(s.save()+" --archive file://"+other.dir, "is of another cluster than the snapshot")
	s.do("job run charge --key inv-42 -p customer=7")
	s.untilFile("charged", "7")
}

// status returns the status of a request with one header.
func (s session) status(method, path, header, value, body string) int {
	s.Helper()
	r, _ := http.NewRequestWithContext(s.Context(), method, s.addr+path, strings.NewReader(body))
	r.Header.Set("Content-Type", "application/json")
	r.Header.Set(header, value)
	response, err := http.DefaultClient.Do(r)
	if err != nil {
		s.Fatal(err)
	}
	defer response.Body.Close()
	return response.StatusCode
}

func TestARestoreBringsBackNoKeyAndNoVersion_long(t *testing.T) {
	s := newSession(t)
	leaked, rotated := strings.Repeat("a1", 20), strings.Repeat("b2", 20)
	s.pipe(leaked, "secret set hook", exit.OK)
	s.apply(`{name: deploy, triggers: [{call: "secret://hook"}], command: "true"}`)
	snapshot := s.save()
	s.pipe(rotated, "secret set hook", exit.OK)
	s.apply(`{name: deploy, triggers: [{call: "secret://hook"}], command: "echo second"}`)

	s.restore(snapshot, `keep +secret +hook`, `revert +job +deploy`)
	for key, accepted := range map[string]bool{leaked: false, rotated: true} {
		if got := s.status("POST", "/v1/jobs/deploy/run", "Authorization", "Bearer "+key, "{}"); (got < 300) != accepted {
			t.Errorf("a call with the key %s gets %d", key, got)
		}
	}
	s.apply(`{name: deploy, triggers: [{call: "secret://hook"}], command: "echo other"}`)
	const stale = `{"name": "deploy", "schedule": "@manually", "command": "echo stale"}`
	if got := s.status("PUT", "/v1/jobs/deploy", "If-Match", `"2"`, stale); got != http.StatusPreconditionFailed {
		t.Errorf("a write for the lost version gets %d", got)
	}

	other := startSession(t) // with another encrypt
	other.apply(`{name: hello, schedule: "@manually", command: "true"}`)
	other.restore(snapshot, "from another cluster", `unreadable +secret +hook`, `drop +job +hello`)
	other.untilStatus("secret hook cannot be read")
	other.pipe(rotated, "secret set hook", exit.OK)
	other.until("status", "all is well")
}

func TestARestoreRefusesASlowClock_long(t *testing.T) {
	s := newSession(t)
	snapshot, err := os.ReadFile(s.save())
	if err != nil {
		t.Fatal(err)
	}
	for ahead, want := range map[time.Duration]int{time.Hour: http.StatusConflict, -time.Hour: http.StatusOK} {
		path := "/v1/snapshot?now=" + time.Now().Add(ahead).UTC().Format(time.RFC3339)
		s.until("job list")
		if got := s.status("POST", path, "Content-Type", "application/octet-stream", string(snapshot)); got != want {
			t.Errorf("a caller whose clock is %s ahead gets %d, want %d", ahead, got, want)
		}
	}
}

func TestThePlanKnowsARenamedJob_long(t *testing.T) {
	s := newSession(t)
	s.apply(chargeJob)
	plan := "snapshot restore " + s.save()
	s.do("job rename charge bill")
	const renamed = `revert +job +bill +charge +reverts to its version in the snapshot, where it has this name\n`
	s.pipe("", plan, exit.Usage, `WHY\n`+renamed+`orrery: `)
	s.apply(chargeJob) // another job takes the name
	s.pipe("", plan, exit.Usage, `WHY\ndrop +job +- +charge .*\n`+renamed+`orrery: `)
}
