// Package job is what a user defines: a [Job] with its defaults, validation and warnings, its parameters,
// retries, needs and notifications, and the settings of the cluster that apply to it.
//
// A job derives its schedule, placement and options from its fields, and leaves their rules to those
// packages. Checks that need other definitions, such as whether a needed job exists, are in package store.
package job
