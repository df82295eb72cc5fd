package executor

import (
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/supervisor"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/supervisorpb"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/option"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Starting an ended attempt again reports its end again, even if the supervisor was killed before it
// could answer and only the next one knows the end. Otherwise the attempt would count as running
// forever.
func TestNextSupervisorRepeatsResult(t *testing.T) {
	run := &orrerypb.RunAttempt{Attempt: wire.FromAttempt(execution.AttemptID{Execution: 2, N: 1}, 2)}
	found := []*supervisorpb.Held{{Run: run, Ended: wire.FromResult(execution.Result{Succeeded: true})}}
	reported := 0
	c := &Client{cfg: Config{Deliver: func(any) { reported++ }}}
	p := c.newPeer(&connection{found: found}, nil)
	c.peers = []*peer{p}

	p.resume(&connection{found: found})
	if reported != 0 {
		t.Errorf("an end that was found is reported %d times", reported)
	}
	c.Start(actors.StartProcess{Run: run})
	p.orders(&connection{}) // the order is on its way when the supervisor is killed
	p.resume(&connection{found: found})
	if reported != 1 || c.Count() != 0 {
		t.Errorf("the end is reported %d times, and %d run", reported, c.Count())
	}
}

// The agent kills a hanging supervisor early only if the lease of a running attempt has expired.
func TestLeaseExpired(t *testing.T) {
	for name, test := range map[string]struct {
		lease time.Duration
		want  attempt
		ends  bool
	}{
		"it runs, and the lease is over": {1, attempt{running: true, leased: true}, true},
		"the lease is not over":          {1 << 62, attempt{running: true, leased: true}, false},
		"no lease holds it":              {1, attempt{running: true}, false},
		"it has ended":                   {1, attempt{leased: true}, false},
	} {
		c := &Client{lease: test.lease, boot: func() time.Duration { return time.Hour }}
		p := &peer{c: c, attempts: map[execution.Fence]*attempt{1: &test.want}}
		if got := p.leaseExpired(); got != test.ends {
			t.Errorf("%s: %t", name, got)
		}
	}
}

// It would ignore what it does not know, such as secrets or the user to run as.
func TestASupervisorOfAnEarlierProtocolGetsNoNewAttempts(t *testing.T) {
	if err := checkProtocol(&connection{protocol: supervisor.Protocol}); err != nil {
		t.Error(err)
	}
	err := checkProtocol(&connection{protocol: supervisor.Protocol - 1})
	if err == nil || !strings.Contains(err.Error(), "restart the agent") {
		t.Errorf("got %v", err)
	}
}

func TestOnlyTheSecretsThatAnAttemptNamesAreOpened(t *testing.T) {
	c := &Client{
		cfg: Config{Options: Options{OpenSecret: func(string, []byte) (string, error) { return "value", nil }}},
	}
	for env, want := range map[string]string{"A=x": "", "A=secret://db": "value"} {
		start := &supervisorpb.Start{Run: &orrerypb.RunAttempt{
			Executor:       option.ExecutorShell,
			ExecutorConfig: map[string]string{"command": "true", "env": env},
			Secrets:        map[string][]byte{"db": {1}},
		}}
		if err := c.openSecrets(start); err != nil || start.Secrets["db"] != want {
			t.Errorf("with %s, the secrets are %v: %v", env, start.Secrets, err)
		}
	}
}
