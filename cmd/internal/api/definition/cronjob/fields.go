package cronjob

import (
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/option"
)

// level is a place in a CronJob, with the fields that Kubernetes 1.37 has there.
type level struct {
	place    string
	fields   []string
	passedOn bool // Kubernetes gets its fields, and may know more of them
}

var (
	topLevel      = level{fields: strings.Fields("apiVersion kind metadata spec status")}
	templateLevel = level{fields: strings.Fields("metadata spec")}
	metadataLevel = level{place: "metadata", fields: strings.Fields(`name generateName namespace selfLink uid
		resourceVersion generation creationTimestamp deletionTimestamp deletionGracePeriodSeconds labels annotations
		ownerReferences finalizers managedFields`)}
	cronLevel = level{place: "spec", fields: strings.Fields(`schedule timeZone startingDeadlineSeconds
		concurrencyPolicy suspend jobTemplate successfulJobsHistoryLimit failedJobsHistoryLimit`)}
	jobLevel = level{place: "spec.jobTemplate.spec", fields: strings.Fields(`parallelism completions
		activeDeadlineSeconds podFailurePolicy successPolicy backoffLimit backoffLimitPerIndex maxFailedIndexes selector
		manualSelector template ttlSecondsAfterFinished completionMode suspend podReplacementPolicy managedBy
		scheduling`)}
	podLevel       = level{place: "the pod's spec", passedOn: true, fields: option.PodSpecFields}
	containerLevel = level{place: "a container", passedOn: true, fields: option.ContainerFields}
)

// maxUnknown limits the notes about the fields of one map. With more, it is something else altogether.
const maxUnknown = 20

// as notes the fields that a level does not have, and returns o. It removes those that are clearly mistakes: a CronJob
// that was installed without strict validation has never had them.
func (o object) as(l level) object {
	unknown := slices.DeleteFunc(check.SortedKeys(o.fields), func(name string) bool {
		return slices.Contains(l.fields, name)
	})
	if len(unknown) > maxUnknown {
		o.report.fail("%s%s and %d more fields are unknown", o.path, unknown[0], len(unknown)-1)
		return o
	}
	for _, name := range unknown {
		why := "unknown field"
		home, near := homeOf(name), check.Nearest(name, l.fields)
		switch {
		case home != "":
			why = "it belongs in " + home
		case near != "":
			why = "did you mean " + near + "?"
		case l.passedOn:
			o.report.note("%s%s is unknown, but kept: Kubernetes refuses the pod unless it knows it", o.path, name)
			continue
		}
		o.report.note("%s%s is ignored: %s", o.path, name, why)
		delete(o.fields, name)
	}
	return o
}

// homeOf returns the place that has a field, or "".
func homeOf(name string) string {
	for _, l := range []level{cronLevel, jobLevel, podLevel, metadataLevel, containerLevel} {
		if slices.Contains(l.fields, name) {
			return l.place
		}
	}
	return ""
}
