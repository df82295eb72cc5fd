//go:build ignore

package main

import (
	"context"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/google/go-cmp/cmp"
	"helm.sh/helm/v4/pkg/chart/common"
	"helm.sh/helm/v4/pkg/chart/common/util"
	"helm.sh/helm/v4/pkg/chart/v2/loader"
	"helm.sh/helm/v4/pkg/engine"
	"sigs.k8s.io/kustomize/api/provider"
	"sigs.k8s.io/kustomize/api/resmap"
)

// refused has values that the chart must reject, with a part of the error.
var refused = map[string]string{
	"servers: 2":                      "servers",
	"replicas: 3":                     "replicas",
	`secret: ""`:                      "secret",
	"config: {encrypt: x}":            "config.encrypt",
	"config: {stop-timeout: soon}":    "soon",
	"serviceMonitor: {enabled: true}": "tokenSecret",
	"extraVolumes: [{name: scripts}]": "mountPath",

	"config: {connect: x}":                                  "remote.connect",
	"remote: {workers: 2}":                                  "remote.connect: missing",
	"remote: {connect: 'http://lb'}":                        "HTTPS",
	"{remote: {connect: 'https://lb'}, agents: 2}":          "remote.workers",
	"{remote: {connect: 'https://lb'}, ingress: {host: a}}": "ingress.host",

	"kubernetes: {namespace: default}":                         "own namespace",
	"kubernetes: {namespace: My_Jobs}":                         "/kubernetes/namespace",
	"config: {kubernetes-namespace: default}":                  "use kubernetes.namespace",
	"{kubernetes: {namespace: jobs}, config: {kubeconfig: x}}": "config.kubeconfig",
}

// requestedMemory has what a server and an agent request with some values.
var requestedMemory = map[string][2]string{
	"{agents: 1}": {"1Gi", "256Mi"},
	"{agents: 1, resources: {limits: {memory: 512Mi}}}":   {"256Mi", "256Mi"},
	"{agents: 1, resources: {requests: {memory: 300Mi}}}": {"300Mi", "300Mi"},
}

func checkMemory(values string, want [2]string) error {
	objects, err := renderChart("orrery", values)
	if err != nil {
		return err
	}
	for i, name := range []string{"StatefulSet orrery", "StatefulSet orrery-agent"} {
		if !strings.Contains(byName(objects)[name], "memory: "+want[i]+"\n") {
			return fmt.Errorf("%s does not request %s of memory", name, want[i])
		}
	}
	return nil
}

// checkChart verifies that the chart equals the manifests by default, is valid with every value set, and rejects
// wrong values.
func checkChart(manifests resmap.ResMap) error {
	for _, values := range []string{"", "{remote: null, kubernetes: null}"} { // the second as with --reuse-values
		plain, err := renderChart("orrery", values)
		if err != nil {
			return err
		}
		if diff := cmp.Diff(byName(manifests), byName(plain)); diff != "" {
			return fmt.Errorf("-deploy/kubernetes +deploy/helm:\n%s", diff)
		}
	}
	values, err := os.ReadFile("cmd/internal/lab/manifests/testdata/values.yaml")
	if err != nil {
		return err
	}
	full, err := renderChart("jobs", string(values))
	if err == nil {
		err = checkObjects(full)
	}
	if err != nil {
		return fmt.Errorf("with all values: %w", err)
	}
	for values, want := range remoteReleases {
		if err := checkRemote(values, want); err != nil {
			return fmt.Errorf("with %s: %w", values, err)
		}
	}
	for _, values := range podReleases {
		if err := checkPodRelease(values); err != nil {
			return fmt.Errorf("with %s: %w", values, err)
		}
	}
	for values, want := range requestedMemory {
		if err := checkMemory(values, want); err != nil {
			return fmt.Errorf("with %s: %w", values, err)
		}
	}
	for values, want := range refused {
		if _, err := renderChart("orrery", values); err == nil || !strings.Contains(err.Error(), want) {
			return fmt.Errorf("with %s: got the error %v, want one about %s", values, err, want)
		}
	}
	return nil
}

// renderChart renders deploy/helm as helm template does.
func renderChart(release, valuesYAML string) (resmap.ResMap, error) {
	chart, err := loader.LoadDir("deploy/helm")
	if err != nil {
		return nil, err
	}
	values, err := common.ReadValues([]byte(valuesYAML))
	if err != nil {
		return nil, err
	}
	values, err = util.ToRenderValues(chart, values, common.ReleaseOptions{Name: release, Namespace: "default"}, nil)
	if err != nil {
		return nil, err
	}
	files, err := engine.Engine{Strict: true}.RenderWithContext(context.Background(), chart, values)
	if err != nil {
		return nil, err
	}
	var all strings.Builder
	for _, name := range slices.Sorted(maps.Keys(files)) {
		if strings.HasSuffix(name, ".yaml") {
			fmt.Fprintf(&all, "\n---\n%s", files[name])
		}
	}
	return resmap.NewFactory(provider.NewDefaultDepProvider().GetResourceFactory()).
		NewResMapFromBytes([]byte(all.String()))
}

// byName returns the objects as normalized YAML, by kind and name.
func byName(objects resmap.ResMap) map[string]string {
	all := map[string]string{}
	for _, r := range objects.Resources() {
		text, _ := r.AsYAML() // it was parsed from YAML
		all[r.GetKind()+" "+r.GetName()] = string(text)
	}
	return all
}
