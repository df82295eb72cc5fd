package supervisor

import (
	"maps"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/processor"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/supervisorpb"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/task"
	"github.com/orrery-scheduler/orrery/internal/codec"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// plan parses the options of an attempt. Only the plan contains the values of secrets and of secret parameters, and
// the tables of the parents: the attempt is reported and recorded without them.
func (s *Supervisor) plan(o *supervisorpb.Start, settings *supervisorpb.Settings) (task.Plan, error) {
	run := o.GetRun()
	kind := s.executors[run.GetExecutor()]
	if kind == nil || MissingSetting(run.GetExecutor(), settings) != "" {
		// A plugin may have that name.
		kind = s.planPlugin
	}
	if _, err := wire.ToConfinement(run.GetConfinement()).RunAs(settings.GetRunAs()); err != nil {
		return task.Plan{}, err
	}
	if _, err := processor.Parse(run.GetProcessors(), settings); err != nil {
		return task.Plan{}, err
	}
	run, err := filled(run, o.GetSecrets())
	if err != nil {
		return task.Plan{}, err
	}
	return kind(run, settings)
}

// MissingSetting says how to enable an executor that the settings leave off, and is "" for any other.
func MissingSetting(executor string, s *supervisorpb.Settings) string {
	switch {
	case executor == option.ExecutorDocker && s.GetDocker() == "":
		return "set docker to the socket of Docker or Podman"
	case executor == option.ExecutorKubernetes && s.GetKubernetesNamespace() == "":
		return "set kubernetes-namespace to the namespace for its pods"
	}
	return ""
}

// filled returns an attempt with the values of its secrets and parameters. It does not change run.
func filled(run *orrerypb.RunAttempt, secrets map[string]string) (*orrerypb.RunAttempt, error) {
	params := map[string]string{}
	maps.Copy(params, run.GetParams().GetPlain())
	for name := range run.GetParams().GetSealed() {
		params[name] = secrets[option.SealedName(name)]
	}
	withDate := maps.Clone(params)
	withDate[job.DateParam] = schedule.Date(run.GetDate()).String()
	config, err := option.FillAllowing(run.GetExecutor(), run.GetExecutorConfig(), secrets, withDate, run.GetSlashParams())
	if err != nil {
		return nil, option.AdviseScope(err, run.GetConfinement().GetScope())
	}
	if len(params) == 0 && maps.Equal(config, run.GetExecutorConfig()) {
		return run, nil
	}
	run = codec.Clone(run)
	run.ExecutorConfig = config
	run.Params = &orrerypb.Values{Plain: params, Sealed: run.GetParams().GetSealed()} // a pod carries these
	return run, nil
}

// confined returns the settings for an attempt: run-as has only the user that its scope allows, so files,
// certificates, plugins and su follow. If the member lacks that user, plan refuses the attempt.
func confined(settings *supervisorpb.Settings, run *orrerypb.RunAttempt) *supervisorpb.Settings {
	user, err := wire.ToConfinement(run.GetConfinement()).RunAs(settings.GetRunAs())
	if err == nil && user != settings.GetRunAs() {
		settings = codec.Clone(settings)
		settings.RunAs = user
	}
	return settings
}
