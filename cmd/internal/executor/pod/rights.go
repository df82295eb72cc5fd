package pod

import (
	"context"
	"path"
	"strings"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/kube"
)

// right is a verb on pods, or on a part of them.
type right struct{ verb, subresource string }

// neededRights are those of every attempt.
var neededRights = [...]right{
	{verb: "create"}, {verb: "get"}, {verb: "list"}, {verb: "watch"}, {verb: "patch"}, {verb: "delete"}, {"get", "log"},
}

// checkRights refuses to start a pod that could not be read or stopped. It asks for each right until that is granted.
func (s *site) checkRights(ctx context.Context) error {
	var missing []string
	for i, r := range neededRights {
		if s.granted[i].Load() {
			continue
		}
		granted, err := s.allows(ctx, r)
		if err != nil {
			return err
		}
		s.granted[i].Store(granted)
		if !granted {
			missing = append(missing, r.verb+" "+path.Join("pods", r.subresource))
		}
	}
	if missing == nil {
		return nil
	}
	return &problem{
		what:  s.member + " lacks rights in the namespace " + s.Name,
		cause: strings.Join(missing, ", "),
		cure:  cureRights + ", or correct its kubernetes-namespace",
		final: true,
	}
}

func (n Namespace) allows(ctx context.Context, r right) (bool, error) {
	attributes := object{"namespace": n.Name, "verb": r.verb, "resource": "pods", "subresource": r.subresource}
	var review struct{ Status struct{ Allowed bool } }
	err := n.Client.Call(ctx, kube.Request{
		Method: "POST",
		Path:   "/apis/authorization.k8s.io/v1/selfsubjectaccessreviews",
		Body:   object{"spec": object{"resourceAttributes": attributes}},
	}, &review)
	return review.Status.Allowed, err
}
