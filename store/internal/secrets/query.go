package secrets

import (
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/auth"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// jobsShown is how many jobs are listed for a secret, so that an answer with all secrets fits a message.
const jobsShown = 100

// Query reads the secrets for one reader.
type Query struct {
	KV     *kv.Tx
	Rights access.Rights
	Scopes *auth.Scopes

	HidesJob func(uid uint64) bool // reports whether the reader may not see a job
	JobName  func(uid uint64) string
}

var secretSealed = peek.FieldOf((*orrerypb.SecretRecord)(nil), "sealed")

// List returns the requested secrets that the reader may know of, or all of those by name. Their sealed values are only
// included on request, and only if the request names them.
func (q Query) List(req *orrerypb.ListSecretsRequest) (views []*orrerypb.SecretView) {
	names := req.Names
	if len(names) == 0 {
		q.KV.Scan(records.Secrets.Prefix+req.Prefix, "", func(key, value string) bool {
			if len(req.WithoutMark) == 0 || !strings.HasPrefix(peek.Bytes(value, secretSealed), string(req.WithoutMark)) {
				names = append(names, records.Secrets.Name(key))
			}
			return true
		})
	}
	for _, name := range names {
		secret := Load(q.KV, name)
		if secret == nil || !isVisible(q.Scopes, q.Rights, secret) {
			continue
		}
		view := q.view(secret)
		if req.Sealed && len(req.Names) > 0 {
			view.Sealed = secret.Sealed
		}
		views = append(views, view)
	}
	return views
}

func (q Query) view(secret *orrerypb.SecretRecord) *orrerypb.SecretView {
	hidesScope := func(scope string) bool { return !q.Rights.May(access.RoleRead, scope) }
	jobs := slices.DeleteFunc(users(q.KV, secret.Name), q.HidesJob)
	view := &orrerypb.SecretView{
		Name:     secret.Name,
		Scope:    secret.Scope,
		Admin:    secret.Admin,
		SetNs:    secret.SetNs,
		Author:   secret.Author,
		Uses:     uint64(len(jobs)),
		Notifies: slices.DeleteFunc(notifying(q.Scopes, secret), hidesScope),
	}
	for _, uid := range jobs[:min(len(jobs), jobsShown)] {
		view.Jobs = append(view.Jobs, q.JobName(uid))
	}
	return view
}
