package definition

import (
	"encoding/json"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text/yaml"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
)

const podJobHead = "name: a\nschedule: '@manually'\nparams: {free: {}, size: {choices: [s]}, pin: {secret: true}}\n"

func readPodJob(t *testing.T, text string) (job.Job, error) {
	t.Helper()
	all, err := ParseFile("", []byte(text))
	if err != nil {
		t.Fatal(err)
	}
	return all[0].Job.ToDomain(job.ClusterConfig{})
}

func validPodJob(t *testing.T, keys string) job.Job {
	t.Helper()
	job, err := readPodJob(t, podJobHead+keys)
	if err != nil {
		t.Fatalf("%s: %v", keys, err)
	}
	return job
}

func podOptions(options string) string { return "kubernetes: {" + options + "}\n" }
func inPod(fields string) string       { return podOptions("image: x, pod: {" + fields + "}") }
func inSpec(fields string) string      { return inPod("spec: {" + fields + "}") }
func inContainer(fields string) string { return inSpec("containers: [{" + fields + "}]") }

func TestAPodThatCannotWorkIsRefusedWithTheCure(t *testing.T) {
	for _, c := range [][2]string{
		{podOptions("command: ls"), "image: missing"},
		{podOptions("imgae: x"), "did you mean image?"},
		{podOptions("image: x, cpsu: 1") + "compat: dkron", "did you mean cpus?"},
		{podOptions("image: 'a b'"), "image: expected a name"},
		{podOptions("image: x, volumes: ['/a:/b']"), "pod.spec.volumes"},
		{podOptions("image: x, namespace: jobs"), "kubernetes-namespace"},
		{podOptions("image: x, user: root"), "numeric UID"},
		{podOptions("image: x, user: '1:'"), "numeric UID"},
		{podOptions("image: x, login: 'a:b'"), "names its registry"},
		{podOptions("image: x, args: [$fre]"), `"$fre" has no value`},
		{podOptions("image: x, args: [$pin]"), "secret parameter pin"},
		{podOptions("image: 'secret://a'"), "image: all who can read pods"},
		{podOptions(`image: x, user: '{{param "pin"}}'`), "user: all who can read pods"},
		{podOptions("image: x, pod: [a]"), "pod: expected a map"},
		{podOptions(`image: x, pod: '{"spec": {{param "free"}}}'`), "pod: expected a map"},
		{podOptions(`image: x, pod: '` + strings.Repeat(`{"a":`, 40) + "1" + strings.Repeat("}", 40) + "'"), "deeply"},
		{inPod("containers: []"), "move it below spec"},
		{inPod("sepc: {}"), "did you mean spec?"},
		{inPod("kind: Job, spec: {template: {}}"), "write what is below spec.template"},
		{inPod("spec: []"), "pod.spec: expected a map"},
		{inPod("metadata: {name: a}"), "its own name"},
		{inPod("metadata: {namespace: a}"), "kubernetes-namespace"},
		{inPod("metadata: {finalizers: [a]}"), "expected labels or annotations"},
		{inPod("metadata: {labels: {orrery/job: a}}"), `labels["orrery/job"]: Orrery finds`},
		{inPod("metadata: {annotations: {a: true}}"), "annotations.a: expected a string"},
		{inPod(`metadata: {labels: {'{{param "free"}}': a}}`), "a key cannot"},
		{inSpec("nodeName: a"), "nodeSelector"},
		{inSpec("restartPolicy: OnFailure"), "give the job retries"},
		{inSpec("containers: {name: a}"), "containers: expected a list"},
		{inSpec("containers: [null]"), "containers[0]: empty"},
		{inSpec("initContainers: [{name: a}]"), "a name and an image"},
		{inSpec("initContainers: [{restartPolicyRules: [{action: RestartAllContainers}]}]"), "must not restart"},
		{inSpec("imagePullSecrets: [a]"), "a map with a name"},
		{inSpec("volumes: [{name: a, secret: {defaultMode: 0440}}]"), "write 288 for the mode 0440"},
		{inContainer("restartPolicy: Always"), "must not restart"},
		{inContainer("restartPolicyRules: [{action: Restart}]"), "must not restart"},
		{inContainer("args: [sleep, 5]"), "args[1]: expected a string"},
		{inContainer("env: {A: b}"), "env: expected a list"},
		{inContainer("env: [{name: A, value: 'secret://a'}]"), "env[0].value: all who can read pods"},
		{inContainer(`args: ['a{{secret "a"}}']`), "args[0]: all who can read pods"},
		{inContainer(`args: ['{{param "pin"}}']`), "secret parameter pin"},
		{inContainer(`args: ['{{param "fre"}}']`), "fre"},
	} {
		if _, err := readPodJob(t, podJobHead+c[0]); !strings.Contains(fmt.Sprint(err), c[1]) {
			t.Errorf("%sgot %v, want %s", c[0], err, c[1])
		}
	}
}

func TestWarningsAboutPods(t *testing.T) {
	for _, c := range [][2]string{
		{podOptions(`image: registry.example.com/x, login: 'secret://a', env: {A: '{{param "pin"}}'}`), ""},
		{podOptions(`image: 'x:{{param "size"}}', user: '0:10', args: [$free]`), ""},
		{podOptions("pod: {metadata: {creationTimestamp: null}, spec: {containers: [{image: x}]}}"), ""},
		{inPod(`metadata: {annotations: {a: '{{- with secret "db" -}}{{ .Data }}{{- end }}'}}`), ""},
		{inSpec("restartPolicy: Never, initContainers: [{name: a, image: b, restartPolicy: Always}]"), ""},
		{inContainer(`command: [sh, -c, 'echo "$free" $$(free)', '$(free)']`), ""},
		{inContainer("env: [{name: PASSWORD, value: '$(A)'}, {name: TOKEN_URL, value: 'http://a'}]"), ""},
		{podOptions("image: x, cpus: 500m, pull: IfNotPresent, ends_with: all, pod: {spec: {containers: [{}, {name: b, image: b}]}}"), ""},
		{inPod("") + "overlap: skip", ""},
		{inPod("") + "on_lost: retry", ""},
		{inPod("") + "overlap: replace\ndelivery: at_least_once", ""},

		{inContainer("image: z"), "image: replaces pod.spec.containers[0].image"},
		{podOptions("command: a | b, pod: {spec: {containers: [{image: x, command: [c]}]}}"), "command: replaces"},
		{podOptions("env: {A: b}, pod: {spec: {containers: [{image: x, env: [{name: A}]}]}}"), "env: replaces"},
		{inSpec("nodeSelectr: {}"), "pod.spec.nodeSelectr: Kubernetes 1.37 has no such field, and would refuse each pod; did you mean nodeSelector?"},
		{inContainer("resources: {limts: {}}"), "containers[0].resources.limts: Kubernetes 1.37 has no such field"},
		{inContainer("volumeMounts: [{name: a, mountpath: /a}]"), "did you mean mountPath?"},
		{inContainer("terminationMessagePolicy: FallbackToLogsOnError"), "is ignored"},
		{inContainer("env: [{name: PGPASSWORD, value: hunter2}]"), `see the value of "PGPASSWORD"`},
		{podOptions(`image: '{{param "free"}}'`), "image: the parameter free can have any value"},
		{inSpec(`serviceAccountName: '{{param "free"}}'`), "serviceAccountName: the parameter free"},
		{inContainer("command: [sh, -c], args: ['echo $(free)']"), "args[0]: the value of free becomes part"},
		{inContainer(`command: [sh, -c, 'echo {{param "free"}}']`), "command[2]: the value of free becomes part"},
		{podOptions("args: [$free], pod: {spec: {containers: [{image: x, command: [sh, -c]}]}}"), "part of a script"},
		{inPod("") + "overlap: replace", "overlap: replace does not wait"},
		{inPod("") + "overlap: skip\non_lost: fail", "on_lost: with fail"},
	} {
		got := strings.Join(validPodJob(t, c[0]).Warnings(job.ClusterConfig{}, time.Time{}), "\n")
		if (got == "") != (c[1] == "") || !strings.Contains(got, c[1]) || strings.Contains(got, "\n") {
			t.Errorf("%s\ngot %q, want %q", c[0], got, c[1])
		}
	}
}

const nestedPod = `kubernetes:
  entrypoint:
  - report
  - "$ORRERY_DATE"
  pod:
    metadata:
      labels:
        a: "1"
        b: "no"
        c: ""
    spec:
      activeDeadlineSeconds: 9007199254740993
      containers:
      - args:
        - |
          echo "$(A)" $$ {{param "date"}} >b && c
            d \
        - "trailing \n\n"
        image: report
        resources:
          limits:
            cpu: 0.50
            memory: 129e6
      hostNetwork: false
      securityContext: {}
      tolerations: []
      volumes: null
`

func TestAPodComesBackAsItWasWritten(t *testing.T) {
	const plain = "kubernetes:\n  image: report\n"
	const plugin = "executor: kubernetes-plugin\nexecutor_config:\n  env: A=b\n  pod: web\n"
	for keys, onLost := range map[string]job.OnLost{
		nestedPod:                    job.OnLostWait,
		plain + "  pod: \"{ }\"\n":   job.OnLostWait,
		plain + "  args: a b\n":      job.OnLostWait,
		plain + "on_lost: retry\n":   job.OnLostRetry,
		plain + "on_lost: fail\n":    job.OnLostFail,
		plain + "overlap: replace\n": job.OnLostRetry,
		plugin:                       job.OnLostRetry,
		plugin + "on_lost: wait\n":   job.OnLostWait,
	} {
		text := "name: a\nneeds:\n- job: b\n" + keys
		job, err := readPodJob(t, text)
		if err != nil || job.OnLost != onLost {
			t.Errorf("%shas on_lost %v, want %v: %v", text, job.OnLost, onLost, err)
		}
		shown := api.FromDomain(job)
		if got, _ := yaml.Marshal(shown.AsWritten()); string(got) != text {
			t.Errorf("wrote\n%sand got\n%s", text, got)
		}
		for _, form := range []any{shown, shown.Definition()} {
			data, _ := json.Marshal(form)
			again, _ := readPodJob(t, string(data))
			if again.OnLost != onLost || !reflect.DeepEqual(again.ExecutorConfig, job.ExecutorConfig) {
				t.Errorf("%s was read as %v, %v", data, again.OnLost, again.ExecutorConfig)
			}
		}
	}
}

func TestAMistakeInAPodHasItsLine(t *testing.T) {
	keys := strings.Replace(nestedPod, "image: report", "image: 5", 1)
	all, _ := ParseFile("", []byte("name: a\nschedule: '@daily'\n"+keys))
	m := all[0].Mistake("a", all[0].Problems(job.ClusterConfig{})[0])
	if m.Line != 21 || !strings.HasPrefix(m.Message, "kubernetes: pod.spec.containers[0].image: ") {
		t.Errorf("line %d: %s", m.Line, m.Message)
	}
}

func TestARedactedPodKeepsItsShapeAndCannotBeWrittenBack(t *testing.T) {
	const names = "{name: B, valueFrom: {secretKeyRef: {name: db, key: password}}}"
	for _, fields := range []string{
		"env: [{name: A, value: hunter2}, " + names + "]",
		"args: [--password, hunter2]",
		"command: [mysql], args: [-phunter2]",
		`command: [sh, -c, "PGPASSWORD='hunter2' psql"]`,
		"args: ['postgres://a:hunter2@db/x']",
		"lifecycle: {preStop: {exec: {command: [stop, --token, hunter2]}}}",
		"startupProbe: {httpGet: {httpHeaders: [{name: Authorization, value: hunter2}]}}",
	} {
		j := validPodJob(t, podOptions("pod: {spec: {containers: [{image: report, "+fields+"}]}}"))
		for _, shown := range []job.Job{j.Redacted(), j.ForReaders()} {
			pod := shown.ExecutorConfig["pod"]
			line := option.CommandLine(j.Executor, func(name string) string { return shown.ExecutorConfig[name] })
			if strings.Contains(pod, "hunter2") || line != "report" || shown.CheckShown() == nil {
				t.Errorf("%s is shown as %s, and listed as %q: %v", fields, pod, line, shown.CheckShown())
			}
		}
	}
	job := validPodJob(t, inContainer("args: [load, hunter2], env: ["+names+"]"))
	pod := job.ExecutorConfig["pod"]
	if got := job.Redacted().ExecutorConfig["pod"]; got != pod {
		t.Errorf("writers see %s", got)
	}
	if got := job.ForReaders().ExecutorConfig["pod"]; strings.Contains(got, "hunter2") {
		t.Errorf("readers see %s", got)
	}
}

func TestAValueStaysInItsStringOfThePod(t *testing.T) {
	job := validPodJob(t, inSpec(`hostname: '{{param "free"}}'`))
	filled, err := option.Fill(job.Executor, job.ExecutorConfig, nil, map[string]string{"free": `a","b":"`})
	if want := `{"spec":{"hostname":"a\",\"b\":\""}}`; filled["pod"] != want {
		t.Errorf("got %s, want %s: %v", filled["pod"], want, err)
	}
	for _, value := range []string{"$(PASSWORD)", "a$$b"} {
		_, err := option.Fill(job.Executor, job.ExecutorConfig, nil, map[string]string{"free": value})
		if check.CodeOf(err) != check.Invalid {
			t.Errorf("%s, which Kubernetes would expand: %v", value, err)
		}
	}
}
