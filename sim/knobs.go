package sim

import (
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/internal/instrument"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/sim/raft"
	"github.com/orrery-scheduler/orrery/store"
)

// The knobs of the simulator itself.
const (
	knobCanary            = "canary"
	knobAddressPerServer  = "address-per-server"
	knobAcceptCorrupt     = "accept-corrupt"
	knobAcceptForeign     = "accept-foreign"
	knobForgetSync        = "forget-sync"
	knobHearNamesake      = "hear-namesake"
	knobIgnoreArchive     = "restore-ignores-archive"
	knobIgnoreLateArchive = "restore-ignores-late-archive"

	knobTrustCopy         = "trust-copy"
	knobHideClosedLink    = "hide-closed-link"
	knobShareIncarnations = "share-incarnations"
	knobHideLeftOut       = "hide-left-out"
)

// knobAcceptForged maps each kind of forged frame to the knob that accepts it.
var knobAcceptForged = map[string]string{corrupt: knobAcceptCorrupt, foreign: knobAcceptForeign}

var ownKnobs = instrument.Knobs{
	{
		Name:      knobCanary,
		Component: "simulator",
		Breaks:    "the history has one due time decided twice; if no promise catches this, no other result can be trusted",
	},
	{
		Name:      knobAddressPerServer,
		Component: "agent",
		Breaks:    "each server has another URL for a receiver of incidents, so a new leader does not know what was sent",
	},
	{Name: knobAcceptCorrupt, Component: "codec", Breaks: "frames with a wrong checksum are accepted"},
	{Name: knobAcceptForeign, Component: "codec", Breaks: "frames sealed for another cluster are accepted"},
	{
		Name:      knobHearNamesake,
		Component: "transport",
		Breaks:    "any agent with a member's name is accepted as that member restarted, even if gossip disagrees",
	},
	{Name: knobTrustCopy, Component: "agent", Breaks: "the copy of a remote worker passes for the original, restarted"},
	{Name: knobShareIncarnations, Component: "agent", Breaks: "a remote worker and its copy may have one incarnation"},
	{Name: knobHideClosedLink, Component: "link", Breaks: "the Roster does not learn that a remote worker is away"},
	{Name: knobHideLeftOut, Component: "Store", Breaks: "a due run on all members does not record whom it has left out"},
	{Name: knobIgnoreArchive, Component: "agent", Breaks: "a restore does not ask the archive what has run"},
	{Name: knobIgnoreLateArchive, Component: "agent", Breaks: "the leader learns nothing from an archive that is back"},
	{
		Name:      knobForgetSync,
		Component: "disk",
		Breaks:    "the disk reports writes as durable that are only in memory and are lost with the power",
	},
}

// Knobs returns all rules that a scenario can break, by name. If two packages use the
// same name, both rules are broken.
func Knobs() instrument.Knobs {
	all := slices.Concat(ownKnobs, dropKnobs, actors.Knobs, store.Knobs, raft.Knobs)
	slices.SortStableFunc(all, func(a, b instrument.Knob) int { return strings.Compare(a.Name, b.Name) })
	return all
}

// KnobNames returns the knobs that scenarios may set, without duplicates: [Knobs], and those that ignore a key.
func KnobNames() []string {
	var names []string
	for _, k := range slices.Concat(Knobs(), ignoredKnobs) {
		names = append(names, k.Name)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// For each key of a job and each setting of the cluster there is a knob that ignores it: the log contains the key, but
// the state machines apply the entry without it.

// ignorable has the messages whose fields are the keys.
var ignorable = map[string]protoreflect.MessageDescriptor{
	"job":     (&orrerypb.Job{}).ProtoReflect().Descriptor(),
	"retry":   (&orrerypb.Retry{}).ProtoReflect().Descriptor(),
	"notify":  (&orrerypb.Notify{}).ProtoReflect().Descriptor(),
	"cluster": (&orrerypb.ClusterConfig{}).ProtoReflect().Descriptor(),
}

var ignoredKnobs = func() (knobs instrument.Knobs) {
	for _, of := range []string{"job", "retry", "notify", "cluster"} {
		fields := ignorable[of].Fields()
		for i := range fields.Len() {
			key := string(fields.Get(i).Name())
			knobs = append(knobs, instrument.Knob{
				Name:      ignoredKnob(of, key),
				Component: "Store",
				Breaks:    "the key " + key + " of a " + of + " is ignored",
			})
		}
	}
	return knobs
}()

func ignoredKnob(of, key string) string {
	if of == "retry" && key == "max_ns" {
		key = "max_backoff" // max is the number of retries
	}
	return "ignore-" + of + "-" + strings.ReplaceAll(strings.TrimSuffix(key, "_ns"), "_", "-")
}

// withoutIgnoredKeys returns an entry as the state machines apply it.
func (w *World) withoutIgnoredKeys(content []byte) []byte {
	if !w.ignoring || len(content) == 0 {
		return content
	}
	entry, err := wire.DecodeEntry(content)
	if err != nil {
		panic("sim: " + err.Error())
	}
	for _, c := range entry.GetCommands() {
		if put := c.GetPutJob(); put != nil {
			w.ignore("job", put.GetJob().ProtoReflect())
			w.ignore("retry", put.GetJob().GetRetry().ProtoReflect())
			w.ignore("notify", put.GetJob().GetNotify().ProtoReflect())
		}
		for _, item := range c.GetFire().GetItems() {
			if w.knobs[knobHideLeftOut] && len(item.GetMembers()) > 0 {
				item.Members[0].Away = nil
			}
		}
		if set := c.GetSetClusterConfig(); set != nil {
			w.ignore("cluster", set.GetConfig().ProtoReflect())
		}
	}
	if content, err = wire.EncodeEntry(entry); err != nil {
		panic("sim: " + err.Error())
	}
	return content
}

func (w *World) ignore(of string, m protoreflect.Message) {
	fields := ignorable[of].Fields()
	for i := range fields.Len() {
		if f := fields.Get(i); m.IsValid() && w.knobs[ignoredKnob(of, string(f.Name()))] {
			m.Clear(f)
		}
	}
}

// An actor that waits for a message that never arrives stalls silently. To test that the promises notice stalls, there
// are knobs that drop all messages of one type to one actor, starting at dropFrom.

// dropFrom is late enough for every cluster to have a leader that has read the state.
const dropFrom = 10 * time.Second

var dropKnobs = func() (knobs instrument.Knobs) {
	for _, of := range []struct{ actor, messages string }{
		{"scheduler", "schedulerWake DueRead Proposed"},
		{"dispatcher", "dispatcherTick finishTurn Proposed ReadyRead Happened AttemptDone Heartbeat Verified"},
		{"executor", "ProcessEnded beat HeartbeatGranted AttemptDoneAck RunAttempt"},
		{"proposer", "Applied"},
		{"chain", "Happened OutboxRead"},
		{"notifier", "NotifyDone"},
		{"store", "ReadDue ReadReady"},
	} {
		for message := range strings.FieldsSeq(of.messages) {
			knobs = append(knobs, instrument.Knob{
				Name: dropKnob(of.actor, message), Component: strings.ToUpper(of.actor[:1]) + of.actor[1:],
				Breaks: "the " + of.actor + " stops receiving " + message + " after a normal start",
			})
		}
	}
	return knobs
}()

func dropKnob(actor, message string) string { return "lose-" + actor + "-" + message }

// knobDrops reports whether a knob drops a message.
func (l *modelAgent) knobDrops(actor string, msg any) bool {
	w := l.member.world
	return w.dropping && w.now >= dropFrom && w.knobs[dropKnob(actor, w.trace.nameOf(unwrap(msg)))]
}
