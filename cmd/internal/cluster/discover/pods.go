package discover

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/http"
	"net/netip"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/kube"
)

// Both are as in Dkron.
const (
	portAnnotation   = "consul.hashicorp.com/auto-join-port"
	defaultNamespace = "default"
)

// podQuery lists pods. An empty field was not given.
type podQuery struct {
	kubeconfig, namespace string
	labels, fields        string // selectors
	hostNetwork           bool
}

// parseProvider refuses unknown options, which Dkron ignores: with a misspelled selector, every pod would be asked.
func parseProvider(options map[string]string) (Query, error) {
	if provider := options["provider"]; provider != "k8s" {
		return nil, fmt.Errorf("provider=%s is not supported: expected provider=k8s, "+
			"exec=PROGRAM for a program that prints the servers' IP addresses, or a DNS name for all servers", provider)
	}
	var q podQuery
	for _, key := range slices.Sorted(maps.Keys(options)) {
		value := options[key]
		switch key {
		case "provider":
		case "kubeconfig":
			q.kubeconfig = value
		case "label_selector":
			q.labels = value
		case "field_selector":
			q.fields = value
		case "namespace":
			if err := kube.CheckNamespace(cmp.Or(value, defaultNamespace)); err != nil {
				return nil, fmt.Errorf("namespace %q: %w", value, err)
			}
			q.namespace = value
		case "host_network":
			on, err := strconv.ParseBool(cmp.Or(value, "false"))
			if err != nil {
				return nil, fmt.Errorf("host_network %q: expected true or false", value)
			}
			q.hostNetwork = on
		default:
			return nil, fmt.Errorf("provider=k8s has no option %s: "+
				"expected namespace, label_selector, field_selector, host_network or kubeconfig", key)
		}
	}
	return q, nil
}

func (q podQuery) String() string { return "provider=k8s" }

// Find also takes pods that are not Ready, unlike Dkron: a member is not ready before it has joined.
func (q podQuery) Find(ctx context.Context, port uint16) (found Found, err error) {
	pods, err := q.list(ctx)
	if err != nil {
		return found, err
	}
	for _, p := range pods {
		if p.Status.Phase != "Running" || p.Metadata.DeletionTimestamp != "" {
			continue
		}
		address, err := p.address(q.hostNetwork, port)
		if err != nil {
			found.Skipped = append(found.Skipped, fmt.Errorf("pod %s: %w", p.Metadata.Name, err))
			continue
		}
		found.Addresses = append(found.Addresses, address)
	}
	if len(found.Addresses) == 0 {
		return found, fmt.Errorf("no selected pod in %s is running with an address: see kubectl describe pod %s",
			q.where(), pods[0].Metadata.Name)
	}
	return found, nil
}

// list returns at least one pod.
func (q podQuery) list(ctx context.Context) ([]pod, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, timeout, fmt.Errorf("no answer within %v", timeout))
	defer cancel()
	client, err := q.connect()
	if err != nil {
		return nil, err
	}
	defer client.Close()
	path := "/api/v1/namespaces/" + cmp.Or(q.namespace, defaultNamespace) + "/pods"
	selectors := url.Values{"labelSelector": {q.labels}, "fieldSelector": {q.fields}}
	pods, _, err := kube.List[pod](ctx, client, path, selectors)
	switch {
	case kube.CodeOf(err) == http.StatusForbidden:
		return nil, fmt.Errorf("%w: bind that account to a Role with the verb list on pods in %s", err, q.where())
	case kube.CodeOf(err) == http.StatusBadRequest:
		return nil, fmt.Errorf("%w: correct label_selector or field_selector", err)
	case err == nil && len(pods) == 0:
		return nil, fmt.Errorf("no pod in %s matches: compare the selectors with kubectl get pods --show-labels",
			q.where())
	}
	return pods, err
}

// where names the namespace. People expect their own pod's as the default.
func (q podQuery) where() string {
	if q.namespace == "" {
		return "namespace " + defaultNamespace + " (namespace= chooses another)"
	}
	return "namespace " + q.namespace
}

// connect looks where Dkron does: at the option, in the home folder, and then in the pod.
func (q podQuery) connect() (*kube.Client, error) {
	file := cmp.Or(q.kubeconfig, homeKubeconfig())
	client, err := kube.Connect(file)
	if err != nil && file == "" {
		return nil, fmt.Errorf("provider=k8s has no kubeconfig=, and %w", err)
	}
	return client, err
}

// homeKubeconfig returns the path of ~/.kube/config, or "" if there is none.
func homeKubeconfig() string {
	home, err := os.UserHomeDir()
	if err != nil {
		return ""
	}
	file := filepath.Join(home, ".kube", "config")
	if _, err := os.Stat(file); err != nil {
		return ""
	}
	return file
}

// pod is what joining needs of a pod.
type pod struct {
	Metadata struct {
		Name, DeletionTimestamp string
		Annotations             map[string]string
	}
	Spec struct {
		Containers []struct{ Ports []podPort }
	}
	Status struct{ Phase, PodIP, HostIP string }
}

type podPort struct {
	Name                    string
	ContainerPort, HostPort uint16
}

// address returns where the pod gossips: on its node or on its own address, and on port unless it is annotated.
func (p pod) address(onNode bool, port uint16) (netip.AddrPort, error) {
	ip, portKind := p.Status.PodIP, "containerPort"
	if onNode {
		ip, portKind = p.Status.HostIP, "hostPort"
	}
	annotation := p.Metadata.Annotations[portAnnotation]
	if annotation != "" {
		port = p.port(annotation, onNode)
	}
	address, ok := parseAddress(ip, port)
	switch {
	case port == 0:
		return address, fmt.Errorf("%s %q: expected 1 to 65535, or the name of a %s", portAnnotation, annotation, portKind)
	case !ok:
		return address, fmt.Errorf("its status has the address %q: expected an IP address", ip)
	}
	return address, nil
}

// port returns the port with a name or number, or 0.
func (p pod) port(name string, onNode bool) uint16 {
	for _, container := range p.Spec.Containers {
		for _, port := range container.Ports {
			number := port.ContainerPort
			if onNode {
				number = port.HostPort
			}
			if port.Name == name && number != 0 {
				return number
			}
		}
	}
	number, err := strconv.ParseUint(name, 10, 16)
	if err != nil {
		return 0
	}
	return uint16(number)
}
