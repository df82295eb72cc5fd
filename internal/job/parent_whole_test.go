package job

import (
	"fmt"
	"strings"
	"testing"
)

func TestADefaultAppliesOnlyIfNobodyWroteTheValue(t *testing.T) {
	byMember := Parent{Results: map[string]string{"port": `{"a":"80"}`}, Partial: []string{"port", "zone"}}
	outputs := Parent{Stdout: []byte(`{"a":"{\"id\":7}","b":"x"}`), Several: true}
	single := Parent{Stdout: []byte(`{"a":"{\"id\":7}","b":""}`), Several: true}
	for name, c := range map[string]struct {
		parent     Parent
		from, want string
	}{
		"a result that lacks members":      {byMember, "port", "lacks some"},
		"a member that has fitted":         {byMember, "port.a", "v=80 from"},
		"a member that has not":            {byMember, "port.b", "lacks some"},
		"a result that is left out":        {byMember, "zone", "lacks some"},
		"a result that nobody wrote":       {byMember, "other", "by default"},
		"a result whose name was not kept": {Parent{Partial: []string{UnknownResults}}, "p.rows", "lacks some"},
		"only stderr":                      {Parent{Output: []byte(`{"id":1}`), NoStdout: true}, "output.id", "by default"},
		"the end of the output":            {Parent{Output: []byte("end"), Cut: true}, "output", "not handed on whole"},
		"a path into that":                 {Parent{Output: []byte("1}"), Cut: true}, "output.id", "not handed on whole"},
		"masked output":                    {Parent{Output: []byte("a [redacted]")}, "output", "masked"},
		"JSON that a mask has spoiled":     {Parent{Output: []byte(`{"id":1,"pin":[redacted]}`)}, "output.id", "masked"},
		"a mask beside the path":           {Parent{Output: []byte(`{"pin":"[redacted]"}`)}, "output.id", "by default"},
		"a path into one output":           {outputs, "output.a.id", "v=7 from"},
		"a path without its item":          {outputs, "output.id", "names no item"},
		"a path without its only item":     {single, "output.id", "v=7 from"},
		"a path that this item lacks":      {single, "output.other", "by default"},
	} {
		c.parent.Job = "p"
		c.parent.Exact = true
		none := "none"
		got := fmt.Sprint(Params{"v": {From: c.from, Default: &none}}.Resolve(Given{}, Given{}, []Parent{c.parent}))
		if !strings.Contains(got, c.want) {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

func TestAParameterThatHidesAListIsWarnedOf(t *testing.T) {
	j := Job{Needs: []Need{{Job: "a"}}, Params: Params{"a": {}}, Each: Each{Name: "id", From: "a.ids"}}
	if got := fmt.Sprint(j.warnEach()); !strings.Contains(got, "reads the parameter a") {
		t.Errorf("got %s", got)
	}
}
