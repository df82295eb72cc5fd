package agent

import (
	"net/http"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/actors"
)

// peers is how a member reaches the others, and what it announces to them. A [clusterMember] uses the [mesh], and a
// [remoteWorker] an [uplink]. No method blocks.
type peers interface {
	actors.Membership

	Send(to actors.Address, msg proto.Message)
	RoundTripper(member string) http.RoundTripper
	liveServers() []string

	tags() map[string]string // with the built-in ones
	CheckTags(map[string]string) error
	CheckExecutors([]string) error
	SetExecutors([]string)
	setDrainTag(value string)
}
