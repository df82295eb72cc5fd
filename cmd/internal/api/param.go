package api

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text/yaml"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Params declares the parameters of a job by name. Unlike other maps, it keeps the order of its keys in JSON and YAML.
type Params map[string]Param

var _ yaml.Ordered = Params(nil)

// SetOrder numbers the parameters. Sorted names need no numbers, so such a job equals the one that an
// older release stored.
func (ps Params) SetOrder(names []string) {
	sorted := slices.IsSorted(names)
	for i, name := range names {
		if p, declared := ps[name]; declared && !sorted {
			p.Position = uint32(i) + 1
			ps[name] = p
		}
	}
}

func (ps Params) MarshalJSON() ([]byte, error) {
	if ps == nil {
		return []byte("null"), nil
	}
	byPosition := func(a, b string) int {
		return cmp.Or(cmp.Compare(ps[a].Position, ps[b].Position), cmp.Compare(a, b))
	}
	var fields Fields
	for _, name := range slices.SortedFunc(maps.Keys(ps), byPosition) {
		fields = append(fields, Field{name, ps[name]})
	}
	return fields.MarshalJSON()
}

func (ps *Params) UnmarshalJSON(data []byte) error {
	if err := json.Unmarshal(data, (*map[string]Param)(ps)); err != nil || len(*ps) == 0 {
		return err
	}
	object, err := yaml.ParseJSONAt(data, text.Position{Line: 1, Column: 1})
	if err == nil {
		ps.SetOrder(object.Names())
	}
	return err
}

// Param declares a parameter of a job.
type Param struct {
	Type    string  `json:"type,omitempty" enum:"text,number,boolean,date" doc:"type of the value"`
	Choices Words   `json:"choices,omitempty" doc:"the accepted values"`
	Default *Scalar `json:"default,omitempty" doc:"without it, a value is required; '\"\"' makes any type optional"`
	From    string  `json:"from,omitempty" doc:"path to the value in a call, a message, the item of each or the results of a needed job, such as 'head_commit.id' or 'import.rows'; '.' is the whole body. Default: the name"`
	Secret  bool    `json:"secret,omitempty" doc:"encrypt the value, and mask it wherever it is shown"`
	Slash   string  `json:"slash,omitempty" enum:"default,allow,refuse" doc:"whether a value may have a '/' in a URL's path. Default: refuse, which fails the execution"`
	About   string  `json:"about,omitempty" doc:"description, shown in forms"`

	Position uint32 `json:"-"` // see [Params.SetOrder]
}

func (c *conversion) param(name string, p Param) job.Param {
	w := job.Param{
		Choices:  p.Choices,
		Default:  (*string)(p.Default),
		From:     p.From,
		Secret:   p.Secret,
		About:    p.About,
		Position: p.Position,
	}
	if w.Type.UnmarshalText([]byte(p.Type)) != nil {
		c.fail(check.Valuef("params."+name+".type", "%q: expected text, number, boolean or date", p.Type))
	}
	if w.Slash.UnmarshalText([]byte(p.Slash)) != nil {
		c.fail(check.Valuef("params."+name+".slash", "%q: expected allow or refuse", p.Slash))
	}
	if w.Type == job.ParamBoolean && w.Default != nil {
		w.Default = new(strings.ToLower(*w.Default)) // YAML also has True and TRUE
	}
	return w
}

func fromParam(_ string, w job.Param) Param {
	return Param{
		Type:     enumName(w.Type),
		Choices:  w.Choices,
		Default:  (*Scalar)(w.Default),
		From:     w.From,
		Secret:   w.Secret,
		Slash:    enumName(w.Slash),
		About:    w.About,
		Position: w.Position,
	}
}

// Value is the value of a parameter in a run.
type Value struct {
	Name      string `json:"name"`
	Text      string `json:"text" doc:"[redacted] if it is secret"`
	Secret    bool   `json:"secret,omitempty"`
	Source    string `json:"source" enum:"given,result,root,default,item" doc:"given for this execution, a result of a needed job, a parameter of the chain's first execution, the default, or the item"`
	Job       string `json:"job,omitempty" doc:"with the source result: the job that produced it"`
	Execution string `json:"execution,omitempty" doc:"with the source result: the execution that produced it"`
}

// FromValues converts values and masks the secret ones.
func FromValues(values []*orrerypb.Value) (all []Value) {
	for _, v := range values {
		value := Value{
			v.GetName(),
			v.GetValue(),
			v.GetSecret(),
			cmp.Or(v.GetSource(), string(job.SourceGiven)),
			v.GetJob(),
			FormatID(v.GetExecution()),
		}
		if value.Secret {
			value.Text = option.Redacted
		}
		all = append(all, value)
	}
	return all
}

// DescribeValues returns values as they are given on the command line: order=7 format=pdf.
func DescribeValues(values []Value) string {
	pairs := make([]string, len(values))
	for i, v := range values {
		pairs[i] = v.Name + "=" + v.Text
	}
	return strings.Join(pairs, " ")
}
