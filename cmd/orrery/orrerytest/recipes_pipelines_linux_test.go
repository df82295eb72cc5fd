package orrerytest

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

// patientShell repeats execution wait while its job has no execution. Unlike a person, a script can ask between the end
// of one job and the commit that starts the next.
const patientShell = `orrery() {
	until command orrery "$@"; do
		local code=$?
		test "$1 $2 $code" = "execution wait 3" || return $code
	done
}`

// bePatient lets the recipe's scripts run in a [patientShell].
func (r *recipe) bePatient() {
	r.write("bashrc", patientShell)
	r.env = append(r.env, "BASH_ENV="+r.dir+"/bashrc")
}

// newPipeline begins a recipe on several servers. Its files go to the test's directory instead of /tmp.
func newPipeline(t *testing.T, heading string, servers int) *recipe {
	longtest.Only(t)
	r := newRecipe(t, heading)
	r.text = strings.ReplaceAll(r.text, "/tmp/", r.dir+"/")
	r.start(make([]map[string]any, servers)...)
	r.until("member list", fmt.Sprintf(`(?s)(m\d [^\n]* alive .*){%d}`, servers))
	r.bePatient()
	return r
}

// saveCounted is save, with commands that first note a word for [expectRuns].
func (r *recipe) saveCounted(word string) {
	r.Helper()
	note := fmt.Sprintf("  echo \"%s\" >> %s/ran\n", word, r.dir)
	const command, sh, bash = "command: |\n", "#!/bin/sh -eu\n", "#!/bin/bash -euo pipefail\n"
	r.save(sh, sh+note, bash, bash+note, command, command+note, "command: ", command+note+"  ")
}

// numbered returns a prefix with each number from first to last.
func numbered(prefix string, first, last int) (words []string) {
	for i := first; i <= last; i++ {
		words = append(words, fmt.Sprint(prefix, i))
	}
	return words
}

func TestRecipeLoadsEachCustomerOnce_long(t *testing.T) {
	r := newPipeline(t, "A nightly ETL for each customer", 3)
	r.saveCounted("$ORRERY_JOB.${tenant-}")
	r.enter("c998", "c999", "c1000")
	night := slices.Concat([]string{"tenants."}, numbered("extract.c", 1, 1000), numbered("load.c", 1, 997))
	expectRuns(r.session, night...)
	r.until("job list --status attention", "extract")

	r.enter()
	r.pipe("", "execution wait load", exit.Failed)
	expectRuns(r.session, "extract.c998", "load.c998")

	r.enter("1000 customers, 1000 rows")
	expectRuns(r.session, "extract.c999", "extract.c1000", "load.c999", "load.c1000", "report.")
	r.shell("diff <(sort etl/warehouse) <(sort etl/source/*/orders)")
	r.until("job list --status attention -o json", `^\[\]`)
}

func TestRecipeRollsOutAfterAnApproval_long(t *testing.T) {
	r := newPipeline(t, "Roll out with a canary and an approval", 3)
	token := r.id("token create approver --role run")
	approver := r.session
	approver.addr = strings.Replace(r.addr, ":admin@", ":"+token+"@", 1)
	const approve = "execution approve release --yes --wait"

	r.saveCounted("$version/$ORRERY_INDEX")
	r.enter("approv")
	r.pipe("", approve, exit.Denied)
	expectRuns(r.session)

	r.env = append(r.env, "ORRERY_TOKEN="+token)
	r.enter(`1\.4\.2`)
	expectRuns(r.session, numbered("1.4.2/", 0, 2)...)
	r.do("execution get release", "approver", "tested on staging")
	r.do("audit", "approver .*approve")

	r.do("job run release -p version=broken")
	approver.pipe("", approve, exit.Failed)
	expectRuns(r.session, "broken/0")

	r.do("job retry release")
	approver.do(`execution reject release --note "not on a Friday" --yes`)
	r.latest("release", "cancelled")
	expectRuns(r.session)

	away := r.cluster.Member("m1")
	if err := away.PowerLoss(); err != nil {
		t.Fatal(err)
	}
	r.until("member list", `m1 .* failed`)
	r.do("job run release -p version=1.5 --patience 1m")
	approver.do(approve)
	expectRuns(r.session, "1.5/0", "1.5/1")

	r.session.start(away)
	r.until("member list", `m1 .* alive`)
	r.do("job retry release --item m1")
	approver.do(approve)
	r.do("execution items release", "m1")
	expectRuns(r.session, "1.5/2")
}

func TestRecipeKeepsPartsOnOneMember_long(t *testing.T) {
	r := newPipeline(t, "Split a file into parts", 3)
	r.saveCounted("$ORRERY_JOB.$ORRERY_INDEX.$PPID") // the parent process is the member's supervisor
	r.enter("merged 10 parts")
	r.shell("cmp <(gzip -dc merged.gz) <(seq 100000)")

	supervisor := regexp.MustCompile(`\.\d+$`).FindString(strings.TrimSpace(r.shell("head -n 1 ran")))
	var want []string
	for _, run := range append(numbered("compress.", 0, 9), "split.0", "merge.0") {
		want = append(want, run+supervisor)
	}
	expectRuns(r.session, want...)
}
