package pod

import (
	"encoding/base64"
	"fmt"
	"maps"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// A member that reports another member's pod must mask its secrets, and no member may read a Secret. So the pod has an annotation
// with the secrets as the cluster has encrypted them, and with the paths of its secret results. Both are fields of a RunAttempt.

// maxSealed leaves most of Kubernetes' 256 KiB for annotations to the job.
const maxSealed = 64 << 10

// sealedOf returns the text of that annotation. used has the attempt's decrypted secrets by name. ok is false if the text is too
// long, or would lack one of them: then no other member may read the pod.
func sealedOf(run *orrerypb.RunAttempt, used map[string]string) (text string, ok bool) {
	available := map[string][]byte{}
	maps.Copy(available, run.GetSecrets())
	for param, sealed := range run.GetParams().GetSealed() {
		available[option.SealedName(param)] = sealed
	}
	kept := &orrerypb.RunAttempt{Secrets: map[string][]byte{}}
	for name := range used {
		if available[name] == nil {
			return "", false
		}
		kept.Secrets[name] = available[name]
	}
	if paths := run.GetHandOver().GetSecret(); len(paths) > 0 {
		kept.HandOver = &orrerypb.HandOver{Secret: paths}
	}
	data, err := proto.Marshal(kept)
	text = base64.StdEncoding.EncodeToString(data)
	return text, err == nil && len(text) <= maxSealed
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
