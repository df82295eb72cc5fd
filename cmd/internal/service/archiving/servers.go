package archiving

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/archive"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/check"
)

// testTimeout is how long a server may take for a test. A storage that hangs fails the first.
const testTimeout = 15 * time.Second

// Test is the request to a server to try a location: only servers have its credentials.
type Test struct {
	At archive.Location

	// Member and Written name the test object of another server, which this one must see. "": it is the first.
	Member, Written string

	// Suffix follows the server's name in that of its test object, as a bucket may forbid to replace an earlier one.
	Suffix string

	Survey *archive.Trace // if set, the server only takes a survey

	Claim *archive.Identity // if set, it only claims the storage
	Seen  archive.Marks     // by the survey
}

// Result is the answer to a Test.
type Result struct {
	Err      string // "": the location works
	Conflict bool   // Err is about a rival claim

	Object  string // the name of the server's test object; "": that of the server
	Written string // its text
	HasRuns bool   // the archive has files of executions

	Survey  *archive.Survey
	Cluster string // with Survey: the origin of the cluster's id
}

// Server is the one that runs a test.
type Server struct {
	Name    string
	Cluster string // the origin of its cluster's id; "": not known yet
	Network network.Network
}

// Run tests a location on this server, with its credentials.
func (t Test) Run(ctx context.Context, on Server) Result {
	ctx, cancel := context.WithTimeout(ctx, testTimeout)
	defer cancel()
	r, err := t.run(ctx, on)
	if err != nil {
		r.Err = err.Error()
		r.Conflict = check.CodeOf(err) == check.Conflict
	}
	return r
}

func (t Test) run(ctx context.Context, on Server) (r Result, _ error) {
	b, err := archive.Open(t.At, on.Network)
	if err != nil {
		return r, err
	}
	if err := archive.CheckCredentials(ctx, b); err != nil {
		return r, err
	}
	switch {
	case t.Survey != nil:
		survey, err := archive.TakeSurvey(ctx, b, *t.Survey)
		return Result{Survey: &survey, Cluster: on.Cluster}, err
	case t.Claim != nil:
		if err := t.checkShared(ctx, b); err != nil {
			return r, err
		}
		return r, archive.Claim(ctx, b, *t.Claim, t.Seen)
	}
	r.Object = on.Name + t.Suffix
	r.Written, err = archive.Check(ctx, b, r.Object)
	if err != nil {
		return r, err
	}
	if t.Member != "" {
		return r, t.checkShared(ctx, b)
	}
	years, err := b.List(ctx, archive.RowsFolder)
	r.HasRuns = len(years) > 0
	return r, err
}

func (t Test) checkShared(ctx context.Context, b archive.Bucket) error {
	shares, err := archive.Shares(ctx, b, t.Member, t.Written)
	if err == nil && !shares {
		return fmt.Errorf("it does not see the test object of %s: all servers must share the same storage",
			strings.TrimSuffix(t.Member, t.Suffix))
	}
	return err
}

// servers asks the cluster's servers about a location.
type servers struct {
	c       *gateway.Client
	members Members
	at      archive.Location
	all     []api.Member // at least one
}

func serversOf(c *gateway.Client, members Members, at archive.Location) (servers, error) {
	all := slices.DeleteFunc(c.Members(), func(m api.Member) bool { return !m.Server || m.Status == api.MemberLeft })
	if len(all) == 0 {
		return servers{}, check.Errorf(check.Unavailable, "no server is known that could test the archive")
	}
	for _, server := range all {
		if server.Status != api.MemberAlive {
			return servers{}, cannotAsk(server, errNotAlive)
		}
	}
	return servers{c, members, at, all}, nil
}

var errNotAlive = errors.New("it is not alive")

func cannotAsk(server api.Member, cause error) error {
	return check.Errorf(check.Conflict,
		"every server must test the archive, and %s cannot be asked: %v; "+
			"try again when that server is back, or remove it",
		server.Name, cause)
}

func (s servers) ask(server api.Member, t Test) (Result, error) {
	ctx, cancel := context.WithTimeout(s.c.Context(), testTimeout+5*time.Second)
	defer cancel()
	t.At = s.at
	r, err := s.members.Test(ctx, server.Name, t)
	switch {
	case err != nil:
		return r, cannotAsk(server, err)
	case r.Conflict:
		return r, check.Errorf(check.Conflict, "%s: %s", s.at.URL, r.Err)
	case r.Err != "":
		return r, check.Invalidf("server %s cannot use %s: %s", server.Name, s.at.URL, r.Err)
	}
	return r, nil
}

// survey has the first server take a survey, and returns that server and its result.
func (s servers) survey(trace archive.Trace) (api.Member, Result, error) {
	r, err := s.ask(s.all[0], Test{Survey: &trace})
	return s.all[0], r, err
}

// testAll has one server test the location, and then all others. It returns their test, which demands the first one's
// object.
func (s servers) testAll() (Test, error) {
	t := Test{Suffix: "-" + rand.Text()}
	first, err := s.ask(s.all[0], t)
	if err != nil {
		return t, err
	}
	t.Member = cmp.Or(first.Object, s.all[0].Name)
	t.Written = first.Written
	errs := gateway.InParallel(s.all[1:], func(_ int, server api.Member) error {
		_, err := s.ask(server, t)
		return err
	})
	return t, cmp.Or(errs...)
}
