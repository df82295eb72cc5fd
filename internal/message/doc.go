// Package message holds messages and events of actors that cmd or sim must name, and that are not public. Each type is
// listed in actors.Kinds. Recordings write it as message.Name, so a type keeps its name once it is released.
package message
