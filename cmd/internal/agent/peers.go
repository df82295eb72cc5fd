package agent

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strings"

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

// postToLeader sends a request to the leader, which is another member, and returns the body of its answer. feature
// names what a release lacks that does not know the path.
func (m *member) postToLeader(ctx context.Context, path string, body io.Reader, feature string) (io.ReadCloser, error) {
	leader := m.leader.get()
	if leader == "" {
		return nil, errors.New("no leader is known")
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://member"+path, body)
	if err != nil {
		return nil, err
	}
	response, err := m.peers.RoundTripper(leader).RoundTrip(request)
	if err != nil {
		return nil, err
	}
	if response.StatusCode == http.StatusOK {
		return response.Body, nil
	}
	defer response.Body.Close()
	if response.StatusCode == http.StatusNotFound {
		return nil, errors.New("the leader runs a release without " + feature)
	}
	why, _ := io.ReadAll(io.LimitReader(response.Body, 1<<10)) // a part is better than nothing
	return nil, errors.New(strings.TrimSpace(string(why)))
}
