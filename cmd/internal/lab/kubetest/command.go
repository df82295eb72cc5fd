//go:build unix

package kubetest

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/kube"
)

// prepare returns the command of a waiting container, or why it must wait longer. The image idle has no command.
func (n *node) prepare(ctx context.Context, pod Pod, c *container) (*exec.Cmd, *Details) {
	paths, err := n.mount(ctx, pod, c)
	if err != nil {
		return nil, c.state().Waiting // the kubelet reports this only as an event
	}
	if image := c.spec.Image; strings.Contains(image, "missing") {
		cause := fmt.Sprintf("failed to pull and unpack image %q: not found", image)
		if !c.pullFailed {
			c.pullFailed = true
			return nil, &Details{Reason: "ErrImagePull", Message: cause}
		}
		cause = fmt.Sprintf("Back-off pulling image %q: ErrImagePull: %s", image, cause)
		return nil, &Details{Reason: "ImagePullBackOff", Message: cause}
	}
	env, err := n.environment(ctx, pod, c.spec)
	if err != nil {
		return nil, &Details{Reason: "CreateContainerConfigError", Message: err.Error()}
	}
	if c.spec.Image == idleImage {
		return nil, nil
	}
	args := slices.Concat(c.spec.Command, c.spec.Args)
	if len(args) == 0 {
		return nil, &Details{Reason: "CreateContainerError", Message: "no command specified"}
	}
	for i, arg := range args {
		args[i] = paths.Replace(expand(arg, env))
	}
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Dir = cmp.Or(c.spec.WorkingDir, c.dir)
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "HOSTNAME=" + pod.Name, "HOME=" + c.dir}
	for _, name := range slices.Sorted(maps.Keys(env)) {
		cmd.Env = append(cmd.Env, name+"="+paths.Replace(env[name]))
	}
	return cmd, nil
}

var reference = regexp.MustCompile(`\$\$|\$\([^)]*\)`)

// expand replaces $$ with $, and $(NAME) with its value if it has one.
func expand(text string, env map[string]string) string {
	return reference.ReplaceAllStringFunc(text, func(match string) string {
		if match == "$$" {
			return "$"
		}
		if value, ok := env[match[2:len(match)-1]]; ok {
			return value
		}
		return match
	})
}

func (n *node) environment(ctx context.Context, pod Pod, spec Container) (map[string]string, error) {
	env := map[string]string{}
	for _, v := range spec.Env {
		ref := v.ValueFrom.SecretKeyRef
		switch {
		case v.ValueFrom.FieldRef != nil:
			env[v.Name] = fields(pod)[v.ValueFrom.FieldRef.FieldPath]
		case ref != nil:
			data, err := n.secretData(ctx, pod.Namespace, ref.Name, ref.Optional)
			if err != nil {
				return nil, err
			}
			if value, ok := data[ref.Key]; ok {
				env[v.Name] = string(value)
			} else if !ref.Optional {
				return nil, fmt.Errorf("couldn't find key %s in Secret %s/%s", ref.Key, pod.Namespace, ref.Name)
			}
		default:
			env[v.Name] = expand(v.Value, env)
		}
	}
	return env, nil
}

// fields returns what a fieldRef can name.
func fields(pod Pod) map[string]string {
	all := map[string]string{
		"metadata.name": pod.Name, "metadata.namespace": pod.Namespace, "metadata.uid": pod.UID,
		"spec.nodeName": nodeName, "spec.serviceAccountName": pod.Spec.ServiceAccountName,
		"status.hostIP": nodeIP, "status.hostIPs": nodeIP, "status.podIP": nodeIP, "status.podIPs": nodeIP,
	}
	for key, value := range pod.Labels {
		all["metadata.labels['"+key+"']"] = value
	}
	for key, value := range pod.Annotations {
		all["metadata.annotations['"+key+"']"] = value
	}
	return all
}

func (n *node) secretData(ctx context.Context, namespace, name string, optional bool) (map[string][]byte, error) {
	var secret Secret
	err := n.call(ctx, get(pathIn(namespace, "secrets/"+name)), &secret)
	switch {
	case kube.CodeOf(err) != http.StatusNotFound:
		return secret.Data, err
	case optional:
		return nil, nil
	}
	return nil, fmt.Errorf("secret %q not found", name)
}

// mount writes the container's files. The result replaces their paths in the container with those on this machine.
func (n *node) mount(ctx context.Context, pod Pod, c *container) (*strings.Replacer, error) {
	paths := map[string]string{c.spec.TerminationMessagePath: c.messagePath()}
	for _, volume := range pod.Spec.Volumes {
		if volume.Secret == nil {
			continue
		}
		dir := filepath.Join(c.dir, "volumes", volume.Name)
		if err := n.writeVolume(ctx, pod.Namespace, volume, dir); err != nil {
			return nil, err
		}
		for _, m := range c.spec.VolumeMounts {
			if m.Name == volume.Name {
				paths[filepath.Clean(m.MountPath)] = filepath.Join(dir, m.SubPath)
			}
		}
	}
	var pairs []string
	for _, path := range slices.Backward(slices.Sorted(maps.Keys(paths))) { // a path before its prefixes
		pairs = append(pairs, path, paths[path])
	}
	return strings.NewReplacer(pairs...), writeFile(c.messagePath(), nil)
}

func (n *node) writeVolume(ctx context.Context, namespace string, volume Volume, dir string) error {
	data, err := n.secretData(ctx, namespace, volume.Secret.SecretName, volume.Secret.Optional)
	if err != nil {
		return err
	}
	files := map[string][]byte{}
	if len(volume.Secret.Items) == 0 {
		files = data
	}
	for _, item := range volume.Secret.Items {
		if value, ok := data[item.Key]; ok {
			files[item.Path] = value
		} else if !volume.Secret.Optional {
			return fmt.Errorf("the Secret has no key %s", item.Key)
		}
	}
	for name, value := range files {
		if err := writeFile(filepath.Join(dir, name), value); err != nil {
			return err
		}
	}
	return nil
}

func writeFile(path string, content []byte) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	return os.WriteFile(path, content, 0o600)
}
