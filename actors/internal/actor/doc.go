// Package actor holds what package actors shares with the parts of the Dispatcher: the [Env] through which an actor
// reaches the world, the messages that the Dispatcher exchanges with other actors, the Dispatcher's probes and knobs,
// and the two kinds of time, [Uptime] and the cluster's [Clock]. It contains no actor. Begin with env.go.
//
// Package actors exports most of these types as aliases. An exported field or method of such a type is therefore
// public, which is why some operations are functions here. Traces and recordings write each type as actors.Name and
// match its fields by name, so the types that travel in messages keep their names and fields.
package actor
