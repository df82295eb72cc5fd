// Package timeflag reads the flags that take a time, a period or a duration.
//
// A time without a zone, such as "2027-03-01 08:00", is in the job's zone for some flags, in the cluster's zone for
// others, and in UTC for the rest. Scripts rely on these differences, so they cannot be removed. Instead, such a flag
// passes through a [Reader], which tells the user which zone applies.
package timeflag
