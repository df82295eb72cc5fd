//go:build ignore

package main

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/google/go-cmp/cmp"
	core "k8s.io/api/core/v1"
	rbac "k8s.io/api/rbac/v1"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"
)

// podReleases has releases that start pods in the namespace jobs. Together they have each kind of member.
var podReleases = []string{
	"{kubernetes: {namespace: jobs}, agents: 1, remote: null}",
	"{kubernetes: {namespace: jobs}, remote: {connect: 'https://lb'}}",
}

const hookKey, weightKey = "helm.sh/hook", "helm.sh/hook-weight"

// checkPodRelease verifies that all members have the executor, with exactly the rights that its tests have.
func checkPodRelease(values string) error {
	rendered, err := renderChart("berlin", values)
	if err != nil {
		return err
	}
	all, err := decode(rendered)
	if err != nil {
		return err
	}
	text, err := os.ReadFile("deploy/helm/files/pod-rules.yaml")
	if err != nil {
		return err
	}
	var tested []rbac.PolicyRule
	if err := yaml.UnmarshalStrict(text, &tested); err != nil {
		return err
	}
	for _, set := range all.sets {
		pod := set.Spec.Template.Spec
		if !slices.Contains(pod.Containers[0].Env, core.EnvVar{Name: "ORRERY_KUBERNETES_NAMESPACE", Value: "jobs"}) {
			return fmt.Errorf("%s lacks the executor", set.Name)
		}
		if diff := cmp.Diff(tested, all.rights(pod, "")); diff != "" {
			return fmt.Errorf("the rights of %s: -want +got:\n%s", set.Name, diff)
		}
	}
	return all.checkUninstall()
}

// checkUninstall verifies that the hook needs nothing of the deleted release, and names exactly its members.
func (o *objects) checkUninstall() error {
	if len(o.jobs) != 1 || o.jobs[0].Annotations[hookKey] != "post-delete" || o.jobs[0].Annotations[weightKey] != "1" {
		return errors.New("want one Job, as the last hook after the deletion")
	}
	pod := o.jobs[0].Spec.Template.Spec
	if len(o.rights(pod, "post-delete")) == 0 || len(pod.Volumes) > 0 {
		return errors.New("the uninstall hook must bring its rights, and have no volumes")
	}
	var want, got []string
	for _, set := range o.sets {
		want = append(want, "default/"+set.Name)
	}
	for _, arg := range pod.Containers[0].Args {
		if set, ok := strings.CutPrefix(arg, "--statefulset="); ok {
			got = append(got, set)
		}
	}
	if !slices.Equal(got, want) {
		return fmt.Errorf("the uninstall hook deletes the pods of %v, want %v", got, want)
	}
	return nil
}

// rights returns what a pod may do in the namespace jobs, through the objects of a hook, or with "" of the release.
func (o *objects) rights(pod core.PodSpec, hook string) (rules []rbac.PolicyRule) {
	exists := func(m meta.ObjectMeta, namespace string) bool {
		return m.Namespace == namespace && m.Annotations[hookKey] == hook && m.Annotations[weightKey] == ""
	}
	hasAccount := slices.ContainsFunc(o.accounts, func(a core.ServiceAccount) bool {
		return exists(a.ObjectMeta, "") && a.Name == pod.ServiceAccountName
	})
	if !hasAccount || pod.AutomountServiceAccountToken == nil || !*pod.AutomountServiceAccountToken {
		return nil
	}
	account := rbac.Subject{Kind: "ServiceAccount", Name: pod.ServiceAccountName, Namespace: "default"}
	for _, binding := range o.bindings {
		if !exists(binding.ObjectMeta, "jobs") || !slices.Contains(binding.Subjects, account) {
			continue
		}
		for _, role := range o.roles {
			if exists(role.ObjectMeta, "jobs") && role.Name == binding.RoleRef.Name {
				rules = append(rules, role.Rules...)
			}
		}
	}
	return rules
}
