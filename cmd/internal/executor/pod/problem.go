package pod

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/task"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/kube"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
)

// problem is what keeps a pod from starting or ending.
type problem struct {
	what  string
	cause string // in Kubernetes' words; may be ""
	cure  string // may be ""

	refusal string // see [task.Exit.Refusal]

	final    bool // waiting will not help
	obstacle bool // it keeps the pod from starting, and is no routine
	isVague  bool // only the pod's events can say more
}

func (p *problem) Error() string { return p.line(nil) }

// line words the problem. It shortens the cause, so that the cure fits into a record.
func (p *problem) line(masks task.Masks) string {
	line, cure := p.what, ""
	if p.cause != "" {
		line += ": " + strings.TrimRight(masks.Apply(p.cause), ". \n")
	}
	if p.cure != "" {
		cure = "; " + p.cure
	}
	if room := task.MaxLine - len(cure); len(line) > room {
		line = strings.ToValidUTF8(line[:room-len("…")], "") + "…"
	}
	return task.OneLine(line + cure)
}

// after returns the problem as the reason for a start that has timed out.
func (p problem) after(timeout time.Duration) *problem {
	p.what = "not started within its start_timeout of " + text.FormatDuration(timeout) + ": " + p.what
	return &p
}

// withWarning returns a vague problem with Kubernetes' warning about the pod as its cause. warning may be "".
func (p *problem) withWarning(warning string) *problem {
	if warning == "" {
		return p
	}
	if _, cause, isPull := strings.Cut(warning, pullPhrase); isPull {
		return &problem{what: cannotPull, cause: cause, cure: cureImage, obstacle: true}
	}
	return &problem{what: "the pod cannot start yet", cause: warning, cure: "correct the job, or create what it names", obstacle: true}
}

const (
	cannotPull = "cannot pull the image"

	cureRights = "add that to the Role of this member's service account"
	cureImage  = "check the image's name, and login or imagePullSecrets"
)

// Kubernetes writes these.
const (
	forbiddenPhrase = "is forbidden: "
	fullQuotaPhrase = "exceeded quota"
	newQuotaPhrase  = "status unknown for quota"
	imagePhrase     = "Image"                 // in the reasons for a failed pull
	pullPhrase      = "Failed to pull image " // in the warning about one
)

// explain returns the problem of a step that has failed with err, or nil for nil.
func (n Namespace) explain(step string, err error) *problem {
	if known, ok := errors.AsType[*problem](err); ok || err == nil {
		return known
	}
	p := &problem{what: "cannot " + step, cause: err.Error()}
	switch code := kube.CodeOf(err); {
	case code == 0:
		p.cure = "check that this member reaches the Kubernetes API"
	case code == http.StatusUnauthorized: // also while the API server restarts, or a token is replaced
		p.cure = "check the credentials of this member"
	case exceedsQuota(err):
		_, p.cause, _ = strings.Cut(p.cause, forbiddenPhrase) // without the name, all pods that wait say the same
		p.cure = "raise the quota, or run fewer or smaller pods"
		p.obstacle = true
	case code == http.StatusConflict, code == http.StatusTooManyRequests, code >= http.StatusInternalServerError:
		p.cure = "check the API server and its webhooks"
	default:
		p.cure = n.cureRefusal(p.cause)
		p.final = true
	}
	return p
}

// cureRefusal goes by Kubernetes' words, since one status stands for all of these.
func (n Namespace) cureRefusal(message string) string {
	for _, known := range [][2]string{
		{`forbidden: User "`, cureRights},
		{"violates PodSecurity", "set that securityContext under pod: see orrery manual restricted pod"},
		{"must specify", "set mem_limit and cpus, or resources under pod"},
		{"service account", "create it, or correct serviceAccountName under pod"},
		{`namespaces "`, "create it, or correct kubernetes-namespace"},
		{"denied", "change the job, or the policy of the namespace " + n.Name},
		{"is forbidden", "change the job, or the policy of the namespace " + n.Name},
		{"is invalid", "correct the job"},
		{"cannot be handled", "correct pod in the job"},
	} {
		if strings.Contains(message, known[0]) {
			return known[1]
		}
	}
	return ""
}

func exceedsQuota(err error) bool {
	return kube.CodeOf(err) == http.StatusForbidden &&
		(strings.Contains(err.Error(), fullQuotaPhrase) || strings.Contains(err.Error(), newQuotaPhrase))
}

func alreadyExists(err error) bool {
	refusal, ok := errors.AsType[*kube.Refusal](err)
	return ok && refusal.Reason == "AlreadyExists"
}

// mayHaveCreated reports whether a resource may exist after a create that returned err.
func mayHaveCreated(err error) bool {
	return kube.CodeOf(err) == 0 || kube.CodeOf(err) >= http.StatusInternalServerError || alreadyExists(err)
}

// waitOf returns what a pod that has not ended waits for. It is nil if the pod runs well, or is ending in time.
func (n Namespace) waitOf(p *Pod) *problem {
	switch unscheduled := p.condition("PodScheduled", "False"); {
	case p.overdue():
		return &problem{
			what: "the node " + p.Spec.NodeName + " does not confirm that the pod has ended",
			cure: fmt.Sprintf("if that node is off: kubectl delete pod --force -n %s %s", n.Name, p.Metadata.Name),
		}
	case p.Deleted(), p.WorkIsOver():
		return nil
	case len(p.Spec.SchedulingGates) > 0:
		return n.starting("it has the scheduling gate " + p.Spec.SchedulingGates[0].Name)
	case unscheduled != nil && unscheduled.Reason != "SchedulingGated":
		return &problem{
			what:     "the pod cannot be scheduled",
			cause:    cmp.Or(unscheduled.Message, unscheduled.Reason),
			cure:     "add a node, or change what the pod asks for",
			obstacle: true,
		}
	}
	if crash := crashOf(p); crash != nil || p.decisive().started() {
		return crash
	}
	for _, c := range append(slices.Clip(p.Status.InitContainerStatuses), p.awaited()) {
		if w := c.State.Waiting; w != nil && w.Reason != "PodInitializing" {
			return n.waitOfContainer(c)
		}
	}
	return n.starting("")
}

// crashOf returns the failure of a container that the others may be waiting for, or nil.
func crashOf(p *Pod) *problem {
	for _, c := range p.containers() {
		crash := &problem{cure: "see the lines with [" + c.Name + "] in the output"}
		if c.Name == p.main().Name {
			crash.cure = "see the output, and cancel the execution if the others wait for it"
		}
		last := cmp.Or(c.exit(), c.LastState.Terminated)
		switch {
		case c.State.Running != nil || last == nil:
		case p.isSidecar(c.Name) && !p.currentInit().exit().failed(): // otherwise the node is stopping it
			crash.what = "the sidecar " + c.Name + " " + last.describe() + ", and is restarted"
			return crash
		case !p.isInit(c.Name) && c.exit().failed():
			crash.what = "the container " + c.Name + " " + last.describe()
			return crash
		}
	}
	return nil
}

func (n Namespace) waitOfContainer(c containerStatus) *problem {
	w := c.State.Waiting
	p := n.starting(joinWords(w.Reason, w.Message))
	switch {
	case w.Reason == "ContainerCreating":
		return p
	case strings.Contains(w.Reason, imagePhrase):
		p.what = cannotPull
		p.cure = cureImage
		p.final = w.Reason == "InvalidImageName" || w.Reason == "ErrImageNeverPull"
	default:
		p.what = "the container " + c.Name + " cannot start"
	}
	p.obstacle = !p.final
	return p
}

// starting is the wait of every new pod. If it lasts, as for a missing volume, only the pod's events say why.
func (n Namespace) starting(cause string) *problem {
	cure := "if that lasts, see kubectl events --types Warning -n " + n.Name
	return &problem{what: "the pod is starting", cause: cause, cure: cure, isVague: true}
}

// joinWords joins the texts that are not empty with colons.
func joinWords(texts ...string) string {
	return strings.Join(slices.DeleteFunc(texts, func(text string) bool { return text == "" }), ": ")
}
