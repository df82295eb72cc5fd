// Package kubetest runs a real Kubernetes with one node for tests: the API server, the scheduler, the controller manager,
// the kubelet and containerd. They are confined to namespaces and cgroups of their own, and reach no other machine. That
// needs root and cgroup v1.
//
// A [Namespace] has an account with the chart's Role, whose requests pass through a [Proxy] that loses and delays them.
//
// Every container has this process's folder for temporary files at the same path, so a test can count work in files. A
// registry serves busybox under any name of an image, except that:
//
//   - a name that contains "missing" cannot be pulled
//   - a name that contains "private" needs a login with the user "ci"
//   - the image "idle" logs "idle", and runs until it is stopped
package kubetest
