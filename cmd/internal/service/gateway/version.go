package gateway

import (
	"errors"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// During an upgrade, the server that answers may run an older release, and the state has an older version until all
// servers are upgraded. This file knows how either shows.

// ErrOlderRelease means that the servers cannot answer a request until they are upgraded.
var ErrOlderRelease error = check.Errorf(
	check.Unavailable, "the servers run an older release that does not support this: upgrade the cluster first",
)

// The Gateway actor of every release refuses with these phrases, and with the code Invalid.
const (
	unknownKindPhrase = "a kind that this member does not know"
	tooLongPhrase     = "longer than a message between members"
)

func isUnknownKind(err error) bool {
	return check.CodeOf(err) == check.Invalid && strings.Contains(err.Error(), unknownKindPhrase)
}

// exceedsMessageSize reports whether a response was too long for a message.
func exceedsMessageSize(err error) bool {
	return check.CodeOf(err) == check.Invalid && strings.Contains(err.Error(), tooLongPhrase)
}

// maxAskDelay is the longest delay between the tries of readUpgraded, which add up to three seconds.
const maxAskDelay = 1600 * time.Millisecond

// readUpgraded sends a read that servers of an older release do not know. It retries until another server answers or
// the local state has caught up; if all are too old, the error is [ErrOlderRelease].
func (c *Client) readUpgraded(body *orrerypb.Request) (*orrerypb.Response, error) {
	return c.untilUpgraded(func() (*orrerypb.Response, error) {
		response, err := c.read(body)
		if isUnknownKind(err) {
			return nil, ErrOlderRelease
		}
		return response, err
	})
}

// untilUpgraded repeats a read for as long as readUpgraded does, while it fails with [ErrOlderRelease].
func (c *Client) untilUpgraded(read func() (*orrerypb.Response, error)) (*orrerypb.Response, error) {
	for pause := 50 * time.Millisecond; ; pause *= 2 {
		response, err := read()
		if !errors.Is(err, ErrOlderRelease) || pause > maxAskDelay {
			return response, err
		}
		if err := c.Sleep(pause); err != nil {
			return nil, err
		}
	}
}

// checkSearches fails with Conflict while a server may run a release that would ignore the text to search for.
func (c *Client) checkSearches() error {
	s, err := c.Settings()
	if err == nil && !s.Has(feature.Searches) {
		return check.Errorf(
			check.Conflict, "descriptions and the keys of bookings are searched once all servers run this release",
		)
	}
	return err
}

// checkWorkers fails with Conflict while the leader may run a release that would ignore what makes a token a worker's.
func (c *Client) checkWorkers() error {
	knows := func(s Settings) bool { return s.Has(feature.Workers) }
	s, err := c.Settings()
	if err == nil && !knows(s) && !knows(c.awaitSettings(knows)) {
		return check.Errorf(check.Conflict, "role worker: remote workers need this release on all servers: upgrade them first; orrery member list shows their versions")
	}
	return err
}

// readIfKnown is read for a feature that older releases lack altogether. Their response is empty.
func (c *Client) readIfKnown(body *orrerypb.Request) (*orrerypb.Response, error) {
	response, err := c.read(body)
	if isUnknownKind(err) {
		return nil, nil
	}
	return response, err
}

// isUnknownFilter reports whether an older release has refused the status or the order of a valid list of jobs.
func isUnknownFilter(err error) bool { return check.CodeOf(err) == check.Invalid }

// checkFiltersApplied checks that the server applied the filters. An older release ignores them, and is recognized by
// returning a total. Without filters, its response is still correct.
func checkFiltersApplied(req *orrerypb.ListExecutionsRequest, response *orrerypb.Response) error {
	found := response.GetExecutions()
	switch {
	case response.GetTotal() == 0:
		return nil
	case req.Before != 0, len(req.Outcomes) > 0, len(req.Causes) > 0, req.Member != "", len(req.Reasons) > 0:
		return ErrOlderRelease
	case response.GetTotal() > uint64(len(found)) && len(found) > 0:
		response.More = found[len(found)-1].GetId()
	}
	return nil
}

// Has reports whether the state has a feature.
func (s Settings) Has(f feature.Feature) bool { return feature.Has(s.version, f) }

// CheckUnenforcedPause returns [ErrWritesPaused] if writes of jobs are paused although the state would accept them. One
// of an older version has only the pause of the schedule, which then stands for both.
func (s Settings) CheckUnenforcedPause() error {
	if s.SchedulePaused && !s.Has(feature.PauseWrites) {
		return ErrWritesPaused
	}
	return nil
}

// Features lists what a write needs of the state's version. The zero value needs nothing.
type Features struct {
	Tally  bool // the counters of an imported job
	Compat bool // the key compat
}

// FeaturesOf returns what it takes to store a job with its counters, which may be nil.
func FeaturesOf(j job.Job, tally *orrerypb.Tally) Features {
	return Features{Tally: tally != nil, Compat: j.Compat != schedule.CompatDefault}
}

// Supports reports whether the state's version has the features.
func (s Settings) Supports(f Features) bool {
	return (!f.Tally || s.Has(feature.Tally)) && (!f.Compat || s.Has(feature.Compat))
}

// Await waits a few seconds for the state to support the features. It returns the latest settings that it could read.
func (c *Client) Await(f Features) Settings {
	return c.awaitSettings(func(s Settings) bool { return s.Supports(f) })
}

// versionTimeout is how long a request waits for the state to reach the version that it needs. A new cluster reaches it
// within moments.
const versionTimeout = 5 * time.Second

func (c *Client) awaitSettings(suffice func(Settings) bool) (latest Settings) {
	for since := time.Now(); ; time.Sleep(versionTimeout / 20) {
		if s, err := c.Settings(); err == nil {
			latest = s
		}
		if suffice(latest) || time.Since(since) >= versionTimeout || c.Err() != nil {
			return latest
		}
	}
}

// CheckSealed returns an error if a secret of [Client.LatestSealedSecrets] came without its value, as from
// an older release.
func CheckSealed(secret *orrerypb.SecretView) error {
	if len(secret.GetSealed()) == 0 {
		return check.Errorf(
			check.Unavailable,
			"the leader runs an older release that cannot test jobs with secrets: upgrade the cluster first",
		)
	}
	return nil
}
