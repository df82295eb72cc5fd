package cronjob

import (
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/option"
)

// What the API server adds to a template. It adds the same to a pod.
var (
	podDefaults = map[string]any{
		"dnsPolicy": "ClusterFirst", "schedulerName": "default-scheduler", "securityContext": map[string]any{},
	}
	containerDefaults = map[string]any{
		"terminationMessagePath": terminationLog, "terminationMessagePolicy": "File", "resources": map[string]any{},
	}
)

const (
	terminationLog      = "/dev/termination-log"
	defaultGraceSeconds = 30
)

func (o object) dropDefaults(defaults map[string]any) {
	for name, value := range defaults {
		if reflect.DeepEqual(o.fields[name], value) {
			delete(o.fields, name)
		}
	}
}

// convertPod sets the option pod. Commands and variables stay in it, since the other options would read their $ and
// their quotes differently. It comes last, and removes the fields that have become keys of the job.
func (c *conversion) convertPod() {
	spec := c.podSpec
	spec.dropDefaults(podDefaults)
	spec.dropDefaults(map[string]any{"serviceAccount": spec.text("serviceAccountName")})
	delete(spec.fields, "restartPolicy")
	delete(spec.fields, "activeDeadlineSeconds")
	// kill_grace cannot be as long.
	spec.fields["terminationGracePeriodSeconds"] = spec.count("terminationGracePeriodSeconds", defaultGraceSeconds)
	c.convertNodeName()
	c.convertContainers()
	if c.isIndexed() && spec.has("subdomain") {
		c.note("the pods get no host names with their index, so they cannot find each other through subdomain")
	}

	pod := map[string]any{"spec": spec.fields}
	if metadata := c.podMetadata(); len(metadata) > 0 {
		pod["metadata"] = metadata
	}
	text, _ := option.TextOf("pod", pod) // checkSource has encoded the same values
	c.job.ExecutorConfig = map[string]string{"pod": text}
	if len(spec.list("containers")) > 1 {
		c.job.ExecutorConfig["ends_with"] = option.EndsWithAll
	}
	if option.MentionsParam(text) || option.CheckReferences(text) != nil {
		c.fail(`the pod has text like {{param …}}, {{secret …}} or secret://, which Orrery would read as a reference: ` +
			"move it into a ConfigMap")
	}
	for _, found := range controllerLabel.FindAllStringSubmatch(text, -1) {
		c.note("the pod refers to %s, which only the pods of a Job have", found[1]+found[2])
	}
}

// controllerLabel finds what the Job controller sets, in the downward API or in a selector.
var controllerLabel = regexp.MustCompile(
	`['"](batch\.kubernetes\.io/[a-z-]+)['"]|(?:\['|"key":"|LabelKeys":\[")(job-name|controller-uid)['"]`,
)

// podMetadata returns what the Job controller would copy to a pod.
func (c *conversion) podMetadata() map[string]any {
	metadata, kept := c.podTemplate.child("metadata").as(metadataLevel), map[string]any{}
	for _, name := range []string{"labels", "annotations"} {
		if values := metadata.texts(name); len(values) > 0 {
			kept[name] = values
		}
	}
	if metadata.has("finalizers") {
		c.note("the finalizers of the pod are dropped")
	}
	return kept
}

// convertNodeName turns nodeName, which a pod with a scheduling gate must not have, into an affinity.
func (c *conversion) convertNodeName() {
	node := c.podSpec.text("nodeName")
	delete(c.podSpec.fields, "nodeName")
	if node == "" {
		return
	}
	affinity := c.podSpec.ensure("affinity").ensure("nodeAffinity")
	required := affinity.ensure("requiredDuringSchedulingIgnoredDuringExecution")
	if len(required.list("nodeSelectorTerms")) == 0 {
		required.add("nodeSelectorTerms", map[string]any{})
	}
	for _, term := range required.children("nodeSelectorTerms") { // they are alternatives
		term.add("matchFields", map[string]any{"key": "metadata.name", "operator": "In", "values": []any{node}})
	}
	c.note("nodeName becomes a node affinity: if %s is tainted or cordoned, the pod needs tolerations", node)
}

func (c *conversion) convertContainers() {
	containers := c.podSpec.children("containers")
	if len(containers) == 0 {
		c.podSpec.refuse("containers", "a list with at least one container")
		return
	}
	for _, container := range slices.Concat(containers, c.podSpec.children("initContainers")) {
		checkContainer(container.as(containerLevel))
		container.dropDefaults(containerDefaults)
		c.convertVariables(container)
	}
	first := containers[0]
	if first.has("terminationMessagePolicy") {
		delete(first.fields, "terminationMessagePolicy")
		c.note("terminationMessagePolicy is dropped: the execution has the output")
	}
	text, _ := option.CompactJSON(first.fields) // as in convertPod
	if first.has("terminationMessagePath") || strings.Contains(text, terminationLog) {
		c.note("the termination message is read as results: write lines of name=value to it, or nothing")
	}
}

// checkContainer finds the usual mistakes. Kubernetes checks the rest when it gets the pod.
func checkContainer(container object) {
	for _, name := range []string{"name", "image"} {
		if container.text(name) == "" {
			container.refuse(name, "a string")
		}
	}
	for _, name := range []string{"command", "args"} {
		for _, word := range container.list(name) {
			if _, ok := word.(string); !ok {
				container.refuse(name, "strings: quote numbers, words such as yes, and text with a colon")
			}
		}
	}
}

const (
	indexVariable = "JOB_COMPLETION_INDEX"
	indexValue    = "$(ORRERY_INDEX)"
)

// standIns replace what the Job controller sets. Like a Job's name and uid, they are the same for all pods of an
// execution.
var standIns = map[string]string{
	"job-completion-index": indexValue,
	"job-name":             "$(ORRERY_JOB)-$(ORRERY_EXECUTION)",
	"controller-uid":       "$(ORRERY_CLUSTER)-$(ORRERY_EXECUTION)",
}

var metadataPath = regexp.MustCompile(`^metadata\.(?:labels|annotations)\['(?:batch\.kubernetes\.io/)?(.*)'\]$`)

func (c *conversion) convertVariables(container object) {
	hasIndex := false
	for _, variable := range container.children("env") {
		name := variable.text("name")
		hasIndex = hasIndex || name == indexVariable
		if isPlainPassword(name, variable.text("value")) {
			c.note("%s seems to hold a password, which would be stored with the job: use a secretKeyRef", name)
		}
		path := metadataPath.FindStringSubmatch(textAt(variable.fields, "valueFrom", "fieldRef", "fieldPath"))
		if path == nil || standIns[path[1]] == "" {
			continue
		}
		standIn := standIns[path[1]]
		delete(variable.fields, "valueFrom")
		variable.fields["value"] = standIn
		if standIn != indexValue || !c.isIndexed() {
			c.note("%s is now %s, since there is no Job to give its %s", name, standIn, path[1])
		}
	}
	if c.isIndexed() && !hasIndex {
		container.add("env", map[string]any{"name": indexVariable, "value": indexValue})
	}
}

func isPlainPassword(name, value string) bool {
	isIndirect := strings.Contains(value, "$(") || strings.HasPrefix(value, "/")
	return value != "" && !isIndirect && option.RedactNamed(name, value) != value
}
