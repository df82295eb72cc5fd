package sim

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/orrery-scheduler/orrery/internal/heavytest"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/sim/search"
)

// notDrawn has the commands and keys that no topic of the generator draws, besides storedKeys, each with the reason.
var notDrawn = map[string]string{
	"command-note":          "the API sends it, and it only adds a row to the audit log",
	"command-stuck":         "the status service sends it, which the model does not run",
	"command-record-told":   "the leader sends it after a survey of the status, which the model does not run",
	"command-count-calls":   "the API sends it, and it only counts",
	"command-hold-for-test": "orrery job test sends it, whose process runs outside the cluster's attempts",
	"command-learn":         "it needs a rebuild while the bucket is away, which is too rare; swarm-restore-owed has it",
}

// TestTheGeneratorDrawsEveryCommandAndKey_heavy runs generated scenarios until their logs have had every command, every
// key of a job and every setting of the cluster. A new one needs a topic in sim/search.
func TestTheGeneratorDrawsEveryCommandAndKey_heavy(t *testing.T) {
	heavytest.Only(t)
	t.Parallel()
	missing := commandsAndKeys()
	for name := range notDrawn {
		if !missing[name] {
			t.Errorf("notDrawn has the unknown %s", name)
		}
	}
	maps.DeleteFunc(missing, func(name string, _ bool) bool { return notDrawn[name] != "" || storedKeys[name] != "" })
	const enough = 600
	for seed := uint64(1); seed <= enough && len(missing) > 0; seed++ {
		for _, commit := range run(t, search.Random(seed, Check), seed, Options{}).History.Commits {
			for _, c := range commit.Entry.GetCommands() {
				for _, name := range usedBy(c) {
					delete(missing, name)
				}
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(missing)) {
		t.Errorf("none of %d scenarios has %s: add it to a topic in sim/search", enough, name)
	}
}

var commandBodies = (&orrerypb.Command{}).ProtoReflect().Descriptor().Oneofs().ByName("body")

// keyName names a field as keyScenarios does.
func keyName(of string, field protoreflect.FieldDescriptor) string {
	return strings.TrimPrefix(ignoredKnob(of, string(field.Name())), "ignore-")
}

func commandsAndKeys() map[string]bool {
	all := map[string]bool{}
	for i := range commandBodies.Fields().Len() {
		all[keyName("command", commandBodies.Fields().Get(i))] = true
	}
	for _, knob := range ignoredKnobs {
		all[strings.TrimPrefix(knob.Name, "ignore-")] = true
	}
	return all
}

// usedBy returns the name of a command, and those of the keys that it sets.
func usedBy(c *orrerypb.Command) []string {
	names := []string{keyName("command", c.ProtoReflect().WhichOneof(commandBodies))}
	job := c.GetPutJob().GetJob()
	for of, m := range map[string]protoreflect.ProtoMessage{
		"job": job, "retry": job.GetRetry(), "notify": job.GetNotify(), "cluster": c.GetSetClusterConfig().GetConfig(),
	} {
		for field := range m.ProtoReflect().Range {
			names = append(names, keyName(of, field))
		}
	}
	return names
}
