package filearg

import (
	"fmt"
	"io"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
)

// Name returns what messages call a file: its path, or "stdin" for "-".
func Name(path string) string {
	if path == "-" {
		return "stdin"
	}
	return path
}

// Expand returns the YAML and JSON files below a folder, or path itself if it is a file or "-". A folder without such
// files is an error.
func Expand(path string) (files []string, err error) {
	if path == "-" {
		return []string{path}, nil
	}
	files, err = text.Files(path, ".yml", ".yaml", ".json")
	if err == nil && len(files) == 0 {
		err = fmt.Errorf("%s: contains no .yml, .yaml or .json file", path)
	}
	return files, err
}

// ReadText reads a text file, or stdin for "-", and returns it as UTF-8. It fails if there are more than limit bytes.
func ReadText(stdin io.Reader, path string, limit int64) ([]byte, error) {
	if path == "-" {
		return text.Read(stdin, Name(path), limit)
	}
	return text.ReadFile(path, limit)
}
