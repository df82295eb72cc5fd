//go:build !wasip1

package plugin

import (
	"errors"
	"io"
	"net/rpc"
	"os"
	"time"

	"github.com/hashicorp/go-plugin"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
)

// remoteProcessor creates the client of a processor.
type remoteProcessor struct{}

func (remoteProcessor) Server(*plugin.MuxBroker) (any, error) {
	return nil, errors.New("a processor is served by its plugin")
}

func (remoteProcessor) Client(_ *plugin.MuxBroker, c *rpc.Client) (any, error) { return c, nil }

// processorArgs are encoded with their field names.
type processorArgs struct {
	Execution Execution
	Config    map[string]string
}

// maxLog is how much of a failed processor's own output is reported, in bytes.
const maxLog = 4 << 10

func process(path string, call Call, stdout, stderr io.Writer) error {
	if call.Execution == nil {
		return errors.New("read the plugin request: a processor needs an execution")
	}
	log := &lockedTail{to: spool.NewTail(maxLog)}
	c, client, err := start(Processor, path, call, remoteProcessor{}, log, log)
	var returned Execution
	if err == nil {
		returned, err = callProcessor(c, client.(*rpc.Client), call)
	}
	if err != nil {
		_, _ = stderr.Write(log.bytes())
		return err
	}
	_, err = stdout.Write(returned.Output)
	if call.Linger > 0 {
		err = errors.Join(err, closeOutputs(stdout, stderr))
		c.linger(call.Linger)
	}
	c.end()
	return err
}

// callProcessor calls a processor, and stops it if that fails.
func callProcessor(c *child, client *rpc.Client, call Call) (returned Execution, err error) {
	err = client.Call("Plugin.Process", processorArgs{*call.Execution, call.Config}, &returned)
	if err == nil {
		return returned, nil
	}
	c.end()
	if serverErr := rpc.ServerError(""); !errors.As(err, &serverErr) {
		err = errGone
	}
	return returned, c.explain(err)
}

// closeOutputs marks the answer as complete and closes both files. The null device takes over their
// descriptors.
func closeOutputs(stdout, stderr io.Writer) error {
	_, err := stdout.Write([]byte{Answered})
	for _, w := range []io.Writer{stdout, stderr} {
		if f, ok := w.(io.Closer); ok {
			err = errors.Join(err, f.Close())
			_, _ = os.Open(os.DevNull)
		}
	}
	return err
}

// linger waits until the plugin exits or the timeout has passed.
func (c *child) linger(timeout time.Duration) {
	for until := time.Now().Add(timeout); !c.client.Exited() && time.Now().Before(until); {
		time.Sleep(min(timeout, 50*time.Millisecond))
	}
}
