package option

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/check"
)

// ExecutorDocker runs a container with Docker or Podman.
const ExecutorDocker = "docker"

var dockerSet = &Set{
	Name:     ExecutorDocker,
	About:    "runs a container with Docker or Podman",
	together: checkContainer,
	warnings: warnContainer,
	Options: []Option{
		{
			Name:     "image",
			Required: true,
			About:    "image to run, such as registry.example.com/report:3",
			Also:     []string{"container"},
		},
		{
			Name:  "command",
			Kind:  KindCommand,
			About: "command, or arguments of the image's entrypoint, split into words as a shell would (default: the image's)",
			Also:  []string{"cmd", "script", "run"},
		},
		{
			Name:  "args",
			Kind:  KindArguments,
			Not:   []string{"command"},
			About: "arguments of the entrypoint, in which parameters such as $customer and variables such as $ORRERY_DATE are filled in without a shell",
			Also:  []string{"arguments", "argv"},
		},
		{
			Name:  "entrypoint",
			Kind:  KindArguments,
			Not:   []string{"shell"},
			About: "program and first arguments, filled in like args; it replaces the image's entrypoint and command",
		},
		{
			Name:  "shell",
			Kind:  KindShell,
			With:  []string{"command"},
			About: "run the command in the image's shell instead of its entrypoint; a path such as /bin/bash selects the shell (default: only if the command uses shell syntax)",
		},
		{
			Name:  "env",
			Kind:  KindVariables,
			About: "additional environment variables",
			Also:  []string{"environment", "vars", "variables"},
		},
		{
			Name:  "cwd",
			Kind:  KindPath,
			About: "working directory in the container (default: the image's)",
			Also:  []string{"dir", "workdir", "working_dir"},
		},
		{
			Name:  "user",
			About: "user, or user:group, in the container (default: the image's)",
			Also:  []string{"su", "uid", "run_as"},
		},
		{Name: "payload", Kind: KindBase64, About: "standard input in base64", Also: []string{"stdin", "input"}},
		{
			Name:  "volumes",
			Kind:  KindMounts,
			About: "paths on the member, or named volumes, to mount, such as /srv/reports:/out or cache:/cache:ro",
			Also:  []string{"volume", "mounts", "binds"},
		},
		{
			Name:  "network",
			About: "network to join, or host, or none (default: the engine's)",
			Also:  []string{"net", "networks", "network_mode"},
		},
		{
			Name:    "init",
			Kind:    KindSwitch,
			Default: "false",
			About:   "run the command under the engine's init process, so that TERM ends programs that do not handle it",
		},
		{
			Name:     "pull",
			Kind:     KindWord,
			Words:    []string{"missing", "always", "never"},
			synonyms: pullPolicies,
			Default:  "missing",
			About:    "when to pull the image",
			Also:     []string{"pull_policy", "imagePullPolicy"},
		},
		{
			Name:  "login",
			About: "user:password for the image's registry",
			Also:  []string{"auth", "credentials", "password", "username"},
		},
		{
			Name:  "timeout",
			Kind:  KindDuration,
			About: "time limit of an attempt, including the pull; 0 is none",
			Also:  []string{"time_limit", "max_time"},
		},
		// Docker's minimum.
		{
			Name:  "mem_limit",
			Kind:  KindSize,
			Min:   6 << 20,
			About: "memory limit of the container, such as 512MB; it is killed above it",
			Also:  []string{"memory", "memory_limit"},
		},
		{
			Name:  "cpus",
			Kind:  KindDecimal,
			About: "CPU limit of the container in cores, such as 0.5",
			Also:  []string{"cpu", "cpu_limit"},
		},
	},
}

// imageForm matches the characters of a name with a registry, tag and digest. The engine checks the rest.
var imageForm = regexp.MustCompile(`^[\w\[][\w\[\]:@-]*(?:[./][\w:@-]+)*$`)

func checkContainer(v *Values) error {
	if image := v.Text("image"); image != "" && !refersToSecret(image) && !imageForm.MatchString(image) {
		return check.Fieldf("image", "expected a name such as alpine or registry.example.com/report:3")
	}
	if login := v.Text("login"); login != "" && !refersToSecret(login) && !strings.Contains(login, ":") {
		return check.Fieldf("login", `expected user:password, or a reference to them`)
	}
	if v.Shell("shell") == ShellScript {
		return check.Fieldf("shell", "a container runs no script with a #! line: expected the path of a shell in the image")
	}
	if !v.Has("command") {
		return nil
	}
	return checkArguments(v)
}

func warnContainer(v *Values) []string {
	return slices.DeleteFunc([]string{
		warnVariables(v.Text("env")),
		warnEnvValues(v.Text("env")),
		warnSecret(v.Text("command")),
	}, isNone)
}

var mountForm = regexp.MustCompile(`^(?:/[^:\x00]*|\w[\w.-]*):/[^:\x00]*(?::[\w,]+)?$`)

// parseMounts parses SOURCE:TARGET[:OPTIONS], separated by commas or line breaks. Options have
// commas too, as in ro,z.
func parseMounts(text string) (all []string, err error) {
	for part := range strings.FieldsFuncSeq(text, func(r rune) bool { return r == ',' || r == '\n' }) {
		part = strings.TrimSpace(part)
		switch last := len(all) - 1; {
		case part == "":
		case mountForm.MatchString(part):
			all = append(all, part)
		case last >= 0 && strings.Count(all[last], ":") == 2 && mountForm.MatchString(all[last]+","+part):
			all[last] += "," + part
		default:
			return nil, check.Invalidf("expected an absolute path or a volume's name, a colon and an absolute path, such as /srv/reports:/out or cache:/cache:ro")
		}
	}
	return all, nil
}

// parseDecimal also accepts thousandths, as Kubernetes writes them.
func parseDecimal(text string) (float64, error) {
	digits, isThousandths := strings.CutSuffix(strings.TrimSpace(text), "m")
	n, err := strconv.ParseFloat(digits, 64)
	if isThousandths {
		n /= 1000
	}
	if err == nil && n >= 0.01 && n <= 1e6 {
		return n, nil
	}
	return 0, check.Invalidf("expected a number from 0.01 to 1000000, such as 0.5 or 2")
}
