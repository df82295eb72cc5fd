package option

import (
	"encoding/json"
	"iter"
	"strconv"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/check"
)

// A pod template is read as plain JSON: Kubernetes knows its fields, and adds some with each release.

// DecodeJSON is the inverse of [CompactJSON]: numbers keep their spelling. It returns nil for invalid JSON.
func DecodeJSON(text string) (value any) {
	if !json.Valid([]byte(text)) {
		return nil
	}
	d := json.NewDecoder(strings.NewReader(text))
	d.UseNumber()
	_ = d.Decode(&value) // it is valid
	return value
}

// podPart is a value in a pod template. Whatever is absent, null or of another type reads as empty.
type podPart struct {
	value  any
	parent *podPart // nil for the whole template
	key    string   // in the parent, if that is an object
	index  int      // in the parent, if that is a list
}

func readPod(text string) *podPart { return &podPart{value: DecodeJSON(text)} }

func (p *podPart) isSet() bool { return p.value != nil && p.value != "" }

func (p *podPart) text() string {
	text, _ := p.value.(string)
	return text
}

func (p *podPart) object() map[string]any {
	object, _ := p.value.(map[string]any)
	return object
}

func (p *podPart) list() []any {
	list, _ := p.value.([]any)
	return list
}

// at returns the part at a path of keys, such as spec.nodeName.
func (p *podPart) at(path string) *podPart {
	for key := range strings.SplitSeq(path, ".") {
		p = &podPart{value: p.object()[key], parent: p, key: key}
	}
	return p
}

// children returns the items of a list, or the fields of an object in the order of their keys.
func (p *podPart) children() (all []*podPart) {
	for i, item := range p.list() {
		all = append(all, &podPart{value: item, parent: p, index: i})
	}
	for _, key := range check.SortedKeys(p.object()) {
		all = append(all, &podPart{value: p.object()[key], parent: p, key: key})
	}
	return all
}

// descendants yields everything below p.
func (p *podPart) descendants() iter.Seq[*podPart] {
	return func(yield func(*podPart) bool) { p.walk(yield) }
}

func (p *podPart) walk(yield func(*podPart) bool) bool {
	for _, child := range p.children() {
		if !yield(child) || !child.walk(yield) {
			return false
		}
	}
	return true
}

// isItemOf reports whether p is directly below a part with that key.
func (p *podPart) isItemOf(key string) bool { return p.parent != nil && p.parent.key == key }

// replace changes a part in its template. It must exist, and have a parent.
func (p *podPart) replace(value any) {
	if object := p.parent.object(); object != nil {
		object[p.key] = value
	} else {
		p.parent.list()[p.index] = value
	}
}

// path names a part for messages, as in pod.spec.containers[0].image.
func (p *podPart) path() string {
	switch {
	case p.parent == nil:
		return "pod"
	case p.parent.list() != nil:
		return p.parent.path() + "[" + strconv.Itoa(p.index) + "]"
	case isToken(p.key) && !strings.Contains(p.key, "."):
		return p.parent.path() + "." + check.Shorten(p.key)
	}
	return check.Key(p.parent.path(), p.key)
}

// steps returns the keys that lead to a part, with the index in brackets for an item of a list.
func (p *podPart) steps() []string {
	switch {
	case p.parent == nil:
		return nil
	case p.parent.list() != nil:
		return append(p.parent.steps(), "["+strconv.Itoa(p.index)+"]")
	}
	return append(p.parent.steps(), p.key)
}

// firstContainer returns the job's container in a whole template.
func (p *podPart) firstContainer() *podPart {
	containers := p.at("spec.containers")
	if len(containers.list()) == 0 {
		return &podPart{parent: containers}
	}
	return &podPart{value: containers.list()[0], parent: containers}
}

// containers returns the containers of a whole template, then its init containers.
func (p *podPart) containers() []*podPart {
	return append(p.at("spec.containers").children(), p.at("spec.initContainers").children()...)
}

// commandLine returns the words in command and args of a container or a probe, as parts and as texts.
func (p *podPart) commandLine() (parts []*podPart, words []string) {
	parts = append(p.at("command").children(), p.at("args").children()...)
	for _, part := range parts {
		words = append(words, part.text())
	}
	return parts, words
}
