package httpapi

import (
	"cmp"
	"encoding"
	"math"
	"net/http"
	"net/url"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/rehearse"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/runs"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/option"
)

// Each parameter is declared once, as a struct field. Its type and tags define how it is parsed, checked and
// described in the OpenAPI document:
//
//	query, header   its name
//	doc             its description; "-" omits the parameter from the document
//	enum            the accepted values
//	values          like enum, but checked elsewhere
//	default, max    for numbers and durations, whose minimum is 0
//
// A bool is true if it is present, unless its value is a word such as false or 0. A pointer is nil if the parameter is absent. A
// slice is repeatable, and a map collects the parameters name[key]. A struct may embed others, and check several
// fields together in a method validate.

// commonParams are parsed for every request. An operation lists those that apply to it in [operation.common].
type commonParams struct {
	conditional
	idempotent
	consistent
	pretty
}

type conditional struct {
	IfMatch     []string `header:"If-Match" doc:"required version of the job, calendar or pause; * is any"`
	IfNoneMatch []string `header:"If-None-Match" doc:"*: only if there is none of that name"`
}

type idempotent struct {
	Key    string `header:"Idempotency-Key" doc:"writes with the same key take effect once"`
	Issued string `header:"X-Orrery-Issued" doc:"time at which the write was first sent, in RFC 3339 format"`
}

type consistent struct {
	Consistent bool   `query:"consistent" doc:"linearizable read: the leader answers after confirming its leadership"`
	MinIndex   string `header:"X-Orrery-Index" doc:"value from an earlier response; this response will not be older"`
}

type pretty struct {
	Pretty bool `query:"pretty" doc:"indent the JSON"`
}

// listParams select the order and a range of a list.
type listParams struct {
	Order string `query:"_order" values:"ASC,DESC"`
	Start *int   `query:"_start" max:"2147483647" doc:"index of the first item, from 0"`
	End   *int   `query:"_end" max:"2147483647" doc:"index after the last item"`
}

func (q listParams) validate() error {
	if p := q.page(); p.End < p.Start {
		return check.Invalidf("_end %d: expected at least _start, %d", p.End, p.Start)
	}
	if !slices.Contains([]string{"", "ASC", "DESC"}, strings.ToUpper(q.Order)) {
		return check.Invalidf("_order %q: expected ASC or DESC", q.Order)
	}
	return nil
}

func (q listParams) page() gateway.Range {
	return gateway.Range{Start: valueOr(q.Start, 0), End: valueOr(q.End, math.MaxInt)}
}

func (q listParams) descending(defaultOrder string) bool {
	return strings.EqualFold(cmp.Or(q.Order, defaultOrder), "DESC")
}

func valueOr[T any](p *T, fallback T) T {
	if p == nil {
		return fallback
	}
	return *p
}

// createdParams select records by their creation time.
type createdParams struct {
	From api.Time `query:"from" doc:"only those created at or after this time"`
	To   api.Time `query:"to" doc:"only those created before this time"`
}

type dryRunParams struct {
	DryRun bool `query:"dry_run" doc:"only show what would change"`
}

// commaList is a parameter with several values, separated by commas or spaces.
type commaList []string

func (l *commaList) UnmarshalText(text []byte) error {
	*l = strings.FieldsFunc(string(text), func(r rune) bool { return r == ',' || r == ' ' })
	return nil
}

// numberText is a number whose maximum depends on the state. Its handler calls parseNumber.
type numberText string

func parseNumber(name, text string, limit int) (int, error) {
	n, err := strconv.Atoi(text)
	if err != nil || n < 0 || n > limit {
		return 0, check.Invalidf("%s %q: expected a number from 0 to %d", name, text, limit)
	}
	return n, nil
}

// isSet reports whether a flag is present and not false.
func isSet(values []string) bool {
	if len(values) == 0 {
		return false
	}
	on, err := option.ParseSwitch(values[0])
	return on || err != nil
}

// handler serves an operation.
type handler struct {
	run    func(*call) error
	params reflect.Type // the operation's own parameters; nil: none
}

func plain(run func(*call) error) handler { return handler{run: run} }

// withParams returns a handler that parses the parameters declared by P and passes them to run.
func withParams[P any](run func(*call, P) error) handler {
	return handler{params: reflect.TypeFor[P](), run: func(c *call) error {
		var params P
		if err := parseParams(&params, c.query, c.r.Header); err != nil {
			return err
		}
		return run(c, params)
	}}
}

// param is a struct field that declares a parameter.
type param struct {
	reflect.StructField
	name, in string // in is query or header
}

var paramCache sync.Map // []param by struct type

// paramsOf returns the parameters that a struct declares.
func paramsOf(t reflect.Type) (all []param) {
	if cached, ok := paramCache.Load(t); ok {
		return cached.([]param)
	}
	for _, field := range reflect.VisibleFields(t) {
		for _, in := range []string{"query", "header"} {
			if name := field.Tag.Get(in); name != "" {
				all = append(all, param{field, name, in})
			}
		}
	}
	paramCache.Store(t, all)
	return all
}

// parseParams sets and validates the struct that into points to. It ignores undeclared parameters: see
// [call.checkObeyable].
func parseParams(into any, query url.Values, header http.Header) error {
	v := reflect.ValueOf(into).Elem()
	for _, p := range paramsOf(v.Type()) {
		field, values := v.FieldByIndex(p.Index), query[p.name]
		if p.in == "header" {
			values = header.Values(p.name)
		}
		if field.Kind() == reflect.Map {
			field.Set(reflect.ValueOf(bracketed(query, p.name)))
		} else if err := p.parse(field, values); err != nil {
			return err
		}
	}
	if params, ok := into.(interface{ validate() error }); ok {
		return params.validate()
	}
	return nil
}

// bracketed returns the parameters of the form name[key]=value.
func bracketed(query url.Values, name string) map[string]string {
	found := map[string]string{}
	for param, values := range query {
		key, ok := strings.CutPrefix(param, name+"[")
		if key, closed := strings.CutSuffix(key, "]"); ok && closed {
			found[key] = values[0]
		}
	}
	return found
}

func (p param) parse(field reflect.Value, values []string) (err error) {
	text := p.Tag.Get("default")
	if len(values) > 0 {
		text = cmp.Or(values[0], text)
	}
	if field.Kind() == reflect.Pointer {
		if len(values) == 0 || (text == "" && p.Type.Elem().Kind() == reflect.Int) {
			return nil
		}
		field.Set(reflect.New(p.Type.Elem()))
		field = field.Elem()
	}
	switch into := field.Addr().Interface().(type) {
	case *bool:
		*into = isSet(values)
	case *[]string:
		*into = values
	case *int:
		limit, _ := strconv.Atoi(p.Tag.Get("max"))
		*into, err = parseNumber(p.name, cmp.Or(text, "0"), cmp.Or(limit, math.MaxInt))
	case *time.Duration:
		if err := (*api.Duration)(into).UnmarshalText([]byte(text)); err != nil {
			return check.Invalidf("%s %v", p.name, err)
		}
		if limit, _ := time.ParseDuration(p.Tag.Get("max")); *into < 0 || *into > limit {
			return check.Invalidf("%s %s: expected a duration from 0 to %s", p.name, *into, limit)
		}
	case encoding.TextUnmarshaler:
		if err := into.UnmarshalText([]byte(text)); err != nil {
			return check.Invalidf("%s %v", p.name, err)
		}
	default:
		if enum := p.Tag.Get("enum"); enum != "" && text != "" && !slices.Contains(strings.Split(enum, ","), text) {
			return check.Invalidf("%s %q: expected %s", p.name, text, check.OrList(strings.Split(enum, ",")))
		}
		field.SetString(text)
	}
	return err
}

// docVariables expands the lists in descriptions that other packages define.
var docVariables = strings.NewReplacer(
	"$causes", strings.Join(runs.Causes, ", "), "$faults", rehearse.FaultNames(), "$moveKey", rehearse.MoveKey,
)

// describeParams returns the OpenAPI description of the parameters that a struct declares.
func describeParams(t reflect.Type) (all []*huma.Param) {
	for _, p := range paramsOf(t) {
		d := &huma.Param{
			Name:        p.name,
			In:          p.in,
			Description: docVariables.Replace(p.Tag.Get("doc")),
			Schema:      &huma.Schema{Type: huma.TypeString},
		}
		switch reflect.Zero(p.Type).Interface().(type) {
		case int, *int, numberText:
			d.Schema.Type = huma.TypeInteger
		case bool, *bool:
			d.Schema.Type = huma.TypeBoolean
			d.AllowEmptyValue = true
		case map[string]string:
			d.Style = "deepObject"
			d.Explode = new(true)
			d.Schema = &huma.Schema{Type: huma.TypeObject, AdditionalProperties: d.Schema}
		}
		for value := range strings.FieldsFuncSeq(p.Tag.Get("enum")+p.Tag.Get("values"), func(r rune) bool {
			return r == ','
		}) {
			d.Schema.Enum = append(d.Schema.Enum, value)
		}
		if d.Description != "-" {
			all = append(all, d)
		}
	}
	return all
}
