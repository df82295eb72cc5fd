package agent

import "github.com/orrery-scheduler/orrery/cmd/internal/cluster/link"

// uplink implements [peers] for a [remoteWorker], with its links to the servers.
type uplink struct {
	*link.Worker
	m *remoteWorker
}

func (p uplink) liveServers() []string { return p.Servers() }

func (p uplink) tags() map[string]string { return p.Profile().Tags }

func (p uplink) CheckTags(own map[string]string) (err error) {
	profile := p.Profile()
	profile.Tags, err = p.m.workerTags(own)
	if err != nil {
		return err
	}
	return profile.Check()
}

func (p uplink) SetTags(own map[string]string) {
	if all, err := p.m.workerTags(own); err == nil { // otherwise the Roster repeats them, with the built-in ones
		p.Worker.SetTags(all)
	}
}

func (p uplink) CheckExecutors(names []string) error {
	profile := p.Profile()
	profile.Executors = names
	return profile.Check()
}

func (p uplink) SetExecutors(names []string) {
	p.Update(func(profile *link.Profile) { profile.Executors = names })
}

func (p uplink) setDrainTag(value string) {
	p.Update(func(profile *link.Profile) { profile.Draining = value != "" && value != tagStopping })
}
