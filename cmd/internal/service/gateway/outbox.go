package gateway

import (
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// ArchiveSettings is [Client.LatestSettings], but gives a new or restored state a few seconds to reach the version at
// which an archive has an identity.
func (c *Client) ArchiveSettings() (Settings, error) {
	s, err := c.LatestSettings()
	return s, err
}

// SetArchive sets the archive. The command has a location.
func (c *Client) SetArchive(set *orrerypb.SetArchive) error {
	_, err := c.writeArchive(change{
		action: store.ActionSetArchive,
		target: set.GetLocation().GetUrl(),
		body:   &orrerypb.Request{Body: &orrerypb.Request_SetArchive{SetArchive: set}},
	})
	return err
}

// DeleteArchive turns the archive off, and returns how many rows were dropped unwritten. The error is NotFound if there
// was none.
func (c *Client) DeleteArchive() (dropped uint64, err error) {
	w, err := c.writeArchive(change{
		action: store.ActionDeleteArchive,
		body:   &orrerypb.Request{Body: &orrerypb.Request_SetArchive{SetArchive: &orrerypb.SetArchive{}}},
	})
	return w.GetRows(), err
}

// FlushArchive has the leader write the rows that wait. It does not wait for that.
func (c *Client) FlushArchive() error {
	_, err := c.writeArchive(change{
		action: store.ActionFlushArchive,
		body:   &orrerypb.Request{Body: &orrerypb.Request_FlushArchive{FlushArchive: &orrerypb.FlushArchive{}}},
	})
	return err
}

func (c *Client) writeArchive(ch change) (Written, error) {
	return c.write(ch)
}
