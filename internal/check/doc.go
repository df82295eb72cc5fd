// Package check is how the domain rejects input: the error type and its codes, checks of single values and
// names, enumerations, and the wording that all messages share. It knows nothing about jobs.
//
// A check takes the field as its definition writes it, and returns nil or an [Error] with code [Invalid].
// The message has one line: the field, its value, and what would be accepted. A caller that
// needs the field asks [FieldOf], and never reads the message.
package check
