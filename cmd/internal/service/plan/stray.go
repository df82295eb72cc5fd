package plan

import (
	"cmp"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/api/definition"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
)

// decodeOne is [definition.DecodeJob], followed by [Text.ignoreStrays]. If a stray is ignored, unknown is nil, and the
// definition lists all ignored fields.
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

// ignoreStrays returns a job of the text without its strays, unless the text is strict. name is the job's name if it
// has none.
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
		j.Days = nil // its calendars may follow in the list, or be newer than k
		_, _, err := validateDefinition(c, &j, k.Config)
		if err != nil && mayMeanPlugin(&j) {
			j.Rules = rulesOfPlugin(k)
			_, _, err = validateDefinition(c, &j, k.Config)
		}
		return err
	})
}
