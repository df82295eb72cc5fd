//go:build linux

package livetest

import (
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

func TestTheWayInOfARemoteWorker_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	b := newBranch(t, 1)
	const health, reload = "ORRERY_DATA_DIR=$PWD/data orrery health 2>&1", "ORRERY_DATA_DIR=$PWD/data orrery reload"

	t.Log("HTTPS_PROXY needs no encoding, for the agent and for commands")
	w := b.worker("variable", balancer, squidWithLogin)
	w.until(health, "^healthy\n$")
	w.until("orrery health --ca-file " + b.lb.dir + "/orrery.crt --addr " + balancer)
	w.do("HTTPS_PROXY=proxy:port orrery version 2>&1", "warning: HTTPS_PROXY: invalid address")

	t.Log("links use connect-proxy, and jobs the variable")
	b.lb.write("password", "pa#ss\n")
	w = b.worker("key", balancer, squidThatRefuses,
		`--connect-proxy 'CORP\alice@192.168.1.1:3130' --connect-proxy-password-file`, b.lb.dir+"/password")
	b.job(w, "env", `schedule: "@manually", command: "env >DIR/env"`)
	b.orrery("job run key-env --wait")
	w.do("grep -i proxy env", "^HTTPS_PROXY="+squidThatRefuses+"\n$")

	t.Log("a connected worker notices files with which it could not dial again")
	b.lb.do("orrery tls ca")
	for _, c := range []struct{ file, content, want string }{
		{"password", "wrong", "refuses CONNECT"},
		{"orrery.crt", b.lb.read("ca.pem"), "unknown authority"},
	} {
		good := b.lb.read(c.file)
		b.lb.write(c.file, c.content)
		w.do(reload)
		w.until(health, "^warning: the next dial would fail: .*"+c.want+".*\nhealthy\n$")
		b.lb.until("orrery status 2>&1 || true", "may be unable to reconnect")
		b.lb.write(c.file, good)
		w.do(reload)
		w.until(health, "^healthy\n$")
	}
	w.do("! grep -E 'pa(#|%23)ss' log")
}
