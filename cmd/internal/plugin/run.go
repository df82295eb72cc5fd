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

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
)

// handshake is Dkron's. Programs that are not plugins do not know the cookie and end at once.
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
	if nowhere, err := os.OpenFile(os.DevNull, os.O_WRONLY, 0); err == nil {
		defer func(was *os.File) { os.Stderr = was; nowhere.Close() }(os.Stderr)
		os.Stderr = nowhere
	}
	var call Call
	if err := json.NewDecoder(in).Decode(&call); err != nil {
		return fmt.Errorf("read what to ask of the plugin: %w", err)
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
	name      string
	cmd       *exec.Cmd
	client    *plugin.Client
	sockets   string // folder of its sockets and ours, removed with it
	temporary string // where ours would be otherwise
}

// start starts a plugin and returns the client that remote created.
func start(kind Kind, path string, call Call, remote plugin.Plugin, stdout, stderr io.Writer) (*child, any, error) {
	sockets, err := call.makeSockets()
	if err != nil {
		return nil, nil, err
	}
	c := &child{name: filepath.Base(path), cmd: exec.Command(path), sockets: sockets, temporary: os.Getenv("TMPDIR")}
	c.cmd.Env = append(os.Environ(), plugin.EnvUnixSocketDir+"="+sockets)
	_ = os.Setenv("TMPDIR", sockets) // where go-plugin creates our socket
	c.client = plugin.NewClient(&plugin.ClientConfig{
		HandshakeConfig: handshake, Plugins: plugin.PluginSet{string(kind): remote}, Cmd: c.cmd,
		SkipHostEnv: true, AllowedProtocols: []plugin.Protocol{plugin.ProtocolGRPC, plugin.ProtocolNetRPC},
		SyncStdout: stdout, SyncStderr: stderr, Stderr: &withoutDebug{to: stderr}, Logger: hclog.NewNullLogger(),
	})
	protocol, err := c.client.Client()
	if err != nil {
		c.end()
		if c.cmd.Process == nil { // it could not be started
			return nil, nil, fmt.Errorf("start %s: %w", c.name, err)
		}
		return nil, nil, fmt.Errorf("%s does not answer as a plugin does (%s)", c.name, c.cmd.ProcessState)
	}
	speaks, err := protocol.Dispense(string(kind))
	if err != nil {
		c.end()
		return nil, nil, fmt.Errorf("%s: %w", c.name, err)
	}
	return c, speaks, nil
}

func (c Call) makeSockets() (folder string, err error) {
	if c.Sockets == "" {
		return os.MkdirTemp("", "orrery-plugin-")
	}
	return c.Sockets, os.Mkdir(c.Sockets, 0o700)
}

// end stops the plugin and waits for it. It is killed after two seconds.
func (c *child) end() {
	c.client.Kill()
	_ = os.Setenv("TMPDIR", c.temporary)
	_ = os.RemoveAll(c.sockets)
}

// errGone means that a plugin no longer answers.
var errGone = errors.New("it has ended")

// explain adds the exit state of an ended plugin to the error of a call.
func (c *child) explain(err error) error {
	if errors.Is(err, errGone) {
		return fmt.Errorf("%s ended before it had answered: %s", c.name, c.cmd.ProcessState)
	}
	return err
}

// locked is a tail for concurrent writers.
type locked struct {
	mu sync.Mutex
	to *spool.Tail
}

func (l *locked) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.to.Write(p)
}

func (l *locked) bytes() []byte {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.to.Bytes())
}

// withoutDebug filters out the debug lines that go-plugin writes to a plugin's standard error,
// at least one at each start. go-plugin passes on a line first, and then its end.
type withoutDebug struct {
	to      io.Writer
	leftOut bool // the line whose end is next
}

func (w *withoutDebug) Write(p []byte) (int, error) {
	if bytes.HasPrefix(p, []byte(`{"@level":"debug"`)) || bytes.HasPrefix(p, []byte(`{"@level":"trace"`)) {
		w.leftOut = true
		return len(p), nil
	}
	if w.leftOut && string(p) == "\n" {
		w.leftOut = false
		return len(p), nil
	}
	return w.to.Write(p)
}
