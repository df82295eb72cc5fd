package api

import (
	"cmp"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Param declares a parameter of a job.
type Param struct {
	Type    string  `json:"type,omitempty" enum:"text,number,boolean,date" doc:"type of the value"`
	Choices Words   `json:"choices,omitempty" doc:"the accepted values"`
	Default *Scalar `json:"default,omitempty" doc:"without it, a value is required; '\"\"' makes any type optional"`
	From    string  `json:"from,omitempty" doc:"path to the value in a call, a message or the results of a needed job, such as 'head_commit.id' or 'import.rows'; '.' is the whole body. Default: the name"`
	Secret  bool    `json:"secret,omitempty" doc:"encrypt the value, and mask it wherever it is shown"`
	About   string  `json:"about,omitempty" doc:"description, shown in forms"`
}

func (c *conversion) param(name string, p Param) orrery.Param {
	w := orrery.Param{Choices: p.Choices, Default: (*string)(p.Default), From: p.From, Secret: p.Secret, About: p.About}
	if w.Type.UnmarshalText([]byte(p.Type)) != nil {
		c.fail(check.Valuef("params."+name+".type", "%q: expected text, number, boolean or date", p.Type))
	}
	return w
}

func fromParam(_ string, w orrery.Param) Param {
	return Param{Type: enumName(w.Type), Choices: w.Choices, Default: (*Scalar)(w.Default), From: w.From, Secret: w.Secret, About: w.About}
}

// Value is the value of a parameter in a run.
type Value struct {
	Name      string `json:"name"`
	Text      string `json:"text" doc:"[redacted] if it is secret"`
	Secret    bool   `json:"secret,omitempty"`
	Source    string `json:"source" enum:"given,result,root,default" doc:"given for this run, a result of a needed job, a parameter of the chain's first run, or the default"`
	Job       string `json:"job,omitempty" doc:"of a result"`
	Execution string `json:"execution,omitempty" doc:"of a result"`
}

// FromValues converts values and masks the secret ones.
func FromValues(values []*orrerypb.Value) (all []Value) {
	for _, v := range values {
		value := Value{v.GetName(), v.GetValue(), v.GetSecret(), cmp.Or(v.GetSource(), string(orrery.SourceGiven)), v.GetJob(), FormatID(v.GetExecution())}
		if value.Secret {
			value.Text = orrery.Redacted
		}
		all = append(all, value)
	}
	return all
}
