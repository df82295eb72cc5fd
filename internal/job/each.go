package job

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/placement"
)

// MaxItems and MaxListBytes limit the list of a run: every server holds a record for each item. The size
// counts the texts.
const (
	MaxItems     = 1024
	MaxListBytes = 64 << 10
)

// Each makes a run do its work once for each item of a list. The zero value is a job without items. At most one of
// List, From and Shards is set; with a Name and none of them, the list is empty.
type Each struct {
	Name   string   // of the parameter that holds the item; "" only with Shards
	List   []string // the items: texts, or compact JSON for anything else
	From   string   // the path to a JSON list: in a parameter of the job, or else in the results of a needed job. See also [Followed]
	Shards int      // the items are the numbers from 0 to Shards-1

	// Params take their values from the item, so no caller gives them: Name itself, if it is declared, and those whose
	// From begins with Name. See [Job.WithParams].
	Params Params
}

// IsZero reports whether the job has no items.
func (e Each) IsZero() bool {
	return e.Name == "" && len(e.List) == 0 && e.From == "" && e.Shards == 0 && len(e.Params) == 0
}

// takes reports whether a parameter gets its value from the item.
func (e Each) takes(name string, p Param) bool {
	first, _, _ := strings.Cut(p.path(name), ".")
	return e.Name != "" && first == e.Name
}

// WithParams returns j with the parameters of its definition, divided between Params and Each.Params. Each.Name must be
// set first.
func (j Job) WithParams(all Params) Job {
	j.Params = maps.Clone(all)
	j.Each.Params = nil
	for name, p := range all {
		if j.Each.takes(name, p) {
			j.Each.Params = withEntry(j.Each.Params, name, p)
			delete(j.Params, name)
		}
	}
	if len(j.Params) == 0 && len(all) > 0 {
		j.Params = nil
	}
	return j
}

// AllParams is the inverse of WithParams. The result must not be modified.
func (j Job) AllParams() Params {
	if len(j.Each.Params) == 0 {
		return j.Params
	}
	all := maps.Clone(j.Each.Params)
	maps.Copy(all, j.Params)
	return all
}

// commandParams returns the parameters that an attempt gets: those of the definition, and the item.
func (j Job) commandParams() Params {
	all := j.AllParams()
	if _, declared := all[j.Each.Name]; declared || j.Each.Name == "" {
		return all
	}
	if j.Each.Shards > 0 {
		return withEntry(maps.Clone(all), j.Each.Name, Param{Type: ParamNumber})
	}
	return withEntry(maps.Clone(all), j.Each.Name, Param{})
}

// Items returns the list of a run. values are those of Params, and parents are in the order of Needs. Every item is
// checked as by [Each.Values]. The error has code Invalid, and says what is wrong with the list.
func (e Each) Items(values Values, parents []Parent) ([]string, error) {
	items, field := e.List, "each."+e.Name
	for i := range min(e.Shards, MaxItems) {
		items = append(items, strconv.Itoa(i))
	}
	if e.From != "" {
		list, origin, err := e.find(values, parents)
		if err != nil {
			return nil, check.Invalidf("%s: %v", field, err)
		}
		if items, err = parseList(list); err != nil {
			return nil, check.Invalidf("%s: %s: %v", field, origin, err)
		}
	}
	if len(items) > MaxItems {
		return nil, check.Fieldf(field, "%d items: must be at most %d", len(items), MaxItems)
	}
	size := 0
	for i, item := range items {
		if size += len(item); size > MaxListBytes {
			return nil, check.Fieldf(
				field, "too long: the items may total at most %d bytes; list references to the data instead",
				MaxListBytes,
			)
		}
		if _, err := e.Values(item); err != nil {
			return nil, check.Fieldf(field, "item %d: %v", i, err)
		}
	}
	return items, nil
}

// find returns the text that From leads to, and describes where that is.
func (e Each) find(values Values, parents []Parent) (text, origin string, err error) {
	name, _, _ := strings.Cut(e.From, ".")
	v, found := Value{}, false
	if i := slices.IndexFunc(values, func(v Value) bool { return v.Name == name }); i >= 0 {
		v, origin = values[i], "parameter "+check.Shorten(e.From)
		v.Text, found = valueAt(map[string]string{name: v.Text}, e.From)
		if !found && !v.Secret {
			return "", "", check.Invalidf("missing: expected a JSON list at %s", origin)
		}
	} else {
		if v, found, err = resultAt(Param{}, e.From, parents); err != nil {
			return "", "", err
		}
		if !found && slices.ContainsFunc(parents, func(p Parent) bool { return p.Job == e.From }) {
			return "", "", check.Invalidf("missing: %s has handed on no items; for a list in its results, write %[1]s.NAME",
				e.From)
		}
		if !found {
			return "", "", check.Invalidf("missing: no job in needs has the result %s", check.Shorten(e.From))
		}
		origin = fmt.Sprintf("%s from %s %d", check.Shorten(e.From), v.Job, v.Execution)
	}
	if v.Secret || v.Sealed != nil {
		return "", "", check.Invalidf("%s is secret, but items are shown to all who can read the job", origin)
	}
	return v.Text, origin, nil
}

// parseList returns the elements of a JSON list: strings unquoted, and all else as compact JSON.
func parseList(text string) (items []string, err error) {
	var list []json.RawMessage
	if !strings.HasPrefix(strings.TrimSpace(text), "[") {
		return nil, check.Invalidf(`%s is not a list: expected JSON such as ["a", "b"]`, check.Quote(text))
	}
	if !json.Valid([]byte(text)) || json.Unmarshal([]byte(text), &list) != nil {
		return nil, check.Invalidf(`%s is malformed: expected JSON such as ["a", "b"]`, check.Quote(text))
	}
	for i, raw := range list {
		if bytes.Equal(raw, []byte("null")) {
			return nil, check.Invalidf("item %d is null", i)
		}
		items = append(items, rawText(raw))
	}
	return items, nil
}

// Values returns the values that an item gives: itself under Name, and those of Params. They may total MaxValueBytes.
// The error has code Invalid.
func (e Each) Values(item string) (Values, error) {
	if e.Name == "" {
		return nil, nil
	}
	params, given := Job{Each: e}.commandParams(), Given{}
	for _, name := range params.Names() {
		p := params[name]
		if text, found := valueAt(map[string]string{e.Name: item}, p.path(name)); found {
			given.Values = withEntry(given.Values, name, text)
		} else if p.Default == nil {
			return nil, check.Invalidf("parameter %s: missing: expected %s at %s",
				name, p.expected(), check.Shorten(p.From))
		}
	}
	values, err := params.Resolve(given, Given{}, nil)
	for i := range values {
		if values[i].Source == SourceGiven {
			values[i].Source = SourceItem
		}
	}
	return values, err
}

// maxItemKey is the length in bytes up to which an item can name its results.
const maxItemKey = 128

// KeyedByText reports whether the results of a list's items are named by their texts: all are distinct, short, and
// neither empty nor objects or lists. Otherwise they are named by their indices.
func KeyedByText(items []string) bool {
	seen := make(map[string]bool, len(items))
	for _, item := range items {
		if item == "" || len(item) > maxItemKey || item[0] == '{' || item[0] == '[' || seen[item] {
			return false
		}
		seen[item] = true
	}
	return true
}

func (j Job) checkEach(ClusterConfig) error {
	e, field := j.Each, "each."+j.Each.Name
	if e.IsZero() {
		return nil
	}
	first, _, _ := strings.Cut(e.From, ".")
	source, isParam := j.Params[first]
	switch {
	case e.Shards < 0 || e.Shards > MaxItems:
		return check.Valuef("each", "%d: expected 1 to %d shards", e.Shards, MaxItems)
	case e.Shards != 0 && (e.From != "" || len(e.List) > 0), e.From != "" && len(e.List) > 0:
		return check.Fieldf("each", "expected only one of a list, from and a number of shards")
	case !isParamName.MatchString(e.Name) && (e.Name != "" || e.Shards == 0):
		return check.Entryf(
			"each", e.Name, "expected a name of up to 64 lower-case letters, digits and '_' that begins with a letter",
		)
	case e.Name == DateParam:
		return check.Fieldf(field, "every run has a date, as $ORRERY_DATE; choose another name")
	case slices.ContainsFunc(j.Needs, func(n Need) bool { return n.Job == e.Name }):
		return check.Fieldf(
			field, "is also the name of a job in needs, so from: would be ambiguous; choose another name",
		)
	case j.Targets == placement.TargetsAll || placement.AskedCount(j.Tags) > 1:
		return check.Fieldf("each", "each item runs on one member; remove targets, and the counts in tags")
	case e.From != "" && (slices.Contains(strings.Split(e.From, "."), "") || strings.ContainsAny(e.From, "[]$")):
		return check.Valuef(field+".from", "%s: expected a parameter, or a result such as customers.ids",
			check.Quote(e.From))
	case e.From != "" && !isParam && len(j.Needs) == 0 && first == e.Name:
		return check.Valuef(field+".from", "%s: the list and its items need different names", check.Quote(e.From))
	case e.From != "" && !isParam && len(j.Needs) == 0:
		return check.Valuef(field+".from", "%s: the job has no such parameter, and no needs with results",
			check.Quote(e.From))
	case isParam && source.Secret:
		return check.Valuef(
			field+".from", "%s: the parameter is secret, but items are shown to all who can read the job",
			check.Quote(e.From),
		)
	case e.From != "" && !isParam && j.Schedule != "" && j.Schedule != "@manually":
		return check.Valuef(
			field+".from",
			"%s: scheduled runs get no results; take the list from a parameter with a default, or remove the schedule",
			check.Quote(e.From),
		)
	}
	if err := j.checkItemParams(); err != nil || e.From != "" {
		return err
	}
	_, err := e.Items(nil, nil)
	return err
}

// checkItemParams checks how the parameters are divided between the run and its items.
func (j Job) checkItemParams() error {
	all := j.AllParams()
	for _, name := range all.Names() {
		_, ofRun := j.Params[name]
		_, ofItem := j.Each.Params[name]
		switch takes := j.Each.takes(name, all[name]); {
		case name == j.Each.Name && !takes:
			return check.Fieldf("params."+name+".from", "%s is the item of each; remove from, or choose another name",
				name)
		case takes && ofRun, !takes && ofItem:
			return check.Fieldf(
				"params."+name, "exactly the parameters that take their value from the item belong to each",
			)
		case takes && all[name].Secret:
			return check.Fieldf("params."+name, "cannot be secret, as items are shown to all who can read the job")
		}
	}
	return nil
}
