package httpapi

import (
	"net/http"
	"reflect"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/internal/access"
)

// operations is the whole API.
var operations = slices.Concat(
	pageRoutes,
	processRoutes,
	memberRoutes,
	raftRoutes,
	snapshotRoutes,
	statusRoutes,
	attentionRoutes,
	problemRoutes,
	settingsRoutes,
	archiveRoutes,
	auditRoutes,
	eventRoutes,
	sessionRoutes,
	loginRoutes,
	tokenRoutes,
	pipelineRoutes,
	secretRoutes,
	receiverRoutes,
	jobRoutes,
	jobListRoutes,
	jobWriteRoutes,
	listRoutes,
	restoreRoutes,
	scheduleRoutes,
	calendarRoutes,
	pauseRoutes,
	rehearsalRoutes,
	runRoutes,
	itemRoutes,
	approvalRoutes,
	testRunRoutes,
	executionRoutes,
	outputRoutes,
	outputSearchRoutes,
	whyRoutes,
	bookingRoutes,
	backfillRoutes,
	pingRoutes(),
	namedRoutes(api.KindCalendar),
	namedRoutes(api.KindPause),
	namedRoutes(api.KindResource),
	namedRoutes(api.KindScope),
)

// operation is a route of the API and its entry in the OpenAPI document.
type operation struct {
	method     string
	path       string
	id         string
	summary    string
	needs      requirement
	common     []reflect.Type // the parts of [commonParams] that apply
	body       bodyKind
	status     int          // on success; 0 is 200
	response   reflect.Type // type of the JSON response; nil: media applies
	media      string
	handler    handler
	kind       string // of the definitions that the handler serves; see namedRoutes
	takesCalls bool   // the key of a call trigger replaces a token
	standalone bool   // also available on a member that is not part of a cluster

	// auditAction is the action to record in the audit log before the operation runs. It is only set for operations
	// outside the replicated state, since changes to the state are recorded with the change.
	auditAction string
}

// patterns returns the paths in the format of ServeMux.
func (op operation) patterns() []string {
	switch op.path {
	case "/":
		return []string{"/{$}"}
	case "/ui/":
		return []string{"/ui", "/ui/"}
	case "/v1":
		return []string{"/v1", "/v1/{$}"} // clients may append a path to an address that ends with a slash
	}
	if strings.HasPrefix(op.path, pingPrefix) {
		return []string{op.path, op.path + "/{$}"} // curl would take a redirect for a success
	}
	return []string{op.path}
}

// bodyKind is the type of a request body.
type bodyKind uint8

const (
	bodyNone         bodyKind = iota
	bodyJob                   // a job
	bodyConfig                // the settings
	bodyJobs                  // a declaration, or a list of jobs
	bodyFile                  // a form with a file
	bodyStream                // a snapshot
	bodySecret                // the value of a secret
	bodyReceiver              // the address of a receiver
	bodyLogin                 // a token
	bodyLoginStart            // where a login leads
	bodyBulk                  // names of jobs
	bodyOptionalJobs          // like bodyJobs, but optional
	bodyMove                  // new schedules
	bodyNamed                 // a calendar, pause, resource or scope
	bodyValues                // parameters or results; optional
	bodyBackfill              // jobs and dates
	bodyOutput                // of a run elsewhere
	bodyAcknowledge           // a note, and for how long
	bodyAbsence               // how long a worker may be away
	bodyDismiss               // which work, and a note
	bodyArchive               // where the archive is
	bodyExchange              // the ID token of a CI system
	bodyToken                 // what a new token may do
	bodyHolidays              // a file in iCalendar, JSON or CSV
	bodyItemChoice            // names of items
	bodyItemRepair            // those, and values
	bodyItemRun               // those, values and a date
	bodyDecision              // a note and a digest; optional
)

// Combinations of common parameters.
var (
	prettyOnly       = []reflect.Type{typeOf[pretty]()}
	plainRead        = []reflect.Type{typeOf[consistent]()}
	prettyRead       = []reflect.Type{typeOf[consistent](), typeOf[pretty]()}
	plainWrite       = []reflect.Type{typeOf[idempotent]()}
	prettyWrite      = []reflect.Type{typeOf[idempotent](), typeOf[pretty]()}
	conditionalWrite = []reflect.Type{typeOf[conditional](), typeOf[idempotent](), typeOf[pretty]()}
)

func typeOf[T any]() reflect.Type { return reflect.TypeFor[T]() }

const (
	plainText = "text/plain"
	sse       = "text/event-stream"
	octets    = "application/octet-stream"
	anything  = "*/*"
)

// requirement is what an operation asks of its caller. The zero value asks nothing.
type requirement struct {
	role  access.Role
	reach reach
}

// reach says where a role is needed.
type reach uint8

const (
	anyone    reach = iota // nowhere, and no token
	anyCaller              // nowhere
	someScope              // in the scope of the object that the operation reads or changes
	allScopes              // in the whole cluster
)

var (
	public       = requirement{}
	knownCaller  = requirement{reach: anyCaller}
	readScope    = requirement{access.RoleRead, someScope}
	runScope     = requirement{access.RoleRun, someScope}
	writeScope   = requirement{access.RoleWrite, someScope}
	adminScope   = requirement{access.RoleAdmin, someScope}
	readCluster  = requirement{access.RoleRead, allScopes}
	writeCluster = requirement{access.RoleWrite, allScopes}
	adminCluster = requirement{access.RoleAdmin, allScopes}
)

// narrowParams are those of every operation that reads in some scope.
type narrowParams struct {
	Scope string `query:"scope" doc:"only what belongs to this scope"`
}

func (op operation) narrows() bool { return op.method == http.MethodGet && op.needs.reach == someScope }
