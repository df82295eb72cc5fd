package option

// ExecutorKubernetes runs each attempt as a pod.
const ExecutorKubernetes = "kubernetes"

var kubernetesSet = &Set{
	Name:  ExecutorKubernetes,
	About: "runs a pod in Kubernetes",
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
			Name:  "pod",
			Kind:  KindJSON,
			About: "pod template with metadata and spec; its first container is the job's, and the other options override it",
			Also:  []string{"template", "pod_template", "podTemplate"},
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
