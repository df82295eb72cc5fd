package archiving

import (
	"cmp"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/archive"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// actionTakeOver is the audit entry before a storage is claimed by force.
const actionTakeOver = "take_over_archive"

// Set sets the archive once every server has tested it. The error is Invalid if the location does not work. It is
// Conflict if a server cannot be asked and, without takeOver, if the storage has another cluster's archive or has lost
// this one's.
func Set(c *gateway.Client, members Members, to api.ArchiveLocation, takeOver bool) (api.Archive, error) {
	r := request{at: archive.Location(to), takeOver: takeOver}
	var d decision
	rejection := r.at.Validate()
	if r.at.URL != "file:///" {
		r.at.URL = strings.TrimRight(r.at.URL, "/")
	}
	if rejection == nil {
		d, rejection = r.prepare(c, members)
	}
	if err := c.Unless(rejection).SetArchive(r.command(d)); err != nil {
		return api.Archive{}, err
	}
	a, err := describe(c, members, true) // so attempts that already run learn of the archive
	if rejection == nil {
		a.Warnings = r.warnings(d)
	}
	return a, err
}

// prepare completes the request, decides it, and has the storage tested and marked. It writes nothing to a storage
// that it refuses.
func (r *request) prepare(c *gateway.Client, members Members) (d decision, _ error) {
	settings, err := c.ArchiveSettings()
	if err := cmp.Or(err, settings.CheckNoDrill()); err != nil {
		return d, err
	}
	r.state = settings.Archive
	servers, err := serversOf(c, members, r.at)
	if err != nil {
		return d, err
	}
	surveyor, found, err := servers.survey(archive.TraceOf(r.state))
	if err != nil || found.Cluster == "" {
		return d, cmp.Or(err, archive.ErrNoCluster)
	}
	r.cluster = found.Cluster
	r.found = *found.Survey
	d, err = r.decide()
	if err != nil {
		return d, err
	}
	test, err := servers.testAll()
	if err != nil || slices.Contains(r.found.Marks, d.identity) {
		return d, err
	}
	if r.takeOver {
		if err := c.Note(actionTakeOver, asArguments(r.at), ""); err != nil {
			return d, err
		}
	}
	test.Claim = &d.identity
	test.Seen = r.found.Marks
	_, err = servers.ask(surveyor, test)
	return d, err
}

func (r *request) command(d decision) *orrerypb.SetArchive {
	location := &orrerypb.ArchiveLocation{Url: r.at.URL, Endpoint: r.at.Endpoint, Region: r.at.Region}
	location.Addressing = r.at.Addressing
	location.Sse = r.at.SSE
	location.SseKmsKeyId = r.at.SSEKMSKeyID
	location.Identity = d.identity.Proto()
	return &orrerypb.SetArchive{Location: location, Moved: d.moved, LastFile: r.found.LastFile, LastRow: r.found.LastRow}
}
