package filearg

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
)

// WriteAtomically lets write fill a temporary file in the folder of path, syncs that file, and renames it to path. So
// path never names an incomplete file, and stays untouched if write fails. Only the owner can read the new file.
func WriteAtomically(path string, write func(*os.File) error) error {
	f, err := os.CreateTemp(filepath.Dir(path), "."+filepath.Base(path)+".*")
	if failed := new(os.PathError); errors.As(err, &failed) { // name the user's path, not the temporary file
		return fmt.Errorf("write %s: %w", path, failed.Err)
	} else if err != nil {
		return err
	}
	if err := errors.Join(write(f), f.Sync(), f.Close()); err != nil {
		return errors.Join(err, os.Remove(f.Name()))
	}
	return os.Rename(f.Name(), path)
}

// CountingWriter writes to To, and counts the written bytes in Bytes.
type CountingWriter struct {
	To    io.Writer
	Bytes int64
}

// Write passes b on, and adds the number of bytes written to Bytes.
func (w *CountingWriter) Write(b []byte) (int, error) {
	n, err := w.To.Write(b)
	w.Bytes += int64(n)
	return n, err
}
