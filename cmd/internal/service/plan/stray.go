package plan

import (
	"cmp"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/api/definition"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
)

// decodeOne decodes a single job, and drops keys with unsuitable values as [Text.ignoreStrays] describes. The second
// result lists the unknown fields. If a key was dropped, that result is nil, and the definition's Unknown field lists
// all ignored fields instead.
func decodeOne(
	c *gateway.Client, k gateway.Catalog, t Text, name string,
) (read *definition.Definition, unknown []string, err error) {
	whole, unknown, err := definition.DecodeJob(t.Bytes, t.YAML)
	if err != nil {
		return nil, nil, err
	}
	read = t.ignoreStrays(c, k, whole, name)
	if read != whole {
		unknown = nil
	}
	return read, unknown, nil
}

// ignoreStrays returns a decoded job without its strays: keys that earlier releases ignored, and whose values are
// invalid today, such as "env: production". Nothing is dropped if t.Strict is set. The name argument is used if the job
// has no name of its own.
//
// Only the definition decides what is a stray. A valid value that the cluster refuses, such as a user that the scope
// does not allow, remains an error.
func (t Text) ignoreStrays(
	c *gateway.Client, k gateway.Catalog, read *definition.Definition, name string,
) *definition.Definition {
	if t.Strict {
		return read
	}
	return read.IgnoreStrays(func(j api.Job) error {
		j.Name = cmp.Or(j.Name, name)
		j.Days = nil // the job's calendars may come later in the list, or be newer than the catalog k
		_, _, err := validateDefinition(c, &j, k.Config)
		if err != nil && mayMeanPlugin(&j) {
			j.Rules = rulesOfPlugin(k)
			_, _, err = validateDefinition(c, &j, k.Config)
		}
		return err
	})
}
