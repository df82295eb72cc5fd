package client

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strings"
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
// It is Conflict if the storage has another cluster's archive, or has lost this one's.
func (c *Client) SetArchive(ctx context.Context, to ArchiveLocation) (a Archive, err error) {
	_, err = c.Do(ctx, Request{Method: http.MethodPut, Path: archivePath, Body: to}, &a)
	return a, err
}

// TakeOverArchive is [Client.SetArchive] in spite of such a conflict. The other cluster stops writing there.
func (c *Client) TakeOverArchive(ctx context.Context, to ArchiveLocation) (a Archive, err error) {
	query := url.Values{"take_over": {"true"}}
	_, err = c.Do(ctx, Request{Method: http.MethodPut, Path: archivePath, Query: query, Body: to}, &a)
	return a, err
}

const (
	// FlushArchive looks whether the cluster is done, less often as time passes: each look asks all members.
	flushPoll, slowestFlushPoll = 100 * time.Millisecond, time.Second

	// outputPatience is how long it waits while no output arrives: as long as a member lets a write stand still.
	outputPatience = 45 * time.Second
)

// FlushArchive writes the executions, audit entries and output that wait for the archive, and returns once they are
// stored. It does not wait for the members in [Archive.Unreachable]. progress, which may be nil, is called while it
// waits. The error is NotFound without an archive, and Unavailable if a write fails or output does not arrive; the
// cluster then keeps trying.
func (c *Client) FlushArchive(ctx context.Context, progress func(Archive)) error {
	var a Archive
	_, err := c.Do(ctx, Request{Method: http.MethodPost, Path: archivePath + "/flush"}, &a)
	began, fewest := time.Now(), a.OutputWaiting
	asked, advanced := began, began
	for before := a; err == nil; a, err = c.Archive(ctx) {
		if a.Flushing || a.OutputSending || a.OutputWaiting < fewest || a.OutputWaited < before.OutputWaited {
			fewest = a.OutputWaiting
			advanced = time.Now()
		}
		// In a busy cluster some output always waits, but it is younger than the flush.
		outputWaits := a.OutputWaiting > 0 && time.Duration(a.OutputWaited)+time.Second >= asked.Sub(began)
		switch {
		case a.URL == "":
			return errorf(NotFound, "the archive was turned off")
		case !a.Flushing && !outputWaits:
			return nil
		case a.Failures > before.Failures:
			return errorf(Unavailable, "the archive cannot be written, and %s wait: %s", backlogOf(a), a.Error)
		case time.Since(advanced) > outputPatience:
			return errorf(Unavailable, "the output of %d attempts still waits on %s: the log there has the cause",
				a.OutputWaiting, strings.Join(a.OutputMembers, ", "))
		case progress != nil:
			progress(a)
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(min(flushPoll+time.Since(began)/10, slowestFlushPoll)):
		}
		before, asked = a, time.Now()
	}
	return err
}

func backlogOf(a Archive) string {
	rows := fmt.Sprintf("%d executions and audit entries", a.Waiting)
	if a.OutputWaiting == 0 {
		return rows
	}
	return fmt.Sprintf("%s and the output of %d attempts", rows, a.OutputWaiting)
}

// DeleteArchive turns the archive off, and leaves its files. What waits is not written, so call
// [Client.FlushArchive] first; warnings say how much that was. The error is NotFound if there is no archive.
func (c *Client) DeleteArchive(ctx context.Context) (warnings []string, err error) {
	var a Archive
	_, err = c.Do(ctx, Request{Method: http.MethodDelete, Path: archivePath}, &a)
	return a.Warnings, err
}
