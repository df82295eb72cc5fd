package pod

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/task"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// manifest is what an attempt creates: a pod, and a Secret of the same name with what readers of pods must not see.
type manifest struct {
	name   string
	pod    object
	secret map[string][]byte // empty: it needs none
}

// Keys in the Secret. The others belong to variables.
const (
	itemsKey = "items"
	loginKey = ".dockerconfigjson"
)

// maxSecret is Kubernetes' limit for the data of a Secret, in bytes.
const maxSecret = 1 << 20

// manifest completes the job's template. Call it once.
func (j parsedJob) manifest(owner Owner, out *task.Output, run *orrerypb.RunAttempt) (manifest, error) {
	m := manifest{name: owner.podName(), pod: j.template, secret: map[string][]byte{}}
	m.pod["apiVersion"] = "v1"
	m.pod["kind"] = "Pod"
	metadata, spec := child(m.pod, "metadata"), child(m.pod, "spec")
	metadata["name"] = m.name
	maps.Copy(child(metadata, "labels"), owner.labels())
	maps.Copy(child(metadata, "annotations"), owner.annotations())
	maps.Copy(child(metadata, "annotations"), j.annotations(run, out.Secrets))
	add(spec, "schedulingGates", object{"name": gate})

	m.setVariables(j.container, slices.Concat(j.shared, j.own), out.Secrets)
	plain := slices.DeleteFunc(j.shared, func(v option.Pair) bool {
		_, secret := out.Secrets[option.SealedName(v.Name)]
		return secret
	})
	for _, other := range slices.Concat(children(spec, "initContainers"), children(spec, "containers")[1:]) {
		m.setVariables(other, plain, out.Secrets)
	}
	if j.login != nil {
		m.secret[loginKey] = j.login
		add(spec, "imagePullSecrets", object{"name": m.name})
	}
	if err := j.items.Write(out, func(lines []byte) error { return m.mountItems(j.container, lines) }); err != nil {
		return manifest{}, fmt.Errorf("write $%s: %w", job.ItemsVariable, err)
	}
	return m, nil
}

// annotations says how the pod's end is to be read, for members that do not have the attempt.
func (j parsedJob) annotations(run *orrerypb.RunAttempt, secrets map[string]string) object {
	all := object{containerKey: j.container["name"], endsWithKey: j.endsWith, freeTextKey: strconv.FormatBool(!expectsResults(run))}
	if sealed, ok := sealedOf(run, secrets); ok {
		all[sealedKey] = sealed
	}
	return all
}

func expectsResults(run *orrerypb.RunAttempt) bool {
	return task.NamesResults(run) || run.GetHandOver() != nil
}

// setVariables puts variables before those of a container, which can then refer to them. They replace those of the same
// name, and the last of several counts.
func (m manifest) setVariables(container object, variables []option.Pair, secrets map[string]string) {
	values := map[string]string{}
	for _, v := range variables {
		values[v.Name] = v.Value
	}
	written := children(container, "env")
	delete(container, "env")
	for _, name := range slices.Sorted(maps.Keys(values)) {
		add(container, "env", m.variable(name, values[name], secrets))
	}
	for _, v := range written {
		if _, replaced := values[fmt.Sprint(v["name"])]; !replaced {
			add(container, "env", v)
		}
	}
}

// variable returns an entry of env. A value that contains a secret goes into the Secret.
func (m manifest) variable(name, value string, secrets map[string]string) object {
	for _, secret := range secrets {
		if secret != "" && strings.Contains(value, strings.TrimSpace(secret)) {
			key := fmt.Sprint("env-", len(m.secret))
			m.secret[key] = []byte(value)
			return object{"name": name, "valueFrom": object{"secretKeyRef": object{"name": m.name, "key": key}}}
		}
	}
	return object{"name": name, "value": literal(value)}
}

func (m manifest) mountItems(container object, lines []byte) error {
	room := maxSecret
	for _, value := range m.secret {
		room -= len(value)
	}
	if len(lines) > room {
		return fmt.Errorf("it has %d bytes, and a pod's Secret has room for %d; let the items write fewer results",
			len(lines), room)
	}
	const volume = "orrery-items"
	m.secret[itemsKey] = append([]byte{}, lines...) // nil would be no file
	source := object{"secretName": m.name, "items": []object{{"key": itemsKey, "path": itemsKey}}}
	add(child(m.pod, "spec"), "volumes", object{"name": volume, "secret": source})
	add(container, "volumeMounts", object{"name": volume, "mountPath": itemsFolder, "readOnly": true})
	return nil
}

// secretOf returns the Secret. Kubernetes deletes it with the pod that owns it.
func (m manifest) secretOf(p *Pod) object {
	owner := object{"apiVersion": "v1", "kind": "Pod", "name": m.name, "uid": p.Metadata.UID}
	secret := object{
		"apiVersion": "v1",
		"kind":       "Secret",
		"metadata":   object{"name": m.name, "ownerReferences": []object{owner}},
		"immutable":  true, // so nodes need not watch it
		"data":       m.secret,
	}
	if m.secret[loginKey] != nil {
		secret["type"] = "kubernetes.io/dockerconfigjson"
	}
	return secret
}
