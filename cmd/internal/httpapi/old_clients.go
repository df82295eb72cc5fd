package httpapi

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi/auth"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
	"github.com/orrery-scheduler/orrery/internal/check"
)

const (
	// unversionedAgent is the User-Agent of the command lines and Go clients up to 1.1.0. Later command
	// lines send orrery/RELEASE.
	unversionedAgent = "orrery"

	// unversionedGoAgent is the User-Agent of the Go client of release 1.2. Later ones send orrery-go/RELEASE.
	unversionedGoAgent = "orrery-go"

	// headerClientFrom is the client's address in a forwarded request. It is only shown, and only members are believed.
	headerClientFrom = "X-Orrery-From"

	// oldClientsPath is served only to members: it is not an operation of the API.
	oldClientsPath = "/old-clients"

	// oldClientKept is how long a failure is reported: that of a nightly job lasts over a weekend.
	oldClientKept = 72 * time.Hour

	// maxOldCalls limits what a member remembers: a company has few hosts that run such jobs.
	maxOldCalls = 64

	// maxOldShown is how many failures a status names, so that it fits on a screen.
	maxOldShown = 5

	// maxOldText shortens each text of an oldCall, in bytes.
	maxOldText = 300
)

// oldCall is the latest request of an old client for one operation. Members of different releases exchange it.
type oldCall struct {
	Caller  string    `json:"caller"`
	From    string    `json:"from"`
	Route   string    `json:"route"`
	Release string    `json:"release"` // "": the client is no longer old
	At      time.Time `json:"at"`
	Failure string    `json:"failure"` // "": it has succeeded
}

func (o oldCall) sameClientAndRoute(p oldCall) bool {
	return o.Caller == p.Caller && o.From == p.From && o.Route == p.Route
}

// oldClients remembers the latest calls of old clients, in memory. It is safe for concurrent use.
type oldClients struct {
	mu    sync.Mutex
	calls []oldCall // oldest first
}

// add replaces the client's previous call. A success without a previous call is only kept if always is set.
func (o *oldClients) add(call oldCall, always bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if i := slices.IndexFunc(o.calls, call.sameClientAndRoute); i >= 0 {
		o.calls = slices.Delete(o.calls, i, i+1)
	} else if call.Failure == "" && !always {
		return
	}
	o.calls = append(o.calls, call)
	if len(o.calls) > maxOldCalls {
		succeeded := slices.IndexFunc(o.calls, func(c oldCall) bool { return c.Failure == "" })
		dropped := max(succeeded, 0)
		o.calls = slices.Delete(o.calls, dropped, dropped+1)
	}
}

func (o *oldClients) list() []oldCall {
	o.mu.Lock()
	defer o.mu.Unlock()
	return slices.Clone(o.calls)
}

// olderRelease returns the release of a client if that is Orrery's and older than own, and otherwise "".
func olderRelease(userAgent, own string) string {
	if userAgent == unversionedAgent {
		return "1.1.0 or earlier"
	}
	release, named := strings.CutPrefix(userAgent, "orrery/")
	if !named {
		return ""
	}
	// Release 1.2.0 wrongly calls itself 1.1.0. The real 1.1.0 sends no release number at all.
	if build, misnamed := strings.CutPrefix(release, "1.1.0"); misnamed {
		release = "1.2.0" + build
	}
	var theirs, ours [2]int // patch releases change no format
	_, invalid := fmt.Sscanf(release, "%d.%d", &theirs[0], &theirs[1])
	_, _ = fmt.Sscanf(own, "%d.%d", &ours[0], &ours[1]) // then no client is older
	if invalid != nil || slices.Compare(theirs[:], ours[:]) >= 0 {
		return ""
	}
	return release
}

// clientFrom returns the address of the client, also if another member has forwarded its request.
func (c *call) clientFrom() string {
	if c.who.Forwarded {
		return cmp.Or(c.r.Header.Get(headerClientFrom), "behind an older member")
	}
	return cmp.Or(c.proxiedFrom(), auth.HostOf(c.r.RemoteAddr))
}

// noteOldClient records how the request of an admitted client has ended. An old client fails if it gets an internal
// error, or cannot save or restore a snapshot. Other errors, such as an unknown job, are answers that any
// client would get.
func (c *call) noteOldClient(err error) {
	snapshot := strings.HasPrefix(c.op.path, "/v1/snapshot")
	if c.passedOn || c.op.needs == public || (!snapshot && !strings.HasPrefix(c.r.UserAgent(), unversionedAgent)) {
		return
	}
	failure := ""
	switch {
	case err == nil && c.oldClientRisk != "":
		failure = "may have failed: " + c.oldClientRisk
	case err == nil:
	case snapshot ||
		(statusOf(check.CodeOf(err)) == http.StatusInternalServerError && c.r.Context().Err() == nil && c.w.code == 0):
		failure = "failed: " + err.Error()
	default:
		return
	}
	call := oldCall{
		Caller: text.Shorten(c.who.Name, maxOldText),
		From:   text.Shorten(c.clientFrom(), maxOldText),
		Route:  c.op.method + " " + c.op.path,
		At:     time.Now(),
	}
	if failure != "" {
		call.Release = text.Shorten(olderRelease(c.r.UserAgent(), c.api.backend.Self().Version), maxOldText)
		if call.Release == "" {
			return
		}
		call.Failure = text.Shorten(failure, maxOldText)
	}
	c.api.oldClients.add(call, snapshot) // an earlier leader may know of a failed snapshot
}

// withOldClients adds a warning for each old client whose latest call has failed. The member that has made the status
// adds them, and only for admins of the cluster: they name callers and addresses of all scopes.
func (c *call) withOldClients(s api.Status) api.Status {
	if s.Member != c.api.self || !c.who.IsAdmin() {
		return s
	}
	failed := stillFailing(c.api.allOldCalls(c.r.Context(), s.Failed), time.Now())
	s.Warnings = slices.Clip(s.Warnings)
	for _, o := range failed[:min(len(failed), maxOldShown)] {
		s.Warnings = append(s.Warnings,
			fmt.Sprintf("old client %s (release %s, address %s): at %s, %s %s; upgrade orrery there",
				cmp.Or(o.Caller, "anonymous"), o.Release, o.From, o.At.UTC().Format(time.RFC3339), o.Route, o.Failure))
	}
	if more := len(failed) - maxOldShown; more > 0 {
		s.Warnings = append(s.Warnings, fmt.Sprintf("more calls of old clients have failed: %d", more))
	}
	return s
}

// stillFailing returns the recent failures that no later call has replaced, newest first. It sorts calls.
func stillFailing(calls []oldCall, now time.Time) (failed []oldCall) {
	slices.SortStableFunc(calls, func(a, b oldCall) int { return b.At.Compare(a.At) })
	for i, o := range calls {
		if o.Failure != "" && now.Sub(o.At) < oldClientKept && !slices.ContainsFunc(calls[:i], o.sameClientAndRoute) {
			failed = append(failed, o)
		}
	}
	return failed
}

// allOldCalls returns what this member and the servers remember, except those that are known to be silent.
func (a *API) allOldCalls(ctx context.Context, silent []string) []oldCall {
	ctx, cancel := context.WithTimeout(ctx, peerTimeout/4) // a follower may be waiting for this status
	defer cancel()
	members := a.backend.Members()
	theirs := make([][]oldCall, len(members))
	var asking sync.WaitGroup
	for i, m := range members {
		if m.Server && m.Status == api.MemberAlive && m.Name != a.self && !slices.Contains(silent, m.Name) {
			asking.Go(func() { theirs[i] = peers{a.backend}.oldCalls(ctx, m.Name) })
		}
	}
	asking.Wait()
	return append(slices.Concat(theirs...), a.oldClients.list()...)
}

// oldCalls returns nil if the member does not answer, or runs a release that remembers none.
func (p peers) oldCalls(ctx context.Context, member string) (calls []oldCall) {
	response, err := p.get(ctx, member, oldClientsPath, nil)
	if err != nil {
		return nil
	}
	defer response.Body.Close()
	const limit = 1 << 20 // more than maxOldCalls with every byte escaped
	if response.StatusCode != http.StatusOK {
		return nil
	}
	if err := json.NewDecoder(io.LimitReader(response.Body, limit)).Decode(&calls); err != nil {
		return nil
	}
	return calls
}
