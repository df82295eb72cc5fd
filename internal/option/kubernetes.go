package option

import (
	"slices"
	"strconv"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/check"
)

// ExecutorKubernetes runs each attempt as a pod.
const ExecutorKubernetes = "kubernetes"

// PluginKubernetes is the executor of the jobs for a plugin named kubernetes, as Dkron has one. No set has this name.
const PluginKubernetes = "kubernetes-plugin"

// EndsWithAll is the value of ends_with for a pod that ends when all its containers have ended.
const EndsWithAll = "all"

const endsWithFirst = "first"

// EndsWith returns the option ends_with of a pod. With one container, the default does not wait for those that an
// admission webhook adds, such as the proxy of a service mesh, which never ends.
func EndsWith(v *Values) string {
	switch {
	case v.Has("ends_with"):
		return v.Word("ends_with")
	case len(readPod(v.Text("pod")).at("spec.containers").list()) > 1:
		return EndsWithAll
	}
	return endsWithFirst
}

// pullPolicies has the values of pull by Kubernetes' words for them.
var pullPolicies = map[string]string{"IfNotPresent": "missing", "Always": "always", "Never": "never"}

var kubernetesSet = &Set{
	Name:     ExecutorKubernetes,
	About:    "runs a pod in Kubernetes",
	refuses:  checkPodOption,
	together: checkPodOptions,
	warnings: warnPod,
	Options: []Option{
		overriding("image", "image to run, such as registry.example.com/report:3; required unless pod has one"),
		*dockerSet.option("command"),
		*dockerSet.option("args"),
		*dockerSet.option("entrypoint"),
		*dockerSet.option("shell"),
		*dockerSet.option("env"),
		*dockerSet.option("cwd"),
		overriding("user", "numeric UID, or UID:GID, in the container (default: the image's)"),
		overriding("pull", "when to pull the image (default: Kubernetes decides by its tag)"),
		*dockerSet.option("login"),
		overriding("timeout", "time limit of an attempt, including the wait for its pod; 0 is none"),
		*dockerSet.option("mem_limit"),
		*dockerSet.option("cpus"),
		{
			Name:    "start_timeout",
			Kind:    KindDuration,
			Default: "10m", // enough to add a node and pull a large image
			About:   "how long the pod may wait for quota, a node and its image; 0 is no limit",
			Also:    []string{"startup_timeout", "pending_timeout"},
		},
		{
			Name:  "ends_with",
			Kind:  KindWord,
			Words: []string{endsWithFirst, EndsWithAll},
			About: "whether all containers must succeed, as in a Job, or the first decides the result and the others are stopped " +
				"(default: all if `pod` has several)",
		},
		{
			Name: "pod",
			Kind: KindJSON,
			About: "pod template: `metadata` with `labels` and `annotations`, and `spec`. " +
				"Its first container is the job's, and the other options override it",
			Also: []string{"template", "pod_template", "podTemplate"},
		},
	},
}

// overriding returns an option of docker as one that a pod template may set instead: optional, and without a default.
func overriding(name, about string) Option {
	o := *dockerSet.option(name)
	o.Required = false
	o.Default = ""
	o.About = about
	return o
}

// notForPods has the cure for options that people know from docker and other schedulers.
var notForPods = map[string]string{
	"volumes":   "write them in pod.spec.volumes, with volumeMounts in the first container",
	"network":   "a pod joins the cluster's network; for its node's, set pod.spec.hostNetwork",
	"payload":   "a pod has no standard input; pass the data in env or in a volume",
	"init":      "set pod.spec.shareProcessNamespace, which gives the pod an init process",
	"namespace": "the member's key kubernetes-namespace sets the namespace; choose a member with tags or a scope",
	"metadata":  "move it below pod",
	"spec":      "move it below pod",
}

// shownInPod are the options that take references, and become part of the pod. Only env and login go to its Secret.
var shownInPod = []string{"image", "user", "pod"}

const noSecretInPod = `all who can read pods would see the secret; put it in the option env, ` +
	`such as {"DB_PASSWORD": "secret://NAME"}`

// namesSecret reports whether a text has a reference to a secret, well-formed or not.
func namesSecret(text string) bool {
	return secretWholeNear.MatchString(text) || secretMisspelt.MatchString(text)
}

func checkPodOption(name, text string) error {
	switch {
	case notForPods[name] != "":
		return check.Fieldf(name, "kubernetes has no such option: %s", notForPods[name])
	case text == "":
		return nil
	case name == "pod":
		return checkPod(text)
	case slices.Contains(shownInPod, name) && namesSecret(text):
		return check.Fieldf(name, "%s", noSecretInPod)
	case name == "user" && !MentionsParam(text):
		return checkNumericUser(text)
	}
	return nil
}

func checkNumericUser(user string) error {
	for _, id := range strings.SplitN(user, ":", 2) {
		if _, err := strconv.ParseUint(id, 10, 31); err != nil {
			return check.Valuef("user", "%s: expected a numeric UID or UID:GID, such as 1000:1000", check.Quote(user))
		}
	}
	return nil
}

func checkPodOptions(v *Values) error {
	image := imageOfPod(v.Text)
	if image == "" {
		return check.Missingf("image",
			"expected a name such as registry.example.com/report:3, here or in the first container of pod")
	}
	if v.Has("login") && !MentionsParam(image) && RegistryOf(image) == "" {
		return check.Fieldf("login", "expected an image that names its registry, such as registry.example.com/report:3")
	}
	return checkContainer(v)
}

// RegistryOf returns the host in the name of an image, or "" if each node chooses one.
func RegistryOf(image string) string {
	host, _, found := strings.Cut(image, "/")
	if found && (strings.ContainsAny(host, ".:") || host == "localhost") {
		return host
	}
	return ""
}

// imageOfPod returns the image of the job's container, or "". option returns the value of an option.
func imageOfPod(option func(name string) string) string {
	if image := option("image"); image != "" {
		return image
	}
	return readPod(option("pod")).firstContainer().at("image").text()
}

// CheckPodParams rejects a reference to one of the secret parameters in an option that the pod would show.
func CheckPodParams(config map[string]string, secretParams []string) error {
	for _, name := range shownInPod {
		if param := referredTo(config[name], secretParams); param != "" {
			return check.Fieldf(name,
				"all who can read pods would see the secret parameter %s; let the program read its environment", param)
		}
	}
	return nil
}

// checkValuesInPod rejects a value that would not stay text in a template, and could read the pod's variables.
func checkValuesInPod(pod string, params map[string]string) error {
	for _, name := range ParamNames(map[string]string{"pod": pod}) {
		if strings.Contains(params[name], "$(") || strings.Contains(params[name], "$$") {
			return check.Fieldf("pod", "Kubernetes would expand the $ in the value of %s; refer to it as $(%[1]s)", name)
		}
	}
	return nil
}
