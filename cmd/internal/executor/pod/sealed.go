package pod

import (
	"encoding/base64"
	"fmt"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// A member that reports another member's pod must mask its secrets, and no member may read a Secret. So the pod has an annotation
// with the secrets as the cluster has encrypted them, and with the paths of its secret results. Both are fields of a RunAttempt.

// maxSealed leaves most of Kubernetes' 256 KiB for annotations to the job.
const maxSealed = 64 << 10

// sealedOf returns the text of that annotation. used has the attempt's decrypted secrets by name.
func sealedOf(run *orrerypb.RunAttempt, used map[string]string) string {
	kept := &orrerypb.RunAttempt{Secrets: map[string][]byte{}}
	for name, sealed := range run.GetSecrets() {
		if _, isUsed := used[name]; isUsed {
			kept.Secrets[name] = sealed
		}
	}
	for param, sealed := range run.GetParams().GetSealed() {
		kept.Secrets[orrery.SealedName(param)] = sealed
	}
	if paths := run.GetHandOver().GetSecret(); len(paths) > 0 {
		kept.HandOver = &orrerypb.HandOver{Secret: paths}
	}
	data, _ := proto.Marshal(kept) // the order had the same fields
	return base64.StdEncoding.EncodeToString(data)
}

// Opener decrypts a secret of the cluster.
type Opener func(name string, sealed []byte) (string, error)

// openSealed returns the pod's secrets by name, and the paths of its secret results.
func (p *Pod) openSealed(open Opener) (secrets map[string]string, paths []string, err error) {
	text, isSet := p.Metadata.Annotations[sealedKey]
	if !isSet {
		return nil, nil, fmt.Errorf("the pod lacks the annotation %s", sealedKey)
	}
	data, err := base64.StdEncoding.DecodeString(text)
	if err != nil {
		return nil, nil, err
	}
	var kept orrerypb.RunAttempt
	if err := proto.Unmarshal(data, &kept); err != nil {
		return nil, nil, err
	}
	secrets = map[string]string{}
	for name, sealed := range kept.Secrets {
		secrets[name], err = open(name, sealed)
		if err != nil {
			return nil, nil, err
		}
	}
	return secrets, kept.HandOver.GetSecret(), nil
}

// IsReadable reports whether another member can mask the secrets in the pod's log and results.
func (p *Pod) IsReadable(open Opener) bool {
	_, _, err := p.openSealed(open)
	return err == nil
}
