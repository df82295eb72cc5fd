//go:build !wasip1

package main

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

// savedLogin is what orrery login leaves for later commands. Each address has its own file, so a token is only sent
// where it came from. A login never selects the address: commands such as leave must keep meaning the local agent.
type savedLogin struct {
	Token string    `json:"token"`
	Until time.Time `json:"until"`
}

// maxLoginFile is many times the size of a savedLogin, in bytes.
const maxLoginFile = 4 << 10

// loginFile returns the path of the login for an address.
func loginFile(address string) (string, error) {
	dir, err := os.UserConfigDir()
	if !strings.Contains(address, "://") {
		address = "http://" + address
	}
	return filepath.Join(dir, "orrery", "logins", url.QueryEscape(strings.TrimRight(address, "/"))), err
}

// savedToken returns the token of the login for an address, or "" if there is none, it has expired or cannot be read.
func savedToken(address string) string {
	path, err := loginFile(address)
	if err != nil {
		return ""
	}
	var saved savedLogin
	if data, err := text.ReadFile(path, maxLoginFile); err != nil ||
		json.Unmarshal(data, &saved) != nil || time.Now().After(saved.Until) {
		return ""
	}
	return saved.Token
}

// saveLogin replaces the login for an address with a new file, which only the user can read.
func saveLogin(address string, saved savedLogin) error {
	path, err := loginFile(address)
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

// removeLogin removes the file of an address, if there is one.
func removeLogin(address string) error {
	path, err := loginFile(address)
	if err == nil {
		err = os.Remove(path)
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}
