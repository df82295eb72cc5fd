package option

import (
	"regexp"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/check"
)

func warnPod(v *Values) []string {
	pod := readPod(v.Text("pod"))
	all := slices.Concat(warnContainer(v), warnOverrides(v, pod.firstContainer()), warnPodPassword(pod), warnUnknownFields(pod))
	if policy := pod.firstContainer().at("terminationMessagePolicy"); policy.isSet() && policy.text() != "File" {
		all = append(all, policy.path()+": is ignored, because the termination message carries the results; remove it")
	}
	return all
}

// overridden lists, by option, the fields of the first container that it replaces.
var overridden = map[string][]string{
	"image":      {"image"},
	"command":    {"command", "args"},
	"args":       {"args"},
	"entrypoint": {"command", "args"},
	"cwd":        {"workingDir"},
	"user":       {"securityContext.runAsUser"},
	"pull":       {"imagePullPolicy"},
	"mem_limit":  {"resources.limits.memory"},
	"cpus":       {"resources.limits.cpu"},
}

func warnOverrides(v *Values, container *podPart) (all []string) {
	warn := func(name string, part *podPart) {
		if v.Has(name) && part.isSet() {
			all = append(all, name+": replaces "+part.path()+"; remove one of them")
		}
	}
	for _, name := range check.SortedKeys(overridden) {
		for _, path := range overridden[name] {
			warn(name, container.at(path))
		}
	}
	isGiven := map[string]bool{}
	for _, p := range v.Variables("env") {
		isGiven[p.Name] = true
	}
	for _, variable := range container.at("env").children() {
		if isGiven[variable.at("name").text()] {
			warn("env", variable)
			break
		}
	}
	return all
}

// passwordName is narrower than [LooksSecret], since a needless warning cannot be turned off.
var passwordName = regexp.MustCompile(`(?i)(?:password|passwd|_pass|_pwd|secret|token|(?:api|access|secret)_?key)$`)

// warnPodPassword warns of the first variable that seems to have a password in plain text.
func warnPodPassword(pod *podPart) []string {
	for _, container := range pod.containers() {
		for _, variable := range container.at("env").children() {
			name, value := variable.at("name").text(), variable.at("value").text()
			isElsewhere := strings.HasPrefix(value, "/") || podVariable.MatchString(value) || refersToSecret(value)
			if passwordName.MatchString(name) && !plainValue.MatchString(value) && !isElsewhere {
				return []string{variable.path() + ": all who can read pods see the value of " + check.Quote(name) +
					"; use valueFrom, or secret://NAME in the option env"}
			}
		}
	}
	return nil
}

// podVariable matches what Kubernetes replaces in commands and variables: $(NAME), and $$ for a plain $.
var podVariable = regexp.MustCompile(`\$\$|\$\((\w+)\)`)

// WarnPodParams warns if one of the parameters chooses what a pod runs or may access, or becomes part of a script in
// its template.
func WarnPodParams(config map[string]string, params []string) (all []string) {
	const chooses = "can have any value, so those who start the job choose what its pod runs or may access; " +
		"give it choices"
	for _, name := range []string{"image", "user"} {
		if param := referredTo(config[name], params); param != "" {
			all = append(all, name+": the parameter "+param+" "+chooses)
		}
	}
	pod := readPod(config["pod"])
	for part := range pod.descendants() {
		if param := referredTo(part.text(), params); param != "" && part.grantsAccess() {
			all = append(all, part.path()+": the parameter "+param+" "+chooses)
			break
		}
	}
	for _, container := range pod.containers() {
		parts, words := container.commandLine()
		at, param := scriptWith(words, func(word string) string {
			return referredTo(podVariable.ReplaceAllString(word, `{{param "$1"}}`), params)
		})
		if param != "" {
			return append(all, parts[at].path()+": the value of "+param+
				` becomes part of a script, and can run as code; let the script read the variable, as in "$`+param+`"`)
		}
	}
	return all
}

var (
	accessKeys    = setOf("image serviceAccountName serviceAccount secretName claimName")
	accessParents = setOf("secret secretRef secretKeyRef hostPath")
)

// grantsAccess reports whether a part names an image, a program, an account, a secret or a volume.
func (p *podPart) grantsAccess() bool {
	return accessKeys[p.key] || accessParents[p.parent.key] || (p.isItemOf("command") && p.index == 0)
}

// referredTo returns the first of some parameters that a text refers to, or "".
func referredTo(text string, params []string) string {
	for _, found := range referenceInJSON.FindAllStringSubmatch(text, -1) {
		if found[1] == "param" && slices.Contains(params, found[2]) {
			return found[2]
		}
	}
	return ""
}
