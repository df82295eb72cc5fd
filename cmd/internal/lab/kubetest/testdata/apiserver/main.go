// Apiserver is the API server of Kubernetes, for tests. It is a module of its own, so that Orrery requires none of its
// code.
package main

import (
	"os"

	"k8s.io/component-base/cli"
	"k8s.io/kubernetes/cmd/kube-apiserver/app"
)

func main() {
	os.Exit(cli.Run(app.NewAPIServerCommand()))
}
