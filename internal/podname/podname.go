// Package podname derives the names of an attempt in Kubernetes. A later release must derive the same, to take a pod over.
package podname

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"regexp"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/execution"
)

var notInName = regexp.MustCompile(`[^a-z0-9]+`)

// Of returns the name of an attempt's pod and Secret. It fits a host name, of 63 bytes. cluster is the whole id that the cluster
// had when the attempt began.
func Of(cluster, member, job string, id execution.AttemptID, fence execution.Fence) string {
	job = notInName.ReplaceAllString(strings.ToLower(job), "-")
	job = strings.Trim(job[:min(len(job), 28)], "-")
	return fmt.Sprintf("%s-%d-%s", cmp.Or(job, "job"), id.Execution, Digest(cluster, member, id, fence))
}

// Digest returns 12 hexadecimal digits that stand for some values.
func Digest(values ...any) string {
	return fmt.Sprintf("%.6x", sha256.Sum256(fmt.Appendln(nil, values...)))
}
