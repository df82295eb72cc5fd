package output

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/runs"
)

// SearchTimeout limits the search of one output, so that its answer arrives within the API's timeout for a response.
const SearchTimeout = 30 * time.Second

// A member searches at most maxLongSearches outputs of more than shortOutput bytes at once, since each search takes a
// core from its jobs. Further ones wait.
const (
	maxLongSearches = 2
	shortOutput     = 256 << 10
)

// Searcher searches outputs on one member. It is safe for concurrent use.
type Searcher struct {
	long chan struct{} // has an element for each long search
}

// NewSearcher returns the searcher of a member.
func NewSearcher() *Searcher { return &Searcher{long: make(chan struct{}, maxLongSearches)} }

// Search returns up to limit lines that match a pattern, and counts all. If it times out or cannot read the text, it
// returns what it has found, and the field Missing says why. The only error is [gateway.ErrClientGone].
func (s *Searcher) Search(ctx context.Context, text Text, pattern *regexp.Regexp, limit int) (api.Matches, error) {
	limited, cancel := context.WithTimeout(ctx, SearchTimeout)
	defer cancel()
	if text.Size() > shortOutput {
		select {
		case s.long <- struct{}{}:
			defer func() { <-s.long }()
		case <-limited.Done():
		}
	}
	found, err := runs.Grep(limited, text, pattern, limit)
	switch {
	case ctx.Err() != nil:
		return api.Matches{}, gateway.ErrClientGone
	case errors.Is(err, context.DeadlineExceeded):
		found.Missing = fmt.Sprintf("only %d of %d bytes were searched within %v",
			found.Bytes, text.Size(), SearchTimeout)
	case err != nil:
		found.Missing = fmt.Sprintf("the output cannot be read after %d bytes: %v", found.Bytes, err)
	}
	return found, nil
}
