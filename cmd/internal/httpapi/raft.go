package httpapi

import (
	"net/http"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/store"
)

var raftRoutes = []operation{{
	method:   "GET",
	path:     "/v1/raft/peers",
	id:       "peers",
	summary:  "the raft servers",
	needs:    readScope,
	common:   prettyOnly,
	response: typeOf[[]api.Peer](),
	handler:  plain(listPeers),
}, {
	method:      "DELETE",
	path:        "/v1/raft/peers/{id}",
	id:          "removePeer",
	summary:     "remove a raft server",
	needs:       adminCluster,
	auditAction: store.ActionRemoveServer,
	response:    typeOf[string](),
	handler:     plain(removePeer),
}, {
	method:      "POST",
	path:        "/v1/raft/transfer-leader",
	id:          "transferLeadership",
	summary:     "transfer leadership to another server",
	needs:       adminCluster,
	auditAction: store.ActionTransferLeadership,
	response:    typeOf[string](),
	handler:     plain(transferLeadership),
}, {
	method:      "POST",
	path:        "/v1/members/{name}/choose-state",
	id:          "chooseState",
	summary:     "rebuild the other servers from this one, if their states differ and none has a majority",
	needs:       adminCluster,
	auditAction: store.ActionChooseState,
	response:    typeOf[string](),
	handler:     plain(chooseState),
}}

func listPeers(c *call) error {
	if !c.api.backend.Self().Server {
		return toServer(c)
	}
	servers, err := c.api.backend.Peers()
	return c.replyList(api.NotNull(servers), len(servers), err)
}

func removePeer(c *call) error {
	if done, err := toLeader(c); done {
		return err
	}
	id := c.r.PathValue("id")
	if err := c.api.backend.RemovePeer(c.r.Context(), id); err != nil {
		return err
	}
	return c.json(http.StatusOK, "removed "+id)
}

func transferLeadership(c *call) error {
	if done, err := toLeader(c); done {
		return err
	}
	if err := c.api.backend.TransferLeadership(c.r.Context()); err != nil {
		return err
	}
	return c.json(http.StatusOK, "leadership transferred")
}

// chooseState runs on the chosen server, which offers its state to the others.
func chooseState(c *call) error {
	if done, err := toMember(c); done {
		return err
	}
	if err := c.api.backend.ChooseState(); err != nil {
		return err
	}
	return c.json(http.StatusOK, "servers with another state are being rebuilt from "+c.api.self)
}
