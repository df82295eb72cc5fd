package concerns

import (
	"slices"

	"github.com/orrery-scheduler/orrery/internal/attention"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// missingSecrets adds the jobs that refer to secrets which are not set: those among some, or all for nil.
func (in *inspection) missingSecrets(among []uint64) {
	if among == nil {
		among = in.usersOfMissingSecrets()
	}
	for _, uid := range slices.Compact(slices.Sorted(slices.Values(among))) {
		j := in.watched(uid)
		if j == nil || !facts.IsEnabled(j) {
			continue
		}
		names := slices.DeleteFunc(slices.Clone(in.State.Definition(in.KV, uid, j.Version).Record.Secrets), in.hasSecret)
		if len(names) > 0 {
			in.add(j, attention.Secret, 0, in.now.UnixNano()).Secrets = names
		}
	}
}

func (in *inspection) hasSecret(name string) bool {
	_, set := in.KV.Get(records.Secrets.Key(name))
	return set
}

// usersOfMissingSecrets returns the uids of such jobs, as many as an answer has room for. It skips the users of the
// other secrets, so its cost does not grow with them.
func (in *inspection) usersOfMissingSecrets() (uids []uint64) {
	space := records.SecretUsers
	for next := space.Prefix; next != ""; {
		from := next
		next = ""
		in.KV.Scan(space.Prefix, from, func(key, _ string) bool {
			if name := key[len(space.Prefix) : len(key)-records.Digits-1]; in.hasSecret(name) {
				next = space.Of(name) + "\xff"
				return false
			}
			if uid := records.LastNumber(key); !in.HidesJob(uid) {
				uids = append(uids, uid)
			}
			return len(in.found)+len(uids) < maxConcerns
		})
	}
	return uids
}
