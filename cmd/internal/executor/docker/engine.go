package docker

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"syscall"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/platform"
	"github.com/orrery-scheduler/orrery/internal/check"
)

// Socket returns the path in an engine's address, which is the setting docker. The error has code
// Invalid.
func Socket(address string) (string, error) {
	path := strings.TrimPrefix(address, "unix://")
	if !strings.HasPrefix(path, "/") {
		return "", check.Invalidf(
			"docker %q: expected the socket of Docker or Podman on this machine, such as unix:///run/docker.sock",
			address,
		)
	}
	return path, nil
}

// engine is a client of the Docker Engine API. Its paths have no version: no version is accepted
// by both old Podman and new Docker, and the calls used here are the same in all.
type engine struct{ transport *http.Transport }

// newEngine returns a client that opens the socket with the permissions of user.
func newEngine(socket string, user platform.User) engine {
	return engine{&http.Transport{
		DisableKeepAlives: true, // so the transport never repeats a request
		DialContext: func(ctx context.Context, _, _ string) (conn net.Conn, err error) {
			err = user.Do(func() (err error) {
				conn, err = new(net.Dialer).DialContext(ctx, "unix", socket)
				return err
			})
			return conn, err
		},
	}}
}

// refusal is an error that the engine answered with. After any other error, it is unknown whether
// a request had its effect.
type refusal struct {
	status  int
	Message string
}

func (r *refusal) Error() string { return r.Message }

// statusOf returns the HTTP status of a refusal, or 0.
func statusOf(err error) int {
	if r, ok := errors.AsType[*refusal](err); ok {
		return r.status
	}
	return 0
}

// hadNoEffect reports whether a request that returned err was refused by the engine, or never got a connection.
func hadNoEffect(err error) bool {
	op, ok := errors.AsType[*net.OpError](err)
	return statusOf(err) != 0 || (ok && op.Op == "dial")
}

// connectionFailure returns the system's error if a request has failed because the connection to the engine could not
// be made, or has broken. It returns nil for any other error, and for a cancelled request.
func connectionFailure(err error) error {
	op, ok := errors.AsType[*net.OpError](err)
	if !ok {
		return nil
	}
	if errno, ok := errors.AsType[syscall.Errno](op); ok {
		return errno
	}
	return nil
}

// maxAnswer bounds a JSON answer. The largest describes a container, with its environment.
const maxAnswer = 16 << 20

// open sends a request and returns the body of the answer.
func (e engine) open(ctx context.Context, method, path string, header http.Header, body []byte) (io.ReadCloser, error) {
	request, err := http.NewRequestWithContext(ctx, method, "http://engine"+path, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	if header != nil {
		request.Header = header
	}
	answer, err := e.transport.RoundTrip(request)
	if err != nil {
		return nil, err
	}
	if answer.StatusCode < http.StatusBadRequest {
		return answer.Body, nil
	}
	defer answer.Body.Close()
	r := &refusal{status: answer.StatusCode}
	_ = json.NewDecoder(io.LimitReader(answer.Body, maxAnswer)).Decode(r) // a proxy may answer with anything
	r.Message = cmp.Or(r.Message, answer.Status)
	return nil, r
}

// call sends in and decodes the answer into out, both as JSON. Either may be nil.
func (e engine) call(ctx context.Context, method, path string, in, out any) (err error) {
	var body []byte
	if in != nil {
		if body, err = json.Marshal(in); err != nil {
			return err
		}
	}
	answer, err := e.open(ctx, method, path, http.Header{"Content-Type": {"application/json"}}, body)
	if err != nil {
		return err
	}
	defer answer.Close()
	if out == nil {
		return nil
	}
	if err := json.NewDecoder(io.LimitReader(answer, maxAnswer)).Decode(out); err != nil {
		return fmt.Errorf("read the engine's answer: %w", err)
	}
	return nil
}
