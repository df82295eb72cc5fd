package auth

import (
	"cmp"
	"crypto/sha256"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/teams"
)

// A token admits remote workers. Each then has a key of its own, which outlives the token.
//
//	unknown ──admit──▶ member ──remove──▶ removed ──admit, with another key──▶ member, under a new admission
//
// A worker that is forgotten or resigns is removed too, but as released: it may apply again by itself.

// RemovedKept is how many removed workers are remembered, the latest ones. The key of an earlier one is merely unknown.
const RemovedKept = placement.MaxRemoteWorkers

// LoadWorker returns a remote worker, even if it was removed, or nil.
func LoadWorker(t *kv.Tx, name string) *orrerypb.WorkerRecord {
	return records.Load[orrerypb.WorkerRecord](t, records.Workers.Key(name))
}

// FindWorkers returns the remote worker with a name, or all by name if that is "". Removed ones are included.
func FindWorkers(t *kv.Tx, name string) (found []*orrerypb.WorkerRecord) {
	if name != "" {
		if w := LoadWorker(t, name); w != nil {
			found = append(found, w)
		}
		return found
	}
	t.Scan(records.Workers.Prefix, "", func(_, value string) bool {
		w := new(orrerypb.WorkerRecord)
		records.Decode(value, w)
		found = append(found, w)
		return true
	})
	return found
}

// PutWorker stores a remote worker as it is, without any check.
func PutWorker(t *kv.Tx, w *orrerypb.WorkerRecord) {
	t.Put(records.Workers.Key(w.Name), records.Encode(w))
}

// IsMember reports whether a worker exists and was not removed.
func IsMember(w *orrerypb.WorkerRecord) bool { return w != nil && w.RemovedNs == 0 }

var writeWorkerCommand = apply.Declare(apply.Command[Writer, *orrerypb.WriteWorker]{
	Permit: func(w Writer, command *orrerypb.WriteWorker) error {
		if command.GetAdmit() != nil {
			return nil // it needs a token without a role, and checks that itself
		}
		return w.CheckAdmin()
	},
	Apply: func(w Writer, command *orrerypb.WriteWorker) *orrerypb.Answer {
		switch {
		case command.GetAdmit() != nil:
			return w.admitWorker(command.GetAdmit())
		case command.GetSeen() != nil:
			return w.noteWorkers(command.GetSeen())
		case command.GetResign() != nil:
			return w.resignWorker(command.GetResign())
		case command.GetSet() != nil:
			return w.changeWorker(command.GetSet())
		case command.GetCopied() != nil:
			return w.noteCopy(command.GetCopied())
		}
		return w.removeWorker(command.GetRemove())
	},
	NoAudit: apply.WritesOwnRows,
})

func (w Writer) admitWorker(request *orrerypb.AdmitWorker) *orrerypb.Answer {
	token := loadToken(w.KV, w.Author.GetToken())
	if w.Author.GetWay() != WayToken || !token.GetWorker() {
		return apply.Refuse(check.Forbidden,
			"this token admits no workers: "+
				"create one with orrery token create NAME --role worker --scope SCOPE --tag KEY=VALUE")
	}
	if err := check.MemberName(request.Name); err != nil {
		return apply.Refuse(check.Invalid, "node-name %.130q: %v", request.Name, err)
	}
	if len(request.KeyHash) != sha256.Size {
		return apply.Refuse(check.Invalid, "key: expected the SHA-256 of the worker's key")
	}
	found := surveyWorkers(w.KV, request)
	f := teams.FillOf(found.byScope, token.Scope, placement.MaxRemoteWorkers)
	switch owner := found.keyOwner; {
	case owner != nil && !IsMember(owner):
		return apply.Refuse(check.Forbidden,
			"worker %s was removed, and its key is void: to admit this machine again, empty its data-dir", owner.Name)
	case owner != nil && owner.Name == request.Name:
		return &orrerypb.Answer{Uid: owner.Admission}
	case owner != nil:
		return apply.Refuse(check.Conflict,
			"this key belongs to worker %s: use that node-name, or an empty data-dir", owner.Name)
	case found.nameOwner != nil || request.NameTaken:
		return w.refuseName(request.Name, found.nameOwner, token)
	case f.IsFull():
		return apply.Refuse(check.Conflict,
			"the cluster has %d remote workers, which is the most it admits; remove one first", f.Limit)
	}
	if refused := w.Teams.CheckShare(token.Scope, f, 1, "remote workers", "remove one first"); refused != nil {
		return refused
	}
	w.Meta.LastToken++
	worker := &orrerypb.WorkerRecord{
		Admission:  w.Meta.LastToken,
		Name:       request.Name,
		KeyHash:    request.KeyHash,
		AdmittedNs: w.At,
		Scope:      token.Scope,
		Tags:       token.Tags,
		Token:      token.Id,
		TokenName:  token.Name,
	}
	worker.ForgetAfterNs = token.ForgetAfterNs
	return w.saveWorker(worker, EventWorkerAdmitted, ActionAdmitWorker)
}

// refuseName refuses a name that a worker has or, if that is nil, another member. Only the workers of the same scope
// are named, and only their removal is advised.
func (w Writer) refuseName(name string, owner *orrerypb.WorkerRecord, token *orrerypb.TokenRecord) *orrerypb.Answer {
	const cure = "choose another node-name, or free it with orrery member delete"
	switch {
	case owner.GetScope() != token.Scope:
		return apply.Refuse(check.Conflict,
			"the name %s is taken: choose another node-name; orrery member list shows who has it", name)
	case owner.ForgetAfterNs != 0:
		return apply.Refuse(check.Conflict, "the name %s is taken until its worker has been away for %v: wait, %s %s",
			name, time.Duration(max(owner.ForgetAfterNs, owner.AwayUpToNs)), cure, owner.Name)
	}
	return apply.Refuse(check.Conflict, "the name %s is taken: %s %s", name, cure, owner.Name)
}

var (
	workerKeyHash = peek.FieldOf((*orrerypb.WorkerRecord)(nil), "key_hash")
	workerScope   = peek.FieldOf((*orrerypb.WorkerRecord)(nil), "scope")
	workerRemoved = peek.FieldOf((*orrerypb.WorkerRecord)(nil), "removed_ns")
)

// survey is what the admission of a worker depends on.
type survey struct {
	keyOwner  *orrerypb.WorkerRecord // nil: the key is new
	nameOwner *orrerypb.WorkerRecord // nil: the name is free
	byScope   map[string]int64       // the number of members
}

// surveyWorkers decodes only the owners of the key and the name, as a thousand workers may apply at once.
func surveyWorkers(t *kv.Tx, request *orrerypb.AdmitWorker) survey {
	found := survey{byScope: map[string]int64{}}
	t.Scan(records.Workers.Prefix, "", func(key, record string) bool {
		name := records.Workers.Name(key)
		if peek.Bytes(record, workerKeyHash) == string(request.KeyHash) {
			found.keyOwner = LoadWorker(t, name)
		}
		if peek.Number(record, workerRemoved) != 0 {
			return true
		}
		if strings.EqualFold(name, request.Name) { // names become folders of the archive
			found.nameOwner = LoadWorker(t, name)
		}
		found.byScope[peek.Bytes(record, workerScope)]++
		return true
	})
	return found
}

func (w Writer) removeWorker(name string) *orrerypb.Answer {
	worker := LoadWorker(w.KV, name)
	if !IsMember(worker) {
		return apply.Refuse(check.NotFound, "no remote worker %q", name)
	}
	return w.voidKey(worker, ActionRemoveMember)
}

// voidKey removes a worker that is a member.
func (w Writer) voidKey(worker *orrerypb.WorkerRecord, action string) *orrerypb.Answer {
	if removed := slices.DeleteFunc(FindWorkers(w.KV, ""), IsMember); len(removed) >= RemovedKept {
		w.KV.Del(records.Workers.Key(slices.MinFunc(removed, byWorth).Name))
	}
	worker.RemovedNs = max(w.At, 1)
	return w.saveWorker(worker, EventWorkerRemoved, action)
}

// byWorth puts first the removed worker that is least worth remembering. Machines that come and go must not push out
// those that an admin has removed.
func byWorth(a, b *orrerypb.WorkerRecord) int {
	switch {
	case a.Released == b.Released:
		return cmp.Compare(a.RemovedNs, b.RemovedNs)
	case a.Released:
		return -1
	}
	return 1
}

// saveWorker is publishWorker with an audit row.
func (w Writer) saveWorker(worker *orrerypb.WorkerRecord, event, action string) *orrerypb.Answer {
	answer := w.publishWorker(worker, event)
	w.Log.Add(&orrerypb.AuditRecord{Action: action, About: worker.Name, Scope: worker.Scope})
	return answer
}

// publishWorker stores a worker, and emits an event about it.
func (w Writer) publishWorker(worker *orrerypb.WorkerRecord, event string) *orrerypb.Answer {
	PutWorker(w.KV, worker)
	w.Emit(&orrerypb.Event{Kind: event, Member: worker.Name, Admission: worker.Admission, Scope: worker.Scope})
	return &orrerypb.Answer{Changed: true, Uid: worker.Admission}
}

// ListWorkers returns what [FindWorkers] does, as far as a reader may see it: the workers of the reader's scopes, and
// those of the whole cluster. Only members, which have no author, get the hashes of the keys.
func ListWorkers(t *kv.Tx, reader access.Rights, author *orrerypb.Author, name string) (seen []*orrerypb.WorkerRecord) {
	readsSomewhere := len(reader.Where(access.RoleRead)) > 0
	for _, w := range FindWorkers(t, name) {
		if author != nil {
			w.KeyHash = nil
		}
		if reader.May(access.RoleRead, w.Scope) || (w.Scope == access.AllScopes && readsSomewhere) {
			seen = append(seen, w)
		}
	}
	return seen
}
