package store_test

import (
	"testing"
	"time"

	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/storetest"
)

// BenchmarkPages runs the queries of the web interface's first pages on 10 000 jobs and 1 000 000
// executions. They block everything else.
func BenchmarkPages(b *testing.B) {
	now := time.Date(2027, 1, 31, 8, 0, 0, 0, time.UTC)
	s, err := storetest.Busy(10_000, 100, now)
	if err != nil {
		b.Fatal(err)
	}
	defer func() { _ = s.Close() }()
	var uids []uint64
	for uid := range uint64(100) {
		uids = append(uids, 5000+uid)
	}
	find := func(r *orrerypb.ListJobsRequest) *orrerypb.Request {
		r.Limit = 50
		return &orrerypb.Request{Body: &orrerypb.Request_FindJobs{FindJobs: r}}
	}
	for _, bench := range []struct {
		name string
		req  *orrerypb.Request
	}{
		{
			"the latest 20 runs of 100 jobs",
			&orrerypb.Request{
				Body: &orrerypb.Request_ListRuns{ListRuns: &orrerypb.ListRunsRequest{Uids: uids, Latest: 20}},
			},
		},
		{"50 jobs by name", find(&orrerypb.ListJobsRequest{})},
		{"search for a name", find(&orrerypb.ListJobsRequest{Search: "report-00123"})},
		{"search for a command", find(&orrerypb.ListJobsRequest{Search: "--team 7 ", Masked: true})},
		{"search for what is nowhere", find(&orrerypb.ListJobsRequest{Search: "nowhere"})},
		{"of an owner", find(&orrerypb.ListJobsRequest{Owner: "team 7"})},
		{"that run", find(&orrerypb.ListJobsRequest{Running: true})},
		{
			"that failed last",
			find(&orrerypb.ListJobsRequest{Status: "failed", Disabled: 2, Sort: "last_error", Descending: true}),
		},
		{"that found no member", find(&orrerypb.ListJobsRequest{Status: "unplaced", Disabled: 2})},
		{"by next due time", find(&orrerypb.ListJobsRequest{Sort: "next"})},
		{
			"what needs attention",
			&orrerypb.Request{
				Body: &orrerypb.Request_Attention{Attention: &orrerypb.AttentionRequest{NowNs: wire.Nanos(now)}},
			},
		},
		{
			"counts",
			&orrerypb.Request{Body: &orrerypb.Request_Count{Count: &orrerypb.CountRequest{NowNs: wire.Nanos(now)}}},
		},
		{
			"a chain of 100",
			&orrerypb.Request{
				Body: &orrerypb.Request_Chain{Chain: &orrerypb.ChainRequest{Name: "chain-050", Limit: 500}},
			},
		},
	} {
		b.Run(bench.name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				if r := s.Answer(bench.req); r.Answer.Code != "" {
					b.Fatal(r.Answer.Text)
				}
			}
		})
	}
}
