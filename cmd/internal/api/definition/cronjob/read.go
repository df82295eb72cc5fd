// Package cronjob converts the CronJobs of Kubernetes to jobs with the executor kubernetes. A job keeps the meaning of
// its CronJob, including the defaults, or a note says what differs. It does no I/O.
package cronjob

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	kubectl "go.yaml.in/yaml/v2"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text/yaml"
)

// Manifest is a CronJob as it was read, without any check.
type Manifest struct {
	Name      string
	Namespace string // "": not given

	fields map[string]any
}

// File is what [Read] has found in a text.
type File struct {
	CronJobs []Manifest
	Others   []string // the kind of each other object
	Doubt    error    // a likely mistake that kubectl overlooks, such as a key that is set twice; nil: none
}

// Read parses manifests in YAML or JSON, as returned by [text.Decode]. Each document is an object or a list of them.
// The error is of type [*text.Error].
func Read(data []byte) (File, error) {
	_, doubt := yaml.Parse(data) // its errors have a position and advice
	documents, err := decode(data)
	if err != nil {
		documents, err = decode(yaml.Repaired(data))
	}
	if err != nil {
		if at := templateAction.FindIndex(data); at != nil {
			return File{}, &text.Error{Position: text.At(data, at[0]), Text: unrendered}
		}
		return File{}, cmp.Or[error](doubt, &text.Error{Text: err.Error()})
	}
	f := File{Doubt: doubt}
	for _, document := range documents {
		f.add(normalized(document), "")
	}
	return f, nil
}

// templateAction matches what only Helm writes. A command may have other templates, as for kubectl's own output.
var templateAction = regexp.MustCompile(`\{\{[^{}]*(?:\.(?:Values|Release|Chart)\.|\b(?:include|define) \\?")`)

const unrendered = "found a Helm template: expected the output of `helm template` or `kubectl get cronjobs -o yaml`"

// decode returns the documents of a text. It uses the parsers of kubectl, since ours reads 0644, yes, merge keys and
// a backslash at the end of a line differently.
func decode(data []byte) ([]any, error) {
	asJSON := json.NewDecoder(bytes.NewReader(data))
	asJSON.UseNumber()
	if documents, err := decodeEach(asJSON.Decode); err == nil {
		return documents, nil
	}
	return decodeEach(kubectl.NewDecoder(bytes.NewReader(data)).Decode)
}

func decodeEach(next func(into any) error) (documents []any, err error) {
	for {
		var document any
		err := next(&document)
		if errors.Is(err, io.EOF) {
			return documents, nil
		}
		if err != nil {
			return nil, err
		}
		documents = append(documents, document)
	}
}

// normalized returns a deep copy with the types of package json, and without fields that are null.
func normalized(value any) any {
	switch value := value.(type) {
	case map[any]any:
		return normalizedMap(value)
	case map[string]any:
		return normalizedMap(value)
	case []any:
		items := make([]any, len(value))
		for i, item := range value {
			items[i] = normalized(item)
		}
		return items
	case int, int64, uint64, float64:
		if number, err := json.Marshal(value); err == nil {
			return json.Number(number)
		}
	}
	return value
}

func normalizedMap[K comparable](from map[K]any) map[string]any {
	fields := make(map[string]any, len(from))
	for name, value := range from {
		if value != nil {
			fields[fmt.Sprint(name)] = normalized(value)
		}
	}
	return fields
}

// versions have the same fields. The items of a CronJobList have no version.
var versions = []string{"", "batch/v1", "batch/v1beta1", "batch/v2alpha1"}

// add adds an object or a list. implied is the kind of an object that names none.
func (f *File) add(value any, implied string) {
	items, isList := value.([]any)
	fields, _ := value.(map[string]any)
	kind := cmp.Or(textAt(fields, "kind"), implied)
	version := textAt(fields, "apiVersion")
	switch {
	case value == nil:
	case isList:
		for _, item := range items {
			f.add(item, implied)
		}
	case strings.HasSuffix(kind, "List") && fields["items"] != nil:
		f.add(fields["items"], strings.TrimSuffix(kind, "List"))
	case kind != "CronJob":
		f.Others = append(f.Others, cmp.Or(kind, "a document without a kind"))
	case !slices.Contains(versions, version):
		f.Others = append(f.Others, "CronJob of "+version)
	default:
		f.CronJobs = append(f.CronJobs, Manifest{
			Name:      textAt(fields, "metadata", "name"),
			Namespace: textAt(fields, "metadata", "namespace"),
			fields:    fields,
		})
	}
}

// textAt returns the string at a path of fields, or "".
func textAt(value any, path ...string) string {
	for _, name := range path {
		fields, _ := value.(map[string]any)
		value = fields[name]
	}
	found, _ := value.(string)
	return found
}
