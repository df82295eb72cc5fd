package httpapi

import (
	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// The state stores the answer to a write under its idempotency key, and gives it to every retry. But a handler checks a
// request before it writes, and what it checks may have changed since the first try. So it asks for that answer before
// it rejects a request.

var errKeyReused = orrery.Errorf(orrery.Conflict, "%s: already used for a different request", headerKey)

// recall returns the stored answer for a part of the request's idempotency key. The error has code NotFound if no earlier
// try has succeeded.
func (c *call) recall(part string) (*orrerypb.Answer, error) {
	request := &orrerypb.Request{}
	if err := c.addIdentity(part, request); err != nil {
		return nil, err
	}
	response, err := c.api.askLeader(c.r.Context(), &orrerypb.Request{Body: &orrerypb.Request_Recall{Recall: &orrerypb.RecallRequest{RequestId: request.RequestId}}})
	return response.GetAnswer(), err
}

// earlier returns the answer to an earlier try that succeeded, or nil if none is known.
func (c *call) earlier(part string) *orrerypb.Answer {
	if c.params.Key != "" {
		if answer, err := c.recall(part); err == nil {
			return answer
		}
	}
	return nil
}

// earlierThan returns the response to an earlier try of a request that is rejected now, or nil.
func (c *call) earlierThan(rejection error) *orrerypb.Response {
	if orrery.CodeOf(rejection) == orrery.Unavailable { // there is nobody to ask
		return nil
	}
	if answer := c.earlier(""); answer != nil {
		return &orrerypb.Response{Answer: answer}
	}
	return nil
}

// submitUnless is submit, unless the handler has a rejection. Then nothing is written, and it returns the answer to an
// earlier try or else the rejection.
func (c *call) submitUnless(rejection error, body *orrerypb.Request) (*orrerypb.Response, error) {
	if rejection == nil {
		return c.submit("", body)
	}
	if first := c.earlierThan(rejection); first != nil {
		return first, nil
	}
	return nil, rejection
}

// mayBeRetry reports whether err is a NotFound that an earlier try may not have had. The write is then sent anyway,
// since the state also stores its own refusals.
func (c *call) mayBeRetry(err error) bool {
	return c.params.Key != "" && orrery.CodeOf(err) == orrery.NotFound
}
