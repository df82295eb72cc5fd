package option

import (
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/check"
)

// The fields of Kubernetes 1.37. Callers must not modify them.
var (
	PodSpecFields = strings.Fields(`volumes initContainers
		containers ephemeralContainers restartPolicy terminationGracePeriodSeconds activeDeadlineSeconds dnsPolicy
		nodeSelector serviceAccountName serviceAccount automountServiceAccountToken nodeName hostNetwork hostPID hostIPC
		shareProcessNamespace securityContext imagePullSecrets hostname subdomain affinity schedulerName tolerations
		hostAliases priorityClassName priority dnsConfig readinessGates runtimeClassName enableServiceLinks
		preemptionPolicy overhead topologySpreadConstraints setHostnameAsFQDN os hostUsers schedulingGates
		resourceClaims resources hostnameOverride schedulingGroup evictionResponders`)
	ContainerFields = strings.Fields(`name image command args
		workingDir ports envFrom env resources resizePolicy restartPolicy restartPolicyRules volumeMounts volumeDevices
		livenessProbe readinessProbe startupProbe lifecycle terminationMessagePath terminationMessagePolicy
		imagePullPolicy securityContext stdin stdinOnce tty`)
)

// fieldsBelow has the fields of the maps in a container that are written most, by their key or that of their list.
var fieldsBelow = map[string][]string{
	"env":          strings.Fields("name value valueFrom"),
	"envFrom":      strings.Fields("prefix configMapRef secretRef"),
	"resources":    strings.Fields("limits requests claims"),
	"volumeMounts": strings.Fields("name mountPath readOnly recursiveReadOnly subPath subPathExpr mountPropagation"),
	"securityContext": strings.Fields(`capabilities privileged seLinuxOptions windowsOptions runAsUser runAsGroup runAsNonRoot
		readOnlyRootFilesystem allowPrivilegeEscalation procMount seccompProfile appArmorProfile`),
}

// warnUnknownFields warns of fields that Kubernetes would refuse. They are no error, since a later release may have them.
func warnUnknownFields(pod *podPart) []string {
	all := pod.at("spec").warnUnless(PodSpecFields)
	for _, container := range pod.containers() {
		all = append(all, container.warnUnless(ContainerFields)...)
		for _, key := range check.SortedKeys(fieldsBelow) {
			part := container.at(key)
			for _, object := range append(part.items(), part) {
				all = append(all, object.warnUnless(fieldsBelow[key])...)
			}
		}
	}
	return all[:min(len(all), maxUnknownFields)]
}

const maxUnknownFields = 10

// items returns the children of a list, and nil for anything else.
func (p *podPart) items() []*podPart {
	if p.list() == nil {
		return nil
	}
	return p.children()
}

func (p *podPart) warnUnless(known []string) (all []string) {
	for _, key := range check.SortedKeys(p.object()) {
		if slices.Contains(known, key) {
			continue
		}
		field := &podPart{parent: p, key: key}
		warning := field.path() + ": Kubernetes 1.37 has no such field, and would refuse each pod"
		if near := check.Nearest(key, known); near != "" {
			warning += "; did you mean " + near + "?"
		}
		all = append(all, warning)
	}
	return all
}
