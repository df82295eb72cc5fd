package savedlogin

import (
	"encoding/json"
	"errors"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
)

// Login is the content of one file: an API token, and the time at which it expires.
type Login struct {
	Token string    `json:"token"`
	Until time.Time `json:"until"`
}

// maxLoginFile limits how many bytes are read from the file of a login. A valid file is far smaller.
const maxLoginFile = 4 << 10

// Path returns the path of the file for an API address, whether or not the file exists. It fails if the user has no
// configuration directory.
func Path(address string) (string, error) {
	dir, err := os.UserConfigDir()
	if !strings.Contains(address, "://") {
		address = "http://" + address
	}
	return filepath.Join(dir, "orrery", "logins", url.QueryEscape(strings.TrimRight(address, "/"))), err
}

// Token returns the saved token for an API address. It returns "" if there is no login, or if the login has expired or
// cannot be read.
func Token(address string) string {
	path, err := Path(address)
	if err != nil {
		return ""
	}
	var saved Login
	if data, err := text.ReadFile(path, maxLoginFile); err != nil ||
		json.Unmarshal(data, &saved) != nil || time.Now().After(saved.Until) {
		return ""
	}
	return saved.Token
}

// Save stores the login for an API address in a file that only the user can read. It replaces an earlier login
// atomically.
func Save(address string, saved Login) error {
	path, err := Path(address)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	file, err := os.CreateTemp(filepath.Dir(path), ".new")
	if err != nil {
		return err
	}
	defer os.Remove(file.Name())
	if err := errors.Join(json.NewEncoder(file).Encode(saved), file.Close()); err != nil {
		return err
	}
	return os.Rename(file.Name(), path)
}

// Remove deletes the saved login for an API address, if there is one. It does not revoke the token.
func Remove(address string) error {
	path, err := Path(address)
	if err == nil {
		err = os.Remove(path)
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}
