package executor

import (
	"maps"
	"slices"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/supervisorpb"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Attempts contain encrypted secrets. The agent decrypts them when it passes an attempt to the
// supervisor through their socket. The supervisor keeps them in memory until the attempt has
// ended; on disk they stay encrypted.

// openSecrets decrypts the secrets in an attempt's options, and its secret parameters. An error ends
// the attempt and says how to fix it. Secrets that are not set are reported later, when they are
// filled in.
func (c *Client) openSecrets(start *supervisorpb.Start) error {
	run := start.GetRun()
	open := c.cfg.Options.OpenSecret
	names := job.Job{Executor: run.GetExecutor(), ExecutorConfig: run.GetExecutorConfig()}.SecretNames()
	all := run.GetSecrets()
	if params := run.GetParams().GetSealed(); len(params) > 0 {
		all = map[string][]byte{}
		maps.Copy(all, run.GetSecrets())
		for _, param := range slices.Sorted(maps.Keys(params)) {
			all[option.SealedName(param)], names = params[param], append(names, option.SealedName(param))
		}
	}
	for _, name := range names {
		sealed, set := all[name]
		switch {
		case !set:
			continue
		case len(sealed) == 0:
			return check.Invalidf(
				"secret %q: restricted to jobs written by an admin: ask an admin to save this job again",
				name,
			)
		case open == nil:
			return check.Invalidf("secret %q: this member has no key to decrypt it", name)
		}
		value, err := open(name, sealed)
		if err != nil {
			return err
		}
		if start.Secrets == nil {
			start.Secrets = map[string]string{}
		}
		start.Secrets[name] = value
	}
	return nil
}

// reopenSecrets returns the secrets of an attempt that a supervisor has taken over, which masks them in its output.
func (c *Client) reopenSecrets(run *orrerypb.RunAttempt) *supervisorpb.Order {
	start := &supervisorpb.Start{Run: run}
	secrets := &supervisorpb.Secrets{Fence: run.GetAttempt().GetFence()}
	if err := c.openSecrets(start); err != nil {
		secrets.Error = err.Error()
	}
	secrets.Values = start.Secrets
	return &supervisorpb.Order{Body: &supervisorpb.Order_Secrets{Secrets: secrets}}
}
