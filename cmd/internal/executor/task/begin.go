package task

import (
	"errors"
	"os"
	"syscall"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/diskqueue"
)

// Begin asks the supervisor whether the attempt may have its first effect, such as starting a process or sending a
// request; see [Plan.CallsBegin]. After an error, the task must end with that error and without any effect. Further
// calls return the same answer.
func (o *Output) Begin() error {
	o.begin.Do(func() {
		if o.OnBegin != nil {
			o.beginErr = o.OnBegin()
		}
	})
	return o.beginErr
}

// machineErrors are the errors that say nothing about a job, so another machine may well run it.
var machineErrors = []error{
	syscall.EMFILE, syscall.ENFILE, syscall.ENOMEM, syscall.EAGAIN, syscall.ENOBUFS,
	syscall.ENOSPC, syscall.EDQUOT, syscall.EROFS, syscall.EIO, diskqueue.ErrHangs,
}

// MachineCause returns the fault of this machine that explains why a start has just failed with err, such as "too many
// open files". The text has no path, and nothing of the job. It is "" for nil, and for a job's own mistake.
func MachineCause(err error) string {
	if err == nil {
		return ""
	}
	// Libraries often hide the system's error: without descriptors, a lookup just finds no such user or host. So also
	// test whether descriptors are available.
	r, w, pipeErr := os.Pipe()
	if pipeErr == nil {
		r.Close()
		w.Close()
	}
	for _, cause := range machineErrors {
		if errors.Is(err, cause) || errors.Is(pipeErr, cause) {
			return cause.Error()
		}
	}
	return ""
}
