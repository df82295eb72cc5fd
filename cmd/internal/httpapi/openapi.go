package httpapi

import (
	"encoding/json"
	"net/http"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
)

// document builds the OpenAPI document from the table of operations and their types. It is exact, so tests can hold
// responses against it; [marshalDocument] publishes it.
func document(version string) *huma.OpenAPI {
	schemas := huma.NewMapRegistry("#/components/schemas/", huma.DefaultSchemaNamer)
	doc := &huma.OpenAPI{
		OpenAPI: "3.1.0",
		Info: &huma.Info{
			Title:       "Orrery",
			Version:     version,
			Description: "A distributed job scheduler, with Dkron's API",
		},
		Components: &huma.Components{
			Schemas: schemas,
			SecuritySchemes: map[string]*huma.SecurityScheme{
				"token": {Type: "http", Scheme: "bearer"},
				"session": {
					Type:        "apiKey",
					In:          "cookie",
					Name:        "orrery-8080",
					Description: "for browsers, set by POST /v1/session; the number is the port of the request",
				},
			},
		},
	}
	describeJob(schemas)
	failure := &huma.Response{
		Description: "what is wrong and what is expected: a problem if the header Accept names JSON, otherwise text",
		Content: map[string]*huma.MediaType{
			plainText:   {Schema: textSchema()},
			problemType: {Schema: schemas.Schema(typeOf[api.Problem](), true, "")},
		},
	}
	for _, op := range operations {
		o := &huma.Operation{
			Method: op.method, Path: op.path, OperationID: op.id, Summary: op.summary, Tags: []string{tagOf(op.path)},
			Parameters: operationParams(op), RequestBody: bodyOf(op.body, schemas),
			Responses: map[string]*huma.Response{
				strconv.Itoa(max(op.status, http.StatusOK)): responseOf(op, schemas),
				"4XX": failure,
				"5XX": failure,
			},
		}
		if op.takesCalls {
			o.Responses["202"] = responseOf(operation{
				summary:  "the call is booked",
				response: typeOf[api.Accepted](),
			}, schemas)
		}
		if op.needs != public {
			o.Security = []map[string][]string{
				{"token": {op.needs.role.String()}},
				{"session": {op.needs.role.String()}},
			}
		}
		if op.media == sse || op.media == "text/html" || strings.HasPrefix(op.path, "/debug/") {
			// A generated method could not use the response.
			o.Extensions = map[string]any{"x-internal": true}
		}
		doc.AddOperation(o)
	}
	for _, event := range []reflect.Type{
		typeOf[api.BeginEvent](), typeOf[api.LostEvent](), typeOf[api.Event](), typeOf[api.Digest](),
		typeOf[api.OutputEvent](), typeOf[api.EndEvent](), typeOf[api.TestRunStart](), typeOf[api.TestRunEnd](),
	} {
		schemas.Schema(event, true, "") // event types, which no response refers to
	}
	return doc
}

// marshalDocument returns the document with open schemas. A generated client rejects what its schemas do not allow, so
// closed ones would break it with the next field or state that a release adds.
func marshalDocument(version string) ([]byte, error) {
	doc := document(version)
	for _, s := range doc.Components.Schemas.Map() {
		openSchema(s)
	}
	return json.Marshal(doc)
}

// openSchema allows unknown fields, and moves the values of enumerations to their descriptions.
func openSchema(s *huma.Schema) {
	if s.AdditionalProperties == false {
		s.AdditionalProperties = true
	}
	if s.Items != nil { // only the list has a description
		s.Enum = append(s.Enum, s.Items.Enum...)
		s.Items.Enum = nil
	}
	if s.Enum != nil {
		values, _ := json.Marshal(s.Enum) // strings never fail
		s.Description = strings.TrimPrefix(s.Description+"; known values: "+string(values), "; ")
		s.Enum = nil
	}
	for _, property := range s.Properties {
		openSchema(property)
	}
}

// describeJob adds the one schema for reading and writing jobs. No field is required, since the parameter fields
// selects any of them, and those of [api.JobNow].
func describeJob(schemas huma.Registry) {
	job := schemas.Schema(typeOf[api.Job](), false, "")
	for name, property := range huma.SchemaFromType(schemas, typeOf[api.JobNow]()).Properties {
		property.Description += "; only with the parameter fields"
		if written := job.Properties[name]; written != nil {
			property.Description = "in requests, " + written.Description + ". In responses, " + property.Description
		} else {
			property.ReadOnly = true
		}
		job.Properties[name] = property
	}
	job.Required = nil
	job.PrecomputeMessages()
}

// tagOf returns the group of a route, of which generators make a class or a module: usually its first word.
func tagOf(path string) string {
	words := strings.FieldsFunc(path, func(r rune) bool { return r == '/' || r == ':' })
	switch {
	case strings.HasPrefix(path, "/ping/"):
		return "pings"
	case !strings.HasPrefix(path, "/v1/"):
		return "general"
	case words[1] == "jobs" && len(words) > 3 &&
		slices.Contains([]string{"executions", "bookings", "backfill"}, words[3]):
		words = words[2:]
	}
	for tag, others := range tags {
		if slices.Contains(others, words[1]) {
			return tag
		}
	}
	return words[1]
}

// tags has, for some groups, the other words that their paths start with.
var tags = map[string][]string{
	"jobs":       {"restore", "pause", "unpause"},
	"executions": {"busy", "stats"},
	"backfills":  {"backfill"},
	"schedules":  {"schedule", "upcoming", "rehearsal"},
	"cluster": {
		"members", "raft", "snapshot", "status", "overview", "audit", "events", "leader", "isleader", "leave", "join",
	},
}

func textSchema() *huma.Schema { return &huma.Schema{Type: huma.TypeString} }

func binarySchema() *huma.Schema { return &huma.Schema{Type: huma.TypeString, Format: "binary"} }

func responseOf(op operation, schemas huma.Registry) *huma.Response {
	r := &huma.Response{Description: op.summary, Headers: responseHeaders(op)}
	var schema *huma.Schema // without one, generators leave the body as it is
	media := op.media
	switch {
	case op.status == http.StatusNoContent:
		return r
	case op.response != nil:
		media, schema = "application/json", schemas.Schema(op.response, true, "")
		schema.Nullable = false // lists may be empty, but never null
	case media == plainText:
		schema = textSchema()
	case media == octets:
		schema = binarySchema()
	}
	r.Content = map[string]*huma.MediaType{media: {Schema: schema}}
	return r
}

// responseHeaders describes the headers that a successful response may have. Most follow from the parameters.
func responseHeaders(op operation) map[string]*huma.Header {
	params := operationParams(op)
	takes := func(name string) bool {
		return slices.ContainsFunc(params, func(p *huma.Param) bool { return p.Name == name })
	}
	all := map[string]*huma.Header{}
	add := func(applies bool, name, kind, description string) {
		if applies {
			all[name] = &huma.Header{Description: description, Schema: &huma.Schema{Type: kind}}
		}
	}
	isJob := op.response == typeOf[api.Job]()
	isList := op.response != nil && op.response.Kind() == reflect.Slice
	isRead := op.method == http.MethodGet
	add(
		takes(headerIndex) || takes(headerKey),
		headerIndex,
		huma.TypeString,
		"send it with a later read, whose response will not be older",
	)
	add(
		isJob || (isRead && (op.response == typeOf[api.NamedView]() || op.response == typeOf[api.ClusterConfig]())),
		"ETag",
		huma.TypeString,
		"the version, for If-Match",
	)
	add(isRead && isList, "X-Total-Count", huma.TypeInteger, "length of the whole list, if it is known")
	add(
		takes("before"),
		headerMore,
		huma.TypeInteger,
		"with limit: value of before for the next page; absent on the last",
	)
	add(
		takes("before") && takes("archive"),
		headerCompleteSince,
		huma.TypeString,
		"matching executions or entries that were created before this time may be missing, as they are no longer kept; absent if none is",
	)
	add(
		takes("before") && takes("archive"),
		headerGaps,
		huma.TypeString,
		"gaps in the history that may affect this page: a JSON list of objects with cause and, where known, from, "+
			"to, job, executions and audit_entries",
	)
	add(takes("before") && takes("jobs"), headerJobs, huma.TypeString, "with jobs: the pattern that was applied")
	add(op.takesCalls || takes("runoncreate"), headerExecution, huma.TypeString, "id of the execution that was started")
	add(takes("wait"), headerOutcome, huma.TypeString, "with wait: outcome of the execution, if it ended in time")
	add(takes("follow") && takes("after"), headerFollow, huma.TypeString, "value of after that continues this response")
	return all
}

// bodyTypes has the bodies that their Go types describe.
var bodyTypes = map[bodyKind]reflect.Type{
	bodyConfig:       typeOf[api.ClusterConfig](),
	bodySecret:       typeOf[api.SecretValue](),
	bodyReceiver:     typeOf[api.ReceiverAddress](),
	bodyBulk:         typeOf[api.Bulk](),
	bodyMove:         typeOf[api.Moving](),
	bodyLogin:        typeOf[api.Login](),
	bodyLoginStart:   typeOf[api.LoginStart](),
	bodyNamed:        typeOf[api.Named](),
	bodyBackfill:     typeOf[api.Backfill](),
	bodyToken:        typeOf[api.TokenRequest](),
	bodyArchive:      typeOf[api.ArchiveLocation](),
	bodyExchange:     typeOf[api.Exchange](),
	bodyAbsence:      typeOf[api.Absence](),
	bodyDismiss:      typeOf[api.Dismiss](),
	bodyAcknowledge:  typeOf[api.Acknowledge](),
	bodyItemChoice:   typeOf[api.ItemChoice](),
	bodyItemRepair:   typeOf[api.ItemRepair](),
	bodyItemRun:      typeOf[api.ItemRun](),
	bodyDecision:     typeOf[api.Decision](),
	bodyJob:          typeOf[api.Job](),
	bodyJobs:         typeOf[api.Declaration](),
	bodyOptionalJobs: typeOf[api.Declaration](),
}

var optionalBodies = []bodyKind{bodyOptionalJobs, bodyValues, bodyAcknowledge, bodyOutput, bodyDecision}

// bodyOf describes one form of each body. For alternatives, generators make a class for each and a union of them.
func bodyOf(kind bodyKind, schemas huma.Registry) *huma.RequestBody {
	body := &huma.RequestBody{Required: !slices.Contains(optionalBodies, kind)}
	media, schema := "application/json", binarySchema()
	switch kind {
	case bodyNone:
		return nil
	case bodyFile:
		media = "multipart/form-data"
		schema = &huma.Schema{
			Type:       huma.TypeObject,
			Properties: map[string]*huma.Schema{"file": schema},
			Required:   []string{"file"},
		}
	case bodyStream, bodyHolidays:
		media = octets
	case bodyOutput:
		media, schema = plainText, textSchema()
	case bodyValues:
		schema = &huma.Schema{Type: huma.TypeObject, AdditionalProperties: true, Description: "values by name"}
	default:
		schema = schemas.Schema(bodyTypes[kind], true, "")
	}
	switch kind {
	case bodyJob, bodyNamed:
		body.Description = "also accepted as application/yaml"
	case bodyJobs, bodyOptionalJobs:
		body.Description = "also accepted as application/yaml, or as the list alone, which may contain named definitions such as calendars"
	}
	body.Content = map[string]*huma.MediaType{media: {Schema: schema}}
	return body
}

var inPath = regexp.MustCompile(`\{(\w+)\}`)

func operationParams(op operation) (all []*huma.Param) {
	for _, found := range inPath.FindAllStringSubmatch(op.path, -1) {
		all = append(all, &huma.Param{Name: found[1], In: "path", Required: true, Schema: textSchema()})
	}
	if op.handler.params != nil {
		all = append(all, describeParams(op.handler.params)...)
	}
	if op.narrows() {
		all = append(all, describeParams(typeOf[narrowParams]())...)
	}
	for _, common := range op.common {
		all = append(all, describeParams(common)...)
	}
	return all
}
