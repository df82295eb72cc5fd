package option

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/check"
)

// These checks cover what the executor reads or sets, and the types that YAML easily gets wrong. Kubernetes checks the
// rest when it gets the pod.

// reservedPrefix begins the labels and annotations by which members find their pods.
const reservedPrefix = "orrery/"

// maxPodDepth bounds the length of a path in a message. Kubernetes' own fields nest about twelve deep.
const maxPodDepth = 32

// checkPod checks the text of the option pod. Its errors show no value that may be a password.
func checkPod(text string) error {
	pod := readPod(text)
	if pod.object() == nil {
		return pod.errorf("expected a map such as {spec: {serviceAccountName: report}}, or the same as valid JSON")
	}
	if pod.isDeeperThan(maxPodDepth) {
		return pod.errorf("nested too deeply: expected at most %d levels", maxPodDepth)
	}
	return cmp.Or(checkPodKeys(pod), checkPodMetadata(pod.at("metadata")), checkPodSpec(pod), checkPodTexts(pod))
}

func (p *podPart) errorf(format string, args ...any) error {
	return check.At(check.Fieldf(p.path(), format, args...), "pod", p.steps()...)
}

func (p *podPart) isDeeperThan(levels int) bool {
	return levels < 0 || slices.ContainsFunc(p.children(), func(c *podPart) bool { return c.isDeeperThan(levels - 1) })
}

func checkPodKeys(pod *podPart) error {
	for _, path := range []string{"spec.jobTemplate.spec.template", "spec.template", "template"} {
		if pod.at(path).isSet() {
			return pod.errorf("expected only the pod template: write what is below %s; "+
				"orrery job import kubernetes converts a whole CronJob", path)
		}
	}
	return pod.checkObject(func(field *podPart) error {
		switch near := check.Nearest(field.key, []string{"metadata", "spec"}); {
		case field.key == "metadata", field.key == "spec":
			return nil
		case near != "":
			return field.errorf("unknown field; did you mean %s?", near)
		case field.key == "apiVersion", field.key == "kind", field.key == "status":
			return field.errorf("a template has only metadata and spec; remove it")
		case field.key == "labels", field.key == "annotations":
			return field.errorf("a template has only metadata and spec; move it below metadata")
		}
		return field.errorf("a template has only metadata and spec; move it below spec")
	})
}

func checkPodMetadata(metadata *podPart) error {
	return metadata.checkObject(func(field *podPart) error {
		switch {
		case field.value == nil: // kubectl prints creationTimestamp: null
			return nil
		case field.key == "labels", field.key == "annotations":
			return field.checkObject(checkPodLabel)
		case field.key == "namespace":
			return field.errorf("%s", notForPods["namespace"])
		case field.key == "name", field.key == "generateName":
			return field.errorf("each attempt's pod gets its own name; remove it, and find the pods by a label")
		}
		return field.errorf("a template cannot set it: expected labels or annotations")
	})
}

func checkPodLabel(label *podPart) error {
	if strings.HasPrefix(label.key, reservedPrefix) {
		return label.errorf("Orrery finds its pods by the names that begin with %s; choose another", reservedPrefix)
	}
	return label.checkText()
}

func checkPodSpec(pod *podPart) error {
	spec := pod.at("spec")
	if node := spec.at("nodeName"); node.isSet() {
		return node.errorf("pods are created with a scheduling gate, which excludes it; " +
			"write nodeSelector: {kubernetes.io/hostname: NAME}")
	}
	const noRestarts = "Kubernetes must not restart the job's container; remove it, and give the job retries"
	first := pod.firstContainer()
	for _, policy := range []*podPart{spec.at("restartPolicy"), first.at("restartPolicy")} {
		if policy.isSet() && policy.text() != "Never" {
			return policy.errorf(noRestarts)
		}
	}
	for _, container := range pod.containers() {
		for _, rule := range container.at("restartPolicyRules").children() {
			if container.isFirstContainer() || rule.at("action").text() == "RestartAllContainers" {
				return rule.errorf(noRestarts)
			}
		}
	}
	return cmp.Or(
		spec.checkIsObject(),
		spec.at("containers").checkList(checkPodContainer),
		spec.at("initContainers").checkList(checkPodContainer),
		spec.at("volumes").checkList(checkPodVolume),
		spec.at("imagePullSecrets").checkList((*podPart).checkNamed),
		spec.at("schedulingGates").checkList((*podPart).checkNamed),
		spec.at("nodeSelector").checkObject((*podPart).checkText),
	)
}

func (p *podPart) isFirstContainer() bool { return p.isItemOf("containers") && p.index == 0 }

func checkPodContainer(c *podPart) error {
	err := cmp.Or(
		c.checkIsObject(),
		c.at("name").checkText(),
		c.at("image").checkText(),
		c.at("command").checkList((*podPart).checkText),
		c.at("args").checkList((*podPart).checkText),
		c.at("env").checkList(func(v *podPart) error { return cmp.Or(v.checkNamed(), v.at("value").checkText()) }),
		c.at("volumeMounts").checkList((*podPart).checkNamed),
		c.at("resources").checkIsObject(),
		c.at("resources.limits").checkIsObject(),
		c.at("securityContext").checkIsObject(),
	)
	if err != nil || c.isFirstContainer() {
		return err
	}
	if !c.at("name").isSet() || !c.at("image").isSet() {
		return c.errorf("expected a name and an image: the options only apply to the first of containers")
	}
	return nil
}

// checkPodVolume rejects a mode such as 0440: kubectl reads that as an octal number, and a definition as a string.
func checkPodVolume(volume *podPart) error {
	for part := range volume.descendants() {
		isMode := part.key == "defaultMode" || (part.key == "mode" && part.parent.isItemOf("items"))
		mode, err := strconv.ParseUint(strings.TrimPrefix(part.text(), "0o"), 8, 9)
		if isMode && err == nil {
			return part.errorf("expected a decimal number: write %d for the mode %#[1]o", mode)
		}
	}
	return volume.checkNamed()
}

// checkPodTexts rejects references to secrets, and parameters that could evade the other checks.
func checkPodTexts(pod *podPart) error {
	for part := range pod.descendants() {
		if referenceWithin.MatchString(part.key) {
			return part.errorf("a key cannot contain a reference: expected plain text")
		}
		if namesSecret(part.text()) {
			return part.errorf("%s", noSecretInPod)
		}
	}
	return nil
}

func (p *podPart) checkText() error {
	if _, isText := p.value.(string); !isText && p.value != nil {
		return p.errorf("expected a string; put it in quotes")
	}
	return nil
}

func (p *podPart) checkNamed() error {
	if p.at("name").text() == "" {
		return p.errorf("expected a map with a name, such as {name: report}")
	}
	return nil
}

func (p *podPart) checkIsObject() error {
	if p.value != nil && p.object() == nil {
		return p.errorf("expected a map")
	}
	return nil
}

func (p *podPart) checkObject(checkField func(*podPart) error) error {
	return cmp.Or(p.checkIsObject(), p.checkChildren(checkField))
}

func (p *podPart) checkList(checkItem func(*podPart) error) error {
	if p.value != nil && p.list() == nil {
		return p.errorf("expected a list")
	}
	return p.checkChildren(func(item *podPart) error {
		if item.value == nil {
			return item.errorf("empty: remove it, or give it a value")
		}
		return checkItem(item)
	})
}

func (p *podPart) checkChildren(checkChild func(*podPart) error) error {
	for _, child := range p.children() {
		if err := checkChild(child); err != nil {
			return err
		}
	}
	return nil
}
