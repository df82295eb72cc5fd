//go:build !wasip1

package plugin

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/go-plugin"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/platform"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
)

// handshake is Dkron's. Plugins exit if they are started without the cookie.
var handshake = plugin.HandshakeConfig{
	ProtocolVersion:  1,
	MagicCookieKey:   "DKRON_PLUGIN_MAGIC_COOKIE",
	MagicCookieValue: "b29a76488b6f3ca7955c5f769b50641f0fcd88748d8cedecda313d516320ca19",
}

// Run starts a plugin, executes the [Call] read from in, and returns when the plugin has ended.
// Its output goes to stdout and stderr as it arrives; for a processor, stdout only receives the
// returned output. The error is the reason for a failure.
//
// A signal that ends the plugin also ends Run: the supervisor sends it to both.
func Run(kind Kind, path string, in io.Reader, stdout, stderr io.Writer) error {
	// Messages of go-plugin and yamux do not help the readers of a job's output.
	log.SetOutput(io.Discard)
	if null, err := os.OpenFile(os.DevNull, os.O_WRONLY, 0); err == nil {
		defer func(was *os.File) { os.Stderr = was; null.Close() }(os.Stderr)
		os.Stderr = null
	}
	var call Call
	if err := json.NewDecoder(in).Decode(&call); err != nil {
		return fmt.Errorf("read the plugin request: %w", err)
	}
	switch kind {
	case Executor:
		return execute(path, call, stdout, stderr)
	case Processor:
		return process(path, call, stdout, stderr)
	}
	return fmt.Errorf("plugin of kind %q: expected %s or %s", kind, Executor, Processor)
}

// child is a running plugin.
type child struct {
	name    string
	cmd     *exec.Cmd
	client  *plugin.Client
	sockets string // directory of its sockets and ours, removed when it exits
	tmpDir  string // the original TMPDIR
}

// start starts a plugin and returns the client that remote created.
func start(kind Kind, path string, call Call, remote plugin.Plugin, stdout, stderr io.Writer) (*child, any, error) {
	sockets, err := call.makeSockets()
	if err != nil {
		return nil, nil, err
	}
	c := &child{name: filepath.Base(path), cmd: exec.Command(path), sockets: sockets, tmpDir: os.Getenv("TMPDIR")}
	c.cmd.Env = append(os.Environ(), plugin.EnvUnixSocketDir+"="+sockets)
	platform.KillWithParent(c.cmd)   // a lingering processor belongs to no attempt, so nothing else would kill it
	_ = os.Setenv("TMPDIR", sockets) // where go-plugin creates our socket
	c.client = plugin.NewClient(&plugin.ClientConfig{
		HandshakeConfig: handshake, Plugins: plugin.PluginSet{string(kind): remote}, Cmd: c.cmd,
		SkipHostEnv: true, AllowedProtocols: []plugin.Protocol{plugin.ProtocolGRPC, plugin.ProtocolNetRPC},
		SyncStdout: stdout, SyncStderr: stderr, Stderr: &debugFilter{to: stderr}, Logger: hclog.NewNullLogger(),
	})
	protocol, err := c.client.Client()
	if err != nil {
		c.end()
		if c.cmd.Process == nil { // it could not be started
			return nil, nil, fmt.Errorf("start %s: %w", c.name, err)
		}
		return nil, nil, fmt.Errorf("%s failed the plugin handshake (%s)", c.name, c.cmd.ProcessState)
	}
	client, err := protocol.Dispense(string(kind))
	if err != nil {
		c.end()
		return nil, nil, fmt.Errorf("%s: %w", c.name, err)
	}
	return c, client, nil
}

func (c Call) makeSockets() (dir string, err error) {
	if c.Sockets == "" {
		return os.MkdirTemp("", "orrery-plugin-")
	}
	return c.Sockets, os.Mkdir(c.Sockets, 0o700)
}

// end stops the plugin and waits for it. It is killed after two seconds.
func (c *child) end() {
	c.client.Kill()
	_ = os.Setenv("TMPDIR", c.tmpDir)
	_ = os.RemoveAll(c.sockets)
}

// errGone means that a plugin no longer answers.
var errGone = errors.New("the plugin has exited")

// explain adds the exit state of an ended plugin to the error of a call.
func (c *child) explain(err error) error {
	if errors.Is(err, errGone) {
		return fmt.Errorf("%s exited without answering: %s", c.name, c.cmd.ProcessState)
	}
	return err
}

// lockedTail is a tail for concurrent writers.
type lockedTail struct {
	mu sync.Mutex
	to *spool.Tail
}

func (l *lockedTail) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.to.Write(p)
}

func (l *lockedTail) bytes() []byte {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.to.Bytes())
}

// debugFilter filters out the debug lines that go-plugin writes to a plugin's standard error,
// at least one at each start. go-plugin writes a line and its newline separately.
type debugFilter struct {
	to      io.Writer
	dropped bool // the last line was dropped, so drop its newline too
}

func (w *debugFilter) Write(p []byte) (int, error) {
	if bytes.HasPrefix(p, []byte(`{"@level":"debug"`)) || bytes.HasPrefix(p, []byte(`{"@level":"trace"`)) {
		w.dropped = true
		return len(p), nil
	}
	if w.dropped && string(p) == "\n" {
		w.dropped = false
		return len(p), nil
	}
	return w.to.Write(p)
}
