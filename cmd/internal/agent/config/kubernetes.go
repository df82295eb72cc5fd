package config

import (
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/kube"
)

// NamespaceTag is the tag by which jobs choose the namespace of their pods.
const NamespaceTag = "kubernetes-namespace"

// MemberTags returns Tags, and [NamespaceTag] if the member runs pods. That tag is not part of Tags, because a reload
// changes those but not the namespace. The caller must not change the result.
func (c Config) MemberTags() map[string]string {
	if c.KubernetesNamespace == "" {
		return c.Tags
	}
	tags := map[string]string{NamespaceTag: c.KubernetesNamespace}
	for name, value := range c.Tags {
		if !strings.EqualFold(name, NamespaceTag) {
			tags[name] = value
		}
	}
	return tags
}

// checkNamespaceTag leaves the tag to members without pods, which may have had it before the key existed.
func (c Config) checkNamespaceTag(p *checks) {
	if c.KubernetesNamespace == "" {
		return
	}
	for _, name := range slices.Sorted(maps.Keys(c.Tags)) {
		if strings.EqualFold(name, NamespaceTag) && c.Tags[name] != c.KubernetesNamespace {
			p.conflict("tags", name+"="+c.Tags[name],
				"the key kubernetes-namespace sets this tag to %s: remove the tag", c.KubernetesNamespace)
		}
	}
}

// resolveKubeconfig makes the path absolute, since the supervisor may have started in another directory.
func (l *loader) resolveKubeconfig(cfg *Config) {
	if cfg.Kubeconfig == "" {
		return
	}
	path, err := filepath.Abs(cfg.Kubeconfig)
	if err != nil {
		l.problem("kubeconfig", l.where["kubeconfig"], err.Error()+": expected an absolute path")
		return
	}
	cfg.Kubeconfig = path
}

// checkKubernetes does not look for a service account: a pod's configuration may be checked outside of it.
func (c Config) checkKubernetes(p *checks) {
	if err := kube.CheckNamespace(c.KubernetesNamespace); c.KubernetesNamespace != "" && err != nil {
		p.add("kubernetes-namespace", strconv.Quote(c.KubernetesNamespace), "%v", err)
	}
	c.checkNamespaceTag(p)
	if c.Kubeconfig == "" {
		return
	}
	if c.KubernetesNamespace == "" {
		p.conflict("kubeconfig", "", "only for the executor kubernetes: set kubernetes-namespace, or remove this key")
		return
	}
	if _, err := kube.Connect(c.Kubeconfig); err != nil {
		p.add("kubeconfig", "", "%v", ExplainDenied(err))
	}
}
