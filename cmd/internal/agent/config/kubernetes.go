package config

import (
	"path/filepath"
	"strconv"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/kube"
)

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
	if c.Kubeconfig == "" {
		return
	}
	if c.KubernetesNamespace == "" {
		p.conflict("kubeconfig", "", "only for the executor kubernetes: set kubernetes-namespace, or remove this")
		return
	}
	if _, err := kube.Connect(c.Kubeconfig); err != nil {
		p.add("kubeconfig", "", "%v", ExplainDenied(err))
	}
}
