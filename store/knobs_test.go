package store

import (
	"fmt"
	"strings"
	"testing"
)

// A few commands trigger each knob, and either the invariants or a script's output detect it.
func TestBrokenRulesAreNoticed(t *testing.T) {
	const (
		invariants = "the invariants"
		script     = "the script"

		waiting  = "put a\n put b waits=a next=10s\n"
		booked   = "put a\n book a k at=1m\n"
		archived = "set-archive file:///a\n put a\n back-up\n "
		filling  = "put a schedule=@daily\n at 100h\n fill a from=2 to=4\n"
		promised = "put a schedule=0_2_*_*_* finish_by=07:00\n usually a 1h\n check\n"
	)
	piling := ""
	for i := 1; i <= 11; i++ {
		piling += fmt.Sprintf("at %ds\n fire a fires=%[1]ds next=%ds\n", i, i+1)
	}
	displaced := "put a\n run a\n work 1 fail\n"
	for i := 2; i <= 102; i++ {
		displaced += fmt.Sprintf("run a\n work %d fail\n", i)
	}
	tests := map[string]struct {
		commands string
		notices  string
	}{
		"fire-without-check": {
			"put a next=10s\n fire a fires=10s next=20s\n fire a due=10s fires=10s next=20s", invariants,
		},
		"fire-again":           {"put a next=1h\n at 1h\n fire a fires=1h next=2h\n set-clock by=-1h\n at 0s\n move a due=2h next=1h\n at 1h\n fire a fires=1h next=2h", script},
		"ignore-pause":         {"put a next=10s\n pause\n fire a fires=10s next=20s", script},
		"forget-booking-key":   {"put a\n book a k\n book a k", script},
		"lose-booking":         {"put a\n book a k at=1h", script},
		"book-early":           {"put a\n book a k at=1h\n start a", script},
		"book-without-room":    {"put a overlap=skip\n book a k\n book a l\n start a", script},
		"ping-claims-nothing":  {"put a elsewhere next=10s\n fire a fires=10s\n ping a 0", script},
		"count-repeated-pings": {"put a elsewhere\n ping a 0\n ping a 0", script},
		"ignore-capacity": {
			"resource db 1\n put a uses=db:1\n run a\n run a\n assign 1 on=m1\n assign 2 on=m1",
			script,
		},
		"hold-after-pause": {
			"put a next=10s\n blackout p\n move a due=10s next=10s held=p until=1h\n resume p\n walk",
			script,
		},
		"ignore-writes-paused":   {"pause writes\n put a", script},
		"forget-starts":          {"put a\n boot m1 one a\n boot m1 one a", script},
		"no-overlap-check":       {"put a overlap=skip\n run a\n run a", invariants},
		"skips-push-runs":        {"put a overlap=skip history=1\n run a\n assign 1 on=m1\n done 1 fail\n run a\n run a\n executions", script},
		"successes-push-failure": {"put a history=1\n run a\n assign 1 on=m1\n done 1 fail\n run a\n assign 2 on=m1\n done 2 ok\n executions", script},
		"failures-not-set-aside": {displaced + "executions", script},
		"forget-trouble":         {"put a when=failure,recovery after=http://h/a\n run a\n assign 1 on=m1\n done 1 fail\n run a\n assign 2 on=m1\n done 2 ok\n notes", script},
		"any-success-settles":    {"put a\n run a date=1 own\n work 1 fail\n run a\n work 2 ok\n attention", script},
		"chain-forgets-owed": {
			"put a\n put b needs=a\n run a date=1 own\n work 1 ok\n chain 1 b\n work 2 fail\n attention", script,
		},
		"ask-wait-for-once": {
			"put a\n put b next=10s\n fire b fires=10s date=1\n put b waits=a\n assign 1 on=m1", script,
		},
		"release-for-good": {
			"put a\n put b waits=a next=10s\n fire b fires=10s date=1\n release 1\n pause", script,
		},
		"deadline-in-pause": {
			"put a shards=2 deadline=1h next=10s\n fire a fires=10s on=m1\n pause\n timers", script,
		},
		"roll-frees-lock": {
			"resource db 1\n put a everywhere parallel=1 uses=db:1\n run a\n run a\n" +
				"assign 1 on=m1,m2\n done 1 ok\n assign 2 on=m1,m2",
			script,
		},
		"drop-owed": {chainHead + "overlap=skip\n" + chainFor(1, "x") + chainFor(2, "y"), script},
		"ephemeral-goes-on": {
			"put a ephemeral next=10s\n run a\n assign 1 on=m1\n done 1 ok\n jobs", script,
		},
		"retry-for-ever": {"put a\n run a\n assign 1 on=m1\n done 1 fail", invariants},
		"no-backoff":     {"put a retries=1\n run a\n assign 1 on=m1\n done 1 fail", script},
		"ignore-cancel":  {"put a retries=1\n run a\n assign 1 on=m1\n cancel 1\n done 1 fail", invariants},
		"lost-is-final":  {"put a\n run a\n assign 1 on=m1\n lost 1\n done 1 ok\n jobs", script},
		"late-counts":    {"put a\n run a\n assign 1 on=m1\n lost 1\n done 1 ok\n jobs", script},
		"fence-reuse":    {"put a\n run a\n assign 1 on=m1\n run a\n assign 2 on=m1", invariants},
		"keep-outbox-row": {
			"put a\n put b needs=a\n run a\n assign 1 on=m1\n done 1 ok\n chain 1 b\n chain 1 b", invariants,
		},
		"forget-outbox":   {"put a\n put b needs=a\n run a\n assign 1 on=m1\n done 1 ok", invariants},
		"forget-requests": {"put a\n run a request=r\n run a request=r", invariants},
		"apply-panics":    {"put faulty\n run faulty", script},
		"diverge":         {"put a\n run a\n put b\n assign 1 on=m1", script},

		"ignore-wait-for":   {waiting + "fire b fires=10s date=1", script},
		"wait-for-any-date": {waiting + "run a date=2\n work 1 ok\n fire b fires=10s date=1", script},
		"never-release":     {waiting + "fire b fires=10s date=1\n run a date=1\n work 2 ok", script},
		"chain-takes-today": {
			"put a\n put b needs=a\n run a date=5\n work 1 ok\n chain 1 b", script,
		},
		"backfill-before-tonight": {filling + "put a schedule=@daily overlap=skip\n assign 1 on=m1\n run a", script},
		"backfill-all-at-once":    {filling, script},
		"backfill-any-order":      {filling + "work 1 ok", script},
		"cancel-strands-backfill": {filling + "cancel-backfill 1", script},
		"forget-late":             {promised + "at 7h\n check", script},
		"late-twice":              {promised + "at 7h\n check", script},
		"late-after-the-fact":     {promised + "at 6h30m\n check", script},
		"late-though-started":     {promised + "at 5h30m\n run a date=1\n assign 6 on=m1\n at 6h15m\n check", script},

		"first-end-closes-date": {"put a next=20s\n put b waits=a next=30s\n run a date=1\n work 1 ok\n at 30s\n fire a fires=20s date=1\n fire b fires=30s date=1", script},
		"start-in-pause":        {"put a next=10s\n fire a fires=10s\n pause", script},
		"keep-old-version":      {"put a\n run a\n put a retries=1", script},
		"follow-unfit-edit":     {"put a params=n:0\n run a p=n:1\n put a", script},
		"edit-restarts-trigger": {
			"put a files=/in/*\n at 1h\n put a files=/in/* settles=1m\n watches", script,
		},
		"book-without-trigger": {"put a\n book a k source=/in/a on=m1 watcher-of=1", script},
		"pile-up": {
			"resource db 1\n put a uses=db:1 next=1s\n resource db 0\n" + piling, script,
		},

		"results-of-first-attempt": {"put a retries=1\n put b needs=a params=n:0\n run a\n work 1 fail results=n:1\n assign 1 on=m1 n=2\n done 1 ok results=n:2\n chain 1 b\n values 2", script},
		"chain-forgets-params": {
			"put a params=n:1\n put b needs=a params=n:0\n run a\n work 1 ok\n chain 1 b\n values 2",
			script,
		},
		"repair-reruns-all": {
			"put a everywhere\n run a\n assign 1 on=m1,m2\n done 1 ok\n done 1 fail slot=1\n retry 1",
			script,
		},
		"repair-forgets-tree": {"put a\n put b needs=a\n put c needs=a,b\n run a\n work 1 ok\n chain 1 b\n work 2 fail\n mark-done 2", script},
		"repair-runs-twice": {
			"put a\n put b needs=a:always\n run a\n work 1 fail\n chain 1 b\n mark-done 1", script,
		},
		"redo-runs-alone": {
			"put a\n put b needs=a\n run a\n work 1 ok\n chain 1 b\n work 2 fail\n retry 1 redo\n work 3 ok",
			script,
		},
		"catch-up-beside-manual": {
			"put a next=10s\n at 20s\n run a\n work 1 ok\n fire a fires=10s! next=70s", script,
		},
		"retry-beside-manual": {"put a retries=1\n run a\n work 1 fail\n run a\n assign 2 on=m1", script},
		"repair-keeps-values": {
			"put a params=n:1\n put b needs=a params=n:0\n run a\n work 1 fail\n put a params=n:2\n retry 1\n work 2 ok\n chain 2 b\n values 3",
			script,
		},
		"tree-forgets-failures": {
			"put a\n put b needs=a history=1\n run a\n work 1 ok\n chain 1 b\n work 2 fail\n run b\n work 3 fail\n retry 1",
			script,
		},
		"never-pause-after": {
			"put a pause_after=1 next=10s\n fire a fires=10s\n work 1 fail", script,
		},

		"too-many-items":        {"put a shards=3 parallel=1\n run a\n assign 1 on=m1", invariants},
		"item-twice":            {"put a shards=2\n run a\n work 1 ok", invariants},
		"close-before-items":    {"put a shards=2 parallel=1\n run a\n work 1 ok", script},
		"chain-per-item":        {"put a shards=2\n put b needs=a\n run a\n work 1 ok", script},
		"ignore-stop-after":     {"put a shards=3 stop_after=1\n run a\n work 1 fail", invariants},
		"ignore-canary-failure": {"put a shards=3 canary=1 parallel=2\n run a\n work 1 fail", invariants},
		"ignore-other-items":    {repairedItem, script},
		"forget-follow-up":      {repairedItem, script},
		"follow-up-runs-all":    {repairedItem, script},
		"items-in-pause": {
			"put a shards=2 next=10s\n fire a fires=10s on=m1\n pause", invariants,
		},

		"write-before-seal": {
			"set-archive s3://a\n put a by=anna\n seal\n put b by=anna\n sealed", script,
		},
		"archive-hides-gaps": {
			"set-archive s3://a\n put a no_history=true\n run a\n work 1 ok\n seal\n sealed", script,
		},
		"archive-skips-link": {
			"set-archive s3://a\n put a by=anna\n seal\n archived\n put b by=anna\n seal\n sealed",
			script,
		},
		"seal-again": {
			"set-archive s3://a\n put a by=anna\n seal\n at 1s\n seal\n sealed", script,
		},

		"result-of-any-member": {"put a\n run a\n assign 1 on=m1\n done 1 ok sender=m2", script},
		"worker-books-any-job": {
			"put a\n worker-token berlin\n admit w1 k token=1\n book a k worker=w1", script,
		},

		"start-unapproved": {"put a approval\n run a\n cancel 1\n retry 1", script},
		"keep-approval":    {"put a approval\n run a\n approve 1\n put a approval params=n:1", script},
		"approve-own-run":  {"put a approval second-person\n run a by=u\n approve 1 by=u", script},

		"snapshot-without-outbox": {
			"put a\n put b needs=a\n run a\n assign 1 on=m1\n done 1 ok\n snapshot\n restore", invariants,
		},
		"snapshot-forgets-requests": {"put a\n run a request=r\n snapshot\n restore", invariants},
		"snapshot-of-now":           {"put a\n snapshot\n put b\n restore\n jobs", script},
		"restore-keeps-old-rows":    {"put a\n snapshot\n put b\n restore", invariants},

		"restore-holds-nothing":     {booked + "back-up\n at 1h\n rebuild\n bookings a", script},
		"restore-drops-held":        {booked + "back-up\n at 1h\n rebuild\n release-held a k", script},
		"restore-forgets-due-times": {"put a schedule=@daily next=24h\n back-up\n at 30h\n rebuild\n attention", script},
		"restore-forgets-failures":  {archived + "run a\n work 1 fail\n rebuild archive\n attention", script},
		"restore-forgets-accepted":  {archived + "book a k at=1h\n rebuild archive\n bookings a", script},
		"restore-forgets-keys":      {booked + "back-up\n book a new at=2h\n roll-back\n bookings a", script},
	}
	for _, knob := range Knobs {
		if _, ok := tests[knob.Name]; !ok {
			t.Errorf("no test breaks %s", knob.Name)
		}
	}
	for knob, test := range tests {
		t.Run(knob, func(t *testing.T) {
			whole, wrong := runCommands(t, test.commands)
			if wrong != nil {
				t.Fatalf("with all rules whole: %v", wrong)
			}
			broken, wrong := runCommands(t, "knob "+knob+"\n"+test.commands)
			switch {
			case test.notices == invariants && wrong == nil:
				t.Error("the invariants hold")
			case test.notices == script && broken == whole:
				t.Error("the script prints the same")
			}
		})
	}
}

func runCommands(t *testing.T, commands string) (printed string, wrong error) {
	s := newScript()
	defer func() { _ = s.state.Close() }()
	for line := range strings.SplitSeq(strings.TrimSpace(commands), "\n") {
		printed += s.run(strings.TrimSpace(line))
	}
	return printed, s.state.CheckInvariants()
}

// With the knob, a restarted server reaches a different state from the same entries. The promise
// that states agree must catch that.
func TestDivergingServersHaveOtherHashes(t *testing.T) {
	hash := func(restarted bool) uint64 {
		s := newScript()
		defer func() { _ = s.state.Close() }()
		s.state.Mutate("diverge")
		s.run("put a")
		s.run("run a")
		if restarted {
			s.state.data.CommandsApplied = 0 // as after a snapshot
		}
		s.run("assign 1 on=m1")
		return s.state.Hash()
	}
	if hash(true) == hash(false) {
		t.Error("the states agree")
	}
}

func TestMutateRejectsUnknownKnob(t *testing.T) {
	defer func() {
		if recover() == nil {
			t.Error("it was accepted")
		}
	}()
	new(State).Mutate("be-nice")
}

// repairedItem has b follow the items of a, of which one fails at first.
const repairedItem = "put a each=x,y\n put b needs=a each_from=a\n run a\n work 1 ok\n" +
	" assign 1 on=m1 slot=1\n done 1 fail slot=1\n chain 1 b\n work 2 ok\n retry 1\n work 3 ok\n work 4 ok"
