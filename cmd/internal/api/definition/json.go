package definition

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text/yaml"
	"github.com/orrery-scheduler/orrery/internal/check"
)

const (
	// maxElementBytes limits the size of one job in a JSON list. No valid job is that long.
	maxElementBytes = 1 << 20

	// maxValues limits the number of values in a job or other object. A decoded value may take a hundred times the
	// memory of its text, and a valid job has fewer.
	maxValues = 100_000

	// maxUnknown limits how many unknown fields are reported.
	maxUnknown = 20

	// maxNameBytes is the length above which the name of an unknown field is truncated.
	maxNameBytes = 256
)

// UnknownFields returns the error for the unknown fields that a decoder has returned, or nil if there are none.
func UnknownFields(paths []string) error {
	if len(paths) == 0 {
		return nil
	}
	return check.Invalidf("unknown fields: %s", strings.Join(paths, ", "))
}

// Decode decodes one JSON value into v. It skips unknown fields and returns their sorted paths, each with a
// suggestion if a known name is similar. Errors have code invalid and include the position and what is expected.
func Decode(data []byte, v any) (unknown []string, err error) {
	if decodeExact(data, v) {
		return nil, nil
	}
	if err := checkSyntax(data); err != nil {
		return nil, err
	}
	_, report := document(data).decode(v)
	if report.Errors != nil {
		return nil, report.Errors[0]
	}
	return unknownPaths(report), nil
}

// DecodeJobs decodes a JSON list of jobs, an [api.Declaration] or a single job. To limit memory use, it passes each
// job to each before it decodes the next; an error from each stops it and is returned. A bad value within a job does
// not stop it, but is listed in the job's [Definition]. So are its unknown fields, and unknown has only those outside of jobs.
// Other errors are as in [Decode]. d.Jobs is empty, or nil if there was no list.
func DecodeJobs(data []byte, each func(*Definition) error) (d api.Declaration, unknown []string, err error) {
	if err := checkSyntax(data); err != nil {
		return d, nil, err
	}
	job := func(element rawValue) error {
		d.Jobs = []api.Job{}
		if err := CheckSize(element.text); err != nil {
			return each(&Definition{
				Source: sourceOf(element),
				Errors: []error{errorAt(element.at, "a job of %v", err)},
			})
		}
		return each(fromJSON(element))
	}
	list := func(jobs rawValue) error {
		d.Jobs = []api.Job{}
		return jobs.each(func(_ int, _ string, element rawValue) error { return job(element) })
	}
	root := document(data)
	if root.first() == '[' {
		err = list(root)
		return d, unknown, err
	}
	if root.first() != '{' {
		return d, nil, errorAt(root.at, "expected a list of jobs or an object that contains one")
	}
	if len(data) <= maxElementBytes && CheckValues(data) == nil {
		// One pause may look like a declaration: it has jobs and scope.
		if v, _ := yaml.ParseJSONAt(data, root.at); kindOf(v) != "" {
			return d, nil, each(fromYAML(v))
		}
	}
	fields := declarationFields(&d)
	hasName, isDeclaration := false, false
	err = root.each(func(_ int, name string, value rawValue) error {
		into := fields[strings.ToLower(name)]
		hasName, isDeclaration = hasName || strings.EqualFold(name, "name"), isDeclaration || into != nil
		switch {
		case strings.EqualFold(name, "jobs") && value.first() == '[':
			return list(value)
		case into != nil:
			if err := CheckSize(value.text); err != nil {
				return errorAt(value.at, "%s: %v", name, err)
			}
			if _, report := value.decode(into); report.Errors != nil {
				return report.Errors[0]
			}
		case len(unknown) < maxUnknown:
			unknown = append(unknown, withSuggestion(name, check.Nearest(name, slices.Sorted(maps.Keys(fields)))))
		}
		return nil
	})
	if err == nil && hasName && !isDeclaration {
		unknown = nil
		err = job(root)
	}
	return d, unknown, err
}

// EachElement calls each for every element of a JSON list, passing a subslice of data. An error from each stops it
// and is returned; other errors are as in [Decode].
func EachElement(data []byte, each func(i int, element json.RawMessage) error) error {
	if err := checkSyntax(data); err != nil {
		return err
	}
	root := document(data)
	if root.first() != '[' {
		mismatch := &json.UnmarshalTypeError{Value: "null"}
		errors.As(json.Unmarshal(data, new([]json.RawMessage)), &mismatch)
		return errorAt(root.at, "found a JSON %s: expected a list", mismatch.Value)
	}
	return root.each(func(i int, _ string, element rawValue) error { return each(i, element.text) })
}

// CheckSize rejects an element of a JSON list that is too large to decode.
func CheckSize(element []byte) error {
	if len(element) > maxElementBytes {
		return fmt.Errorf("%d bytes of JSON: expected at most %d", len(element), maxElementBytes)
	}
	return CheckValues(element)
}

// CheckValues rejects JSON with too many values to decode in one piece.
func CheckValues(data []byte) error {
	values, quoted := 0, false
	for i := 0; len(data) > maxValues && i < len(data); i++ {
		switch c := data[i]; {
		case c == '\\':
			i++
		case c == '"':
			quoted = !quoted
		case !quoted && (c == ',' || c == '[' || c == '{'):
			values++
		}
	}
	if values > maxValues {
		return fmt.Errorf("%d values in JSON: expected at most %d", values, maxValues)
	}
	return nil
}

// checkSyntax validates JSON without allocating its values.
func checkSyntax(data []byte) error {
	var syntax *json.SyntaxError
	if json.Valid(data) || !errors.As(json.Unmarshal(data, &struct{}{}), &syntax) {
		return nil
	}
	return errorAt(text.At(data, min(int(syntax.Offset), len(data))), "%v", syntax)
}

// decodeExact is the fast path for valid JSON without unknown fields. If it returns false, v may be partly set.
func decodeExact(data []byte, v any) bool {
	d := json.NewDecoder(bytes.NewReader(data))
	d.DisallowUnknownFields()
	if d.Decode(v) != nil {
		return false
	}
	_, err := d.Token()
	return errors.Is(err, io.EOF)
}

// fromJSON decodes as much of a job as is valid.
func fromJSON(raw rawValue) *Definition {
	d := &Definition{Source: sourceOf(raw)}
	exact := struct {
		*api.Job
		Disabled *bool `json:"disabled"` // tells false from absent
	}{Job: &d.Job}
	if decodeExact(raw.text, &exact) && (d.Job.Name != "" || d.Job.Scope == "") { // a scope may have only keys that jobs have too
		if exact.Disabled != nil {
			d.Job.Disabled, d.Job.Enables = *exact.Disabled, !*exact.Disabled
		}
		return d
	}
	var report yaml.Report
	d.value, report = raw.decode(&d.Job)
	if kindOf(d.value) != "" {
		return fromYAML(d.value)
	}
	if report.Errors != nil {
		report.Unknown = nil
	}
	d.setErrors(report)
	return d
}

var indexToDot = strings.NewReplacer("[", ".", "]", "")

// unknownPaths returns the sorted paths of the unknown fields, such as needs.0.when.
func unknownPaths(r yaml.Report) (paths []string) {
	for _, field := range r.Unknown {
		parent := strings.TrimPrefix(indexToDot.Replace(strings.TrimSuffix(field.Path, field.Name)), ".")
		paths = append(paths, withSuggestion(parent+text.Shorten(field.Name, maxNameBytes), field.Suggestion))
	}
	slices.Sort(paths)
	return paths[:min(len(paths), maxUnknown)]
}

func withSuggestion(path, suggestion string) string {
	if suggestion == "" {
		return path
	}
	return path + " (did you mean " + suggestion + "?)"
}

// rawValue is an undecoded value within a valid JSON text. It splits a list of jobs in place, whereas a
// [json.Decoder] would hold two more copies of the list.
type rawValue struct {
	text []byte
	at   text.Position
	path string // such as jobs[3]
}

func document(data []byte) rawValue { return rawValue{text: data, at: startOfText} }

// decode is the slow path: it parses the value with positions and reports all errors.
func (r rawValue) decode(into any) (*yaml.Value, yaml.Report) {
	v, err := yaml.ParseJSONAt(r.text, r.at)
	if err != nil {
		return v, yaml.Report{Errors: []error{err}}
	}
	return v, decodeParsed(v, into, r.path)
}

// decodeParsed decodes the parsed value v into a Go value, with the type conversions of JSON rather than YAML. The path
// argument says where v is within its document.
func decodeParsed(v *yaml.Value, into any, path string) yaml.Report {
	joinSchedules(v, true)
	if v.Kind == yaml.List {
		for _, job := range v.Items() {
			joinSchedules(job, true)
		}
	}
	decode := func(v *yaml.Value, into any) yaml.Report { return v.DecodeJSON(into, path) }
	if job, isJob := into.(*api.Job); isJob {
		return readJob(v, job, decode)
	}
	return decode(v, into)
}

// first returns the first byte of the value, which determines its type.
func (r rawValue) first() byte { return bytes.TrimLeft(r.text, " \t\r\n")[0] }

// each calls do for every value of a list or an object, until do fails. In a list, name is "".
func (r rawValue) each(do func(i int, name string, value rawValue) error) error {
	open := r.first()
	end := bytes.IndexByte(r.text, open) + 1
	value, previous := rawValue{at: r.at}, 0
	for i := 0; ; i++ {
		var start int
		if start, end = yaml.NextJSON(r.text, end); start == end {
			return nil
		}
		name := ""
		if open == '{' {
			name = unquoteName(r.text[start:end])
			value.path = strings.TrimPrefix(r.path+"."+name, ".")
			start, end = yaml.NextJSON(r.text, end)
		} else {
			value.path = r.path + "[" + strconv.Itoa(i) + "]"
		}
		value.at = value.at.After(r.text[previous:start])
		value.text = r.text[start:end]
		previous = start
		if err := do(i, name, value); err != nil {
			return err
		}
	}
}

func unquoteName(quoted []byte) (name string) {
	if len(quoted) > maxNameBytes {
		return strings.ToValidUTF8(string(quoted[1:maxNameBytes]), "") + "…"
	}
	_ = json.Unmarshal(quoted, &name) // the syntax is valid
	return name
}
