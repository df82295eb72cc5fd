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

// renamed lists the types that package orrery exports under another name.
var renamed = map[string]string{
	"execution.ID":    "ExecutionID",
	"schedule.Spec":   "ScheduleSpec",
	"option.Set":      "OptionSet",
	"option.Kind":     "OptionKind",
	"option.Values":   "OptionValues",
	"placement.Users": "ScopeUsers",
	"pause.Holds":     "PauseHolds",
	"pause.Plan":      "PausePlan",
	"pause.Window":    "PauseWindow",
}

// TypeName returns the name of a type as traces and recordings write it. It is the name that Go prints, except
// that the types of the domain are those of package orrery: []orrery.ExecutionID, not []execution.ID. Recordings
// of other releases find their types by this name.
func TypeName(t reflect.Type) string { return PublicName(t.String()) }

// PublicName is [TypeName] for a type that is already printed.
func PublicName(printed string) string {
	printed = storePackage.ReplaceAllString(printed, "store.")
	return domainType.ReplaceAllStringFunc(printed, func(name string) string {
		if own, ok := strings.CutPrefix(name, "restore."); ok { // they need the wire format, which orrery does not import
			return "store.Restore" + own
		}
		if public, ok := renamed[name]; ok {
			return "orrery." + public
		}
		return "orrery" + name[strings.IndexByte(name, '.'):]
	})
}
