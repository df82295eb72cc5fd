package store

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/internal/job"
)

// BenchmarkItemsDoneElsewhere measures the entries that close a second chain, which has done all the items that a first
// chain has left. The figures are for one item, so they should not grow with the list.
func BenchmarkItemsDoneElsewhere(b *testing.B) {
	for _, n := range []int{job.MaxItems / 8, job.MaxItems} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			var parent, child time.Duration
			for b.Loop() {
				s := newScript()
				left := leaveItems(s, n)
				if !strings.Contains(s.run("attention"), "failed") {
					b.Fatal("the first chain has left no work")
				}
				s.run("run export items=" + strings.Join(left, ","))
				parent += runItems(s, 3, len(left), "ok results=file:out.csv")
				s.run("chain 3 invoice")
				child += runItems(s, 4, len(left), "ok results=sent:yes")
				if listed := s.run("attention"); strings.Contains(listed, "failed") {
					b.Fatalf("the second chain has not settled the first: %s", listed)
				}
				_ = s.state.Close()
			}
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(float64(parent)/float64(b.N*n), "parent-ns/item")
			b.ReportMetric(float64(child)/float64(b.N*n), "child-ns/item")
		})
	}
}

// leaveItems runs a chain of two jobs in which only the first of n items succeeds, and returns the other items.
func leaveItems(s *script, n int) []string {
	names := make([]string, n)
	for i := range names {
		names[i] = fmt.Sprint("customer-", i)
	}
	s.run("put export each=" + strings.Join(names, ","))
	s.run("put invoice needs=export each_from=export")
	s.run("run export")
	s.run("work 1 ok")
	for slot := 1; slot < n; slot++ {
		s.run(fmt.Sprintf("assign 1 on=m1 slot=%d", slot))
		s.run(fmt.Sprintf("done 1 fail slot=%d", slot))
	}
	s.run("chain 1 invoice")
	s.run("work 2 ok")
	return names[1:]
}

// runItems gives each of the n slots of an execution the same end, and returns how long the closing entry took.
func runItems(s *script, id, n int, end string) (closing time.Duration) {
	for slot := range n {
		s.run(fmt.Sprintf("assign %d on=m1 slot=%d", id, slot))
		began := time.Now()
		s.run(fmt.Sprintf("done %d %s slot=%d", id, end, slot))
		closing = time.Since(began)
	}
	return closing
}
