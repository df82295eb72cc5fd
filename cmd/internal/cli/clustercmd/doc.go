// Package clustercmd has the commands with which an operator sets up and maintains the members: member, raft,
// recording, pod, keygen and tls. The last three need no running cluster: pod talks to Kubernetes, and keygen and tls
// work offline.
package clustercmd
