package script

import (
	"cmp"
	"crypto/sha256"
	"time"

	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/attention"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// AdminRequest returns the request of a step of sc that administers jobs or the cluster. It panics for other steps,
// and for those that need a [Lookup].
func AdminRequest(sc *scenario.Scenario, s scenario.Step) *orrerypb.Request {
	r := &orrerypb.Request{Author: admin()}
	switch s.Verb {
	case scenario.StepRename:
		r.Body = &orrerypb.Request_RenameJob{RenameJob: &orrerypb.RenameJobRequest{Name: s.Job, To: s.Name}}
	case scenario.StepDetach:
		r.Body = &orrerypb.Request_Detach{Detach: &orrerypb.Detach{Job: s.Job, Scope: s.Scope}}
	case scenario.StepApply:
		r.Body = &orrerypb.Request_WriteJobs{WriteJobs: batchOf(s.Batch, sc.Starts)}
	case scenario.StepRerunEarly:
		r.Body = &orrerypb.Request_RerunEarly{RerunEarly: &orrerypb.JobRequest{Name: s.Job}}
	case scenario.StepPauseWrites, scenario.StepResumeWrites:
		pause := &orrerypb.PauseRequest{Writes: true, Paused: s.Verb == scenario.StepPauseWrites}
		r.Body = &orrerypb.Request_Pause{Pause: pause}
	case scenario.StepAcknowledge:
		r.Body = &orrerypb.Request_Acknowledge{Acknowledge: &orrerypb.Acknowledge{
			Job:     s.Job,
			Kinds:   attention.Kinds,
			ForNs:   int64(cmp.Or(s.For, attention.AcknowledgedFor)),
			Lasting: s.For > 0,
		}}
	case scenario.StepUnacknowledge:
		r.Body = &orrerypb.Request_Acknowledge{Acknowledge: &orrerypb.Acknowledge{Job: s.Job}}
	case scenario.StepAcknowledgeProblem, scenario.StepUnacknowledgeProblem:
		r.Body = &orrerypb.Request_AcknowledgeProblem{AcknowledgeProblem: &orrerypb.AcknowledgeProblem{
			Id: s.Name, ForNs: int64(s.For), Withdraw: s.Verb == scenario.StepUnacknowledgeProblem,
		}}
	case scenario.StepPutSecret:
		secret := &orrerypb.PutSecret{Name: s.Name, Sealed: []byte(Token(s.Name)), Scope: s.Scope}
		r.Body = &orrerypb.Request_PutSecret{PutSecret: secret}
	case scenario.StepDeleteSecret:
		r.Body = &orrerypb.Request_RemoveSecret{RemoveSecret: &orrerypb.RemoveSecret{Name: s.Name}}
	case scenario.StepPutToken:
		hash := sha256.Sum256([]byte(s.Scope + "/" + s.Name))
		token := &orrerypb.TokenRecord{Name: s.Name, Hash: hash[:], Scope: s.Scope, Role: uint32(access.RoleRead)}
		r.Body = putToken(token, sc.Starts)
	case scenario.StepPutCluster:
		changed := *sc
		changed.Cluster = sc.Cluster.With(s.Cluster)
		r.Body = Configure(Config(&changed)).Body
	case scenario.StepFlushArchive:
		r.Body = &orrerypb.Request_FlushArchive{FlushArchive: &orrerypb.FlushArchive{}}
	default:
		panic("script: no such step: " + string(s.Verb))
	}
	return r
}

// admin returns the author of those requests. With one, they reach the audit log.
func admin() *orrerypb.Author { return &orrerypb.Author{Who: "admin", Admin: true} }

func batchOf(writes []scenario.Step, start time.Time) *orrerypb.WriteJobsRequest {
	batch := &orrerypb.WriteJobsRequest{}
	for _, w := range writes {
		if w.Verb == scenario.StepPut {
			batch.Puts = append(batch.Puts, Put(Definition(w.Job, w.Put, start)).GetPutJob())
		} else {
			batch.Deletes = append(batch.Deletes, &orrerypb.JobRequest{Name: w.Job})
		}
	}
	return batch
}

// putToken completes a token, and returns the body of the request that creates it.
func putToken(token *orrerypb.TokenRecord, start time.Time) *orrerypb.Request_WriteToken {
	token.Scope = cmp.Or(token.Scope, access.AllScopes)
	token.ExpiresNs = start.Add(access.MaxTokenLife / 2).UnixNano() // so that a leader with a wrong time accepts it too
	create := &orrerypb.WriteToken{Change: &orrerypb.WriteToken_Create{Create: token}}
	return &orrerypb.Request_WriteToken{WriteToken: create}
}

func revokeToken(id uint64) *orrerypb.Request {
	revoke := &orrerypb.WriteToken{Change: &orrerypb.WriteToken_Revoke{Revoke: id}}
	return &orrerypb.Request{Author: admin(), Body: &orrerypb.Request_WriteToken{WriteToken: revoke}}
}
