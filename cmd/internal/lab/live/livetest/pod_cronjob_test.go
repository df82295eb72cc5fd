//go:build linux

package livetest

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/kube"
)

// cronJobShapes has the spec of the Job of each CronJob, by name. SH stands for the fields of a container up to its script.
// A script calls did to record an effect, and broken to learn whether it is to fail.
var cronJobShapes = map[string]string{
	"plain": `backoffLimit: 0, template: {spec: {restartPolicy: Never, containers: [{name: a, SH did work; ! broken"]}]}}`,
	"retried": `backoffLimit: 1, template: {spec: {restartPolicy: Never, containers: [
		{name: a, SH did try; test $(wc -l <$EFFECTS) = 2 && ! broken"]}]}}`,
	"two": `backoffLimit: 0, template: {spec: {restartPolicy: Never, volumes: [{name: v, emptyDir: {}}], containers: [
		{name: dump, volumeMounts: [{name: v, mountPath: /v}], SH did dump; touch /v/dump"]},
		{name: upload, volumeMounts: [{name: v, mountPath: /v}],
			SH until [ -e /v/dump ]; do sleep 1; done; sleep 4; ! broken && did upload"]}]}}`,
	"three": `backoffLimit: 0, template: {spec: {restartPolicy: Never, containers: [
		{name: a, SH ! broken && did a"]}, {name: b, SH sleep 5; did b"]}, {name: c, SH did c"]}]}}`,
	"init": `backoffLimit: 0, template: {spec: {restartPolicy: Never,
		initContainers: [{name: first, SH did first"]}, {name: second, SH ! broken && did second"]}],
		containers: [{name: a, SH did last"]}]}}`,
	"sidecar": `backoffLimit: 0, template: {spec: {restartPolicy: Never, terminationGracePeriodSeconds: 2,
		initContainers: [{name: proxy, restartPolicy: Always, SH did proxy; sleep 1000"]}],
		containers: [{name: a, SH until grep -q proxy $EFFECTS; do sleep 1; done; did work; ! broken"]}]}}`,
	"indexed": `completionMode: Indexed, completions: 3, parallelism: 2, backoffLimitPerIndex: 0,
		template: {spec: {restartPolicy: Never, containers: [
			{name: a, SH did part$JOB_COMPLETION_INDEX; ! { broken && test $JOB_COMPLETION_INDEX = 1; }"]}]}}`,
	"serial": `completions: 2, backoffLimit: 0, template: {spec: {restartPolicy: Never, containers: [
		{name: a, SH did work; ! broken"]}]}}`,
	"deadline": `backoffLimit: 0, template: {spec: {restartPolicy: Never, activeDeadlineSeconds: 40,
		terminationGracePeriodSeconds: 2, containers: [{name: a, SH did began; ! broken || sleep 1000; did ended"]}]}}`,
	"settings": `backoffLimit: 0, template: {spec: {restartPolicy: Never, volumes: [{name: v, configMap: {name: settings}}],
		containers: [{name: a, workingDir: /v, volumeMounts: [{name: v, mountPath: /v}], envFrom: [{secretRef: {name: login}}],
			SH did $(cat mode)-$user; ! broken"]}]}}`,
}

// cronJobsAgree runs each CronJob as a Job and as an imported job, first to succeed and then to fail.
func cronJobsAgree(s podSite) {
	s.call("PUT", "/v1/cluster/config", api.ClusterConfig{LostAfter: api.Duration(time.Minute)}, nil) // for the default kill_grace
	dir := s.t.TempDir()
	var manifests []string
	for name, spec := range cronJobShapes {
		functions := fmt.Sprintf(`EFFECTS=%s/effects/%s; did() { echo $1 >>$EFFECTS; }; broken() { test -e %[1]s/broken; };`, dir, name)
		spec = strings.NewReplacer("SH", `image: app, command: [sh, -c, "`+functions, "\t", " ").Replace(spec)
		manifests = append(manifests, fmt.Sprintf(`{apiVersion: batch/v1, kind: CronJob, metadata: {name: %s},
			spec: {schedule: "0 0 29 2 *", jobTemplate: {spec: {%s}}}}`, name, spec))
	}
	file := filepath.Join(dir, "cronjobs.yml")
	s.must(os.WriteFile(file, []byte("---\n"+strings.ReplaceAll(strings.Join(manifests, "\n---\n"), "\t", " ")), 0o600))
	s.ns.Kubectl("create", "configmap", "settings", "--from-literal=mode=full")
	s.ns.Kubectl("create", "secret", "generic", "login", "--from-literal=user=ann")
	s.ns.Kubectl("apply", "-f", file)
	s.feed(s.ns.Kubectl("get", "cronjobs", "-o", "yaml"), "job import kubernetes - --apply")

	for _, want := range []string{"succeeded", "failed"} {
		if want == "failed" {
			s.must(os.WriteFile(filepath.Join(dir, "broken"), nil, 0o600))
		}
		ofJobs := runShapes(s, dir,
			func(name string) { s.ns.Kubectl("create", "job", name+"-"+want, "--from=cronjob/"+name) },
			func(name string) string { return s.outcomeOfJob(name + "-" + want) })
		imported := runShapes(s, dir,
			func(name string) { s.run(name) },
			func(name string) string { return s.ended(name).State })
		for name, ofJob := range ofJobs {
			if imported[name] != ofJob || !strings.HasPrefix(ofJob, want) {
				s.t.Errorf("%s: the Job has %s, and the imported job has %s; want that both have %s", name, ofJob, imported[name], want)
			}
		}
		s.t.Log(imported)
	}
}

// runShapes starts all shapes, and returns the outcome and the effects of each by name.
func runShapes(s podSite, dir string, start func(name string), awaitOutcome func(name string) string) map[string]string {
	effects := filepath.Join(dir, "effects")
	s.must(os.RemoveAll(effects))
	s.must(os.Mkdir(effects, 0o700))
	names := slices.Sorted(maps.Keys(cronJobShapes))
	for _, name := range names {
		start(name)
	}
	all := map[string]string{}
	for _, name := range names {
		outcome := awaitOutcome(name)
		text, err := os.ReadFile(filepath.Join(effects, name))
		s.must(err)
		all[name] = fmt.Sprint(outcome, " after ", slices.Sorted(strings.FieldsSeq(string(text))))
	}
	return all
}

// outcomeOfJob waits for the end of a Job of Kubernetes, and returns it as a state of an execution.
func (s podSite) outcomeOfJob(name string) string {
	var job struct {
		Status struct{ Conditions []struct{ Type string } }
	}
	request := kube.Request{Path: "/apis/batch/v1/namespaces/" + s.ns.Name + "/jobs/" + name}
	s.await("the Job "+name, `\{(Complete|Failed)\}`, func() (string, error) {
		err := s.ns.Admin.Call(s.t.Context(), request, &job)
		return fmt.Sprint(job), err
	})
	if strings.Contains(fmt.Sprint(job), "{Complete}") {
		return "succeeded"
	}
	return "failed"
}
