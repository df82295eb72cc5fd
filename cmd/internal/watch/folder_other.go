//go:build !unix

package watch

import (
	"os"

	"github.com/orrery-scheduler/orrery/actors"
)

// stat describes a file. These systems have no ctime.
func stat(path string) (file foundFile, regular bool, err error) {
	info, err := os.Stat(path)
	if err != nil {
		return file, false, err
	}
	modified := info.ModTime().UTC()
	file.File = actors.File{Path: path, Size: info.Size(), Modified: modified, Changed: modified}
	return file, info.Mode().IsRegular(), nil
}
