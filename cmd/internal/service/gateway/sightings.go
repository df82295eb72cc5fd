package gateway

import "github.com/orrery-scheduler/orrery/proto/orrerypb"

// RefusalPrefix begins the ids of the sightings of events that a receiver has refused. The sender of notifications
// records and ends those.
const RefusalPrefix = "refused:"

// RecordSightings stores what the next leader must know of some problems, and deletes that for the ids in ended. At
// least one list must have an element. It acts as the member.
func (c *Client) RecordSightings(seen []*orrerypb.Sighting, ended []string) error {
	a := &orrerypb.AcknowledgeProblem{Seen: seen, Ended: ended}
	_, err := c.AsMember().commit(&orrerypb.Request{Body: &orrerypb.Request_AcknowledgeProblem{AcknowledgeProblem: a}})
	return err
}
