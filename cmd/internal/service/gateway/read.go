package gateway

import (
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Reads reflect all writes that have been confirmed to the client. Each member serves reads from its own state, which
// lags a few milliseconds behind the leader's. So each read has a minimum log index: the higher of the index that the
// client sends back from an earlier response and the highest that this member has confirmed to any client. If the
// local state is older, the leader serves the read. It also does so on request, and while a restarted server is
// catching up.

// Freshness is the minimum state that the reads of a request must reflect.
type Freshness struct {
	MinIndex     atomic.Uint64 // log index; grows with each response, so that all parts of a request are consistent
	Linearizable bool          // reflect all completed writes

	lastWrite atomic.Uint64 // the highest log index among the request's writes
}

// ElectionWait is how long a read waits for a new leader.
const ElectionWait = 2 * time.Second

// Linearizable returns a client whose reads reflect all completed writes, also those through other members.
func (c Client) Linearizable() *Client {
	c.linearizable = true
	return &c
}

func (c *Client) isLinearizable() bool { return c.linearizable || c.request.Freshness.Linearizable }

// MinIndex returns the log index that further reads of the request reflect at least.
func (c *Client) MinIndex() uint64 { return c.request.Freshness.MinIndex.Load() }

// ReportIndex tells the listener that the response shows what was read so far. The reads of jobs, executions and
// other lists do that themselves.
func (c *Client) ReportIndex() { c.reflects(c.MinIndex()) }

func (c *Client) reflects(index uint64) {
	if index > 0 {
		c.request.Listener.Reflects(index)
	}
}

// read sends a read to a state that is fresh enough.
func (c *Client) read(body *orrerypb.Request) (*orrerypb.Response, error) {
	g := c.gateway
	switch standing := g.member.Standing(); {
	case !standing.CaughtUp && standing.Leader == "",
		c.isLinearizable() && standing.Leader == "" && time.Since(standing.Since) > ElectionWait:
		return nil, check.Errorf(check.Unavailable, "%s may not have the latest state: %s", g.self, standing.Waits)
	case !standing.CaughtUp, c.isLinearizable():
		return c.readFromLeader(body)
	}
	response, err := c.send(body)
	mayLackToken := check.CodeOf(err) == check.Forbidden && g.member.Leader() != ""
	if (response != nil && response.GetIndex() < max(c.MinIndex(), g.confirmedIndex.Load())) || mayLackToken {
		return c.readFromLeader(body)
	}
	storeMax(&c.request.Freshness.MinIndex, response.GetIndex())
	return response, err
}

// readFromLeader sends a read to the leader. Its response is authoritative: a higher index than the leader's belongs to
// another cluster that used the address before.
func (c *Client) readFromLeader(body *orrerypb.Request) (*orrerypb.Response, error) {
	confirmed := c.gateway.confirmedIndex.Load()
	response, err := c.send(forLeader(body))
	if index := response.GetIndex(); index > 0 {
		if index < confirmed {
			c.gateway.confirmedIndex.CompareAndSwap(confirmed, index)
		}
		c.request.Freshness.MinIndex.Store(index)
	}
	return response, err
}

// forLeader returns a copy of a read with its field consistent set, which every read has.
func forLeader(r *orrerypb.Request) *orrerypb.Request {
	r = proto.CloneOf(r)
	m := r.ProtoReflect()
	body := m.Mutable(m.WhichOneof(m.Descriptor().Oneofs().ByName("body"))).Message()
	body.Set(body.Descriptor().Fields().ByName("consistent"), protoreflect.ValueOfBool(true))
	return r
}

// send sends a request to the Gateway actor once, and returns a rejection as an error. Unless the request has an
// author, it is the client's reader.
func (c *Client) send(body *orrerypb.Request) (*orrerypb.Response, error) {
	if r := c.reader; r.author != nil && body.GetAuthor() == nil {
		body = &orrerypb.Request{Body: body.GetBody(), Author: r.author, Role: uint32(r.role), Scope: r.within}
	}
	response, err := c.gateway.member.Ask(c.ctx, body)
	if err != nil {
		return nil, check.Errorf(check.Unknown, "it may or may not have happened: %v", err)
	}
	return response, answerError(response.GetAnswer())
}

// storeMax atomically sets number to n if it is lower.
func storeMax(number *atomic.Uint64, n uint64) {
	for {
		current := number.Load()
		if current >= n || number.CompareAndSwap(current, n) {
			return
		}
	}
}
