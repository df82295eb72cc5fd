package httpapi

import (
	"io"
	"log/slog"
	"math"
	"net/http"
	"slices"
	"strconv"
	"unicode/utf8"

	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi/auth"
	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// Jobs elsewhere report their runs at the paths of a self-hosted Healthchecks: /ping/KEY/JOB or /ping/UUID, and
// optionally a signal. The path is the credential, so it is never logged as it came.

const (
	pingPrefix = "/ping/"

	// maxRunID fits a UUID, which Healthchecks requires, and a host name with a process id.
	maxRunID = 64

	// maxPingBody is how much of a body is read to find its end. A longer one is no reason to lose the ping.
	maxPingBody = 16 << 20
)

// pingRoutes returns the routes for pings. They authenticate their callers themselves.
func pingRoutes() (all []operation) {
	for _, route := range []struct{ path, id, summary string }{
		{"{key}", "pingUUID", "report a successful execution of the job elsewhere whose uuid is the key"},
		{"{key}/{job}", "ping", "report a successful execution of a job elsewhere; " +
			"the key is a token with the role ping. If the key is a job's uuid, " +
			"the last part of the path is a signal instead"},
		{
			"{key}/{job}/{signal}",
			"pingSignal",
			"report on an execution of a job elsewhere: the signal is start, fail, log or an exit code",
		},
	} {
		get := operation{
			method:  "GET",
			path:    pingPrefix + route.path,
			id:      route.id,
			summary: route.summary,
			media:   plainText,
			handler: withParams(ping),
		}
		post := get
		post.method = "POST"
		post.id = route.id + "WithOutput"
		post.body = bodyOutput
		put := post
		put.method = "PUT"
		put.id = route.id + "ByPut"
		all = append(all, get, post, put)
	}
	return all
}

type pingParams struct {
	RunID  string `query:"rid" doc:"an id that is the same in all pings of one execution, to tell concurrent executions apart"`
	Create string `query:"create" doc:"-"` // Healthchecks' own, which its clients send; a ping creates no job
}

// ping records a ping, and logs it only if it is refused: the others are in the job's history.
func ping(c *call, q pingParams) error {
	key := c.r.PathValue("key")
	job := c.r.PathValue("job")
	signal := c.r.PathValue("signal")
	c.r.URL.Path = pingPrefix + option.Redacted
	c.r.URL.RawPath = ""
	p := &orrerypb.PingRequest{Name: job, RunId: q.RunID, From: auth.HostOf(c.r.RemoteAddr)}
	if option.IsUUID(key) && signal == "" {
		if err := setSignal(p, job); err == nil {
			p.UuidHash = option.HashUUID(key)
			p.Name = ""
			signal = job
		}
	}
	if err := sendPing(c, p, key, signal); err != nil {
		c.logAudit("after", slog.String("error", err.Error()))
		return err
	}
	h := c.w.Header()
	h.Set("Content-Type", "text/plain; charset=utf-8")
	h.Set("Cache-Control", "no-store")                              // a proxy must pass each ping on
	h.Set("Ping-Body-Limit", strconv.Itoa(execution.MaxOutputTail)) // runitor sends as much of the end of the output
	return c.send(http.StatusOK, []byte("OK"))
}

func sendPing(c *call, p *orrerypb.PingRequest, key, signal string) (err error) {
	if err := setSignal(p, signal); err != nil {
		return err
	}
	if len(p.RunId) > maxRunID || !utf8.ValidString(p.RunId) {
		return check.Invalidf("rid: expected a text of at most %d bytes, such as a UUID", maxRunID)
	}
	if err := identifyPinger(c, p, key); err != nil {
		return err
	}
	p.Output, p.Truncated, err = readTail(io.LimitReader(c.r.Body, maxPingBody))
	if err != nil {
		return statusError(http.StatusBadRequest, "the body could not be read: %v", err)
	}
	give := c.api.requests.take(c.who)
	if give == nil {
		return c.overloaded("too many requests are in progress: retry soon")
	}
	defer give()
	err = c.client().Ping(p)
	if code := check.CodeOf(err); code == check.Unavailable || code == check.Unknown {
		return check.Errorf(code, "the ping is not confirmed: send it again") // the reason would name members
	}
	if p.UuidHash != "" {
		c.api.Auth.guesses.record(c.r, auth.HashToken(p.UuidHash), err == nil)
	}
	return err
}

// identifyPinger checks the key of a ping. Only the leader can check a UUID, but guesses are slowed down here.
func identifyPinger(c *call, p *orrerypb.PingRequest, key string) error {
	switch {
	case p.UuidHash != "":
		c.who = withRole("", store.WayKey, access.RolePing)
		return c.api.Auth.guesses.wait(c, auth.HashToken(p.UuidHash))
	case p.Name == "":
		return check.Errorf(check.NotFound, "expected /ping/KEY/JOB or /ping/UUID")
	case c.api.Auth.isOpen() && c.r.Header.Get("Sec-Fetch-Site") == "cross-site": // even a GET has effects
		return statusError(http.StatusForbidden, "pages of other sites cannot ping a cluster without tokens")
	case c.api.Auth.isOpen():
		c.who = anonymous
		return c.api.Auth.sameSite(c.r)
	}
	who, err := c.api.Auth.findToken(c, key)
	c.who = who
	if err == nil && len(who.Rights.Where(access.RoleRead)) > 0 {
		return statusError(
			http.StatusForbidden,
			"token %q is not for pings: ping URLs end up in logs, so the key must have the role ping and no other",
			who.Name,
		)
	}
	return err
}

// setSignal reads the last part of a ping's path.
func setSignal(p *orrerypb.PingRequest, signal string) error {
	switch code, err := strconv.ParseInt(signal, 10, 64); {
	case signal == "start":
		p.Signal = &orrerypb.PingRequest_Start{Start: true}
	case signal == "log":
		p.Signal = &orrerypb.PingRequest_Log{Log: true}
	case signal == "fail":
		p.Signal = &orrerypb.PingRequest_ExitCode{ExitCode: 1}
	case signal == "" || (err == nil && math.MinInt32 <= code && code <= math.MaxUint32):
		// Windows has 32 bits, with or without a sign.
		p.Signal = &orrerypb.PingRequest_ExitCode{ExitCode: uint32(code)}
	default:
		return check.Invalidf("the path must end with the job, or with start, fail, log or an exit code")
	}
	return nil
}

// readTail returns as much of the end of a body as a record keeps.
func readTail(body io.Reader) (tail []byte, truncated bool, err error) {
	for piece := make([]byte, 16<<10); err == nil; {
		var n int
		n, err = body.Read(piece)
		tail = append(tail, piece[:n]...)
		if surplus := len(tail) - execution.MaxOutputTail; surplus > 0 {
			tail, truncated = slices.Delete(tail, 0, surplus), true
		}
	}
	if err == io.EOF {
		err = nil
	}
	return tail, truncated, err
}
