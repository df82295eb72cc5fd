package gateway

import (
	"context"
	"testing"
	"testing/synctest"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// A list from an older release is accepted only if the request had no filters.
func TestListsOfAnOlderRelease(t *testing.T) {
	two := []*orrerypb.ExecutionRecord{{Id: 9}, {Id: 8}}
	for name, c := range map[string]struct {
		req   *orrerypb.ListExecutionsRequest
		total uint64
		found []*orrerypb.ExecutionRecord
		more  uint64
		code  check.Code
	}{
		"a newer one":  {&orrerypb.ListExecutionsRequest{Member: "m"}, 0, two, 0, ""},
		"all":          {&orrerypb.ListExecutionsRequest{}, 2, two, 0, ""},
		"some":         {&orrerypb.ListExecutionsRequest{}, 3, two, 8, ""},
		"none of some": {&orrerypb.ListExecutionsRequest{}, 3, nil, 0, ""},
		"before":       {&orrerypb.ListExecutionsRequest{Before: 1}, 2, two, 0, check.Unavailable},
		"outcomes":     {&orrerypb.ListExecutionsRequest{Outcomes: []uint32{1}}, 2, two, 0, check.Unavailable},
		"causes":       {&orrerypb.ListExecutionsRequest{Causes: []uint32{1}}, 2, two, 0, check.Unavailable},
		"reasons":      {&orrerypb.ListExecutionsRequest{Reasons: []string{"exit"}}, 2, two, 0, check.Unavailable},
		"members":      {&orrerypb.ListExecutionsRequest{Member: "m"}, 2, two, 0, check.Unavailable},
	} {
		response := &orrerypb.Response{Total: c.total, Executions: c.found}
		if err := checkFiltersApplied(c.req, response); check.CodeOf(err) != c.code || response.GetMore() != c.more {
			t.Errorf("%s: %v, more before %d; want %q and %d", name, err, response.GetMore(), c.code, c.more)
		}
	}
}

// refusing is a member that refuses every request with a text.
type refusing struct {
	offline
	text string
}

func (r refusing) Ask(context.Context, *orrerypb.Request) (*orrerypb.Response, error) {
	return &orrerypb.Response{Answer: &orrerypb.Answer{Code: string(check.Invalid), Text: r.text}}, nil
}

// A feature that an older server lacks is left out. Any other refusal is an error.
func TestOnlyAnUnknownRequestMeansAnOlderRelease(t *testing.T) {
	for text, want := range map[string]check.Code{
		"a request of a kind that this member does not know": "",
		"forecast: no name": check.Invalid,
	} {
		_, err := New(refusing{text: text}, Options{}).AsMember(t.Context()).Forecasts("a")
		if check.CodeOf(err) != want {
			t.Errorf("refused with %q: %v, want the code %q", text, err, want)
		}
	}
}

// atVersion is a member whose state has a version.
type atVersion struct {
	offline
	version uint32
}

func (v atVersion) Ask(context.Context, *orrerypb.Request) (*orrerypb.Response, error) {
	return &orrerypb.Response{Version: v.version, Answer: &orrerypb.Answer{}}, nil
}

// An older leader would store the job, and run it once without its items, or without its arguments.
func TestAListNeedsTheVersionOfItsJobs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, job := range []*orrerypb.Job{
			{Each: &orrerypb.Each{Shards: 2}},
			{
				Executor:       option.ExecutorDocker,
				ExecutorConfig: map[string]string{"image": "busybox", "args": `["true"]`},
			},
		} {
			puts := []*orrerypb.PutJobRequest{{Job: &orrerypb.Job{}}, {Job: job}}
			list := &orrerypb.Request{
				Body: &orrerypb.Request_WriteJobs{WriteJobs: &orrerypb.WriteJobsRequest{Puts: puts}},
			}
			for version, want := range map[uint32]check.Code{6: check.Unavailable, 7: ""} {
				err := New(atVersion{version: version}, Options{}).AsMember(t.Context()).checkSupported(list)
				if check.CodeOf(err) != want {
					t.Errorf("%v at version %d: %v, want the code %q", job, version, err, want)
				}
			}
		}
	})
}
