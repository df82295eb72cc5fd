package httpapi

import (
	"context"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// checkRaised refuses a write with fields of version 6 until the state has that version. The leader checks this
// too, but one of an earlier release would confirm the write and ignore those fields.
func (a *API) checkRaised(ctx context.Context, r *orrerypb.Request) error {
	command, code := &orrerypb.Command{}, orrery.Unavailable // the codes are those that the leader would give
	switch body := r.Body.(type) {
	case *orrerypb.Request_PutJob:
		command.Body = &orrerypb.Command_PutJob{PutJob: &orrerypb.PutJob{Job: body.PutJob.GetJob()}}
	case *orrerypb.Request_PutSecret:
		command.Body = &orrerypb.Command_PutSecret{PutSecret: body.PutSecret}
	case *orrerypb.Request_Config:
		command.Body, code = &orrerypb.Command_SetClusterConfig{SetClusterConfig: body.Config}, orrery.Conflict
	}
	needs := store.NeedsVersion(command)
	if !store.KnowsScopes(needs) {
		return nil
	}
	status, err := a.status(ctx)
	if err != nil || status.GetVersion() >= needs {
		return err
	}
	version := a.awaitVersion(ctx, func(version uint32) bool { return version >= needs })
	if err := store.CheckRaised(command, max(version, 1)); err != nil {
		return orrery.Errorf(code, "%v", err)
	}
	return nil
}
