// Package option describes the options of executors, processors and triggers. An option's value is always
// text. A [Set] lists the options of one executor, checks them, and reads them as [Values].
//
// The package also knows what such texts contain: shell commands, references to secrets and parameters,
// which [Fill] replaces, and credentials, which [Redact] hides. It runs nothing and stores no secret.
package option
