package config

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// dkronLevels maps Dkron's other log levels to ours.
var dkronLevels = map[string]string{"trace": "debug", "warning": "warn", "fatal": "error", "panic": "error"}

// fromDkron finishes reading a Dkron configuration. Dkron converts the names of tags to lower case, and its
// jobs refer to them that way.
func (l *loader) fromDkron() {
	tags, _ := l.given.Get("tags").(map[string]any)
	lower := map[string]any{}
	for name, value := range tags {
		lower[strings.ToLower(name)] = value
	}
	l.given.Delete("tags")
	l.merge(map[string]any{"tags": lower})
}

// rename moves the values of alternative names to their keys, unless these are set in the same source.
func (l *loader) rename(values map[string]any) {
	for _, k := range keys {
		value, given := values[k.name]
		if k.aliasOf == "" || !given {
			continue
		}
		if _, both := values[k.aliasOf]; !both {
			values[k.aliasOf], l.where[k.aliasOf] = value, l.where[k.name]
		}
	}
}

// dkronOwnTags are the tags that a Dkron member always sets itself.
var dkronOwnTags = []string{"bootstrap", "expect", "port", "rpc_addr", "server", "version"}

// ownTags turns the tags that correspond to a configuration key into values of that key.
func (l *loader) ownTags(cfg *Config) {
	for _, t := range []struct {
		tag, key string
		value    *string
	}{{"dc", "datacenter", &cfg.Datacenter}, {"region", "region", &cfg.Region}} {
		value, ok := cfg.Tags[t.tag]
		if !ok {
			continue
		}
		delete(cfg.Tags, t.tag)
		switch {
		case !l.given.Exists(t.key):
			*t.value = value
			l.notice("tags: the tag %s sets the key %s to %s", t.tag, t.key, value)
		case *t.value != value:
			l.notice("tags: the tag %s=%s is ignored, because the key %s is %s", t.tag, value, t.key, *t.value)
		}
	}
	if !l.dkron {
		return
	}
	for _, name := range slices.Sorted(maps.Keys(cfg.Tags)) {
		if slices.Contains(dkronOwnTags, name) {
			delete(cfg.Tags, name)
			l.notice("tags: %s is ignored: each member sets it itself", name)
		}
	}
}

// checkDkron reports settings that Dkron accepts but that would be misinterpreted here.
func (c Config) checkDkron(p *checks) {
	// Dkron and Orrery both store their log and snapshots in the directory raft, and each would delete the other's.
	if c.DataDir == "" {
		return
	}
	if _, err := os.Stat(filepath.Join(c.DataDir, "raft", "raft.db")); err == nil {
		p.add("data-dir", c.DataDir,
			"contains the state of a Dkron server, which Orrery cannot read: expected another directory.\n"+
				"  To move the jobs, see docs/dkron.md")
	}
}
