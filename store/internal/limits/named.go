package limits

import (
	"github.com/orrery-scheduler/orrery"
	wire "github.com/orrery-scheduler/orrery/proto"
)

// NamedKept is the maximum number of definitions of each kind.
var NamedKept = map[string]int{
	wire.KindCalendar: orrery.MaxCalendars,
	wire.KindPause:    orrery.MaxPauses,
	wire.KindResource: orrery.MaxResources,
	wire.KindScope:    orrery.MaxScopes,
}
