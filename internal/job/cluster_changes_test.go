package job

import (
	"reflect"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/internal/schedule"
)

func TestAChangeOfSettingsHasNamesAndValues(t *testing.T) {
	after := ClusterConfig{
		Zone: "Asia/Tokyo", HistoryMaxAge: time.Hour, Compat: schedule.CompatDkron,
		Notify: ClusterNotify{After: NotifyEndsAll, When: NewsFailure | NewsSlow},
	}
	const want = "timezone from UTC to Asia/Tokyo, history_max_age from 720h0m0s to 1h0m0s, compat from none to dkron, " +
		"notify_after from none to all, notify_when from default to failure+slow"
	if got := DescribeSettingChanges(ClusterConfig{}.WithDefaults(), after.WithDefaults()); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
	const noSettings = 2 // Notify and Calendars
	fields := reflect.TypeFor[ClusterConfig]().NumField() + reflect.TypeFor[ClusterNotify]().NumField() - noSettings
	if named := len(after.namedSettings()); named != fields {
		t.Errorf("%d of %d settings have a name", named, fields)
	}
}
