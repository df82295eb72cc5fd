package httpapi_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// Options that both kinds of the executor kubernetes take, and some that only a plugin does.
var (
	commonOptions = map[string]string{"image": "report"}
	pluginOptions = map[string]string{"imgae": "report", "pod": "web", "args": "secret://db"}
)

func kubernetesJob(name string, options map[string]string, more string) string {
	config, _ := json.Marshal(options)
	return `{"name":"` + name + `","schedule":"@manually","executor":"kubernetes",` + more +
		`"executor_config":` + string(config) + `}`
}

// wantStored checks a job as the state has it, and that neither its file nor its export would change it.
func (w *world) wantStored(name, file string, rules int, onLost job.OnLost) {
	w.t.Helper()
	shown := as[api.Job](w.a.ask("GET", "/v1/jobs/"+name, "").want(200, ""))
	job, err := shown.ToDomain(job.ClusterConfig{})
	if err != nil || shown.Rules != rules || job.OnLost != onLost {
		w.t.Errorf("%s: rules %d and on_lost %v, want %d and %v: %v", file, shown.Rules, job.OnLost, rules, onLost, err)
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
		w.wantStored("a", file, 0, want)
	}
}

func TestAStoredJobKeepsItsPluginNamedKubernetes(t *testing.T) {
	for _, options := range []map[string]string{commonOptions, pluginOptions} {
		w := newWorldOf(t, 6)
		old := job.Job{Name: "a", Schedule: "@manually", Executor: "kubernetes", ExecutorConfig: options}
		response, err := w.a.Ask(t.Context(), &orrerypb.Request{
			Author: &orrerypb.Author{Who: "old", Member: "old", Admin: true},
			Body:   &orrerypb.Request_PutJob{PutJob: &orrerypb.PutJobRequest{Job: wire.FromJob(old)}},
		})
		if err != nil || response.GetAnswer().GetCode() != "" {
			t.Fatal(response, err)
		}
		file := kubernetesJob("a", options, "")
		w.wantStored("a", file, 6, job.OnLostRetry)
		w.Raise(store.Version)
		w.wantStored("a", file, 6, job.OnLostRetry)

		w.a.ask("POST", "/v1/jobs", edited(file)).want(201, "")
		w.wantStored("a", edited(file), 6, job.OnLostRetry)
		file = strings.Replace(file, `"report"`, `"other","namespace":"b"`, 1)
		w.a.ask("POST", "/v1/jobs:apply", "["+file+"]").want(200, "your plugin")
		w.wantStored("a", file, 6, job.OnLostRetry)

		w.a.ask("POST", "/v1/jobs", kubernetesJob("a", commonOptions, `"rules":8,`)).want(201, "")
		w.wantStored("a", kubernetesJob("a", commonOptions, ""), 0, job.OnLostWait)
	}
}

func TestTheMembersDecideWhatKubernetesMeansInANewJob(t *testing.T) {
	builtIn := api.Member{Name: "k", Status: api.MemberAlive, Executors: []string{"kubernetes"}}
	plugin := api.Member{Name: "p", Status: api.MemberAlive, Executors: []string{"kubernetes", option.PluginKubernetes}}
	for name, c := range map[string]struct {
		members []api.Member
		rules   int // of a job with common options
		status  int // of one with a plugin's
	}{
		"none":     {nil, 0, 400},
		"built in": {[]api.Member{builtIn}, 0, 400},
		"plugin":   {[]api.Member{plugin}, 7, 201},
		"both":     {[]api.Member{builtIn, plugin}, 0, 201},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.a.further = c.members
			w.a.ask("POST", "/v1/jobs:apply", "["+kubernetesJob("a", commonOptions, "")+"]").want(200, "")
			w.a.ask("POST", "/v1/jobs", kubernetesJob("b", pluginOptions, "")).want(c.status, "")
			restoreFile(w.a, "file", "["+kubernetesJob("c", pluginOptions, "")+"]").want(200, "")
			if applied, restored := w.rulesOf("a"), w.rulesOf("c"); applied != c.rules || restored != 7 {
				t.Errorf("rules %d and %d, want %d and 7", applied, restored, c.rules)
			}
		})
	}
}

// The state would store it under the rules in which kubernetes is a plugin.
func TestAPodIsRefusedUntilAllServersAreUpgraded(t *testing.T) {
	t.Parallel()
	newWorldOf(t, 7).a.ask("POST", "/v1/jobs", kubernetesJob("a", commonOptions, "")).want(503, "all servers")
}
