// Package archiving sets, flushes and turns off the cluster's archive. It neither writes nor reads history.
package archiving

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/archive"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Get returns the setting, whose URL is empty if there is none.
func Get(c *gateway.Client) (api.Archive, error) {
	s, err := c.Settings()
	if err == nil {
		c.ReportIndex()
	}
	return api.FromArchive(s.Archive), err
}

// Flush has the leader write what waits, and returns at once. The error is NotFound without an archive.
func Flush(c *gateway.Client) (api.Archive, error) {
	if err := c.FlushArchive(); err != nil {
		return api.Archive{}, err
	}
	return Get(c)
}

// Delete turns the archive off, and warns of what was not written. The error is NotFound without an archive.
func Delete(c *gateway.Client) (a api.Archive, err error) {
	dropped, err := c.SetArchive(nil)
	if dropped > 0 {
		a.Warnings = []string{fmt.Sprintf("%d executions and audit entries were not written; those that the cluster still has are written if you set it again", dropped)}
	}
	return a, err
}

// Set sets the archive once every server has tested it. The error is Invalid if the location does not work, and
// Conflict if a server cannot be asked.
func Set(c *gateway.Client, to api.ArchiveLocation, ask Ask) (api.Archive, error) {
	at := archive.Location(to)
	var hasRuns bool
	rejection := at.Validate()
	if rejection == nil {
		if at.URL != "file:///" {
			at.URL = strings.TrimRight(at.URL, "/") // it identifies the archive
		}
		hasRuns, rejection = testAll(c, at, ask)
	}
	former, err := c.Settings()
	if err != nil {
		return api.Archive{}, cmp.Or(rejection, err)
	}
	if _, err := c.Unless(rejection).SetArchive(&orrerypb.ArchiveLocation{
		Url:      at.URL,
		Endpoint: at.Endpoint,
		Region:   at.Region,
	}); err != nil {
		return api.Archive{}, err
	}
	a, err := Get(c)
	if left := former.Archive.GetLocation().GetUrl(); left != "" && left != at.URL {
		a.Warnings = append(a.Warnings, fmt.Sprintf(
			"the files in %s are no longer read: copy them here to keep that history",
			left,
		))
	}
	if hasRuns && former.Archive.GetLastUrl() != at.URL {
		a.Warnings = append(a.Warnings, "it has executions already, which are read as this cluster's: unless this cluster wrote them or is restored from a snapshot of the one that did, choose another URL")
	}
	return a, err
}

// testTimeout is how long a server may take for its test. Two rounds fit into the time of a response.
const testTimeout = 15 * time.Second

// Test is the request to a server to try a location.
type Test struct {
	At archive.Location

	// Member and Written name the test object of another server, which this one must see. "": it is the first.
	Member, Written string
}

// Result is the answer to a Test.
type Result struct {
	Err     string // "": the location works
	Written string // the text of the server's test object
	HasRuns bool   // the archive has files of executions
}

// Ask has a server call [Test.Run]. It fails if that server does not answer.
type Ask func(ctx context.Context, server string, t Test) (Result, error)

// Run tests a location on the server self, with that server's credentials.
func (t Test) Run(ctx context.Context, self string, n network.Network) Result {
	ctx, cancel := context.WithTimeout(ctx, testTimeout)
	defer cancel()
	r, err := t.run(ctx, self, n)
	if err != nil {
		r.Err = err.Error()
	}
	return r
}

func (t Test) run(ctx context.Context, self string, n network.Network) (r Result, err error) {
	b, err := archive.Open(t.At, n)
	if err != nil {
		return r, err
	}
	r.Written, err = archive.Check(ctx, b, self)
	if err != nil {
		return r, err
	}
	if t.Member == "" {
		years, err := b.List(ctx, "runs/")
		r.HasRuns = len(years) > 0
		return r, err
	}
	shares, err := archive.Shares(ctx, b, t.Member, t.Written)
	if err == nil && !shares {
		err = fmt.Errorf("it does not see the test object of %s: all servers must share the same storage", t.Member)
	}
	return r, err
}

// testAll has one server test a location, and then all others, which must see the first one's object.
func testAll(c *gateway.Client, at archive.Location, ask Ask) (hasRuns bool, _ error) {
	servers := slices.DeleteFunc(c.Members(), func(m api.Member) bool {
		return !m.Server || m.Status == api.MemberLeft
	})
	if len(servers) == 0 {
		return false, orrery.Errorf(orrery.Unavailable, "no server is known that could test the archive")
	}
	test := func(server api.Member, t Test) (Result, error) {
		const cannotAsk = "every server must test the archive, and %s cannot be asked: %v; try again once it can, or remove it"
		if server.Status != api.MemberAlive {
			return Result{}, orrery.Errorf(orrery.Conflict, cannotAsk, server.Name, "it is not alive")
		}
		ctx, cancel := context.WithTimeout(c.Context(), testTimeout+5*time.Second)
		defer cancel()
		r, err := ask(ctx, server.Name, t)
		switch {
		case err != nil:
			return r, orrery.Errorf(orrery.Conflict, cannotAsk, server.Name, err)
		case r.Err != "":
			return r, orrery.Invalidf("server %s cannot use %s: %s", server.Name, at.URL, r.Err)
		}
		return r, nil
	}
	first, err := test(servers[0], Test{At: at})
	if err != nil {
		return false, err
	}
	errs := make([]error, len(servers)-1)
	var wg sync.WaitGroup
	for i, server := range servers[1:] {
		wg.Go(func() { _, errs[i] = test(server, Test{At: at, Member: servers[0].Name, Written: first.Written}) })
	}
	wg.Wait()
	return first.HasRuns, cmp.Or(errs...)
}
