//go:build ignore

// Command check renders deploy/kubernetes as kubectl apply -k does, decodes each object strictly, checks the
// references between them, and prints the result. It also checks deploy/helm. Its dependencies are in
// deploy/tools.mod; run it with make manifests.
package main

import (
	"errors"
	"fmt"
	"os"
	"slices"

	apps "k8s.io/api/apps/v1"
	batch "k8s.io/api/batch/v1"
	core "k8s.io/api/core/v1"
	networking "k8s.io/api/networking/v1"
	policy "k8s.io/api/policy/v1"
	rbac "k8s.io/api/rbac/v1"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/kustomize/api/krusty"
	"sigs.k8s.io/kustomize/api/resmap"
	"sigs.k8s.io/kustomize/kyaml/filesys"
	"sigs.k8s.io/yaml"
)

func main() {
	text, err := render("deploy/kubernetes")
	if err != nil {
		fmt.Fprintln(os.Stderr, "check:", err)
		os.Exit(1)
	}
	fmt.Print(text)
}

func render(folder string) (string, error) {
	rendered, err := krusty.MakeKustomizer(krusty.MakeDefaultOptions()).Run(filesys.MakeFsOnDisk(), folder)
	if err != nil {
		return "", err
	}
	if err := checkObjects(rendered); err != nil {
		return "", err
	}
	if err := checkChart(rendered); err != nil {
		return "", fmt.Errorf("chart: %w", err)
	}
	text, err := rendered.AsYaml()
	return string(text), err
}

// objects holds the rendered objects by kind.
type objects struct {
	services  []core.Service
	sets      []apps.StatefulSet // the servers, then any agents
	budgets   []policy.PodDisruptionBudget
	secrets   []core.Secret
	ingresses []networking.Ingress
	accounts  []core.ServiceAccount
	roles     []rbac.Role
	bindings  []rbac.RoleBinding
	jobs      []batch.Job
}

func decode(rendered resmap.ResMap) (all objects, _ error) {
	for _, r := range rendered.Resources() {
		text, err := r.AsYAML()
		if err == nil {
			err = all.add(r.GetKind(), text)
		}
		if err != nil {
			return all, fmt.Errorf("%s %s: %w", r.GetKind(), r.GetName(), err)
		}
	}
	return all, nil
}

func checkObjects(rendered resmap.ResMap) error {
	all, err := decode(rendered)
	if err != nil {
		return err
	}
	if len(all.sets) == 0 || len(all.budgets) != 1 {
		return fmt.Errorf("%d stateful sets and %d budgets, want a budget for the first set",
			len(all.sets), len(all.budgets))
	}
	var errs []error
	if !selects(all.budgets[0].Spec.Selector, all.sets[0]) {
		errs = append(errs, errors.New("the budget does not match the servers"))
	}
	for _, s := range all.services {
		if !slices.ContainsFunc(all.sets, func(set apps.StatefulSet) bool { return serves(s, set) }) {
			errs = append(errs, fmt.Errorf("service %s matches no pods", s.Name))
		}
	}
	for _, set := range all.sets {
		errs = append(errs, all.checkReferences(set))
	}
	return errors.Join(errs...)
}

func selects(selector *meta.LabelSelector, set apps.StatefulSet) bool {
	s, err := meta.LabelSelectorAsSelector(selector)
	return err == nil && !s.Empty() && s.Matches(labels.Set(set.Spec.Template.Labels))
}

func serves(s core.Service, set apps.StatefulSet) bool {
	return selects(&meta.LabelSelector{MatchLabels: s.Spec.Selector}, set)
}

func (o *objects) add(kind string, text []byte) error {
	switch kind {
	case "Service":
		return add(&o.services, text)
	case "StatefulSet":
		return add(&o.sets, text)
	case "PodDisruptionBudget":
		return add(&o.budgets, text)
	case "Secret":
		return add(&o.secrets, text)
	case "Ingress":
		return add(&o.ingresses, text)
	case "ServiceAccount":
		return add(&o.accounts, text)
	case "Role":
		return add(&o.roles, text)
	case "RoleBinding":
		return add(&o.bindings, text)
	case "Job":
		return add(&o.jobs, text)
	case "ServiceMonitor": // its type would need the Prometheus operator's module
		return nil
	}
	return errors.New("unsupported kind")
}

// add decodes an object, rejecting unknown, duplicate and mistyped fields.
func add[T any](all *[]T, text []byte) error {
	var object T
	err := yaml.UnmarshalStrict(text, &object)
	*all = append(*all, object)
	return err
}

// checkReferences reports selectors, ports and volumes that refer to nothing.
func (o *objects) checkReferences(members apps.StatefulSet) error {
	var errs []error
	fail := func(format string, args ...any) { errs = append(errs, fmt.Errorf(format, args...)) }
	set := members.Spec
	pod := set.Template
	for _, selector := range []*meta.LabelSelector{set.Selector, pod.Spec.TopologySpreadConstraints[0].LabelSelector} {
		if !selects(selector, members) {
			fail("the selector %v does not match the pods, %v", selector, pod.Labels)
		}
	}
	if links := pod.Spec.EnableServiceLinks; links == nil || *links {
		fail("variables of service links, such as ORRERY_PORT, would configure the agent")
	}
	agent := pod.Spec.Containers[0]
	if agent.ImagePullPolicy != core.PullIfNotPresent {
		fail("imagePullPolicy is %q: an image that was loaded onto the nodes would be pulled from a registry",
			agent.ImagePullPolicy)
	}
	var ports []intstr.IntOrString
	for _, p := range agent.Ports {
		ports = append(ports, intstr.FromString(p.Name), intstr.FromInt32(p.ContainerPort))
	}
	for _, probe := range []*core.Probe{agent.LivenessProbe, agent.ReadinessProbe} {
		if probe.Exec == nil && !slices.Contains(ports, probe.HTTPGet.Port) {
			fail("%s is probed on port %v, which the container does not expose", probe.HTTPGet.Path, probe.HTTPGet.Port)
		}
	}
	headless := false
	for _, s := range o.services {
		if !serves(s, members) {
			continue
		}
		headless = headless ||
			(s.Name == set.ServiceName && s.Spec.ClusterIP == core.ClusterIPNone && s.Spec.PublishNotReadyAddresses)
		for _, p := range s.Spec.Ports {
			target := p.TargetPort
			if !slices.Contains(ports, target) &&
				(target != intstr.IntOrString{} || !slices.Contains(ports, intstr.FromInt32(p.Port))) {
				fail("service %s targets port %v, which the container does not expose", s.Name, target)
			}
		}
	}
	if !headless && len(ports) > 0 {
		fail("%s must be a headless service with publishNotReadyAddresses", set.ServiceName)
	}
	var volumes []string
	for _, v := range pod.Spec.Volumes {
		volumes = append(volumes, v.Name)
	}
	for _, v := range set.VolumeClaimTemplates {
		volumes = append(volumes, v.Name)
	}
	for _, m := range agent.VolumeMounts {
		if !slices.Contains(volumes, m.Name) {
			fail("volume %s is not defined", m.Name)
		}
	}
	return errors.Join(errs...)
}
