package gateway

import (
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/internal/check"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// The state stores the answer to a write under its idempotency key, and gives it to every retry. But the API checks a
// request before it writes, and what it checks may have changed since the first try. So a rejection goes through
// [Client.Unless], which looks for that answer first.

// maxKey limits the idempotency key, in bytes.
const maxKey = 200

var errKeyReused = check.Errorf(check.Conflict, "Idempotency-Key: already used for a different request")

// Written is the result of a write. After an error, Answer is the state's refusal, or nil.
type Written struct {
	*orrerypb.Answer
	Job *orrerypb.JobView // after the write; nil: it is gone, or the answer is an earlier try's
}

// Part returns a client for one of several writes of a request. Each needs its own name, which starts with a slash.
func (c Client) Part(name string) *Client {
	c.part = name
	return &c
}

// Unless returns a client that writes unless there is a rejection. Then it sends nothing: each write returns the answer
// to an earlier try that succeeded, or else the rejection.
func (c Client) Unless(rejection error) *Client {
	c.rejection = rejection
	return &c
}

// MayBeRetry reports whether err is a NotFound that an earlier try may not have had. The write should then be sent
// anyway, since the state also stores its own refusals.
func (c *Client) MayBeRetry(err error) bool {
	return c.request.Key != "" && check.CodeOf(err) == check.NotFound
}

// change is a write.
type change struct {
	action string // one of the Action constants that the state may record for it
	target string // for the log
	body   *orrerypb.Request

	// fits reports whether an answer can be one to this kind of request; if not, the key was used for another.
	// nil: any can.
	fits func(*orrerypb.Answer) bool
}

// write makes a change, once per idempotency key.
func (c *Client) write(ch change) (w Written, err error) {
	if c.rejection != nil {
		w.Answer, err = c.firstAnswer()
	} else {
		w, err = c.submit(ch)
	}
	if err == nil && ch.fits != nil && !ch.fits(w.Answer) {
		return Written{}, errKeyReused
	}
	return w, err
}

func (c *Client) submit(ch change) (w Written, err error) {
	if err := c.sign(ch.body); err != nil {
		return w, err
	}
	action := LoggedAction(ch.action)
	c.request.Listener.Writing(action, ch.target)
	response, err := c.commit(ch.body)
	c.request.Listener.Wrote(action, ch.target, response.GetAnswer().GetScope(), err)
	w.Answer = response.GetAnswer()
	if err == nil {
		storeMax(&c.request.Freshness.lastWrite, w.GetIndex())
		c.reportWrites()
	}
	if jobs := response.GetJobs(); len(jobs) > 0 {
		w.Job = jobs[0]
	}
	return w, err
}

// reportWrites tells the listener an index that includes all of the request's writes so far.
func (c *Client) reportWrites() { c.reflects(c.request.Freshness.lastWrite.Load()) }

// Author returns the caller as the state stores it with a change.
func (c *Client) Author() *orrerypb.Author {
	author := c.Caller().Author()
	author.From = c.request.From
	author.Member = c.gateway.self
	return author
}

// CheckKey returns the error that every write gets if the idempotency key or the time of issue is invalid.
func (c *Client) CheckKey() error { return c.sign(&orrerypb.Request{}) }

// sign adds the author, the idempotency key and the time of issue to a write.
func (c *Client) sign(body *orrerypb.Request) error {
	body.Author = c.Author()
	key := c.request.Key
	if len(key) > maxKey {
		return check.Invalidf("Idempotency-Key of %d bytes: expected at most %d", len(key), maxKey)
	}
	if key != "" {
		body.RequestId = "api/" + c.Caller().keySpace() + "/" + key + c.part
	}
	if issued := c.request.Issued; issued != "" {
		at, err := time.Parse(time.RFC3339Nano, issued)
		if err != nil {
			return check.Invalidf("X-Orrery-Issued %q: expected a time such as 2027-01-31T08:00:00Z", issued)
		}
		body.IssuedNs = wire.Nanos(at)
	}
	return nil
}

// commit sends a write. Later reads through this member reflect it.
func (c *Client) commit(body *orrerypb.Request) (*orrerypb.Response, error) {
	g := c.gateway
	response, err := c.send(body)
	index := response.GetAnswer().GetIndex()
	storeMax(&g.confirmedIndex, index)
	storeMax(&c.request.Freshness.MinIndex, index)
	if body.GetConfig() != nil || body.GetPause() != nil || body.GetSetArchive() != nil ||
		body.GetWriteNamed() != nil || body.GetRenameJob() != nil {
		storeMax(&g.settingsIndex, index)
	}
	if body.GetWriteToken() != nil || body.GetWriteNamed().GetNamed().GetKind() == api.KindScope {
		g.rightsChanged()
	}
	if check.CodeOf(err) == check.Unavailable {
		if standing := g.member.Standing(); standing.Leader == "" {
			err = check.Errorf(check.Unavailable, "%v: %s", err, standing.Waits)
		}
	}
	return response, err
}

// firstAnswer returns the answer to an earlier try that succeeded, or else the client's rejection.
func (c *Client) firstAnswer() (*orrerypb.Answer, error) {
	if c.request.Key != "" && check.CodeOf(c.rejection) != check.Unavailable { // then there is nobody to ask
		if answer, err := c.recall(); err == nil {
			return answer, nil
		}
	}
	return nil, c.rejection
}

// recall returns the stored answer for the idempotency key. The error has code NotFound if no earlier
// try has succeeded.
func (c *Client) recall() (*orrerypb.Answer, error) {
	signed := &orrerypb.Request{}
	if err := c.sign(signed); err != nil {
		return nil, err
	}
	response, err := c.readFromLeader(&orrerypb.Request{
		Body: &orrerypb.Request_Recall{Recall: &orrerypb.RecallRequest{RequestId: signed.RequestId}},
	})
	return response.GetAnswer(), err
}

// StoredMemo returns the memo with which an earlier try has called [Client.WriteJobs], or nil if none is known.
func (c *Client) StoredMemo() []byte {
	if c.request.Key == "" {
		return nil
	}
	answer, _ := c.recall() // a refusal has no memo
	return answer.GetMemo()
}

func hasExecution(a *orrerypb.Answer) bool { return a.GetExecution() != 0 }
