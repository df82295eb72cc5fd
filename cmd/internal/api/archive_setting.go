package api

import (
	"time"

	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// ArchiveLocation is the request to set the archive.
type ArchiveLocation struct {
	URL      string `json:"url" doc:"s3://BUCKET/PREFIX, or file:///FOLDER for a folder that all servers share"`
	Endpoint string `json:"endpoint,omitempty" doc:"address of the S3 server, such as https://s3.example.com. Default: Amazon S3"`
	Region   string `json:"region,omitempty" doc:"region of the bucket. Default: the servers' AWS_REGION, or what the S3 server says"`

	Addressing string `json:"addressing,omitempty" doc:"where requests name the bucket: path, or virtual for the host name. Default: by the endpoint"`

	SSE         string `json:"sse,omitempty" doc:"server-side encryption that each write asks for: AES256 or aws:kms. Default: the bucket decides"`
	SSEKMSKeyID string `json:"sse_kms_key_id,omitempty" doc:"with aws:kms: id, alias or ARN of the key. Default: the S3 server chooses"`
}

// Archive is the archive's setting, and how far it is written. A row is an execution or an audit entry.
type Archive struct {
	URL      string `json:"url" doc:"empty if the cluster has no archive"`
	Endpoint string `json:"endpoint,omitempty"`
	Region   string `json:"region,omitempty"`

	Addressing  string `json:"addressing,omitempty"`
	SSE         string `json:"sse,omitempty"`
	SSEKMSKeyID string `json:"sse_kms_key_id,omitempty"`
	ID          string `json:"id,omitempty" doc:"id of the cluster's history, which the storage must contain; it does not change when the archive moves or the cluster is rebuilt"`
	Writer      string `json:"writer,omitempty" doc:"id under which this cluster writes to the storage"`

	Waiting      uint64    `json:"waiting" doc:"number of executions and audit entries that are not written yet"`
	WaitingBytes int64     `json:"waiting_bytes" doc:"their size in the servers' memory"`
	Flushing     bool      `json:"flushing,omitempty" doc:"history that was pending at the latest flush, or that predates the archive, is still being written"`
	WrittenAt    time.Time `json:"written_at,omitzero" doc:"when the latest file was written"`

	OutputWaiting int      `json:"output_waiting,omitempty" doc:"number of attempts whose output waits on members; flushing does not cover it"`
	OutputWaited  Duration `json:"output_waited,omitempty" doc:"how long the oldest output has waited, in whole seconds"`
	OutputSending bool     `json:"output_sending,omitempty" doc:"the member with the oldest output is sending, and none of its writes has failed lately"`
	OutputMembers []string `json:"output_members,omitempty" doc:"the members on which output waits"`
	Unreachable   []string `json:"unreachable,omitempty" doc:"the members that cannot be asked whether output waits"`

	Error        string    `json:"error,omitempty" doc:"why the last write or check of the storage failed; it is retried indefinitely"`
	FailingSince time.Time `json:"failing_since,omitzero"`
	Failures     uint64    `json:"failures,omitempty" doc:"number of failed writes in a row"`

	Dropped *ArchiveLoss `json:"dropped,omitempty" doc:"history that was dropped because too much was waiting to be archived"`

	Warnings []string `json:"warnings,omitempty" doc:"warnings about the request"`
}

// ArchiveLoss counts what is missing in an archive.
type ArchiveLoss struct {
	Executions   uint64    `json:"executions"`
	AuditEntries uint64    `json:"audit_entries"`
	From         time.Time `json:"from" doc:"time of the earliest dropped entry"`
	To           time.Time `json:"to" doc:"time of the latest dropped entry"`
}

// FromArchive converts the state of the archive, which may be nil.
func FromArchive(a *orrerypb.ArchiveState) Archive {
	at := a.GetLocation()
	if at == nil {
		return Archive{}
	}
	archive := Archive{
		URL:          at.Url,
		Endpoint:     at.Endpoint,
		Region:       at.Region,
		Addressing:   at.Addressing,
		SSE:          at.Sse,
		SSEKMSKeyID:  at.SseKmsKeyId,
		ID:           at.Identity.GetId(),
		Writer:       at.Identity.GetWriter(),
		Waiting:      a.Rows,
		WaitingBytes: a.Bytes,
		Flushing:     a.Copy != nil || (a.Rows > 0 && a.Written < a.Flush),
		WrittenAt:    wire.Time(a.WrittenNs),
		Error:        a.Error,
		FailingSince: wire.Time(a.FailingNs),
		Failures:     a.Failures,
	}
	if gap := a.Dropped; gap != nil {
		archive.Dropped = &ArchiveLoss{gap.Executions, gap.AuditEntries, wire.Time(gap.FromNs), wire.Time(gap.ToNs)}
	}
	return archive
}
