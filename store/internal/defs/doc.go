// Package defs holds the parsed form of what users define. A [Definition] is one version of a job. A [Catalog] has all
// named definitions: the calendars, pauses, resources and scopes. Both types are immutable, so the store and the actors
// share them without copying. The package writes no record; package catalog stores the named definitions.
//
// A ref identifies a named definition by kind and name, such as "calendar/holidays". The revision is a counter that
// grows with every change of a named definition. A command names the revision that it was computed from, so that the
// store can recognize an outdated command.
//
// Package store publishes Catalog and Definition as aliases, so they must gain no exported method or field: each would
// become public API for good. That is why operations that only the store needs are functions, such as [Current] and
// [WithSettings].
package defs
