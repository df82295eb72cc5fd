package option

import "testing"

func TestAPodEndsWithAllOfItsOwnContainers(t *testing.T) {
	const two = `{"spec": {"containers": [{}, {"name": "b", "image": "b"}]}}`
	for want, configs := range map[string][]map[string]string{
		"all":   {{"pod": two}, {"ends_with": "all"}},
		"first": {{}, {"pod": two, "ends_with": "first"}},
	} {
		for _, config := range configs {
			if got := EndsWith(kubernetesSet.Read(config)); got != want {
				t.Errorf("%v: ends with %s, want %s", config, got, want)
			}
		}
	}
}
