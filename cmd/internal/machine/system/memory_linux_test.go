package system

import (
	"testing"
	"testing/fstest"
)

func TestTheLowestMemoryLimitCounts(t *testing.T) {
	const machine = 1000
	for name, c := range map[string]struct {
		groups string
		files  map[string]string
		want   int64
	}{
		"no limit":    {"0::/user.slice\n", map[string]string{"user.slice/memory.max": "max\n"}, machine},
		"a container": {"0::/\n", map[string]string{"memory.max": "300\n"}, 300},
		"a service with a group for its agent": {"0::/system.slice/orrery.service/agent\n", map[string]string{
			"system.slice/orrery.service/agent/memory.max": "max\n", "system.slice/orrery.service/memory.max": "200\n",
		}, 200},
		"a container of version 1": {
			"5:cpu,cpuacct:/docker/1f\n4:memory:/docker/1f\n", map[string]string{"memory/memory.limit_in_bytes": "400\n"}, 400,
		},
	} {
		root := fstest.MapFS{}
		for file, text := range c.files {
			root[file] = &fstest.MapFile{Data: []byte(text)}
		}
		if got := lowestLimit(root, c.groups, machine); got != c.want {
			t.Errorf("%s: got %d, want %d", name, got, c.want)
		}
	}
}
