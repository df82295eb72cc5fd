// Package archiving sets, flushes and turns off the cluster's archive. It neither writes nor reads history.
package archiving

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
)

// Members asks the members of the cluster, this one included. A call fails if its member does not answer.
type Members interface {
	// Test has a server call [Test.Run].
	Test(ctx context.Context, server string, t Test) (Result, error)

	// Health returns a member's health. With flush, the member first begins to send all output that it has.
	Health(ctx context.Context, member string, flush bool) (api.Health, error)

	// Outage returns the result of a server's latest check of the storage. Health lacks it, as anybody may read that.
	Outage(ctx context.Context, server string) (Outage, error)
}

// Outage is why a server cannot use the storage, and since when. The zero value says that it can.
type Outage struct {
	Cause string
	Since time.Time
}

// Get returns the setting, whose URL is empty if there is none, and what waits in the state and on the members. Unless
// a write has failed, its Error is the [Outage] of a server.
func Get(c *gateway.Client, members Members) (api.Archive, error) { return describe(c, members, false) }

// Flush has the leader and the members write what waits, and does not wait for that. The error is NotFound without an
// archive.
func Flush(c *gateway.Client, members Members) (api.Archive, error) {
	if err := c.FlushArchive(); err != nil {
		return api.Archive{}, err
	}
	return describe(c, members, true)
}

// Delete turns the archive off, and warns of what was not written. The error is NotFound without an archive.
func Delete(c *gateway.Client, members Members) (a api.Archive, _ error) {
	var before api.Archive
	addOutput(c, members, false, &before)
	dropped, err := c.DeleteArchive()
	if err != nil {
		return a, err
	}
	if dropped > 0 {
		a.Warnings = append(a.Warnings, fmt.Sprintf("%d executions and audit entries were not archived; "+
			"if you set the archive again, those that the cluster still has will be written to it", dropped))
	}
	if before.OutputWaiting > 0 {
		a.Warnings = append(a.Warnings, fmt.Sprintf(
			"output that waited on %s may never be archived (attempts affected: %d)",
			api.ListNames(before.OutputMembers), before.OutputWaiting))
	}
	if len(before.Unreachable) > 0 {
		a.Warnings = append(a.Warnings,
			api.ListNames(before.Unreachable)+" cannot be asked: any output that waits there is not archived")
	}
	return a, nil
}

func describe(c *gateway.Client, members Members, flush bool) (api.Archive, error) {
	s, err := c.Settings()
	if err != nil {
		return api.Archive{}, err
	}
	c.ReportIndex()
	a := api.FromArchive(s.Archive)
	if a.URL == "" {
		return a, nil
	}
	away := addOutput(c, members, flush, &a)
	if a.Error == "" && !flush { // right after a setting, the latest checks are of the former one
		addOutage(c, members, away, &a)
	}
	return a, nil
}

// addOutage adds the outage of the first of some servers that reports one.
func addOutage(c *gateway.Client, members Members, servers []string, a *api.Archive) {
	ctx, cancel := context.WithTimeout(c.Context(), membersTimeout)
	defer cancel()
	for _, server := range servers {
		switch outage, err := members.Outage(ctx, server); {
		case err != nil:
			a.Unreachable = append(a.Unreachable, server)
		case outage.Cause != "":
			a.Error = fmt.Sprintf("server %s: %s", server, outage.Cause)
			a.FailingSince = outage.Since.UTC()
			return
		}
	}
}

const (
	// membersTimeout is how long all members together may take to answer: a thousand on another continent.
	membersTimeout = 5 * time.Second

	// maxUnsent is above what a member keeps, and bounds the claim of a remote worker.
	maxUnsent = 1 << 20
)

// addOutput adds the output that waits on the members. It returns the servers that cannot use the storage.
func addOutput(c *gateway.Client, members Members, flush bool, a *api.Archive) (away []string) {
	ctx, cancel := context.WithTimeout(c.Context(), membersTimeout)
	defer cancel()
	all := slices.DeleteFunc(c.Members(), func(m api.Member) bool { return m.Status == api.MemberLeft || m.Foreign })
	health := make([]api.Health, len(all))
	errs := gateway.InParallel(all, func(i int, m api.Member) (err error) {
		if m.Status == api.MemberFailed {
			return errNotAlive
		}
		health[i], err = members.Health(ctx, m.Name, flush)
		return err
	})
	for i, h := range health {
		if h.ArchiveAway && all[i].Server {
			away = append(away, all[i].Name)
		}
		switch u := h.Unsent; {
		case errs[i] != nil:
			a.Unreachable = append(a.Unreachable, all[i].Name)
		case u != nil && u.Waiting > 0:
			a.OutputWaiting += min(u.Waiting, maxUnsent)
			if u.Waited >= a.OutputWaited {
				a.OutputWaited = u.Waited
				a.OutputSending = u.Sending
			}
			a.OutputMembers = append(a.OutputMembers, all[i].Name)
		}
	}
	return away
}
