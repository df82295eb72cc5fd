package gateway

import (
	"bytes"
	"compress/flate"
	"encoding/json"
	"fmt"
	"io"
	"slices"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Select returns the jobs that a filter matched on the first try of the request: a retry must apply to the same jobs,
// even if the first try deleted them. The state stores their names under the idempotency key, so any member can serve
// the retry. find is only called if no try is known.
func (c *Client) Select(filter string, find func() ([]string, error)) ([]string, error) {
	key := c.request.Key
	if key == "" {
		return find()
	}
	if first, err := c.storedSelection(filter); first != nil || err != nil {
		return first, err
	}
	names, err := find()
	if err != nil {
		return nil, err
	}
	// The first part is written last, so it proves that all exist.
	for i, part := range slices.Backward(packSelection(selection{Filter: filter, Jobs: names})) {
		request := &orrerypb.Request{
			Body: &orrerypb.Request_WriteJobs{WriteJobs: &orrerypb.WriteJobsRequest{Memo: part}},
		}
		if err := c.Part(selectionKey(i)).sign(request); err != nil {
			return nil, err
		}
		response, err := c.commit(request)
		if err != nil {
			return nil, err
		}
		if !bytes.Equal(response.GetAnswer().GetMemo(), part) { // a concurrent try on another member won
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
func (c *Client) storedSelection(filter string) ([]string, error) {
	var text []byte
	for i := 0; ; i++ {
		answer, err := c.Part(selectionKey(i)).recall()
		if check.CodeOf(err) == check.NotFound && i == 0 {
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
		return nil, check.Errorf(check.Conflict, "Idempotency-Key: already used with the filter %q", first.Filter)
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
