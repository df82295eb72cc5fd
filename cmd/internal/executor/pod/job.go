package pod

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/task"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// parsedJob contains the parsed options of an attempt.
type parsedJob struct {
	template  object // the option pod, with the other options applied
	container object // the job's, within template

	shared []option.Pair // the identity and the parameters, for every container
	own    []option.Pair // further variables of the job's container
	login  []byte        // as Docker's config.json; nil: none
	items  task.Items

	timeout  time.Duration // the option; 0: none
	endsWith string        // likewise
}

// itemsFolder holds $ORRERY_ITEMS.
const itemsFolder = "/.orrery"

var pullPolicies = map[string]string{"missing": "IfNotPresent", "always": "Always", "never": "Never"}

func parseJob(run *orrerypb.RunAttempt) (j parsedJob, err error) {
	o := options.Read(run.GetExecutorConfig())
	j = parsedJob{shared: task.Environment(run), timeout: o.Duration("timeout"), endsWith: option.EndsWith(o)}
	j.items, err = task.ItemsOf(run)
	if err != nil {
		return parsedJob{}, err
	}
	if err := j.readTemplate(o.Text("pod")); err != nil {
		return parsedJob{}, err
	}
	if err := j.setProgram(run, o); err != nil {
		return parsedJob{}, err
	}
	if err := j.setImage(o); err != nil {
		return parsedJob{}, err
	}
	if err := j.setUser(o.Text("user")); err != nil {
		return parsedJob{}, err
	}
	j.setLimits(run, o)
	spec := child(j.template, "spec")
	for _, container := range slices.Concat(children(spec, "initContainers"), children(spec, "containers")) {
		addInit(container)
	}
	return j, o.Err()
}

func (j *parsedJob) readTemplate(text string) error {
	j.template, _ = option.DecodeJSON(cmp.Or(text, "{}")).(object)
	if j.template == nil {
		return check.Invalidf("pod: expected an object with metadata and spec")
	}
	spec := child(j.template, "spec")
	if len(children(spec, "containers")) == 0 {
		add(spec, "containers", object{})
	}
	spec["restartPolicy"] = "Never"
	j.container = children(spec, "containers")[0]
	setDefault(j.container, "name", "job")
	setDefault(j.container, "terminationMessagePath", "/dev/termination-log")
	j.container["terminationMessagePolicy"] = "File" // the end of the log is no result
	return nil
}

// setProgram sets what the container runs, where, and with which variables.
func (j *parsedJob) setProgram(run *orrerypb.RunAttempt, o *option.Values) error {
	files := []option.Pair{{Name: job.ResultsVariable, Value: fmt.Sprint(j.container["terminationMessagePath"])}}
	if j.items.Offered {
		files = append(files, option.Pair{Name: job.ItemsVariable, Value: itemsFolder + "/" + itemsKey})
	}
	j.own = append(o.Variables("env"), files...)
	var known task.Variables // without env, which may have secrets
	for _, v := range append(files, j.shared...) {
		known.Set(v.Name, v.Value)
	}
	program, err := task.ReadProgram(run, o, known.Get)
	if o.Has("command") && program.Entrypoint == nil && j.container["command"] != nil {
		// As arguments of the template's sh -c, most of it would silently not run.
		program = standalone(program)
	}
	if program.Entrypoint != nil {
		j.container["command"] = literals(program.Entrypoint)
		delete(j.container, "args")
	}
	if program.Args != nil {
		j.container["args"] = literals(program.Args)
	}
	if o.Has("cwd") {
		j.container["workingDir"] = o.Text("cwd")
	}
	return err
}

// addInit lets TERM reach all processes of a container that runs a shell. Without a command, the image's entrypoint usually
// runs the arguments.
func addInit(container object) {
	field := "command"
	if container[field] == nil {
		field = "args"
	}
	words, _ := container[field].([]any)
	if len(words) > 0 && container["stdin"] != true {
		container[field] = append(literals(task.InitFor(fmt.Sprint(words[0]))), words...)
	}
}

// standalone makes a program of a command that has no entrypoint.
func standalone(p task.Program) task.Program {
	if p.Script != "" {
		return task.Program{Entrypoint: []string{option.DefaultShell}, Args: []string{"-c", p.Script}}
	}
	return task.Program{Entrypoint: p.Args}
}

func (j *parsedJob) setImage(o *option.Values) error {
	if o.Has("image") {
		j.container["image"] = o.Text("image")
	}
	if o.Has("pull") {
		j.container["imagePullPolicy"] = pullPolicies[o.Word("pull")]
	}
	if !o.Has("login") {
		return nil
	}
	if !strings.Contains(o.Text("login"), ":") {
		return check.Invalidf("login: expected user:password")
	}
	login := object{"auth": base64.StdEncoding.EncodeToString([]byte(o.Text("login")))}
	registry := option.RegistryOf(fmt.Sprint(j.container["image"]))
	if registry == "" {
		return check.Invalidf("login: expected an image that names its registry, such as registry.example.com/report:3")
	}
	j.login, _ = json.Marshal(object{"auths": object{registry: login}}) // strings never fail
	return nil
}

func (j *parsedJob) setUser(text string) error {
	if text == "" {
		return nil
	}
	fields := []string{"runAsUser", "runAsGroup"}
	for i, part := range strings.SplitN(text, ":", len(fields)) {
		id, err := strconv.ParseUint(part, 10, 31)
		if err != nil {
			return check.Invalidf("user: expected a numeric UID or UID:GID, such as 1000:1000")
		}
		child(j.container, "securityContext")[fields[i]] = id
	}
	return nil
}

func (j *parsedJob) setLimits(run *orrerypb.RunAttempt, o *option.Values) {
	if o.Has("mem_limit") {
		child(j.container, "resources", "limits")["memory"] = strconv.FormatInt(o.Size("mem_limit"), 10)
	}
	if o.Has("cpus") {
		child(j.container, "resources", "limits")["cpu"] = fmt.Sprintf("%.0fm", o.Decimal("cpus")*1000)
	}
	spec := child(j.template, "spec")
	setDefault(spec, "terminationGracePeriodSeconds", seconds(time.Duration(run.GetKillGraceNs())))
	// The shortest timeout also holds while this member is away.
	for _, timeout := range []time.Duration{j.timeout, time.Duration(run.GetTimeoutNs())} {
		current, unset := strconv.ParseInt(fmt.Sprint(spec["activeDeadlineSeconds"]), 10, 64)
		if timeout > 0 && (unset != nil || seconds(timeout) < current) {
			spec["activeDeadlineSeconds"] = seconds(timeout)
		}
	}
}

// literal keeps Kubernetes from expanding $(NAME) and $$ in an argument or a variable.
func literal(text string) string { return strings.ReplaceAll(text, "$", "$$") }

func literals(texts []string) (escaped []any) {
	for _, text := range texts {
		escaped = append(escaped, literal(text))
	}
	return escaped
}
