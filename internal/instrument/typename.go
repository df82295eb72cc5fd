package instrument

import (
	"reflect"
	"regexp"
	"strings"
)

// domainType matches a type of the domain as Go prints it.
var domainType = regexp.MustCompile(`\b(?:check|instrument|execution|schedule|option|placement|job|pause|access|restore)\.\w+`)

// storePackage matches the packages in store/internal that declare a public type of package store.
var storePackage = regexp.MustCompile(`\b(?:defs|index|upgrade|leader|backup)\.`)

// renamed lists the types of the domain that are written under another name.
var renamed = map[string]string{
	"execution.ID":    "orrery.ExecutionID",
	"schedule.Spec":   "orrery.ScheduleSpec",
	"option.Set":      "orrery.OptionSet",
	"option.Kind":     "orrery.OptionKind",
	"option.Values":   "orrery.OptionValues",
	"placement.Users": "orrery.ScopeUsers",
	"pause.Holds":     "orrery.PauseHolds",
	"pause.Plan":      "orrery.PausePlan",
	"pause.Window":    "orrery.PauseWindow",

	"placement.MemberStatus": "actors.MemberStatus",
}

// actorType matches a type of a package below actors/internal that declares messages.
var actorType = regexp.MustCompile(`\b(?:actor|dispatch|attempts|placing|duties|sessions)\.\w+`)

// inActors lists the types below actors/internal that are written as types of package actors, with their names there.
// The types of package actor are listed only if their name differs.
var inActors = map[string]string{
	"actor.LeaderClock":       "leaderClock",
	"actor.Presence":          "presence",
	"actor.Resends":           "resends",
	"actor.WorkerLife":        "workerLife",
	"attempts.finishTurn":     "finishTurn",
	"attempts.offerTimer":     "offerTimer",
	"dispatch.Dispatcher":     "Dispatcher",
	"dispatch.collected":      "collected",
	"dispatch.dispatcherTick": "dispatcherTick",
	"duties.burstNear":        "burstNear",
	"placing.fireOverdue":     "fireOverdue",
	"placing.pausesTurn":      "pausesTurn",
	"sessions.renewalTurn":    "renewalTurn",
}

// nameInActors returns the name under which a match of actorType is written.
func nameInActors(name string) string {
	if listed, ok := inActors[name]; ok {
		return "actors." + listed
	}
	if own, ok := strings.CutPrefix(name, "actor."); ok {
		return "actors." + own
	}
	return name
}

// TypeName returns the name of a type as traces and recordings write it. The types of a stored recording are found by
// this name, so it must stay when a type moves. It is the name that Go prints, except that the types of the domain
// begin with orrery: []orrery.ExecutionID, not []execution.ID. In the same way, messages that are declared below
// actors/internal begin with actors.
func TypeName(t reflect.Type) string { return PublicName(t.String()) }

// PublicName is [TypeName] for a type that is already printed.
func PublicName(printed string) string {
	printed = storePackage.ReplaceAllString(printed, "store.")
	printed = actorType.ReplaceAllStringFunc(printed, nameInActors)
	return domainType.ReplaceAllStringFunc(printed, func(name string) string {
		if own, ok := strings.CutPrefix(name, "restore."); ok {
			return "store.Restore" + own
		}
		if public, ok := renamed[name]; ok {
			return public
		}
		return "orrery" + name[strings.IndexByte(name, '.'):]
	})
}
