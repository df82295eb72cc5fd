package records

import (
	"strconv"

	"github.com/orrery-scheduler/orrery/internal/restore"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
)

// Restore says what restoring a snapshot does to a space, and how the plan shows that. Every space that is not derived
// has a source, and either a subject or the reason why it needs none.
type Restore struct {
	From Source

	// Subject says what a record is to a user, or returns the zero value. The plan compares the subjects of the
	// snapshot, the cluster and the result. Of several records with one subject, the last counts.
	Subject func(t *kv.Tx, key, value string) Subject

	Unnamed string
}

// Source is whose records a space has after a restore.
type Source int

// The sources.
const (
	FromSnapshot Source = iota + 1 // the cluster's records are dropped
	FromCluster                    // the snapshot's are
	FromBoth                       // they are merged by what is known to have happened since
	FromEither                     // one of them, by the cluster's id
)

// Subject is something that a plan names.
type Subject struct {
	Kind, Name string
	Content    string // differs if the subject has changed
}

func named(from Source, subject func(t *kv.Tx, key, value string) Subject) Restore {
	return Restore{From: from, Subject: subject}
}

func unnamed(from Source, reason string) Restore { return Restore{From: from, Unnamed: reason} }

var (
	jobName       = peek.FieldOf((*orrerypb.JobState)(nil), "name")
	jobVersion    = peek.FieldOf((*orrerypb.JobState)(nil), "version")
	jobDeleted    = peek.FieldOf((*orrerypb.JobState)(nil), "deleted")
	definitionJob = peek.FieldOf((*orrerypb.JobRecord)(nil), "job")
	metaConfig    = peek.FieldOf((*orrerypb.StateMeta)(nil), "config")
)

func settingsSubject(_ *kv.Tx, _, value string) Subject {
	if config := peek.Bytes(value, metaConfig); config != "" {
		return Subject{restore.KindSettings, "cluster", config}
	}
	return Subject{}
}

func jobSubject(t *kv.Tx, key, value string) Subject {
	if peek.Number(value, jobDeleted) != 0 {
		return Subject{}
	}
	definition, _ := t.Get(Definitions.Key(LastNumber(key), peek.Number(value, jobVersion)))
	return Subject{restore.KindJob, peek.Bytes(value, jobName), peek.Bytes(definition, definitionJob)}
}

func namedSubject(t *kv.Tx, key, _ string) Subject {
	n := Load[orrerypb.NamedRecord](t, key).Named
	return Subject{n.Kind, n.Name, Encode(n)}
}

func tokenSubject(t *kv.Tx, key, _ string) Subject {
	token := Load[orrerypb.TokenRecord](t, key)
	if token.Scope == "" {
		return Subject{Kind: restore.KindLogin, Name: token.Name}
	}
	return Subject{restore.KindToken, token.Scope + "/" + token.Name, string(token.Hash)}
}

func workerSubject(t *kv.Tx, key, _ string) Subject {
	w := Load[orrerypb.WorkerRecord](t, key)
	if w.RemovedNs != 0 {
		return Subject{}
	}
	return Subject{restore.KindWorker, w.Name, string(w.KeyHash)}
}

func secretSubject(t *kv.Tx, key, _ string) Subject {
	secret := Load[orrerypb.SecretRecord](t, key)
	return Subject{restore.KindSecret, secret.Name, string(secret.Sealed)}
}

func notificationSubject(t *kv.Tx, key, _ string) Subject {
	n := Load[orrerypb.Notification](t, key)
	return Subject{Kind: restore.KindNotification, Name: n.Job + "/" + strconv.FormatUint(n.Id, 10)}
}

func backfillSubject(t *kv.Tx, key, _ string) Subject {
	b := Load[orrerypb.BackfillRecord](t, key)
	if b.ClosedNs != 0 {
		return Subject{}
	}
	return Subject{Kind: restore.KindBackfill, Name: strconv.FormatUint(b.Id, 10)}
}
