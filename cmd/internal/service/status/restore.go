package status

import (
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/attention"
	"github.com/orrery-scheduler/orrery/internal/restore"
	wire "github.com/orrery-scheduler/orrery/proto"
)

// lostChangesReportedFor is how long the changes that a late archive has revealed are a problem. The plan of the restore
// could not name them. It is no longer than an acknowledgement lasts.
const lostChangesReportedFor = attention.AcknowledgedFor

var lostChanges = declare(topic{name: "restore-changes"})

// adviceForHeld returns what to do about the held bookings of a job if that is not the usual, or else "".
func (s *survey) adviceForHeld(k *concern) string {
	switch settings, _ := s.c.Settings(); { // without them, the usual advice holds
	case settings.Restored.GetUnread().GetHoldsKeys():
		return "wait until the archive has been read, which resolves most of these bookings"
	case restore.HasChanged(settings.Restored, k.Job):
		return "the job was changed or deleted after the snapshot was taken: repeat that change first; " +
			"then mark the bookings that already ran as done, and release or discard the others"
	}
	return ""
}

// addRestore adds what the latest restore has left unfinished.
func addRestore(c *gateway.Client, s *api.Status) error {
	settings, err := c.Settings()
	reportRestore(s, settings, c.Sees(access.AllScopes))
	return err
}

// reportRestore gives addresses only to those who see the whole cluster.
func reportRestore(s *api.Status, settings gateway.Settings, seesAll bool) {
	about := subject{since: wire.Time(settings.Restored.GetAtNs())}
	named := func(url string) string {
		if url == "" || !seesAll {
			return "the archive"
		}
		return "the archive " + url
	}
	if settings.Restored.GetDrill() {
		drill.report(s, about,
			"the cluster is in a drill: it starts no job, sends nothing and writes to no archive; %s", restore.EndOfDrill)
	}
	if settings.Archive.GetUndecided() {
		undecidedArchive.report(s, about,
			"%s is off since the restore, so history and snapshots are not stored: "+
				"run orrery archive set, or orrery archive delete to do without one", named(settings.Archive.LastUrl))
	}
	learned := wire.Time(settings.Restored.GetLearnedNs())
	if changed := settings.Restored.GetChanged(); len(changed) > 0 && time.Since(learned) < lostChangesReportedFor {
		what := "jobs or pauses"
		if seesAll {
			what = strings.Join(changed, ", ")
		}
		lostChanges.report(s, subject{since: learned},
			"the restored state lacks changes that were made to %s after the snapshot: "+
				"repeat the changes that orrery audit shows, "+
				"and book the work of new jobs again; then run orrery problem acknowledge %s", what, lostChanges.name)
	}
	if unread := settings.Restored.GetUnread(); unread != nil {
		newKeys := "a repeated request or webhook runs again"
		if unread.HoldsKeys {
			newKeys = "bookings and requests with a new key are held"
		}
		unreadArchive.report(s, about,
			"%s could not be read during the restore, and Orrery keeps trying: until then, "+
				"work that is listed as unfinished may already be done, %s, and revoked access may still work; "+
				"if the archive is gone for good, run orrery archive delete",
			named(unread.GetLocation().GetUrl()), newKeys)
	}
}
