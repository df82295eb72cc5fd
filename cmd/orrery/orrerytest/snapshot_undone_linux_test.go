package orrerytest

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

// successor starts the cluster that replaces that of s. Its jobs write to the same folder.
func (s session) successor() session {
	next := startTwin(s.T)
	next.dir = s.dir
	return next
}

// untilArchived waits until no row waits for the archive. Unlike a flush, it does not hurry the leader.
func (s session) untilArchived() {
	s.Helper()
	s.poll(func() error {
		var archive struct{ Waiting int }
		s.get("/v1/archive", &archive)
		if archive.Waiting > 0 {
			return errors.New("rows wait for the archive")
		}
		return nil
	})
}

// inDoubt waits until the latest execution of a job is in doubt, and returns its ID.
func (s session) inDoubt(job string) string {
	s.Helper()
	list := "execution list --skipped --limit 1 " + job
	s.until(list, job+" +skipped .*restored")
	return strings.Fields(strings.Split(s.do(list), "\n")[1])[0]
}

func TestARebuildListsAMissedPayroll_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	lost := startTwin(t)
	rebuilt := lost.successor()
	lost.do("pause") // as if the cluster were down from now on
	due := time.Now().UTC().Add(5 * time.Second)
	lost.apply(fmt.Sprintf(`
- {name: payroll, schedule: "%d %d %d * * *", timezone: UTC, for_date: previous, command: "echo $ORRERY_DATE >> DIR/paid"}
- {name: poll, schedule: "@every 1s", command: "true"}`, due.Second(), due.Minute(), due.Hour()))
	address := "file://" + lost.setArchive()
	time.Sleep(time.Until(due))

	rebuilt.restore(address, `hold +execution +payroll`)
	rebuilt.do("archive set " + address)
	rebuilt.do("resume")
	date := due.AddDate(0, 0, -1).Format(time.DateOnly)
	rebuilt.untilStatus("job payroll .*" + date)
	if status := rebuilt.pipe("", "status", exit.Failed); strings.Contains(status, "job poll") {
		t.Errorf("a job that only polls is listed:\n%s", status)
	}
	rebuilt.pipe("", "job backfill payroll --missing --from "+date+" --to "+date, exit.Conflict, "no missing due time")
	rebuilt.do("job retry payroll --yes")
	rebuilt.untilFile("paid", date)
	rebuilt.until("status", "all is well")
}

func TestARebuildBringsBackAcceptedWork_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	lost := startTwin(t)
	rebuilt := lost.successor()
	lost.apply(chargeJob + `
- {name: invoice, schedule: "@manually", params: {customer: {}}, command: "test -e DIR/mended && echo $customer >> DIR/sent"}`)
	address := "file://" + lost.setArchive()
	lost.do("job run charge --key inv-41 -p customer=41 --wait")
	lost.do("job run charge --key inv-42 -p customer=42 --at 24h")
	lost.do("job run charge --key inv-43 -p customer=43 --at 24h")
	lost.do("booking cancel charge inv-43")
	lost.pipe("", "job run invoice -p customer=acme --wait", exit.Failed)
	lost.untilArchived()

	rebuilt.restore(address, `run +booking +charge +inv-42`)
	rebuilt.do("archive set " + address)
	if waiting := rebuilt.do("booking list charge", `inv-42 .*customer=42`); strings.Contains(waiting, "inv-43") {
		t.Errorf("a cancelled booking is back:\n%s", waiting)
	}
	rebuilt.do("job run charge --key inv-41 -p customer=41") // a script repeats its request
	rebuilt.do("job run charge --key inv-42 -p customer=42 --at 1s")
	rebuilt.untilFile("charged", "41", "42")

	rebuilt.untilStatus("job invoice .*acme")
	rebuilt.write("mended", "")
	rebuilt.do("job retry invoice --all")
	rebuilt.untilFile("sent", "acme")
	rebuilt.until("status", "all is well")
}

func TestARebuildHasTheChangesOfTheDay_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	lost := startTwin(t)
	rebuilt := lost.successor()
	lost.apply(chargeJob + `
- {name: disabled, schedule: "@yearly", command: "true"}
- {name: deleted, schedule: "@yearly", command: "true"}`)
	address := "file://" + lost.setArchive()
	lost.do("job run charge --key inv-41 -p customer=41 --wait")
	lost.do("job disable disabled")
	lost.do("job delete deleted --yes")
	lost.do("job rename charge bill")
	lost.do("pause set freeze --jobs disabled --for 1h")
	lost.apply(`{name: new, schedule: "@manually", command: "echo ran >> DIR/new"}`)
	lost.do("job run new --key first --wait")
	lost.untilArchived()
	rebuilt.poll(func() error {
		_, err := rebuilt.try("", "snapshot restore "+address, exit.Usage, "revive +job +.*new")
		return err
	})

	rebuilt.restore(address)
	if jobs := rebuilt.do("job list", "bill", "disabled .*disabled"); strings.Contains(jobs, "deleted") {
		t.Errorf("a deleted job is back:\n%s", jobs)
	}
	rebuilt.do("pause list", "freeze")
	rebuilt.do("job run bill --key inv-41 -p customer=41", "succeeded")
	rebuilt.do("job run new --key first", "succeeded")
	rebuilt.untilFile("charged", "41")
	rebuilt.untilFile("new", "ran")
}

func TestAListInDoubtIsSettledByItem_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	lost := startTwin(t)
	rebuilt := lost.successor()
	lost.apply(`
- name: invoice
  schedule: "@manually"
  each: {c: [a, b, c, d]}
  parallel: 1
  command: "if [ $c = c ] && [ ! -e DIR/rebuilt ]; then touch DIR/hangs; sleep 600; fi; echo $c >> DIR/billed"
- {name: total, needs: [{job: invoice}], command: "echo total >> DIR/billed"}
- {name: undo, needs: [{job: invoice, on: failure}], command: "echo undo >> DIR/billed"}
- {name: send, needs: [{job: invoice}], each: {c: {from: invoice}}, parallel: 1, command: "echo $c >> DIR/sent"}`)
	address := firstSnapshotIn(lost.setArchive())
	id := lost.id("job run invoice")
	lost.untilFile("billed", "a", "b")
	lost.poll(func() error { _, err := os.Stat(lost.dir + "/hangs"); return err })
	lost.untilArchived()

	rebuilt.write("rebuilt", "")
	rebuilt.restore(address)
	rebuilt.untilStatus("job invoice .*orrery execution done " + id + " --item NAME")
	rebuilt.do("execution items "+id, "a ", "d ")
	rebuilt.do("execution done " + id + " --item a")
	rebuilt.do("execution done " + id + " --item b")
	rebuilt.do("job retry invoice --yes")
	rebuilt.untilFile("billed", "a", "b", "c", "d", "total")

	send := rebuilt.inDoubt("send") // nobody knows whether a and b were sent
	rebuilt.do("execution done " + send + " --item a")
	rebuilt.do("job retry send --yes")
	rebuilt.untilFile("sent", "b", "c", "d")
	rebuilt.do("archive delete")
	rebuilt.until("status", "all is well")
}

func TestTheJobsAfterAListInDoubtAreInDoubt_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	lost := startTwin(t)
	rebuilt := lost.successor()
	lost.apply(`
- {name: extract, schedule: "@manually", each: {t: [a, b, c]}, command: "true"}
- name: load
  needs: [{job: extract}]
  each: {t: {from: extract}}
  parallel: 1
  command: "if [ $t = b ] && [ ! -e DIR/rebuilt ]; then touch DIR/hangs; sleep 600; fi; echo $t >> DIR/loaded"
- {name: report, needs: [{job: load}], command: "echo report >> DIR/loaded"}`)
	address := firstSnapshotIn(lost.setArchive())
	lost.do("job run extract")
	lost.poll(func() error { _, err := os.Stat(lost.dir + "/hangs"); return err })
	lost.untilArchived()

	rebuilt.restore(address)
	load := rebuilt.inDoubt("load")
	rebuilt.do("execution done " + load + " --item a")
	rebuilt.do("execution done " + load + " --item b --item c")
	rebuilt.untilStatus("job report .*before the restore")
	rebuilt.untilFile("loaded", "a")
}

func TestAnArchiveThatReturnsSettlesTheRestore_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	lost := startTwin(t)
	rebuilt := lost.successor()
	lost.apply(chargeJob + `
- {name: slow, schedule: "@manually", command: "echo started >> DIR/slow; until [ -e DIR/go ]; do sleep 0.1; done"}`)
	token := lost.id("token create leaked --role read")
	folder := lost.setArchive()
	lost.do("pause set stop --jobs charge --for 1h")
	lost.do("job run charge --key inv-42 -p customer=42")
	lost.do("job run slow")
	lost.untilFile("slow", "started")
	snapshot := lost.save()
	lost.write("go", "")
	lost.latest("slow", "succeeded")
	lost.do("resume stop")
	lost.latest("charge", "succeeded")
	lost.do("job run charge --key inv-41 -p customer=41 --wait")
	lost.do("job run charge --key inv-43 -p customer=43 --at 24h")
	lost.do("token delete leaked")
	lost.do("job disable slow")
	lost.untilArchived()
	if err := os.Rename(folder, folder+".away"); err != nil {
		t.Fatal(err)
	}

	rebuilt.restore(snapshot, `hold +booking +charge +inv-42`)
	rebuilt.untilStatus("job charge has bookings that a restore holds", "could not be read")
	thief := session{t, strings.Replace(rebuilt.addr, "x:admin@", "x:"+token+"@", 1), rebuilt.dir}
	thief.do("job list")
	rebuilt.do("resume stop")
	rebuilt.do("job run charge --key inv-41 -p customer=41", "held") // a script repeats its request
	rebuilt.do("job run charge --key inv-44 -p customer=44", "held")
	rebuilt.do("job run charge -p customer=45 --at 1s") // nobody can repeat a random key
	rebuilt.untilFile("charged", "42", "41", "45")
	if err := os.Rename(folder+".away", folder); err != nil {
		t.Fatal(err)
	}

	rebuilt.until("audit", "read_archive")
	thief.pipe("", "job list", exit.Denied)
	rebuilt.do("booking get charge inv-42", "succeeded")
	rebuilt.do("job list", "slow .*succeeded")
	rebuilt.untilFile("charged", "42", "41", "45", "44")
	rebuilt.do("booking release --all")
	rebuilt.do("job run charge --key inv-43 -p customer=43 --at 1s")
	rebuilt.untilFile("charged", "42", "41", "45", "44", "43")
	rebuilt.do("archive set file://" + folder)
	rebuilt.untilStatus("the restored state lacks changes that were made to job slow after the snapshot: ")
	rebuilt.do("problem acknowledge restore-changes")
	rebuilt.until("status", "all is well")
}

func TestAFailureIsInDoubtWithoutAnArchive_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	lost := startTwin(t)
	rebuilt := lost.successor()
	lost.apply(`
- {name: invoice, schedule: "@manually", params: {customer: {}}, command: "test -e DIR/mended && echo $customer >> DIR/sent"}`)
	lost.pipe("", "job run invoice -p customer=acme --wait", exit.Failed)
	failed := lost.latest("invoice", "failed")
	snapshot := lost.save()
	lost.write("mended", "")
	lost.do("job retry invoice --wait")

	rebuilt.restore(snapshot)
	rebuilt.untilStatus("job invoice .*acme")
	rebuilt.pipe("", "job retry invoice --all", exit.Conflict, "restore")
	rebuilt.do("execution done " + failed)
	rebuilt.until("status", "all is well")
	rebuilt.untilFile("sent", "acme")
}
