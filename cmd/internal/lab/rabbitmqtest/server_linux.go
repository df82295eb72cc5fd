package rabbitmqtest

import (
	"net"
	"os"
	"os/exec"
	"syscall"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network/networktest"
)

// Start runs a server on loopback until the test ends. restart shuts it down, and starts it again with its data.
// It does not kill it: a server that was killed just after its first start can come back without its durable queues.
func Start(t *testing.T) (url string, restart func()) {
	const program = "/usr/lib/rabbitmq/bin/rabbitmq-server"
	if _, err := os.Stat(program); err != nil {
		longtest.Missing(t, "rabbitmq", "apt-get install rabbitmq-server")
	}
	dir := t.TempDir()
	port := networktest.Port(t)
	names := networktest.Port(t)
	env := append(os.Environ(), "HOME="+dir, "ERL_EPMD_ADDRESS=127.0.0.1", "ERL_EPMD_PORT="+names,
		"RABBITMQ_NODENAME=test@localhost", "RABBITMQ_NODE_IP_ADDRESS=127.0.0.1",
		"RABBITMQ_NODE_PORT="+port, "RABBITMQ_DIST_PORT="+networktest.Port(t),
		"RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS=-kernel inet_dist_use_interface {127,0,0,1} +sbwt none +sbwtdcpu none +sbwtdio none", // no busy waiting
		"RABBITMQ_MNESIA_BASE="+dir+"/data", "RABBITMQ_LOGS=-",
		"RABBITMQ_LOG_BASE="+dir+"/log", "RABBITMQ_PID_FILE="+dir+"/pid",
		"RABBITMQ_ENABLED_PLUGINS_FILE="+dir+"/plugins",
		"RABBITMQ_CONFIG_FILE="+dir+"/none", "RABBITMQ_CONF_ENV_FILE=/dev/null")
	start := func(port string, args ...string) (stop func()) {
		cmd := exec.CommandContext(t.Context(), args[0], args[1:]...)
		cmd.Env = env
		cmd.Dir = dir
		cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
		cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
		cmd.Stdout = t.Output()
		cmd.Stderr = cmd.Stdout
		cmd.WaitDelay = time.Minute // in case a child keeps the output open
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		exited := make(chan struct{})
		go func() {
			_ = cmd.Wait()
			close(exited)
		}()
		stop = func() {
			_ = cmd.Process.Signal(syscall.SIGTERM)
			<-exited
		}
		t.Cleanup(stop)
		awaitPort(t, port, exited)
		return stop
	}
	start(names, "epmd", "-address", "127.0.0.1", "-port", names) // the server would start one that outlives it
	stop := start(port, program)
	return "amqp://guest:guest@127.0.0.1:" + port + "/", func() { stop(); stop = start(port, program) }
}

// awaitPort waits until a port is open, and fails if its program exits first. It sets no time limit: on a busy machine,
// the server needs minutes to start.
func awaitPort(t *testing.T, port string, exited <-chan struct{}) {
	t.Helper()
	for !accepts(port) {
		select {
		case <-exited:
			t.Fatalf("the program has exited before it listened on port %s", port)
		case <-time.After(50 * time.Millisecond):
		}
	}
}

func accepts(port string) bool {
	conn, err := net.Dial("tcp", "127.0.0.1:"+port)
	if err == nil {
		conn.Close()
	}
	return err == nil
}
