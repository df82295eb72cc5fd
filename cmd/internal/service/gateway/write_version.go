package gateway

import (
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// checkSupported refuses a write until the state has the version that the store's table of commands demands for it.
// The leader checks this too, but a leader of an earlier release would confirm the write, and ignore the fields that it
// does not know.
func (c *Client) checkSupported(r *orrerypb.Request) error {
	kind, command := commandOf(r)
	if command == nil {
		return nil
	}
	verify, isListed := earlierChecks[kind]
	if !isListed {
		verify = defaultCheck
	}
	needs := store.NeedsVersion(command)
	if !feature.Has(needs, verify.from) {
		return nil
	}
	suffice := func(s Settings) bool { return s.Has(feature.Of(needs)) }
	s, err := c.Settings()
	if err != nil || suffice(s) {
		return err
	}
	s = c.awaitSettings(suffice)
	if err := store.CheckRaised(command, max(s.version, feature.Basics.Version())); err != nil {
		return check.Errorf(verify.code, "%v", err)
	}
	return nil
}

// versionCheck says which writes of one kind the member checks itself.
type versionCheck struct {
	from feature.Feature // a write that needs only older versions is left to the leader
	code check.Code      // the code with which the leader would refuse the write
}

// defaultCheck covers every kind of write from version 9 on, so a new field needs nothing in this file.
var defaultCheck = versionCheck{feature.Of(9), check.Conflict}

// earlierChecks lists the kinds of requests that gained fields before version 9. The list is closed.
var earlierChecks = map[protoreflect.Name]versionCheck{
	"put_job":      {feature.Compat, check.Unavailable},
	"write_jobs":   {feature.FanOut, check.Unavailable},
	"put_secret":   {feature.Scopes, check.Unavailable},
	"write_named":  {feature.Pipelines, check.Unavailable},
	"repair":       {feature.BookingRetries, check.Conflict},
	"repair_items": {feature.ItemRows, check.Conflict},
	"cancel_items": {feature.ItemRows, check.Conflict},
	"run_items":    {feature.ItemRows, check.Conflict},
	"set_archive":  {feature.Archive, check.Conflict},
	"config":       {feature.Compat, check.Conflict},
}

var (
	requestBodies = new(orrerypb.Request).ProtoReflect().Descriptor().Oneofs().ByName("body")
	commandBodies = new(orrerypb.Command).ProtoReflect().Descriptor().Oneofs().ByName("body").Fields()
)

// commandOf returns the kind of a request, and as much of its command as decides the version. The command is nil if
// only the leader can compute it.
func commandOf(r *orrerypb.Request) (kind protoreflect.Name, command *orrerypb.Command) {
	field := r.ProtoReflect().WhichOneof(requestBodies)
	if field == nil {
		return "", nil
	}
	body := commandBodyOf(r.ProtoReflect().Get(field).Message().Interface()).ProtoReflect()
	for i := range commandBodies.Len() {
		if commandBodies.Get(i).Message() == body.Descriptor() && body.IsValid() {
			command = new(orrerypb.Command)
			command.ProtoReflect().Set(commandBodies.Get(i), protoreflect.ValueOfMessage(body))
			break
		}
	}
	return field.Name(), command
}

// commandBodyOf translates the body of a request. Most writes carry the body of their command unchanged.
func commandBodyOf(request proto.Message) proto.Message {
	switch request := request.(type) {
	case *orrerypb.PutJobRequest:
		return &orrerypb.PutJob{Job: request.GetJob()}
	case *orrerypb.WriteJobsRequest:
		list := &orrerypb.WriteJobs{}
		for _, put := range request.GetPuts() {
			list.Puts = append(list.Puts, &orrerypb.PutJob{Job: put.GetJob()})
		}
		return list
	case *orrerypb.CancelRequest:
		return &orrerypb.Cancel{Items: request.GetItems()}
	case *orrerypb.RunRequest:
		return &orrerypb.Trigger{Cause: &orrerypb.Trigger_Manual{Manual: &orrerypb.Manual{Items: request.GetItems()}}}
	}
	return request
}
