package httpapi

import (
	"context"
	"io"
	"net/http"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/output"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/status"
	"github.com/orrery-scheduler/orrery/internal/restore"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// WorkerBackend is the remote worker behind a [WorkerHandler]. Its errors have codes of package check.
type WorkerBackend interface {
	status.Member

	// Spool returns the output of attempts that ran on this member.
	Spool() output.Spool

	// Drain stops or resumes new work on this member. The setting survives restarts.
	Drain(ctx context.Context, yes bool) error
}

// Backend is the member behind the API. Its errors have codes of package check.
type Backend interface {
	WorkerBackend // what every member can do

	// Events subscribes to the events of the state. The channel is closed if the reader falls too far behind,
	// or if the state is replaced. It is nil on members without a state.
	//
	// The subscription starts after event nth of the log entry index. If the member no longer has all events since
	// then, it starts with the next new event and all is false. Index 0 also starts with the next new event, but
	// all is true.
	Events(index uint64, nth uint32) (events <-chan *orrerypb.Event, all bool, stop func())

	// RoundTripper sends requests to [API.Members] of another member, which trusts their claims about the caller.
	// To a remote worker, it sends them through a [WorkerScreen].
	RoundTripper(member string) http.RoundTripper

	// Leave makes this member leave the cluster once its running jobs have ended, or kills them if now is set. It
	// returns before the agent exits, so the client gets a response.
	Leave(ctx context.Context, now bool) error
	// Join cancels a leave or makes this member rejoin. The error is Conflict if it neither left nor was
	// leaving.
	Join(context.Context) error
	// Remove removes a member that will not return.
	Remove(ctx context.Context, member string) error
	status.Abandoner

	// Servers only: the raft servers and, on the leader, their removal and the transfer of leadership.
	Peers() ([]api.Peer, error)
	RemovePeer(ctx context.Context, id string) error
	TransferLeadership(context.Context) error

	// ChooseState makes the other servers rebuild their states from this one's. The error is Conflict unless
	// the states differ and none has a majority.
	ChooseState() error

	// Backup is only called on servers, Restore and PlanRestore only on the leader. PlanRestore changes nothing.
	Backup(context.Context, io.Writer) error
	Restore(ctx context.Context, snapshot io.Reader, how api.RestoreOptions) error
	PlanRestore(ctx context.Context, snapshot io.Reader, how api.RestoreOptions) (restore.Result, error)

	// Recording describes the recording of this member's latest decisions.
	Recording() (api.Recording, error)

	// SaveRecording writes the recording. If masked is set, it omits the commands and output of jobs.
	SaveRecording(ctx context.Context, w io.Writer, masked bool) error
}
