package gateway

import (
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// ArchiveRows returns a page of the rows that wait for the archive, the latest first. more is the next value of
// req.Before, or 0 at the end. A row leaves the outbox only once its file is stored, so read the files afterwards.
func (c *Client) ArchiveRows(
	req *orrerypb.ListArchiveRowsRequest,
) (rows []*orrerypb.ArchiveRow, more uint64, err error) {
	response, err := c.readIfKnown(&orrerypb.Request{Body: &orrerypb.Request_ListArchiveRows{ListArchiveRows: req}})
	return response.GetArchiveRows(), response.GetMore(), err
}

// SetArchive sets the archive. With nil it turns it off, and returns how many rows were dropped unwritten; the error is
// NotFound if there was none.
func (c *Client) SetArchive(to *orrerypb.ArchiveLocation) (dropped uint64, err error) {
	action := store.ActionSetArchive
	if to == nil {
		action = store.ActionDeleteArchive
	}
	w, err := c.writeArchive(change{
		action: action,
		target: to.GetUrl(),
		body:   &orrerypb.Request{Body: &orrerypb.Request_SetArchive{SetArchive: &orrerypb.SetArchive{Location: to}}},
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
	w, err := c.write(ch)
	if isUnknownKind(err) {
		return w, ErrOlderRelease
	}
	return w, err
}
