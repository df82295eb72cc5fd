package search

import (
	"fmt"
	"strings"

	"github.com/orrery-scheduler/orrery/netsim"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// Random draws a scenario from the whole language: members, jobs with their options, clients, steps and faults. The
// salt switches topics on, which its description names. For every third salt it is [Faultless]. Within a release, equal
// salts give equal scenarios. All pass check, which must accept some.
func Random(salt uint64, check func(*scenario.Scenario) error) *scenario.Scenario {
	return random(salt, check).s
}

// Faultless draws a small scenario without faults or random clients. Its two to seven jobs combine many features, and
// steps edit them while work waits. It starts in any of a dozen zones between 2024 and 2040, mostly just before a
// midnight or a DST change. Within a release, equal salts give equal scenarios. All pass check, which must accept some.
func Faultless(salt uint64, check func(*scenario.Scenario) error) *scenario.Scenario {
	return generate(salt, false, check).s
}

func random(salt uint64, check func(*scenario.Scenario) error) *workload {
	return generate(salt, salt%3 != 0, check)
}

// triesOfTopics is how often the same topics are tried: enough that those whose options often clash are not drawn less,
// and few enough to get past those that an engine lacks.
const triesOfTopics = 5

// generate draws workloads until one is valid.
func generate(salt uint64, faulty bool, check func(*scenario.Scenario) error) *workload {
	m := &mutator{chance: netsim.Stream(salt, "random")}
	for {
		topics := m.selectTopics(faulty)
		for range triesOfTopics {
			w := m.drawWorkload(topics, faulty)
			if w.build(fmt.Sprintf("random-%d", salt)) == nil && check(w.s) == nil {
				return w
			}
		}
	}
}

// build turns the lines into the scenario, and adds the faults that belong to no topic.
func (w *workload) build(name string) (err error) {
	w.s, err = w.parse(name)
	if err != nil {
		return err
	}
	w.s.About = fmt.Sprintf("About %s.\nTopics: %s.",
		strings.Join(names(w.topics.subjects), " and "), strings.Join(names(w.topics.all), ", "))
	if !w.faulty {
		return nil
	}
	for _, at := range w.faultsAt {
		w.s.Faults = append(w.s.Faults, w.drawFaultAt(at))
	}
	for len(w.s.Faults) == 0 || w.half() {
		w.s.Faults = append(w.s.Faults, w.drawFault())
	}
	needsAll := w.s.UsesRestores() // a restore must be able to finish
	if w.members.Servers >= 3 && !needsAll && w.percent(40) {
		healed := w.s.Faults
		w.healCore()
		if mayKeepWrongTime(w.s) {
			w.s.Faults = healed
		}
	}
	return w.s.Check()
}

func (w *workload) parse(name string) (*scenario.Scenario, error) {
	return scenario.Parse(name, []byte(strings.Join(w.lines, "\n")+"\n"))
}
