// Package kubetest runs Kubernetes for tests: the real kube-apiserver with RBAC and Debian's etcd, on this machine
// alone. A [Namespace] has an account with the chart's Role, whose requests pass through a [Proxy] that loses and
// delays them.
//
// The scheduler, the kubelet, the garbage collector and the controller of quotas are imitations. The one node runs
// each container's command and arguments as a process of this machine, without isolation:
//
//   - An image whose name contains "missing" cannot be pulled. The image "idle" starts no process: it logs "idle", and
//     runs until [Namespace.EndIdle] or its deletion. Other images are ignored, so they have no entrypoint.
//   - The termination message and volumes of Secrets are temporary files. Their paths in the container are replaced
//     in arguments and in the values of variables. Other volumes, users, limits and probes are ignored.
//   - A nodeSelector can ask for kubernetes.io/os=linux and kubernetes.io/hostname=node. Any other is unschedulable.
//   - No container is restarted. A process is not PID 1, so TERM ends it even without a handler.
package kubetest
