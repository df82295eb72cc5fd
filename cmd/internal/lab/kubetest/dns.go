//go:build linux

package kubetest

import (
	"context"
	"net"
	"net/netip"
	"net/url"
	"regexp"

	"golang.org/x/net/dns/dnsmessage"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/kube"
)

// serveNames answers the DNS queries of pods until the test ends. The name of any service has the addresses of its pods,
// as that of a headless one has.
func serveNames(t T, m *machine, api *kube.Client) {
	socket, err := inNetwork(m, func() (net.PacketConn, error) { return net.ListenPacket("udp", nodeIP+":53") })
	must(t, err)
	t.Cleanup(func() { socket.Close() })
	go func() {
		packet := make([]byte, 1500)
		for {
			n, from, err := socket.ReadFrom(packet)
			if err != nil {
				return
			}
			var query dnsmessage.Message
			if query.Unpack(packet[:n]) != nil || len(query.Questions) != 1 {
				continue
			}
			if answer, err := answerQuery(api, query).Pack(); err == nil {
				_, _ = socket.WriteTo(answer, from) // the pod asks again
			}
		}
	}()
}

func answerQuery(api *kube.Client, query dnsmessage.Message) *dnsmessage.Message {
	question := query.Questions[0]
	addresses := addressesOf(api, question.Name.String())
	answer := &dnsmessage.Message{
		Header:    dnsmessage.Header{ID: query.ID, Response: true, Authoritative: true},
		Questions: query.Questions,
	}
	if addresses == nil {
		answer.RCode = dnsmessage.RCodeNameError
	}
	if question.Type != dnsmessage.TypeA {
		return answer
	}
	for _, address := range addresses {
		answer.Answers = append(answer.Answers, dnsmessage.Resource{
			Header: dnsmessage.ResourceHeader{Name: question.Name, Class: dnsmessage.ClassINET},
			Body:   &dnsmessage.AResource{A: address.As4()},
		})
	}
	return answer
}

var serviceName = regexp.MustCompile(`^([^.]+)\.([^.]+)\.svc\.cluster\.local\.$`)

func addressesOf(api *kube.Client, name string) (all []netip.Addr) {
	parts := serviceName.FindStringSubmatch(name)
	if parts == nil {
		return nil
	}
	type endpointSlice struct {
		Endpoints []struct{ Addresses []netip.Addr }
	}
	path := "/apis/discovery.k8s.io/v1/namespaces/" + parts[2] + "/endpointslices"
	selector := url.Values{"labelSelector": {"kubernetes.io/service-name=" + parts[1]}}
	slices, _, _ := kube.List[endpointSlice](context.Background(), api, path, selector) // the pod asks again
	for _, slice := range slices {
		for _, endpoint := range slice.Endpoints {
			all = append(all, endpoint.Addresses...)
		}
	}
	return all
}
