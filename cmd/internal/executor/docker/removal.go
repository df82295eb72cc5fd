package docker

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/durable"
)

// An engine can be away for longer than a supervisor lives, and the journal forgets an attempt once the cluster has its
// result. So each container that still has to be removed gets a note: a file with its name in [Executor.Notes]. Every
// supervisor of the member acts on all notes, since a second removal does no harm.

// access says how to reach the engine of a container. It is the content of a note.
type access struct {
	Docker string `json:"docker"` // the member's settings when the attempt started
	RunAs  string `json:"run_as"`
}

// isAway reports whether a request has failed without an answer of the engine.
func isAway(err error) bool { return err != nil && statusOf(err) == 0 }

// cleanUp removes a container. If the engine is away, the removal is repeated in the background, so that the attempt's
// end is still reported.
func (x *Executor) cleanUp(c *container) error {
	err := c.remove()
	if !isAway(err) {
		x.deleteNote(c)
		return err
	}
	noteErr := x.note(c)
	x.keepRemoving(c)
	return errors.Join(fmt.Errorf("%w; trying again until the engine answers", err), noteErr)
}

// cleanUpResumed is cleanUp for the container of an earlier supervisor. It writes the note first: the attempt's end may
// have been reported already, and this supervisor can then exit at any moment.
func (x *Executor) cleanUpResumed(c *container) error {
	noteErr := x.note(c)
	return errors.Join(x.cleanUp(c), noteErr)
}

// note writes the note of a container. It gives up if the disk hangs.
func (x *Executor) note(c *container) error {
	if err := x.disk.Do(func() error { return x.writeNote(c) }); err != nil {
		return fmt.Errorf("note the container %s for the next supervisor: %w", c.name, err)
	}
	return nil
}

// deleteNote has the note of a container deleted, if there is one. If the note stays, the removal is only repeated.
func (x *Executor) deleteNote(c *container) {
	x.disk.Add(func() { _ = os.Remove(filepath.Join(x.Notes, c.name)) })
}

func (x *Executor) writeNote(c *container) error {
	if err := os.MkdirAll(x.Notes, 0o700); err != nil {
		return err
	}
	f, err := os.OpenFile(filepath.Join(x.Notes, c.name), os.O_WRONLY|os.O_CREATE, 0o600) // an earlier note is the same
	if err != nil {
		return err
	}
	defer f.Close()
	if err := json.NewEncoder(f).Encode(c.access); err != nil {
		return err
	}
	return errors.Join(durable.Sync(f), durable.SyncFolder(x.Notes), durable.SyncFolder(filepath.Dir(x.Notes)))
}

// keepRemoving repeats the removal of a container in the background until the engine answers, and then deletes its note.
// It does nothing if that is already under way.
func (x *Executor) keepRemoving(c *container) {
	if _, isUnderWay := x.removing.LoadOrStore(c.name, true); isUnderWay {
		return
	}
	go func() {
		err := c.remove()
		for ; isAway(err); err = c.remove() {
			time.Sleep(retryInterval)
		}
		if err != nil {
			x.Log.Warn("cannot clean up after an attempt", "error", err)
		}
		x.deleteNote(c)
		x.removing.Delete(c.name)
	}()
}

// RemoveNoted removes the containers that other supervisors have left to it, in the background. Call it regularly: the
// supervisor of an earlier agent can still add notes.
func (x *Executor) RemoveNoted() {
	if x.disk.Hangs() {
		return
	}
	x.disk.Add(func() {
		notes, _ := os.ReadDir(x.Notes) // usually there has never been one
		for _, note := range notes {
			if c, err := x.readNote(note.Name()); err == nil { // it may just be being written
				x.keepRemoving(c)
			}
		}
	})
}

func (x *Executor) readNote(name string) (*container, error) {
	text, err := os.ReadFile(filepath.Join(x.Notes, name))
	if err != nil {
		return nil, err
	}
	var a access
	if err := json.Unmarshal(text, &a); err != nil {
		return nil, err
	}
	return newContainer(a, name, nil)
}
