// Package docs embeds the manual, so that the program orrery can show the pages of its own version.
package docs

import "embed"

// Files are the pages and their pictures, by their path below this folder. README.md has the contents.
//
//go:embed *.md pictures
var Files embed.FS
