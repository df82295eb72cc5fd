// Package supervisorpb has the generated messages between an agent and its supervisor, and the
// records of the supervisor's journal. Messages are length-delimited. The two sides may be of
// different releases, and ignore unknown fields.
package supervisorpb
