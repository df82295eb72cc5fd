// Package clusterid compares the ids of clusters. An id is ORIGIN, and ORIGIN-SUFFIX once the cluster has recovered
// from a lost quorum. Each recovery changes the suffix.
package clusterid

import "strings"

// Origin returns the part of an id that no recovery changes; "" for "".
func Origin(id string) string {
	origin, _, _ := strings.Cut(id, "-")
	return origin
}

// SameCluster reports whether two ids differ at most by recoveries.
func SameCluster(a, b string) bool { return Origin(a) == Origin(b) }
