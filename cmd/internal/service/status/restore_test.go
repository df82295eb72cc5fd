package status

import (
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func TestAnUnreadArchiveIsAProblem(t *testing.T) {
	const url = "file:///mnt/orrery"
	unread := &orrerypb.UnreadArchive{Location: &orrerypb.ArchiveLocation{Url: url}}
	for _, seesAll := range []bool{true, false} {
		var s api.Status
		reportRestore(&s, gateway.Settings{Restored: &orrerypb.Restored{Unread: unread}}, seesAll)
		if len(s.Findings) != 1 || s.Findings[0].ID != "archive-unread" || strings.Contains(s.Findings[0].Text, url) != seesAll {
			t.Errorf("a reader who sees all (%t) gets %+v", seesAll, s.Findings)
		}
	}
}
