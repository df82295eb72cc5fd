// Package docs embeds the manual, so that the program orrery can show the pages of its own version.
package docs

import "embed"

// Files are the pages and their pictures, by their path below this folder. README.md has the contents. No two
// pages of the folders have the same name, since the served manual has no folders.
//
//go:embed *.md start jobs fix operate access integrate reference pictures
var Files embed.FS
