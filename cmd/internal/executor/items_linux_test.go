package executor_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// fannedOut returns a parent with a table.
func fannedOut(job string, rows ...*orrerypb.ItemRow) *orrerypb.Parent {
	return &orrerypb.Parent{Job: job, FannedOut: true, Table: &orrerypb.ItemTable{Rows: rows}}
}

// largestParent returns a parent with 1,024 rows, and a table of 2 MB.
func largestParent() *orrerypb.Parent {
	var rows []*orrerypb.ItemRow
	results := &orrerypb.Values{Plain: map[string]string{"text": strings.Repeat("x", 2000)}}
	for i := range uint32(1024) {
		rows = append(rows, &orrerypb.ItemRow{Index: i, Text: fmt.Sprint("c", i), State: "succeeded", Results: results})
	}
	return fannedOut("load", rows...)
}

func withParents(p actors.StartProcess, parents ...*orrerypb.Parent) actors.StartProcess {
	p.Run.Parents = parents
	return p
}

func joinOf(fence uint64, script string, parents ...*orrerypb.Parent) actors.StartProcess {
	return withParents(shellOf(fence, map[string]string{"shell": "true", "command": script}), parents...)
}

func TestItemsFile(t *testing.T) {
	t.Parallel()
	type parents = []*orrerypb.Parent
	results := &orrerypb.Values{Plain: map[string]string{"n": "1\n2"}}
	load := fannedOut("load",
		&orrerypb.ItemRow{Text: `a&"b`, State: "succeeded", Member: "m1", Results: results},
		&orrerypb.ItemRow{Index: 1, Text: "c", State: "failed", Member: "m2", ExitCode: 3},
		&orrerypb.ItemRow{Index: 2, Text: "d", State: "done"},
	)
	patch := fannedOut("patch", &orrerypb.ItemRow{Text: "m3", State: "away"})
	tooLarge := &orrerypb.Parent{Job: "scan", FannedOut: true, TableProblem: "the tables are too large"}
	m := newMember(t)
	for name, c := range map[string]struct {
		parents        parents
		script, output string
		reason         execution.Reason
	}{
		"the rows of all parents": {
			parents: parents{load, {Job: "plain"}, patch},
			script:  `cat "$ORRERY_ITEMS"`,
			output: `{"job":"load","index":0,"item":"a&\"b","outcome":"succeeded","exit_code":0,"member":"m1","results":{"n":"1\n2"}}
{"job":"load","index":1,"item":"c","outcome":"failed","exit_code":3,"member":"m2","results":{}}
{"job":"load","index":2,"item":"d","outcome":"succeeded","exit_code":null,"member":"","results":{}}
{"job":"patch","index":0,"item":"m3","outcome":"not_started","exit_code":null,"member":"","results":{}}
`,
		},
		"an empty list": {parents: parents{fannedOut("load")}, script: `wc -c < "$ORRERY_ITEMS"`, output: "0\n"},
		"no fan-out":    {parents: parents{{Job: "plain"}}, script: `echo ${ORRERY_ITEMS-unset}`, output: "unset\n"},
		"only a program knows the variable": {
			parents: parents{load},
			script:  `wc -l < $(printenv ORRERY_"ITEMS")`,
			output:  "3\n",
		},
		"a missing table fails the attempt": {
			parents: parents{load, tooLarge},
			script:  `cat "$ORRERY_ITEMS"`,
			reason:  execution.ReasonParameters,
			output:  "$ORRERY_ITEMS is not available: the tables are too large\n",
		},
		"so do missing results": {
			parents: parents{fannedOut("load", &orrerypb.ItemRow{Index: 7, ResultsCut: true})},
			script:  `cat "$ORRERY_ITEMS"`,
			reason:  execution.ReasonParameters,
			output:  "$ORRERY_ITEMS is not available: there was no room for the results of item 7 of load\n",
		},
		"a program gets no part of the file": {
			parents: parents{load, tooLarge},
			script:  `f=$(printenv ORRERY_"ITEMS") && test ! -e $f`,
		},
	} {
		r := m.run(joinOf(nextFence(), c.script, c.parents...))
		if r.Reason != c.reason || string(r.Output) != c.output {
			t.Errorf("%s: reason %q, output:\n%s", name, r.Reason, r.Output)
		}
	}
}

func TestItemsFileIsPrivateAndRemoved(t *testing.T) {
	t.Parallel()
	longtest.NeedRoot(t)
	m := boot(t, openDir(t), "r1", runAs("nobody"))
	r := m.run(withParents(shellOf(1, map[string]string{"command": "/no/such/program"}), fannedOut("load")))
	if r.Reason != execution.ReasonStartFailed {
		t.Fatalf("%+v", r)
	}
	r = m.run(joinOf(2, `stat -c '%U %a %n' "$ORRERY_ITEMS"`, fannedOut("load")))
	path, private := strings.CutPrefix(string(r.Output), "nobody 600 ")
	if left, err := os.ReadDir(filepath.Dir(path)); !private || err != nil || len(left) > 0 {
		t.Errorf("the file was %s, and %v are left: %v", r.Output, left, err)
	}
}

func TestItemsFileOutlivesTheAgentOutsideTheJournal(t *testing.T) {
	t.Parallel()
	m := newMember(t)
	proceed := filepath.Join(t.TempDir(), "proceed")
	m.Start(joinOf(1, `until test -e `+proceed+`; do sleep 0.05; done; wc -l < "$ORRERY_ITEMS"`, largestParent()))
	m.waitStarted(1)
	m.Crash()
	m = boot(t, m.dir, "r2")
	if err := os.WriteFile(proceed, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if r := m.wait(1); string(r.Output) != "1024\n" {
		t.Errorf("%+v: %s", r, r.Output)
	}
	journal, err := os.ReadFile(filepath.Join(m.dir, "supervisor", "journal"))
	if err != nil || strings.Contains(string(journal), "c1023") {
		t.Errorf("the journal has %d bytes: %v", len(journal), err)
	}
}

func testContainerItems(t *testing.T, e *engine) {
	d := newDock(t, e, e.socket)
	const script = `echo "rows=$(wc -l < $ORRERY_ITEMS)" | tee $ORRERY_RESULTS`
	d.Start(withParents(d.order(1, "user", "7:8", "command", script), largestParent()))
	d.Start(withParents(d.order(2, "args", `["sh", "-c", "wc -c $ORRERY_ITEMS"]`), fannedOut("load")))
	d.expect(1, "", "rows=1024\n")
	d.expect(2, "", "0 /.orrery/items\n")
}
