package gateway

import (
	"context"
	"fmt"
	"slices"
	"testing"

	"google.golang.org/protobuf/proto"
	"pgregory.net/rapid"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// lister is a member with the limits of a server, on a small scale.
type lister struct {
	offline
	following uint64 // most ids in an answer
	fits      int    // most jobs in an answer
	before    func() // is called before each read
	asked     []*orrerypb.ListJobsRequest
}

func newLister(t interface{ Cleanup(func()) }, jobs int) *lister {
	state, _ := store.Open()
	t.Cleanup(func() { _ = state.Close() })
	l := &lister{offline: offline{state}, following: 1 << 30, fits: 1 << 30, before: func() {}}
	for i := range jobs {
		l.put(fmt.Sprintf("job-%04d", i*7919%jobs), fmt.Sprint(i%3))
	}
	return l
}

func (l *lister) apply(command *orrerypb.Command) {
	command.AtNs = 1
	l.state.Apply(l.state.Index()+1, 1, &orrerypb.Entry{Term: 1, Commands: []*orrerypb.Command{command}})
}

func (l *lister) put(name, owner string) {
	def, _ := l.state.InForce(name)
	l.apply(&orrerypb.Command{
		Body: &orrerypb.Command_PutJob{
			PutJob: &orrerypb.PutJob{Job: &orrerypb.Job{Name: name, Owner: owner}, Base: def.Base()},
		},
	})
}

func (l *lister) delete(name string) {
	def, _ := l.state.InForce(name)
	l.apply(&orrerypb.Command{
		Body: &orrerypb.Command_DeleteJob{DeleteJob: &orrerypb.DeleteJob{Name: name, Base: def.Base()}},
	})
}

func (l *lister) Ask(_ context.Context, r *orrerypb.Request) (*orrerypb.Response, error) {
	l.before()
	r = proto.CloneOf(r)
	list := r.GetListJobs()
	l.asked = append(l.asked, list)
	if list.Part != nil {
		list.Part.Following = min(list.Part.Following, l.following)
	}
	response := l.state.Answer(r)
	if len(response.Jobs) > l.fits {
		return &orrerypb.Response{
			Answer: &orrerypb.Answer{Code: string(check.Invalid), Text: "the answer is longer than a message between members"},
		}, nil
	}
	return response, nil
}

func (l *lister) names(r *orrerypb.ListJobsRequest, p Range) ([]string, int, error) {
	views, total, err := New(l, Options{}).AsMember(context.Background()).Jobs(r, p)
	return namesOfViews(views), total, err
}

func namesOfViews(views []*orrerypb.JobView) (names []string) {
	for _, v := range views {
		names = append(names, v.State.Name)
	}
	return names
}

func anyList(t *rapid.T) *orrerypb.ListJobsRequest {
	return &orrerypb.ListJobsRequest{
		Sort: rapid.SampledFrom([]string{"", "owner"}).Draw(t, "sort"), Descending: rapid.Bool().Draw(t, "descending"),
		Query: rapid.SampledFrom([]string{"", "1"}).Draw(t, "query"),
	}
}

func (l *lister) whole(r *orrerypb.ListJobsRequest) []string {
	return namesOfViews(l.state.Answer(&orrerypb.Request{Body: &orrerypb.Request_ListJobs{ListJobs: r}}).Jobs)
}

func TestAListInPartsLosesAndRepeatsNoJob(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		l, r := newLister(t, 60), anyList(t)
		l.following, l.fits = rapid.Uint64Range(1, 70).Draw(t, "following"), rapid.IntRange(1, 20).Draw(t, "fits")
		before, written := l.whole(r), map[string]bool{}
		l.before = func() {
			name := fmt.Sprintf("job-%04d", rapid.IntRange(0, 70).Draw(t, "job"))
			written[name] = true
			if rapid.IntRange(0, 3).Draw(t, "deletes") == 0 {
				l.delete(name)
			} else {
				l.put(name, rapid.SampledFrom([]string{"", "1", "9"}).Draw(t, "owner"))
			}
		}
		views, _, err := New(l, Options{}).AsMember(t.Context()).Jobs(r, All)
		seen := map[uint64]bool{}
		for _, v := range views {
			if seen[v.State.Uid] {
				t.Fatalf("%s is repeated", v.State.Name)
			}
			seen[v.State.Uid] = true
		}
		unchanged := func(names []string) []string {
			return slices.DeleteFunc(names, func(name string) bool { return written[name] })
		}
		if got, want := unchanged(namesOfViews(views)), unchanged(before); err != nil || !slices.Equal(got, want) {
			t.Fatalf("%v; the unchanged jobs are %v, want %v", err, got, want)
		}
	})
}

func TestRangesOfALongList(t *testing.T) {
	l := newLister(t, 2500)
	rapid.Check(t, func(t *rapid.T) {
		l.following = rapid.SampledFrom([]uint64{100, 1500, 5000}).Draw(t, "following")
		r := anyList(t)
		all := l.whole(r)
		start := rapid.IntRange(0, len(all)).Draw(t, "start")
		p := Range{
			start,
			start + rapid.SampledFrom([]int{0, 1, PageSize, PageSize + 1, 2 * PageSize, 1 << 40}).Draw(t, "length"),
		}
		got, total, err := l.names(r, p)
		if want := all[start:min(p.End, len(all))]; err != nil || total != len(all) || !slices.Equal(got, want) {
			t.Fatalf("%d of %d jobs, %v; want %d of %d", len(got), total, err, len(want), len(all))
		}
	})
}

// Only the first request examines the whole list.
func TestALongListIsNotReadByOffset(t *testing.T) {
	l := newLister(t, 3*PageSize)
	names, _, err := l.names(&orrerypb.ListJobsRequest{Sort: "owner"}, All)
	if err != nil || len(names) != 3*PageSize || len(l.asked) != 3 {
		t.Fatalf("%d jobs in %d requests, %v", len(names), len(l.asked), err)
	}
	for _, r := range l.asked[1:] {
		if len(r.Part.Ids) != PageSize {
			t.Errorf("a later request has %d ids", len(r.Part.Ids))
		}
	}
}
