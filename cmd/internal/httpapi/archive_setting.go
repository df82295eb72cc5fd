package httpapi

import (
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/archiving"
)

var archiveRoutes = []operation{{
	method:   "GET",
	path:     "/v1/archive",
	id:       "getArchive",
	summary:  "the setting of the archive, and what waits to be written",
	needs:    adminCluster,
	common:   prettyRead,
	response: typeOf[api.Archive](),
	handler:  plain(func(c *call) error { return c.reply(archiving.Get(c.client(), archiveMembers{c.api})) }),
}, {
	method:   "PUT",
	path:     "/v1/archive",
	id:       "setArchive",
	summary:  "set the archive, once every server has written and read a test object there",
	needs:    adminCluster,
	common:   prettyWrite,
	body:     bodyArchive,
	response: typeOf[api.Archive](),
	handler:  withParams(setArchive),
}, {
	method:   "POST",
	path:     "/v1/archive/flush",
	id:       "flushArchive",
	summary:  "start writing pending history to the archive; it is stored once the field flushing is false",
	needs:    adminCluster,
	common:   prettyWrite,
	response: typeOf[api.Archive](),
	handler:  plain(func(c *call) error { return c.reply(archiving.Flush(c.client(), archiveMembers{c.api})) }),
}, {
	method:   "DELETE",
	path:     "/v1/archive",
	id:       "deleteArchive",
	summary:  "turn the archive off without writing pending history; the archive's files are kept",
	needs:    adminCluster,
	common:   prettyWrite,
	response: typeOf[api.Archive](),
	handler:  plain(func(c *call) error { return c.reply(archiving.Delete(c.client(), archiveMembers{c.api})) }),
}}

type setArchiveParams struct {
	TakeOver bool `query:"take_over" doc:"use the storage even if it contains another cluster's archive (that cluster then stops writing to it), or no longer contains this cluster's archive"`
}

func setArchive(c *call, q setArchiveParams) error {
	var to api.ArchiveLocation
	if err := c.decodeBody(&to); err != nil {
		return err
	}
	return c.reply(archiving.Set(c.client(), archiveMembers{c.api}, to, q.TakeOver))
}
