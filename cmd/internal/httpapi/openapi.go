package httpapi

import (
	"encoding/json"
	"fmt"
	"net/http"
	"reflect"
	"regexp"
	"strconv"

	"github.com/danielgtaylor/huma/v2"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
)

// document builds the OpenAPI document from the table of operations and their types.
func document(version string) *huma.OpenAPI {
	schemas := huma.NewMapRegistry("#/components/schemas/", huma.DefaultSchemaNamer)
	doc := &huma.OpenAPI{
		OpenAPI: "3.1.0",
		Info:    &huma.Info{Title: "Orrery", Version: version, Description: "A distributed job scheduler, with Dkron's API"},
		Components: &huma.Components{
			Schemas: schemas,
			SecuritySchemes: map[string]*huma.SecurityScheme{
				"token":   {Type: "http", Scheme: "bearer"},
				"session": {Type: "apiKey", In: "cookie", Name: "orrery-8080", Description: "for browsers, set by POST /v1/session; the number is the port of the request"},
			},
		},
	}
	problem := schemas.Schema(reflect.TypeFor[api.Problem](), true, "")
	for _, op := range operations {
		o := &huma.Operation{
			Method: op.method, Path: op.path, OperationID: op.id, Summary: op.summary, Parameters: operationParams(op), RequestBody: bodyOf(op.body, schemas),
			Responses: map[string]*huma.Response{
				strconv.Itoa(max(op.status, http.StatusOK)): responseOf(op, schemas),
				"default": {Description: "what is wrong and what is expected", Content: map[string]*huma.MediaType{
					plainText: {Schema: &huma.Schema{Type: huma.TypeString}}, problemType: {Schema: problem},
				}},
			},
		}
		if op.takesCalls {
			o.Responses["202"] = responseOf(operation{summary: "the call is booked", response: typeOf[api.Accepted]()}, schemas)
		}
		if op.scope > ScopeNone {
			o.Security = []map[string][]string{{"token": {op.scope.String()}}, {"session": {op.scope.String()}}}
		}
		doc.AddOperation(o)
	}
	doc.Components.Schemas.Map()["JobDefinition"] = jobSchema(schemas)
	describeFields(doc, schemas)
	for _, event := range []reflect.Type{typeOf[BeginEvent](), typeOf[LostEvent](), typeOf[api.Event](), typeOf[api.Digest](), typeOf[OutputEvent](), typeOf[EndEvent](), typeOf[api.TestRunStart](), typeOf[api.TestRunEnd]()} {
		schemas.Schema(event, true, "") // event types, which no response refers to
	}
	return doc
}

func responseOf(op operation, schemas huma.Registry) *huma.Response {
	r := &huma.Response{Description: op.summary, Content: map[string]*huma.MediaType{}}
	if op.status == http.StatusNoContent {
		return r
	}
	if op.response == nil {
		r.Content[op.media] = &huma.MediaType{}
		return r
	}
	schema := schemas.Schema(op.response, true, "")
	if op.response.Kind() == reflect.Slice {
		schema.Nullable = false // lists may be empty, but never null
	}
	r.Content["application/json"] = &huma.MediaType{Schema: schema}
	return r
}

// jobSchema describes a job as written by clients: only name and executor are required, unknown fields are
// allowed and read-only ones are omitted.
func jobSchema(schemas huma.Registry) *huma.Schema {
	whole := schemas.Map()["Job"]
	d := &huma.Schema{Type: huma.TypeObject, Properties: map[string]*huma.Schema{}, Required: []string{"name", "executor"}, AdditionalProperties: true}
	for name, property := range whole.Properties {
		if !property.ReadOnly {
			d.Properties[name] = property
		}
	}
	texts := &huma.Schema{Type: huma.TypeArray, Items: &huma.Schema{Type: huma.TypeString}}
	d.Properties["schedule"] = &huma.Schema{
		Description: whole.Properties["schedule"].Description + ". With a list, the job is due whenever any of its schedules is",
		AnyOf:       []*huma.Schema{{Type: huma.TypeString}, texts},
	}
	d.Properties["executor_config"] = optionsSchema("Executor", orrery.ExecutorSets(), schemas)
	processors := optionsSchema("Processor", orrery.ProcessorSets(), schemas)
	d.Properties["processors"] = &huma.Schema{
		Type: huma.TypeObject, Nullable: true, Description: "options of each output processor, by name",
		AdditionalProperties: processors,
	}
	return d
}

// optionsSchema describes the options of any of the sets, each with its own schema, or of a plugin.
func optionsSchema(of string, sets []*orrery.OptionSet, schemas huma.Registry) *huma.Schema {
	options := &huma.Schema{Description: "options of one of these or of a plugin"}
	for _, set := range sets {
		s := &huma.Schema{Type: huma.TypeObject, Title: set.Name, Description: set.About, Properties: map[string]*huma.Schema{}}
		for _, o := range set.Options {
			s.Properties[o.Name] = optionSchema(o)
			if o.Required {
				s.Required = append(s.Required, o.Name)
			}
		}
		name := of + "Options-" + set.Name
		schemas.Map()[name] = s
		options.AnyOf = append(options.AnyOf, &huma.Schema{Ref: "#/components/schemas/" + name})
	}
	options.AnyOf = append(options.AnyOf, &huma.Schema{Type: huma.TypeObject, Title: "of a plugin", Nullable: true})
	return options
}

// optionSchema describes the accepted values of an option. Responses always contain strings.
func optionSchema(o orrery.Option) *huma.Schema {
	s := &huma.Schema{Description: o.About + " (" + o.Form() + ")"}
	if o.Default != "" {
		s.Default = o.Default
	}
	for _, word := range o.Words {
		s.Enum = append(s.Enum, word)
	}
	types := []string{huma.TypeString}
	switch o.Kind {
	case orrery.OptionSwitch, orrery.OptionShell:
		types = append(types, huma.TypeBoolean)
	case orrery.OptionDuration, orrery.OptionSize, orrery.OptionNumber:
		types = append(types, huma.TypeNumber)
	case orrery.OptionCodes, orrery.OptionStatuses:
		types = append(types, huma.TypeNumber, huma.TypeArray)
	case orrery.OptionCommand, orrery.OptionServers:
		types = append(types, huma.TypeArray)
	case orrery.OptionHeaders, orrery.OptionVariables, orrery.OptionJSON:
		types = append(types, huma.TypeArray, huma.TypeObject)
	}
	for _, t := range types {
		one := &huma.Schema{Type: t}
		if t == huma.TypeArray {
			one.Items = &huma.Schema{}
		}
		s.AnyOf = append(s.AnyOf, one)
	}
	return s
}

// bodyTypes has the bodies that their Go types describe.
var bodyTypes = map[bodyKind]reflect.Type{
	bodyConfig: typeOf[api.ClusterConfig](), bodySecret: typeOf[api.SecretValue](), bodyBulk: typeOf[api.Bulk](), bodyMove: typeOf[api.Moving](),
	bodyLogin: typeOf[api.Login](), bodyNamed: typeOf[api.Named](), bodyBackfill: typeOf[api.Backfill](),
}

func bodyOf(kind bodyKind, schemas huma.Registry) *huma.RequestBody {
	media, schema := "application/json", &huma.Schema{Ref: "#/components/schemas/JobDefinition"}
	switch kind {
	case bodyNone:
		return nil
	case bodyJobs, bodyOptionalJobs:
		list := &huma.Schema{Type: huma.TypeArray, Items: &huma.Schema{AnyOf: []*huma.Schema{schema, schemas.Schema(typeOf[api.Named](), true, "")}}}
		object := &huma.Schema{Type: huma.TypeObject, Properties: map[string]*huma.Schema{"jobs": list, "prune": {Type: huma.TypeBoolean}}}
		schema = &huma.Schema{OneOf: []*huma.Schema{list, object}}
	case bodyFile:
		media, schema = "multipart/form-data", &huma.Schema{
			Type: huma.TypeObject, Properties: map[string]*huma.Schema{"file": {Type: huma.TypeString, Format: "binary"}}, Required: []string{"file"},
		}
	case bodyStream:
		media, schema = octets, &huma.Schema{Type: huma.TypeString, Format: "binary"}
	case bodyOutput:
		media, schema = plainText, &huma.Schema{Type: huma.TypeString}
	case bodyValues:
		schema = &huma.Schema{Type: huma.TypeObject, Description: "values by name"}
	case bodyJob:
	default:
		schema = schemas.Schema(bodyTypes[kind], true, "")
	}
	body := &huma.RequestBody{Required: kind != bodyOptionalJobs && kind != bodyValues && kind != bodyOutput, Content: map[string]*huma.MediaType{media: {Schema: schema}}}
	if kind == bodyJob || kind == bodyNamed || kind == bodyJobs || kind == bodyOptionalJobs {
		body.Content["application/yaml"] = body.Content[media]
	}
	return body
}

var inPath = regexp.MustCompile(`\{(\w+)\}`)

func operationParams(op operation) (all []*huma.Param) {
	for _, found := range inPath.FindAllStringSubmatch(op.path, -1) {
		all = append(all, &huma.Param{Name: found[1], In: "path", Required: true, Schema: &huma.Schema{Type: huma.TypeString}})
	}
	if op.handler.params != nil {
		all = append(all, describeParams(op.handler.params)...)
	}
	for _, common := range op.common {
		all = append(all, describeParams(common)...)
	}
	return all
}

func (a *API) openapi(c *call) error {
	text, err := a.document()
	if err != nil {
		return fmt.Errorf("describe the API: %w", err)
	}
	c.w.Header().Set("Content-Type", "application/json; charset=utf-8")
	return c.send(http.StatusOK, text)
}

func marshalDocument(version string) ([]byte, error) { return json.Marshal(document(version)) }
