package httpapi

import (
	"bytes"
	"compress/flate"
	"encoding/json"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

const (
	recentRuns     = 20  // recent runs shown with a job
	runsPerRequest = 100 // jobs per request for their runs, a few milliseconds of work
)

// runsFor reads the runs of jobs, if any of the fields needs them.
func (c *call) runsFor(fields api.JobFields, views []*orrerypb.JobView) (map[uint64]*orrerypb.JobRuns, error) {
	latest := uint32(0)
	if fields.Has("recent") {
		latest = recentRuns
	} else if !fields.Has("running", "waiting", "failing") {
		return nil, nil
	}
	return c.runsOf(uidsOf(slices.DeleteFunc(slices.Clone(views), func(v *orrerypb.JobView) bool {
		return latest == 0 && v.GetState().GetOpen() == 0 && !fields.Has("failing")
	})), latest)
}

func uidsOf(views []*orrerypb.JobView) (uids []uint64) {
	for _, v := range views {
		uids = append(uids, v.GetState().GetUid())
	}
	return uids
}

// runsOf returns the latest runs and current activity of jobs, by uid.
func (c *call) runsOf(uids []uint64, latest uint32) (map[uint64]*orrerypb.JobRuns, error) {
	all := make(map[uint64]*orrerypb.JobRuns, len(uids))
	for len(uids) > 0 {
		some := uids[:min(runsPerRequest, len(uids))]
		uids = uids[len(some):]
		response, err := c.askUpgraded(&orrerypb.Request{Body: &orrerypb.Request_ListRuns{ListRuns: &orrerypb.ListRunsRequest{Uids: some, Latest: latest}}})
		if err != nil {
			return nil, err
		}
		for _, runs := range response.GetRuns() {
			all[runs.GetUid()] = runs
		}
	}
	return all, nil
}

// maxAskDelay is the longest delay between the tries of askUpgraded, which add up to three seconds.
const maxAskDelay = 1600 * time.Millisecond

// askUpgraded sends a request that servers of an older release do not know. It retries until another server
// answers or the local state has caught up; if all are too old, the error says so.
func (c *call) askUpgraded(body *orrerypb.Request) (*orrerypb.Response, error) {
	for pause := 50 * time.Millisecond; ; pause *= 2 {
		response, err := c.ask(body)
		switch {
		case orrery.CodeOf(err) != orrery.Invalid || !strings.Contains(err.Error(), "a kind that this member does not know"):
			return response, err
		case pause > maxAskDelay:
			return nil, orrery.Errorf(orrery.Unavailable, "the servers run an older release that does not support this: upgrade the cluster first")
		}
		select {
		case <-time.After(pause):
		case <-c.r.Context().Done():
			return nil, errClientGone
		}
	}
}

// stableSelection returns the jobs that a bulk filter matched on the first try of its request: a retry must apply to the same
// jobs, even if the first try deleted them. The state stores their names under the idempotency key, so any member can
// serve the retry.
func (c *call) stableSelection(filter string, find func() ([]string, error)) ([]string, error) {
	key := c.params.Key
	if key == "" {
		return find()
	}
	if first, err := c.storedSelection(filter); first != nil || err != nil {
		return first, err
	}
	status, err := c.api.status(c.r.Context())
	if err != nil {
		return nil, err
	}
	if !store.KnowsLists(status.GetVersion()) {
		return c.api.selections.get(c.who.key()+"/"+key, filter, find)
	}
	names, err := find()
	if err != nil {
		return nil, err
	}
	parts := packSelection(selection{Filter: filter, Jobs: names})
	for i := len(parts) - 1; i >= 0; i-- { // the first part is written last, so it proves that all exist
		request := &orrerypb.Request{Body: &orrerypb.Request_WriteJobs{WriteJobs: &orrerypb.WriteJobsRequest{Memo: parts[i]}}}
		if err := c.addIdentity(selectionKey(i), request); err != nil {
			return nil, err
		}
		response, err := c.api.askWrite(c.r.Context(), request)
		if err != nil {
			return nil, err
		}
		if !bytes.Equal(response.GetAnswer().GetMemo(), parts[i]) { // a concurrent try on another member won
			return c.storedSelection(filter)
		}
	}
	return names, nil
}

// selection is the stored result of a bulk filter.
type selection struct {
	Filter string   `json:"filter"`
	Jobs   []string `json:"jobs"`
}

// selectionKey returns the suffix of the idempotency key for a part of a selection. It cannot collide with those of
// the request's changes, which are a slash and a job name.
func selectionKey(i int) string { return fmt.Sprintf("/#%d", i) }

// storedSelection returns the jobs of an earlier request with the same idempotency key, or nil if there was none.
func (c *call) storedSelection(filter string) ([]string, error) {
	var text []byte
	for i := 0; ; i++ {
		answer, err := c.recall(selectionKey(i))
		if orrery.CodeOf(err) == orrery.NotFound && i == 0 {
			return nil, nil
		}
		if err != nil {
			return nil, err
		}
		memo := answer.GetMemo()
		if len(memo) == 0 {
			return nil, errKeyReused
		}
		text = append(text, memo[1:]...)
		if memo[0] == lastPart {
			break
		}
	}
	var first selection
	unpacked, err := io.ReadAll(flate.NewReader(bytes.NewReader(text)))
	if err == nil {
		err = json.Unmarshal(unpacked, &first)
	}
	switch {
	case err != nil:
		return nil, fmt.Errorf("read the stored selection of this key: %w", err)
	case first.Filter != filter:
		return nil, orrery.Errorf(orrery.Conflict, "%s: already used with the filter %q", headerKey, first.Filter)
	}
	return append([]string{}, first.Jobs...), nil
}

// The first byte of a part says whether another one follows.
const (
	lastPart  = 0
	innerPart = 1
)

// maxPart limits a part, which must fit in a log entry. The names of 10,000 jobs need a few parts.
const maxPart = 16 << 10

// packSelection compresses a selection and splits it into parts.
func packSelection(p selection) (parts [][]byte) {
	var b bytes.Buffer
	w, _ := flate.NewWriter(&b, flate.BestSpeed) // the level is valid, and writes to a buffer never fail
	_ = json.NewEncoder(w).Encode(p)
	_ = w.Close()
	for rest := b.Bytes(); ; rest = rest[maxPart-1:] {
		if len(rest) < maxPart {
			return append(parts, append([]byte{lastPart}, rest...))
		}
		parts = append(parts, append([]byte{innerPart}, rest[:maxPart-1]...))
	}
}

// selectionCache caches the latest selections on this member, while the state's version is too old to store them.
type selectionCache struct {
	mu     sync.Mutex
	latest []cachedSelection
}

type cachedSelection struct {
	key string
	selection
}

// maxCachedSelections covers retries within seconds and limits the cache to a few megabytes.
const maxCachedSelections = 16

func (r *selectionCache) get(key, filter string, find func() ([]string, error)) ([]string, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, known := range r.latest {
		if known.key == key && known.Filter == filter {
			return known.Jobs, nil
		}
	}
	names, err := find()
	if err == nil {
		r.latest = append(r.latest[max(0, len(r.latest)+1-maxCachedSelections):], cachedSelection{key, selection{filter, names}})
	}
	return names, err
}

// pageSize is the number of records per request, small enough to let other work proceed between pages and
// to fit in a message between members.
const pageSize = 1000

// maxTries limits how often a list that changes during paging is read again.
const maxTries = 5

// collect reads a range of a list page by page. Records that stay in the list are returned exactly once, even if
// others are added or removed: each page repeats the last record of the previous one, and if they differ, the list
// has changed and is read again. After maxTries the result is returned as it is. If ordered is false, each page costs
// as much as the whole list, so the list is requested in one piece, unless that is too long for a message.
func collect[T any](p pageRange, ordered bool, id func(T) uint64, fetch fetcher[T]) (all []T, total int, err error) {
	size := math.MaxInt32
	if ordered {
		size = pageSize
	}
	for try := 1; ; try++ {
		all, total, moved, err := collectOnce(p, size, id, fetch, try == maxTries)
		switch {
		case exceedsMessageSize(err) && size > 1:
			size, try = min(size, 2*pageSize)/2, try-1
		case err != nil || !moved:
			return all, total, err
		}
	}
}

// fetcher requests a page. limit 0 means no limit. total is the length of the whole list.
type fetcher[T any] func(start, limit uint64) (page []T, total uint64, err error)

func collectOnce[T any](p pageRange, size int, id func(T) uint64, fetch fetcher[T], lastTry bool) (all []T, total int, moved bool, err error) {
	seen := map[uint64]bool{}
	wanted := p.end - p.start
	for next := p.start; ; {
		overlap := min(1, len(all))
		limit := min(size, p.end-next) + overlap
		got, found, err := fetch(uint64(next-overlap), wireLimit(max(limit, 1))) // at least one, to get the total
		shrunk := overlap == 1 && orrery.CodeOf(err) == orrery.Invalid && !exceedsMessageSize(err)
		switch {
		case err != nil && !shrunk:
			return nil, 0, false, err
		case shrunk && lastTry:
			return all, total, false, nil
		case !lastTry && overlap == 1 && (len(got) == 0 || id(got[0]) != id(all[len(all)-1])):
			return nil, 0, true, nil
		}
		for _, record := range got {
			if !seen[id(record)] {
				seen[id(record)] = true
				all = append(all, record)
			}
		}
		total, next = int(found), next-overlap+len(got)
		if len(got) < limit || next >= min(total, p.end) {
			return all[:min(len(all), wanted)], total, false, nil
		}
	}
}

// wireLimit converts a limit for requests, where 0 means none.
func wireLimit(n int) uint64 {
	if n >= math.MaxInt32 {
		return 0
	}
	return uint64(n)
}

// exceedsMessageSize reports whether the Gateway rejected a response that is too long for a message.
func exceedsMessageSize(err error) bool {
	return orrery.CodeOf(err) == orrery.Invalid && strings.Contains(err.Error(), "longer than a message between members")
}

// jobBytes is the approximate size of a job in JSON.
const jobBytes = 1 << 10

// view converts a job for the caller.
func (c *call) view(v *orrerypb.JobView) api.Job {
	if c.seesSecrets(scopeOf(v)) {
		return api.FromView(v)
	}
	return api.FromViewRedacted(v)
}

// encoder returns a function that encodes any of views: completely or, if names is set, only those fields.
func (c *call) encoder(names *string, views []*orrerypb.JobView) (func(b []byte, v *orrerypb.JobView) []byte, error) {
	k, err := c.api.catalogFrom(c.r.Context(), c.api.recentStatus)
	if err != nil {
		return nil, err
	}
	now := time.Now()
	view := func(v *orrerypb.JobView) api.Job {
		j := c.view(v)
		j.PausedBy = k.pausedBy(j, now)
		return j
	}
	if names == nil {
		return func(b []byte, v *orrerypb.JobView) []byte { j := view(v); return j.AppendJSON(b) }, nil
	}
	fields, err := api.ParseJobFields(*names)
	if err != nil {
		return nil, err
	}
	runs, err := c.runsFor(fields, views)
	return func(b []byte, v *orrerypb.JobView) []byte {
		j, now := view(v), api.NowOf(v, runs[v.GetState().GetUid()])
		if !c.seesSecrets(scopeOf(v)) {
			now = now.WithCommandOf(j)
		}
		return fields.Append(b, j, now)
	}, err
}

// listEncoder encodes pages of jobs concurrently, while further pages are read. Only encode must be set.
type listEncoder struct {
	encode func([]byte, *orrerypb.JobView) []byte
	views  []*orrerypb.JobView // the jobs in pieces
	pieces []*[]byte
	work   sync.WaitGroup
}

// add starts to encode a page, which may repeat the last job of the previous one.
func (t *listEncoder) add(page []*orrerypb.JobView) {
	if n := len(t.views); n > 0 && len(page) > 0 && page[0].GetState().GetUid() == t.views[n-1].GetState().GetUid() {
		page = page[1:]
	}
	if len(page) == 0 {
		return
	}
	piece := new([]byte)
	t.views, t.pieces = append(t.views, page...), append(t.pieces, piece)
	t.work.Go(func() {
		text := make([]byte, 0, len(page)*jobBytes)
		for _, v := range page {
			text = t.encode(append(text, ','), v)
		}
		*piece = text
	})
}

// list returns the JSON list of views in pieces, to avoid copying a long one. If views differs from the pages that
// were added, for example because the list changed while it was read, it encodes them again.
func (t *listEncoder) list(views []*orrerypb.JobView) [][]byte {
	if !slices.Equal(t.views, views) {
		t.views, t.pieces = nil, nil
		for page := range slices.Chunk(views, pageSize) {
			t.add(page)
		}
	}
	t.work.Wait()
	if len(views) == 0 {
		return [][]byte{[]byte("[]")}
	}
	var all [][]byte
	for _, piece := range t.pieces {
		all = append(all, *piece)
	}
	all[0][0] = '[' // in place of the first comma
	return append(all, []byte("]"))
}
