//go:build ignore

package main

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/google/go-cmp/cmp"
)

// workers is what the pods of remote workers are given.
type workers struct {
	Replicas int32
	Env      map[string]string
	Files    []string // in /etc/orrery
}

// remoteReleases has releases of remote workers, which together use all values.
var remoteReleases = map[string]workers{
	"remote: {connect: 'https://lb'}": {
		Replicas: 1,
		Env: map[string]string{
			"ORRERY_CONNECT":            "https://lb",
			"ORRERY_CONNECT_TOKEN_FILE": "/etc/orrery/connect-token",
			"ORRERY_STOP_TIMEOUT":       "110s",
		},
		Files: []string{"connect-token"},
	},
	"remote: {connect: 'https://lb', linkProxy: 'http://me:pa#ss@proxy:3128'}": {
		Replicas: 1,
		Env: map[string]string{
			"ORRERY_CONNECT":            "https://lb",
			"ORRERY_CONNECT_TOKEN_FILE": "/etc/orrery/connect-token",
			"ORRERY_STOP_TIMEOUT":       "110s",
			"ORRERY_CONNECT_PROXY":      "http://me:pa#ss@proxy:3128",
		},
		Files: []string{"connect-token"},
	},
	"{remote: {connect: 'https://lb', workers: 2, privateCA: true, proxy: 'http://proxy:3128', noProxy: .local}, config: {stop-timeout: 1m}}": {
		Replicas: 2,
		Env: map[string]string{
			"ORRERY_CONNECT":            "https://lb",
			"ORRERY_CONNECT_TOKEN_FILE": "/etc/orrery/connect-token",
			"ORRERY_STOP_TIMEOUT":       "1m",
			"ORRERY_CONNECT_CA_FILE":    "/etc/orrery/ca.crt",
			"HTTPS_PROXY":               "http://proxy:3128",
			"NO_PROXY":                  ".local",
		},
		Files: []string{"connect-token", "ca.crt", "orrery.yml"},
	},
}

// checkRemote verifies that a release has only workers that keep their disks, and that nothing can reach.
func checkRemote(values string, want workers) error {
	rendered, err := renderChart("berlin", values)
	if err != nil {
		return err
	}
	all, err := decode(rendered)
	if err != nil {
		return err
	}
	if len(all.sets) != 1 || rendered.Size() != 1+len(all.secrets) {
		return fmt.Errorf("it has %v, want only a stateful set and secrets", rendered.AllIds())
	}
	if set := all.sets[0].Spec; len(set.Template.Spec.Containers[0].Ports) > 0 || len(set.VolumeClaimTemplates) != 1 {
		return errors.New("a worker must have no port, and a volume claim for its key")
	}
	if diff := cmp.Diff(want, all.workers()); diff != "" {
		return fmt.Errorf("-want +got:\n%s", diff)
	}
	return all.checkReferences(all.sets[0])
}

func (o *objects) workers() workers {
	secrets := map[string]map[string][]byte{}
	for _, s := range o.secrets {
		secrets[s.Name] = s.Data
	}
	pod := o.sets[0].Spec.Template.Spec
	w := workers{Replicas: *o.sets[0].Spec.Replicas, Env: map[string]string{}}
	for _, v := range pod.Containers[0].Env {
		w.Env[v.Name] = v.Value
	}
	for _, from := range pod.Containers[0].EnvFrom {
		for name, value := range secrets[from.SecretRef.Name] {
			w.Env[name] = string(value)
		}
	}
	for _, v := range pod.Volumes {
		if v.Projected == nil {
			continue
		}
		for _, source := range v.Projected.Sources {
			for _, item := range source.Secret.Items {
				w.Files = append(w.Files, item.Path)
			}
			w.Files = slices.AppendSeq(w.Files, maps.Keys(secrets[source.Secret.Name]))
		}
	}
	return w
}
