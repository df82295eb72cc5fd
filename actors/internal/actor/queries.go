package actor

import (
	"time"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// These are the Dispatcher's queries to the Store of its own server. ReplyTo names the actor that gets the answer. Ref
// is chosen by the sender and returned in the answer. Records in answers are shared, and must not be modified.

// ReadBurst requests a page of the jobs that are next due at one instant, sorted by uid. The answer is BurstRead.
type ReadBurst struct {
	ReplyTo string
	Ref     uint64
	At      time.Time
	After   job.UID // the last job of the previous page; 0 for the first page
	Limit   int
}

// BurstRead answers ReadBurst.
type BurstRead struct {
	Ref  uint64
	Jobs []store.DueJob
}

// ReadReady requests a page of the executions that wait for members, in the order in which they are served. The answer
// is ReadyRead.
type ReadReady struct {
	ReplyTo string
	Ref     uint64
	After   execution.ID // the page begins after this execution
	Rank    uint32       // the rank of the execution After, which stands for its priority
	Limit   int
}

// ReadyRead answers ReadReady.
type ReadyRead struct {
	Ref        uint64
	Executions []store.JobExecution
}

// ReadOpen requests a page of the open executions that have assigned attempts, sorted by id. The answer is OpenRead.
type ReadOpen struct {
	ReplyTo string
	Ref     uint64
	After   execution.ID // the last execution of the previous page; 0 for the first page
	Limit   int
	Lined   bool // read the executions that wait for resources instead; see [store.State.Lined]
}

// OpenRead answers ReadOpen.
type OpenRead struct {
	Ref        uint64
	Executions []store.JobExecution
}

// ReadExecutions requests open or closed executions by id. The answer is ExecutionsRead.
type ReadExecutions struct {
	ReplyTo string
	Ref     uint64
	IDs     []execution.ID
	Slots   map[execution.ID][]int // see [store.State.ExecutionsWith]
}

// ExecutionsRead answers ReadExecutions. It omits the executions that do not exist.
type ExecutionsRead struct {
	Ref        uint64
	Executions []store.JobExecution
}

// ReadSecrets requests the current encrypted values of a job's secrets; see [store.State.Secrets]. The answer is
// SecretsRead.
type ReadSecrets struct {
	ReplyTo string
	Ref     uint64
	Names   []string
	Admin   bool   // an admin has written the job
	Scope   string // the job's scope
}

// SecretsRead answers ReadSecrets.
type SecretsRead struct {
	Ref    uint64
	Sealed map[string][]byte // the encrypted values by name; must not be modified
}

// ReadStarts asks which members' boot ids are new to the state, and which jobs run when a machine boots. The answer is
// StartsRead.
type ReadStarts struct {
	ReplyTo string
	Ref     uint64
	Starts  map[string]string // boot ids by member; must not be modified
}

// StartsRead answers ReadStarts.
type StartsRead struct {
	Ref    uint64
	News   map[string]bool     // the members whose boot id is new
	Jobs   []*store.Definition // the boot jobs; empty if no boot id is new, or while scheduling is paused
	Noted  []string            // the members for which the state has a boot id
	Paused bool                // boot jobs wait until scheduling resumes
}

// ReadWatches requests all triggers on files and brokers. The answer is WatchesRead.
type ReadWatches struct {
	ReplyTo string
	Ref     uint64
}

// WatchesRead answers ReadWatches.
type WatchesRead struct {
	Ref     uint64
	Watches []store.Watched
}

// ReadJob requests the current version of a job. The answer is JobRead.
type ReadJob struct {
	ReplyTo string
	Ref     uint64
	Name    string
	UID     uint64           // finds the job without Name, also after a rename
	UUID    string           // the hash of the job's UUID, to find the job without Name
	Author  *orrerypb.Author // a job that this author may not read counts as missing; nil may read every job
	Request string           // the request id of the write for which the job is read, or ""
}

// ConfigOnly is the name in a ReadJob that asks only for the cluster's settings. No job has this name.
const ConfigOnly = ""

// JobRead answers ReadJob. It has the cluster's settings even if the job does not exist.
type JobRead struct {
	Ref               uint64
	*store.Definition                     // nil if there is no such job
	Record            *orrerypb.JobRecord // the record of Definition
	State             *orrerypb.JobState
	Paused            bool
	Config            job.ClusterConfig
	Catalog           *store.Catalog
	Done              *orrerypb.Answer // the stored answer to ReadJob.Request, if that write has succeeded before
}
