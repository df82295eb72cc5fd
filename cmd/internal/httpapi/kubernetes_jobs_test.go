package httpapi_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
)

// Options that both kinds of the executor kubernetes take, and some that only a plugin does.
var (
	commonOptions = map[string]string{"image": "report"}
	pluginOptions = map[string]string{"imgae": "report", "pod": "web"}
)

func kubernetesJob(name string, options map[string]string, more string) string {
	config, _ := json.Marshal(options)
	return `{"name":"` + name + `","schedule":"@manually","executor":"kubernetes",` + more +
		`"executor_config":` + string(config) + `}`
}

// wantStored checks a job as the state has it, and that neither its file nor its export would change it.
func (w *world) wantStored(name, file string, onLost job.OnLost) {
	w.t.Helper()
	shown := as[api.Job](w.a.ask("GET", "/v1/jobs/"+name, "").want(200, ""))
	job, err := shown.ToDomain(job.ClusterConfig{})
	if err != nil || job.OnLost != onLost {
		w.t.Errorf("%s: on_lost %v, want %v: %v", file, job.OnLost, onLost, err)
	}
	exported, _ := json.Marshal(shown.AsWritten())
	for _, text := range []string{file, string(exported)} {
		if got := w.planOf(text); got.Action != api.ActionNone {
			w.t.Errorf("%s would change %v", text, got.Fields)
		}
	}
}

func TestOnLostOfAPodDoesNotDrift(t *testing.T) {
	w := newWorld(t)
	for more, want := range map[string]job.OnLost{
		``:                     job.OnLostWait,
		`"on_lost":"wait",`:    job.OnLostWait,
		`"on_lost":"retry",`:   job.OnLostRetry,
		`"overlap":"replace",`: job.OnLostRetry,
	} {
		file := kubernetesJob("a", commonOptions, more)
		written, _ := json.Marshal(as[api.Job](w.a.ask("POST", "/v1/jobs", file).want(201, "")))
		w.a.ask("PATCH", "/v1/jobs", string(written)).want(201, "")
		w.wantStored("a", file, want)
	}
}

func TestAPluginNamedKubernetesIsAnExecutorOfItsOwn(t *testing.T) {
	w := newWorld(t)
	w.a.further = []api.Member{{Name: "p", Status: api.MemberAlive, Executors: []string{option.PluginKubernetes}}}
	w.b.further = w.a.further
	file := strings.Replace(kubernetesJob("a", pluginOptions, ""), option.ExecutorKubernetes, option.PluginKubernetes, 1)
	w.a.ask("POST", "/v1/jobs", file).want(201, "")
	w.wantStored("a", file, job.OnLostRetry)
	w.a.ask("POST", "/v1/jobs", kubernetesJob("b", pluginOptions, "")).want(400, "")
}
