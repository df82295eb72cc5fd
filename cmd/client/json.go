package client

import (
	"bytes"
	"encoding/json"
	"maps"
	"reflect"
	"strings"
	"time"
)

// Duration is a [time.Duration] that is written as text, such as "1h30m0s". Where a field is a pointer to one, nil
// selects the default.
type Duration time.Duration

func (d Duration) String() string               { return time.Duration(d).String() }
func (d Duration) MarshalText() ([]byte, error) { return []byte(d.String()), nil }

func (d *Duration) UnmarshalText(text []byte) error {
	read, err := time.ParseDuration(string(text))
	*d = Duration(read)
	return err
}

// Amount is a whole number such as "4", a size such as "2GB" or, in Parallel, a percentage such as "10%".
type Amount string

// UnmarshalJSON accepts a number or a string.
func (a *Amount) UnmarshalJSON(data []byte) error {
	if json.Unmarshal(data, (*string)(a)) == nil {
		return nil
	}
	return json.Unmarshal(data, (*json.Number)(a))
}

// plainJob is a Job without its methods.
type plainJob Job

// UnmarshalJSON keeps unknown fields in Extra.
func (j *Job) UnmarshalJSON(data []byte) error {
	var extra map[string]json.RawMessage
	if err := json.Unmarshal(data, &extra); err != nil {
		return err
	}
	for field := range reflect.TypeFor[Job]().Fields() {
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		delete(extra, name)
	}
	if len(extra) > 0 {
		j.Extra = extra
	}
	return json.Unmarshal(data, (*plainJob)(j))
}

// MarshalJSON includes the fields in Extra.
func (j Job) MarshalJSON() ([]byte, error) {
	known, err := json.Marshal(plainJob(j))
	if err != nil || len(j.Extra) == 0 {
		return known, err
	}
	all := maps.Clone(j.Extra)
	if err := json.Unmarshal(known, &all); err != nil {
		return nil, err
	}
	return json.Marshal(all)
}

// Each gives a job items. Set one of List, From and Shards.
type Each struct {
	Name   string // of the parameter that gets the item; optional with Shards
	List   []any  // strings, numbers or objects; numbers are read as [json.Number]
	From   string // path to a JSON list in a result or a parameter, such as "customers.ids"
	Shards int    // the items are the numbers from 0 to Shards-1
}

// MarshalJSON writes the form of definitions.
func (e Each) MarshalJSON() ([]byte, error) {
	var items any = append([]any{}, e.List...)
	switch {
	case e.From != "":
		items = map[string]string{"from": e.From}
	case e.Shards != 0 && e.Name == "":
		return json.Marshal(e.Shards)
	case e.Shards != 0:
		items = e.Shards
	}
	return json.Marshal(map[string]any{e.Name: items})
}

// UnmarshalJSON reads the form of definitions.
func (e *Each) UnmarshalJSON(data []byte) error {
	var named map[string]json.RawMessage
	*e = Each{}
	if json.Unmarshal(data, &named) == nil {
		for name, items := range named {
			e.Name = name
			data = items
		}
	}
	var source struct{ From string }
	if json.Unmarshal(data, &e.Shards) == nil || json.Unmarshal(data, &source) == nil {
		e.From = source.From
		return nil
	}
	d := json.NewDecoder(bytes.NewReader(data))
	d.UseNumber()
	return d.Decode(&e.List)
}
