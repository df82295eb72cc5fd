package definitions

import (
	"context"
	"fmt"
	"io"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/output"
)

// CurrentNamed fetches the cluster's definitions other than jobs, without the pauses that have ended. If scope is not
// empty, it returns only the definitions that belong to that scope.
func CurrentNamed(ctx context.Context, c *client.Client, scope string) (named []api.Named, err error) {
	for _, kind := range api.NamedKinds {
		all, err := c.ListNamed(ctx, kind)
		if err != nil {
			return nil, err
		}
		for _, v := range all {
			if (kind != api.KindPause || v.Window != nil) && (scope == "" || v.Definition.Scope == scope) {
				named = append(named, v.Definition)
			}
		}
	}
	return named, nil
}

// Export prints definitions in a form that `job apply` accepts, with the jobs last. format must be "yaml" or "json".
// keys selects Orrery's or Dkron's spelling.
func Export(w io.Writer, format string, keys api.Keys, jobs []api.Job, named ...api.Named) error {
	all := []any{}
	for _, n := range named {
		all = append(all, keys.Named(n))
	}
	for _, job := range jobs {
		all = append(all, keys.Job(job))
	}
	switch format {
	case "json":
		return output.WriteJSON(w, all)
	case "yaml":
		for i, one := range all {
			if i > 0 {
				fmt.Fprintln(w, "---")
			}
			if err := output.WriteYAML(w, one); err != nil {
				return err
			}
		}
		return nil
	}
	return exit.Usagef("--output %q: expected yaml or json", format)
}
