package main

import (
	"bytes"
	"context"
	"slices"
	"strings"
	"testing"
)

// Each kind of mutant is injected into a small package, and those that its tests miss survive.
func TestMutants(t *testing.T) {
	var out bytes.Buffer
	if err := run(context.Background(), &out, options{parallel: 2, verbose: true, patterns: []string{"./testdata/queue"}}); err != nil {
		t.Fatal(err, &out)
	}
	const here = "cmd/internal/lab/mutation/testdata/"
	_, report, _ := strings.Cut(strings.NewReplacer("\n\t", ": ", here, "", "github.com/orrery-scheduler/orrery/", "").Replace(out.String()), "\n")
	lines := strings.Split(strings.TrimSpace(report), "\n")
	sum := lines[len(lines)-1]
	lines = lines[:len(lines)-1]
	slices.Sort(lines)
	if got := strings.Join(append(lines, sum), "\n"); got != strings.TrimSpace(want) {
		t.Errorf("the report is\n%s\nwant\n%s", got, want)
	}
}

const want = `
queue/queue.go:22: left out: name: name: survived
queue/queue.go:26: forced false: item == "" in q.closed || item == "": not covered
queue/queue.go:26: forced false: q.closed in q.closed || item == "": killed by TestClose
queue/queue.go:27: dropped: q.refused++: survived
queue/queue.go:28: fell through: return ErrClosed: killed by TestClose
queue/queue.go:30: boundary: len(q.items) >= Most: killed by TestPut
queue/queue.go:30: never true: len(q.items) >= Most: killed by TestPut
queue/queue.go:31: dropped: q.items = q.items[1:]: killed by TestPut
queue/queue.go:33: dropped: q.items = append(q.items, item): killed by TestPut
queue/queue.go:39: dropped: defer q.clear(): survived
queue/queue.go:40: dropped: q.closed = true: killed by TestClose
queue/queue.go:41: not called: flush(q): killed by TestClose
queue/queue.go:44: dropped: q.items = nil: survived
queue/queue.go:47: boundary: len(q.items) < 1: killed by TestClose
queue/queue.go:47: never true: len(q.items) < 1: not covered
queue: 2 tests
9 of 15 mutants killed (60 %); 4 survived, 2 not covered, 0 not tried
`
