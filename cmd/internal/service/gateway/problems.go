package gateway

import (
	"time"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// KnownProblems returns the acknowledged problems of all scopes, by id, including those that have just expired.
func (c *Client) KnownProblems() (map[string]*orrerypb.KnownProblem, error) {
	response, err := c.AsMember().read(&orrerypb.Request{
		Body: &orrerypb.Request_Status{Status: &orrerypb.StatusRequest{KnownProblems: true}},
	})
	all := map[string]*orrerypb.KnownProblem{}
	for _, p := range response.GetKnownProblems() {
		all[p.GetId()] = p
	}
	return all, err
}

// AcknowledgeProblem replaces or withdraws the acknowledgement of a problem.
func (c *Client) AcknowledgeProblem(a *orrerypb.AcknowledgeProblem) error {
	action := store.ActionAcknowledge
	if a.GetWithdraw() {
		action = store.ActionUnacknowledge
	}
	_, err := c.write(change{
		action: action,
		target: a.GetId(),
		body:   &orrerypb.Request{Body: &orrerypb.Request_AcknowledgeProblem{AcknowledgeProblem: a}},
	})
	return err
}

// ForgetProblem ends an acknowledgement, unless it was renewed meanwhile. It acts as the member.
func (c *Client) ForgetProblem(p *orrerypb.KnownProblem) error {
	a := &orrerypb.AcknowledgeProblem{Id: p.GetId(), Withdraw: true, IfAtNs: p.GetAcknowledgement().GetAtNs()}
	_, err := c.AsMember().commit(&orrerypb.Request{Body: &orrerypb.Request_AcknowledgeProblem{AcknowledgeProblem: a}})
	return err
}

// ReportStuck has a stuck run notified, unless it was already. It acts as the member.
func (c *Client) ReportStuck(why *orrerypb.Stuck) error {
	_, err := c.AsMember().commit(&orrerypb.Request{Body: &orrerypb.Request_Stuck{Stuck: why}})
	return err
}

// CountCalls reports what has become of the calls of a job. It acts as the member.
func (c *Client) CountCalls(n *orrerypb.CountCalls) error {
	_, err := c.AsMember().commit(&orrerypb.Request{Body: &orrerypb.Request_CountCalls{CountCalls: n}})
	return err
}

// SlowRuns returns a concern for each enabled job with an open execution that was reported as slow.
func (c *Client) SlowRuns(now time.Time) ([]*orrerypb.Concern, error) {
	request := &orrerypb.AttentionRequest{Slow: true, NowNs: now.UnixNano()}
	response, err := c.read(&orrerypb.Request{Body: &orrerypb.Request_Attention{Attention: request}})
	return response.GetConcerns(), err
}
