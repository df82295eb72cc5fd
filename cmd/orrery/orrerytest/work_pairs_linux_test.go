package orrerytest

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kballard/go-shellquote"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

// This file tries every ordered pair of ways to deal with a failure, for each kind of work. The judge knows nothing of
// Orrery's records. It counts the effects that the job's command has written, each named by what that command saw.

// workKind is a job, and a request that leaves one of its effects undone. JOB stands for the job's name.
type workKind struct {
	keys    string // of the job's definition
	effect  string // a shell word
	start   string
	all     []string // the effects that start asks for; the first one fails until the job is mended
	runAnew string   // asks for the failed effect again, without a retry
}

// workKinds returns the kinds by name. Their schedules are not due for some hours.
func workKinds() map[string]workKind {
	hour := time.Now().UTC().Hour()
	hours := []int{(hour + 6) % 24, (hour + 12) % 24, (hour + 18) % 24}
	var dues []string
	for _, h := range hours {
		dues = append(dues, fmt.Sprintf("2026-03-01T%02d:00:00Z", h))
	}
	const manually = `schedule: "@manually", `
	const oneDay = "job backfill JOB --from 2026-03-01 --to 2026-03-01"
	return map[string]workKind{
		"plain": {keys: manually, effect: "all", start: "job run JOB", all: []string{"all"}, runAnew: "job run JOB"},
		"dated": {
			keys: fmt.Sprintf("schedule: 0 %d * * *,", hours[0]), effect: "$ORRERY_DATE",
			start: "job backfill JOB --from 2026-03-01 --to 2026-03-02", all: []string{"2026-03-01", "2026-03-02"},
			runAnew: "job run JOB --date 2026-03-01",
		},
		"hourly": {
			keys: fmt.Sprintf(`schedule: "0 %d,%d,%d * * *",`, hours[0], hours[1], hours[2]), effect: "$ORRERY_DUE",
			start: oneDay, all: dues, runAnew: oneDay,
		},
		"booked": {
			keys: manually + "params: {customer: {}},", effect: "$customer",
			start: "job run JOB --key order-1 -p customer=acme", all: []string{"acme"}, runAnew: "job run JOB -p customer=acme",
		},
		"items": {
			keys: manually + "each: {customer: [globex, acme, initech]},", effect: "$customer",
			start: "job run JOB", all: []string{"acme", "globex", "initech"}, runAnew: "job run JOB --item acme",
		},
	}
}

// way is one thing that a person can do about the failure. ID stands for the execution that has failed first.
type way struct {
	command string // or one of the two constants below
	again   bool   // it asks for the work even if that is done
	letsGo  bool   // it says that the work need not run
	kinds   string // that it applies to; "": all
}

const (
	followAdvice = "follow the advice"
	pressRetry   = "press Retry on the failure's page"
)

var ways = []way{
	{command: followAdvice},
	{command: pressRetry},
	{command: "job retry JOB"},
	{command: "job retry JOB --all"},
	{command: "job retry JOB --item acme", kinds: "items"},
	{command: "job backfill JOB --failed", kinds: "dated hourly"},
	{command: "booking retry JOB --failed", kinds: "booked"},
	{command: "booking retry JOB order-1", kinds: "booked"},
	{command: "execution retry ID", again: true},
	{command: "ANEW", again: true},
	{command: "job run JOB", again: true, kinds: "items"},
	{command: "execution done ID", letsGo: true},
	{command: "job dismiss JOB --all", letsGo: true},
}

// pairCase is one job, whose failure meets two ways.
type pairCase struct {
	session
	job  string
	kind workKind
	ways [2]way

	mendedAfter int // how many of the ways are tried before the cause of the failure is gone

	failed  string // the execution that has failed first
	story   string // what has been done so far
	repeats int    // how often the work was asked for even if it is done
	isLetGo bool
}

func TestSomePairsOfWaysDoWorkOnce_long(t *testing.T) {
	const oneIn = 13 // shares no factor with the numbers of ways, so the sample has all of them
	playPairs(newSession(t), workKinds(), oneIn)
}

func TestEveryPairOfWaysDoesWorkOnce_soak(t *testing.T) {
	longtest.Only(t)
	for name, kind := range workKinds() {
		t.Run(name, func(t *testing.T) { playPairs(startSession(t), map[string]workKind{name: kind}, 1) })
	}
}

// playPairs plays one in every oneIn of the cases for some kinds of work.
func playPairs(s session, kinds map[string]workKind, oneIn int) {
	playEach(s, definePairs(s, kinds, oneIn), (*pairCase).play)
}

// definePairs creates the jobs for one in every oneIn of the cases.
func definePairs(s session, kinds map[string]workKind, oneIn int) (cases []*pairCase) {
	longtest.Avoid(s.T, "0 0 * * *", 2*time.Minute)
	var definitions strings.Builder
	for name, kind := range kinds {
		own := slices.DeleteFunc(slices.Clone(ways), func(w way) bool { return w.kinds != "" && !strings.Contains(w.kinds, name) })
		for n := 0; n < len(own)*len(own)*2; n += oneIn {
			pair := [2]way{own[n/2%len(own)], own[n/2/len(own)]}
			c := &pairCase{job: fmt.Sprint(name, "-", n), kind: kind, ways: pair, mendedAfter: n % 2}
			cases = append(cases, c)
			fmt.Fprintf(&definitions, "- {name: %s, timezone: UTC, %s command: %q}\n", c.job, kind.keys, fmt.Sprintf(
				"test %s != %s -o -e DIR/%s.mended && echo %[1]s >> DIR/%[3]s", kind.effect, kind.all[0], c.job))
		}
	}
	s.apply(definitions.String())
	return cases
}

// playEach plays the cases side by side in a session, each in a subtest.
func playEach(s session, cases []*pairCase, play func(*pairCase)) {
	const together = 16 // the cases mostly wait
	var workers sync.WaitGroup
	for some := range slices.Chunk(cases, len(cases)/together+1) {
		workers.Go(func() {
			for _, c := range some {
				s.Run(c.job, func(t *testing.T) {
					c.session = session{t, s.addr, s.dir}
					play(c)
				})
			}
		})
	}
	workers.Wait()
}

// play lets the work fail, tries the two ways, and then follows all advice. It checks the effects after each step.
func (c *pairCase) play() {
	c.fail()
	c.step(0)
	c.step(1)
	c.finish()
}

// fail starts the work, and waits for its failure.
func (c *pairCase) fail() {
	c.attempt(c.kind.start)
	c.poll(func() error { // not with the command line: cobra never frees its commands, and thousands of cases poll
		var all []api.Execution
		c.get("/v1/executions?job="+c.job, &all)
		i := slices.IndexFunc(all, func(x api.Execution) bool { return x.State == "failed" })
		if i < 0 {
			return fmt.Errorf("%s has not failed", c.job)
		}
		c.failed = all[i].ID
		return nil
	})
	c.poll(c.checkIdle) // a booking may have started late
}

// step tries one of the two ways.
func (c *pairCase) step(i int) {
	if i == c.mendedAfter {
		c.write(c.job+".mended", "")
		c.story += "mend it; "
	}
	c.take(c.ways[i])
}

// finish follows all advice, which must leave nothing undone.
func (c *pairCase) finish() {
	c.take(way{command: followAdvice})
	if left := c.attention(); len(left) > 0 {
		c.Errorf("the advice has not cured %+v: %s", left[0], c.story)
	}
}

// take tries a way, and checks the effects.
func (c *pairCase) take(w way) {
	before := c.effects()
	isAccepted := c.attempt(w.command)
	c.story += fmt.Sprintf("%s (accepted: %t); ", w.command, isAccepted)
	if isAccepted && w.again {
		c.repeats++
	}
	if c.isLetGo && !w.again && c.repeats == 0 && len(c.effects()) > len(before) {
		c.Errorf("work that was let go has run: %s", c.story)
	}
	c.isLetGo = c.isLetGo || (isAccepted && w.letsGo)
	c.judge()
}

// judge checks that each effect has happened once, is listed, was let go, or was asked for again.
func (c *pairCase) judge() {
	effects := c.effects()
	for _, effect := range c.kind.all {
		n := len(slices.DeleteFunc(slices.Clone(effects), func(other string) bool { return other != effect }))
		switch {
		case n > 1+c.repeats:
			c.Errorf("%s has happened %d times: %s", effect, n, c.story)
		case n == 0 && !c.isLetGo && len(c.attention()) == 0:
			c.Errorf("%s has not happened, and is not listed: %s", effect, c.story)
		}
	}
}

// attempt tries a way, waits until the job is idle, and reports whether Orrery has accepted the request. A way that is
// not asked to repeat work must not do so, whatever was asked before.
func (c *pairCase) attempt(command string) (isAccepted bool) {
	before := c.effects()
	switch command {
	case followAdvice:
		for _, a := range c.attention() {
			isAccepted = c.typeIn(strings.TrimPrefix(a.Cure.Command, "orrery ")) || isAccepted
		}
	case pressRetry:
		response, err := http.Post(c.addr+"/v1/executions/"+c.failed+"/retry?intent=finish", "", nil)
		if err != nil {
			c.Fatal(err)
		}
		response.Body.Close()
		isAccepted = response.StatusCode == http.StatusOK
	default:
		typed := strings.ReplaceAll(command, "ANEW", c.kind.runAnew)
		isAccepted = c.typeIn(strings.NewReplacer("JOB", c.job, "ID", c.failed).Replace(typed))
	}
	c.poll(c.checkIdle)
	mayRepeat := slices.ContainsFunc(ways, func(w way) bool { return w.command == command && w.again })
	for _, effect := range c.effects()[len(before):] {
		if !mayRepeat && slices.Contains(before, effect) {
			c.Errorf("%q has repeated %s, in %+v after %d", command, effect, c.ways, c.mendedAfter)
		}
	}
	return isAccepted
}

// typeIn runs a command, and reports whether it has succeeded.
func (c *pairCase) typeIn(command string) bool {
	words, err := shellquote.Split(command)
	if err != nil {
		c.Fatal(err)
	}
	_, stderr, code := run(c.T, "", append(words, "--addr", c.addr)...)
	if strings.Contains(stderr, "unknown ") { // a mistake in this test, not a refusal
		c.Fatalf("orrery %s: %s", command, stderr)
	}
	return code == exit.OK
}

func (c *pairCase) effects() []string {
	text, _ := os.ReadFile(filepath.Join(c.dir, c.job)) // it does not exist before the first effect
	return strings.Fields(string(text))
}

func (c *pairCase) attention() (all []api.Attention) {
	c.get("/v1/attention?job="+c.job, &all)
	return all
}

func (c *pairCase) checkIdle() error {
	var all []api.Execution
	c.get("/v1/executions?job="+c.job, &all)
	for _, x := range all {
		if slices.Contains([]string{"queued", "running", "backoff"}, string(x.State)) {
			return fmt.Errorf("execution %s has not ended", x.ID)
		}
	}
	return nil
}
