package client

import (
	"context"
	"net/http"
	"time"
)

const archivePath = "/v1/archive"

// Archive reads the setting of the archive, whose URL is empty if there is none. Like the following methods, it needs
// the role admin in the whole cluster.
func (c *Client) Archive(ctx context.Context) (a Archive, err error) {
	_, err = c.Do(ctx, Request{Path: archivePath}, &a)
	return a, err
}

// SetArchive sets the archive. The error is Invalid, with the cause, unless every server can write and read there.
func (c *Client) SetArchive(ctx context.Context, to ArchiveLocation) (a Archive, err error) {
	_, err = c.Do(ctx, Request{Method: http.MethodPut, Path: archivePath, Body: to}, &a)
	return a, err
}

// flushPoll is how often FlushArchive looks whether the cluster is done.
const flushPoll = 100 * time.Millisecond

// FlushArchive writes the executions and audit entries that wait for the archive, and returns once they are stored.
// progress, which may be nil, is called while it waits. The error is NotFound without an archive, and Unavailable if a
// write fails; the cluster then keeps trying.
func (c *Client) FlushArchive(ctx context.Context, progress func(Archive)) error {
	var a Archive
	_, err := c.Do(ctx, Request{Method: http.MethodPost, Path: archivePath + "/flush"}, &a)
	for failures := a.Failures; err == nil; a, err = c.Archive(ctx) {
		switch failures = min(failures, a.Failures); {
		case a.URL == "":
			return errorf(NotFound, "the archive was turned off")
		case !a.Flushing:
			return nil
		case a.Failures > failures:
			return errorf(Unavailable, "the archive cannot be written, and %d executions and audit entries wait: %s",
				a.Waiting, a.Error)
		case progress != nil:
			progress(a)
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(flushPoll):
		}
	}
	return err
}

// DeleteArchive turns the archive off, and leaves its files. What waits is not written, so call
// [Client.FlushArchive] first; warnings say how much that was. The error is NotFound if there is no archive.
func (c *Client) DeleteArchive(ctx context.Context) (warnings []string, err error) {
	var a Archive
	_, err = c.Do(ctx, Request{Method: http.MethodDelete, Path: archivePath}, &a)
	return a.Warnings, err
}
