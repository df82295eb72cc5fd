package option

import "maps"

// Below executor_config, an option that is left out means what it does in Dkron. Below the executor's own key, as in
// nats: {…}, it has the value of [Option.Short], which is then stored.

// FromShortSpelling returns the options to store for those below an executor's own key.
func FromShortSpelling(executor string, written map[string]string) map[string]string {
	return respell(executor, written, func(o Option) (unset, implied string) { return o.Short, o.Default })
}

// ToShortSpelling is the inverse of [FromShortSpelling].
func ToShortSpelling(executor string, stored map[string]string) map[string]string {
	return respell(executor, stored, func(o Option) (unset, implied string) { return o.Default, o.Short })
}

// respell writes out what an unset option means in one spelling, and drops what the other implies.
func respell(executor string, values map[string]string, meanings func(Option) (unset, implied string)) map[string]string {
	set, known := OfExecutor(executor)
	if !known || values == nil {
		return values
	}
	values = maps.Clone(values)
	for _, o := range set.Options {
		switch unset, implied := meanings(o); {
		case o.Short == "":
		case values[o.Name] == "":
			values[o.Name] = unset
		case values[o.Name] == implied:
			delete(values, o.Name)
		}
	}
	return values
}
