//go:build linux

package kubetest

import (
	"archive/tar"
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path"
	"runtime"
	"strings"
	"time"
)

const (
	idleImage  = "idle"
	pauseImage = "pause" // holds the namespaces of each pod

	// waitForTerm also reaps orphans, as process 1 must.
	waitForTerm = `trap 'exit 143' TERM; while true; do sleep 3600 & wait; done`

	manifestType = "application/vnd.oci.image.manifest.v1+json"
)

// registry serves the images that the package's comment describes, by the OCI distribution specification.
type registry struct {
	blobs  map[string][]byte // by digest; manifests are among them
	images map[string]string // the digests of manifests by name; "" stands for all other names
}

func serveImages(t T, m *machine) {
	r := registry{blobs: map[string][]byte{}, images: map[string]string{}}
	layer := r.add("application/vnd.oci.image.layer.v1.tar", busyboxLayer(t))
	for name, script := range map[string]string{"": "true", idleImage: "echo idle; " + waitForTerm, pauseImage: waitForTerm} {
		config := r.addJSON(t, "application/vnd.oci.image.config.v1+json", object{
			"os": "linux", "architecture": runtime.GOARCH,
			"config": object{"Env": []string{"PATH=/bin"}, "Cmd": []string{"sh", "-c", script}},
			"rootfs": object{"type": "layers", "diff_ids": []string{layer.Digest}},
		})
		manifest := object{"schemaVersion": 2, "mediaType": manifestType, "config": config, "layers": []descriptor{layer}}
		r.images[name] = r.addJSON(t, manifestType, manifest).Digest
	}
	go http.Serve(m.listen(t, registryAddr), r)
}

type descriptor struct {
	MediaType string `json:"mediaType"`
	Digest    string `json:"digest"`
	Size      int    `json:"size"`
}

func (r registry) add(mediaType string, blob []byte) descriptor {
	digest := fmt.Sprintf("sha256:%x", sha256.Sum256(blob))
	r.blobs[digest] = blob
	return descriptor{mediaType, digest, len(blob)}
}

func (r registry) addJSON(t T, mediaType string, value object) descriptor {
	blob, err := json.Marshal(value)
	must(t, err)
	return r.add(mediaType, blob)
}

// ServeHTTP answers /v2/NAME/manifests/REFERENCE and /v2/NAME/blobs/DIGEST.
func (r registry) ServeHTTP(w http.ResponseWriter, request *http.Request) {
	folder, digest := path.Split(request.URL.Path)
	name, kind := path.Split(path.Clean(folder))
	if user, _, _ := request.BasicAuth(); strings.Contains(name, "private") && user != "ci" {
		w.Header().Set("WWW-Authenticate", `Basic realm="kubetest"`)
		http.Error(w, "log in", http.StatusUnauthorized)
		return
	}
	if kind == "manifests" {
		w.Header().Set("Content-Type", manifestType)
		digest = cmp.Or(r.images[path.Base(name)], r.images[""])
	}
	if strings.Contains(name, "missing") || r.blobs[digest] == nil {
		http.NotFound(w, request)
		return
	}
	w.Header().Set("Docker-Content-Digest", digest)
	http.ServeContent(w, request, "", time.Time{}, bytes.NewReader(r.blobs[digest]))
}

// busyboxLayer returns a tar file with this machine's static busybox, and a link for each of its programs.
func busyboxLayer(t T) []byte {
	file, err := exec.LookPath("busybox")
	must(t, err)
	program, err := os.ReadFile(file)
	must(t, err)
	names, err := exec.Command(file, "--list").Output()
	must(t, err)

	var layer bytes.Buffer
	w := tar.NewWriter(&layer)
	must(t, w.WriteHeader(&tar.Header{Name: "bin/busybox", Mode: 0o755, Size: int64(len(program))}))
	_, err = w.Write(program)
	must(t, err)
	for name := range strings.FieldsSeq(string(names)) {
		if name != "busybox" {
			must(t, w.WriteHeader(&tar.Header{Name: "bin/" + name, Typeflag: tar.TypeSymlink, Linkname: "busybox"}))
		}
	}
	must(t, w.Close())
	return layer.Bytes()
}
