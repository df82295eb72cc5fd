package sandbox

import (
	"encoding/json"
	"fmt"
	"net/http"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/question"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/sandbox/outside"
	"github.com/orrery-scheduler/orrery/netsim/socket"
	"github.com/orrery-scheduler/orrery/sim/promise"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// Each receiver of a scenario is a host that takes incidents. After the last fault, an operator reads the status, so that
// the promise incidents-match can compare the two.

// knobAddressPerServer gives each server another URL for the same receiver, so that a new leader does not know what the
// former one has sent.
const knobAddressPerServer = "address-per-server"

const (
	// operatorName is the client that reads the status.
	operatorName = "operator.test"

	// readStatusEvery is also how long the operator waits for an answer.
	readStatusEvery = time.Second
)

// hostOfReceiver returns the host name of the scenario's i-th receiver, from 0.
func hostOfReceiver(i int) string { return fmt.Sprintf("incidents-%d.test", i+1) }

// receiverArgs returns the flags that name the scenario's receivers.
func (a *agent) receiverArgs() (args []string) {
	site := a.machine.cluster.site
	for i := range site.Scenario().Receivers {
		url := "http://" + hostOfReceiver(i) + "/"
		if site.Knob(knobAddressPerServer) {
			url += a.machine.at.Name()
		}
		args = append(args, "--notify", "webhook-incidents "+url)
	}
	return args
}

// openIncidentReceivers starts the receivers of the scenario, if it has any, and the operator.
func (c *cluster) openIncidentReceivers() {
	all := c.site.Scenario().Receivers
	if len(all) == 0 {
		return
	}
	for i, r := range all {
		c.openIncidentReceiver(i, r)
	}
	c.Client(operatorName)
	c.site.After(readStatusEvery, c.readStatus)
}

func (c *cluster) openIncidentReceiver(i int, r scenario.Receiver) {
	name := hostOfReceiver(i)
	c.site.AddReceiver(promise.Receiver{Name: r.Name, Problem: fmt.Sprint("receiver:config:", i+1)})
	chance := c.site.Stream("incidents/" + r.Name)
	got := func(one outside.Incident, answer func(status int)) {
		if r.IsDown(c.site.Now()) && !c.site.Healed() {
			answer(http.StatusServiceUnavailable)
			return
		}
		c.serve(chance, answer, func(had, confirmed bool) {
			if had && one.Event != "" {
				c.site.Alerted(promise.IncidentMessage{
					Receiver: r.Name, Sender: one.From, Incident: one.ID, Event: one.Event, Key: one.Key,
					Confirmed: confirmed,
				})
			}
		})
	}
	c.keep(outside.ReceiveIncidents(c.outsideHost(name, fmt.Sprintf("10.0.2.%d", i+2)), httpPort, got, c.refused))
}

// readStatus asks the leader for the status if the faults are over, and does so again every second.
func (c *cluster) readStatus() {
	giveUp := func() {}
	if leader := c.site.Leader(); leader != "" && c.site.Healed() {
		q := question.Question{Method: http.MethodGet, Path: "/v1/status", Header: http.Header{}}
		if c.needsToken() {
			q.Header.Set("Authorization", "Bearer "+question.AdminToken)
		}
		giveUp = c.clients[operatorName].http.Do(socket.Address{Host: leader, Port: apiPort}, q, c.statusAnswered)
	}
	c.site.After(readStatusEvery, func() {
		giveUp()
		c.readStatus()
	})
}

func (c *cluster) statusAnswered(code int, _ http.Header, body []byte, err error) {
	if err != nil || code != http.StatusOK {
		return
	}
	var s api.Status
	if err := json.Unmarshal(body, &s); err != nil {
		c.site.Bug(fmt.Sprintf("the status is invalid: %v", err))
	} else if !s.JobsUnknown {
		c.site.StatusRead(readingOf(s))
	}
}

// readingOf returns the entries of a status. Scenarios in the sandbox acknowledge nothing.
func readingOf(s api.Status) (r promise.StatusReading) {
	for _, f := range s.Findings {
		r.Problems = append(r.Problems, f.ID)
	}
	for _, a := range s.Attention {
		if a.Under == "" {
			r.Jobs = append(r.Jobs, promise.JobReason{Job: a.Job, Kind: a.Kind})
		}
	}
	r.Cut = len(r.Problems)+len(r.Jobs) < s.AllEntries
	return r
}
