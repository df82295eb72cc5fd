// Package scenarios embeds the scenarios that ship with the simulator. README.md in this folder
// documents the language.
package scenarios

import "embed"

// Files are the scenarios, by their path below this folder.
//
//go:embed *.scenario */*.scenario
var Files embed.FS
