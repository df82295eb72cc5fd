// Package access says who may do what. A [Scope] is a team's part of the cluster, and confines its jobs;
// [Rights] are a caller's roles by scope. It does not authenticate anybody.
package access
