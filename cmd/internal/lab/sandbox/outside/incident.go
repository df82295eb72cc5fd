package outside

import (
	"encoding/json"
	"fmt"
	"net/http"

	"github.com/orrery-scheduler/orrery/netsim/socket"
)

// Incident is a received change of an incident.
type Incident struct {
	From  string `json:"-"` // the endpoint that sent it
	Key   string `json:"-"` // its Idempotency-Key
	ID    string `json:"id"`
	Event string `json:"event"` // "": the message is no incident, but a request for approval
}

// ReceiveIncidents is like [Receive], for the service webhook-incidents.
func ReceiveIncidents(
	stack *socket.Stack,
	port uint16,
	got func(one Incident, answer func(status int)),
	refused func(from socket.Address, err error),
) (*Receiver, error) {
	return listen(stack, port, refused, func(r request) error {
		one, err := incident(r)
		if err == nil {
			got(one, r.answer)
		}
		return err
	})
}

// incident parses a request; see "Webhooks" in docs/reference/notification-reference.md.
func incident(r request) (Incident, error) {
	if r.head.Method != http.MethodPost {
		return Incident{}, fmt.Errorf("%s %s: expected POST", r.head.Method, r.head.URL.Path)
	}
	var body struct {
		Kind string `json:"kind"`
		Incident
	}
	if err := json.Unmarshal(r.body, &body); err != nil {
		return Incident{}, fmt.Errorf("expected JSON: %w", err)
	}
	if body.Kind == "approval" {
		return Incident{From: r.from.Host}, nil
	}
	body.From = r.from.Host
	body.Key = r.head.Header.Get("Idempotency-Key")
	if body.Kind != "incident" || body.ID == "" || body.Event == "" || body.Key == "" {
		return Incident{}, fmt.Errorf("%.200s: expected the kind incident, an id, an event and an Idempotency-Key", r.body)
	}
	return body.Incident, nil
}
