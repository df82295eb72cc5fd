package httpapi

import (
	"bytes"
	"io"
	"net/http"
	"net/url"
	"reflect"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/option"
)

// A write is obeyed whole, or refused: DELETE /v1/jobs/x?dry_run must not delete the job. This file refuses what a route
// does not declare, and the readers of bodies refuse unknown keys.

// everyWriteParams are accepted by all writes.
type everyWriteParams struct {
	pretty      // as in Dkron
	Strict bool `query:"strict"` // every write is
}

// writes reports whether an operation may change something.
func (op operation) writes() bool {
	return op.method != http.MethodGet || strings.HasPrefix(op.path, pingPrefix)
}

// checkObeyable refuses a write with a parameter, a condition or a body that its route would ignore.
func (c *call) checkObeyable() error {
	if !c.op.writes() {
		return nil
	}
	if err := c.checkQuery(); err != nil {
		return err
	}
	isConditional := len(c.params.IfMatch)+len(c.params.IfNoneMatch) > 0
	if isConditional && !slices.Contains(c.op.common, typeOf[conditional]()) {
		return check.Invalidf("If-Match and If-None-Match: this route checks no version: expected neither")
	}
	if c.op.body == bodyNone && c.op.method != http.MethodGet && c.r.ContentLength != 0 {
		return checkEmpty(c.r.Body)
	}
	return nil
}

func (c *call) checkQuery() error {
	if c.r.URL.RawQuery == "" {
		return nil
	}
	if _, err := url.ParseQuery(c.r.URL.RawQuery); err != nil { // c.query lacks what could not be parsed
		return check.Invalidf("the query cannot be read: %v", err)
	}
	declared := c.op.queryParams()
	for _, name := range check.SortedKeys(c.query) {
		i := slices.IndexFunc(declared, func(p param) bool {
			return p.name == name || (p.Type.Kind() == reflect.Map && strings.HasPrefix(name, p.name+"["))
		})
		if i < 0 {
			return unknownParam(name, declared)
		}
		if err := declared[i].checkWhole(c.query[name]); err != nil {
			return err
		}
	}
	return nil
}

// queryParams returns the parameters that a write takes in its query.
func (op operation) queryParams() (all []param) {
	for _, t := range slices.Concat([]reflect.Type{op.handler.params, typeOf[everyWriteParams]()}, op.common) {
		if t != nil {
			all = append(all, paramsOf(t)...)
		}
	}
	return slices.DeleteFunc(all, func(p param) bool { return p.in != "query" })
}

func unknownParam(name string, declared []param) error {
	var shown []string
	for _, p := range declared {
		if doc := p.Tag.Get("doc"); doc != "" && doc != "-" && !slices.Contains(shown, p.name) {
			shown = append(shown, p.name)
		}
	}
	return check.Invalidf("unknown parameter %s, so nothing was done: this route takes %s", check.Quote(name), check.AndList(shown))
}

// checkWhole refuses values of which the parser would ignore some, or guess the meaning.
func (p param) checkWhole(values []string) error {
	if len(values) > 1 && p.Type != typeOf[[]string]() {
		return check.Invalidf("%s is given %d times: expected it once", p.name, len(values))
	}
	if isFlag := p.Type == typeOf[bool]() || p.Type == typeOf[*bool](); isFlag && values[0] != "" {
		if _, err := option.ParseSwitch(values[0]); err != nil {
			return check.Invalidf("%s %s: %v", p.name, check.Quote(values[0]), err)
		}
	}
	return nil
}

// checkEmpty refuses a body that says anything. Many libraries send {} or null for none.
func checkEmpty(body io.Reader) error {
	start, _ := io.ReadAll(io.LimitReader(body, 64)) // after an error, the client is gone
	if slices.Contains([]string{"", "{}", "null"}, string(bytes.Join(bytes.Fields(start), nil))) {
		return nil
	}
	return check.Invalidf("this route takes no body, so nothing was done")
}
