package httpapi

import (
	"slices"
	"strconv"
	"strings"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/digest"
	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

var eventRoutes = []operation{{
	method:  "GET",
	path:    "/v1/events",
	id:      "events",
	summary: "events of the cluster, as server-sent events",
	needs:   readScope,
	media:   sse,
	handler: withParams(streamEvents),
}}

type eventParams struct {
	Digest      bool      `query:"digest" doc:"send a summary of changes at most once a second, in the schema Digest"`
	Job         string    `query:"job" doc:"only for this job"`
	Kinds       commaList `query:"kind" doc:"only these comma-separated kinds"`
	LastEventID string    `header:"Last-Event-ID" doc:"id of the last event received"`
}

// lastSeen parses the id of the last event that the client has received; index 0: none.
func (q eventParams) lastSeen() (index uint64, nth uint32, err error) {
	last := q.LastEventID
	if last == "" {
		return 0, 0, nil
	}
	entry, part, several := strings.Cut(last, ".")
	index, err = strconv.ParseUint(entry, 10, 64)
	n := uint64(0)
	if err == nil && several {
		n, err = strconv.ParseUint(part, 10, 32)
	}
	if err != nil {
		return 0, 0, check.Invalidf("Last-Event-ID %q: expected the id of an earlier event", last)
	}
	return index, uint32(n), nil
}

// eventID returns the id of an event: the index of its log entry and, except for the entry's first event, its
// position within the entry. It is the same on all members.
func eventID(e *orrerypb.Event) string {
	id := strconv.FormatUint(e.GetIndex(), 10)
	if nth := e.GetNth(); nth > 0 {
		id += "." + strconv.FormatUint(uint64(nth), 10)
	}
	return id
}

// beginEvents starts a stream of events. missed reports that events after the client's last one are unavailable.
func beginEvents(c *call, s *eventStream, q eventParams, missed bool) error {
	settings, err := c.client().Settings()
	if err != nil {
		return err
	}
	seen, _, err := q.lastSeen()
	if err != nil {
		return err
	}
	// The id is from another cluster, or from before an older snapshot was restored.
	missed = missed || seen > settings.Index
	_ = s.begin()
	_ = s.send("begin", "", api.BeginEvent{Member: c.api.self, Index: settings.Index, Missed: missed})
	return nil
}

// streamEvents streams all events, or only those of a job or of some kinds.
func streamEvents(c *call, q eventParams) error {
	if q.Digest {
		return streamDigests(c, q)
	}
	seen, nth, err := q.lastSeen()
	if err != nil {
		return err
	}
	events, all, stop := c.api.backend.Events(seen, nth)
	if events == nil {
		return toServer(c)
	}
	defer stop()
	s := c.events()
	if err := beginEvents(c, s, q, !all); err != nil {
		return err
	}
	defer s.startHeartbeats()()
	rights := c.client().ReadRights()
	for {
		select {
		case e, more := <-events:
			if !more {
				_ = s.send("lost", "", api.LostEvent{
					Reason: "the client read too slowly, or the state was replaced: reconnect and reload lists",
				})
				return nil
			}
			if changesRights(e) && !c.api.Auth.keepsRights(c.r.Context(), c.who) {
				return nil
			}
			if store.ShowsEvent(rights, e) && (q.Job == "" || e.GetJob() == q.Job) &&
				(len(q.Kinds) == 0 || slices.Contains(q.Kinds, e.GetKind())) {
				if s.send("event", eventID(e), api.FromEvent(e)) != nil {
					return nil
				}
			}
		case <-c.r.Context().Done():
			return nil
		}
	}
}

// changesRights reports whether an event may end streams.
func changesRights(e *orrerypb.Event) bool {
	return e.GetKind() == store.EventScopePut ||
		e.GetKind() == store.EventScopeDeleted ||
		e.GetKind() == store.EventTokensRevoked
}

// streamDigests sends changes, at most once a second.
func streamDigests(c *call, q eventParams) error {
	if len(q.Kinds) > 0 {
		return check.Invalidf("kind and digest: expected only one of them")
	}
	filter := digest.Filter{Job: q.Job}
	if client := c.client(); !client.Sees(access.AllScopes) {
		filter.Rights = client.ReadRights()
	}
	digests := c.api.digests.Open(filter)
	if digests == nil {
		return toServer(c)
	}
	defer digests.Close()
	s := c.events()
	missed := q.LastEventID != "" // digests are not replayed
	if err := beginEvents(c, s, q, missed); err != nil {
		return err
	}
	defer s.startHeartbeats()()
	for {
		text, mayHaveLostRights, err := digests.Next(c.r.Context())
		if err != nil {
			return nil
		}
		if mayHaveLostRights && !c.api.Auth.keepsRights(c.r.Context(), c.who) {
			return nil
		}
		if text == "" {
			continue
		}
		if err := s.write(text); err != nil {
			return nil // the client is gone
		}
	}
}

// digestEvent is a [digest.Format].
func digestEvent(d *api.Digest) string {
	return eventText("digest", strconv.FormatUint(d.Index, 10), d)
}
