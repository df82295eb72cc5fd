package agent

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/cmd/internal/agent/config"
	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/gossip"
	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/transport"
	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/trust"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi/auth"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/vault"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// A [clusterMember] reaches the others with these parts: its certificates, its address, gossip and the transport.

func (m *clusterMember) openTrust(context.Context) (err error) {
	keys, err := m.cfg.Keys()
	if err != nil {
		return fmt.Errorf("encrypt %w", err)
	}
	var former [][]byte
	switch {
	case keys != nil:
		m.key, former = keys[0], keys[1:]
	case m.cfg.Dev && !m.cfg.Insecure:
		m.key = make([]byte, 32)
		rand.Read(m.key)
	}
	m.vault = vault.New(m.key, former...)
	m.trust, err = m.trustOf(m.cfg)
	return err
}

// trustOf returns the member's certificates and trusted authorities for a configuration.
func (m *clusterMember) trustOf(c config.Config) (*trust.Trust, error) {
	switch {
	case c.TLSCAFile != "":
		t, err := trust.FromFiles(c.TLSCAFile, c.TLSCertFile, c.TLSKeyFile)
		if err == nil && t.Member() != m.name {
			err = fmt.Errorf("tls-cert-file %s: the certificate is for member %q, but this is %q",
				c.TLSCertFile, t.Member(), m.name)
		}
		return t, err
	case m.key != nil:
		return trust.FromKey(m.key, m.name)
	}
	return trust.Insecure(), nil
}

// openAddress resolves the host on which both gossip and RPC listen.
func (m *clusterMember) openAddress(ctx context.Context) error {
	address, err := config.Address(m.cfg.BindAddr, config.GossipPort)
	if err != nil {
		return fmt.Errorf("bind-addr: %w", err)
	}
	host, port, _ := net.SplitHostPort(address)
	if host == "" && strings.Contains(m.cfg.BindAddr, "{{") {
		host = "127.0.0.1"
		m.log.Info("no address of this machine matches bind-addr: other machines cannot reach it",
			"bind_addr", m.cfg.BindAddr, "listening_on", host)
	}
	if host, err = resolve(ctx, host); err != nil {
		return fmt.Errorf("bind-addr: %w", err)
	}
	if m.key == nil && !m.cfg.Insecure && !auth.IsLoopback(host) {
		return fmt.Errorf("bind-addr %s: without encrypt, anyone who reaches it could run commands: expected a secret, loopback, or insecure: true", address)
	}
	m.bindHost = host
	m.bindPort = port
	return nil
}

// resolve returns the address of a host, preferably IPv4. "" stays "", which means all.
func resolve(ctx context.Context, host string) (string, error) {
	if _, err := netip.ParseAddr(host); err == nil || host == "" {
		return host, nil
	}
	found, err := net.DefaultResolver.LookupNetIP(ctx, "ip", host)
	if err != nil {
		return "", err
	}
	first := slices.MinFunc(found, func(a, b netip.Addr) int {
		return cmp.Compare(a.Unmap().BitLen(), b.Unmap().BitLen())
	})
	return first.Unmap().String(), nil
}

// advertisedRPC returns the RPC address for other members, on the host of advertise-addr, or
// else of gossip.
func (m *clusterMember) advertisedRPC() string {
	host := hostOf(m.cfg.AdvertiseAddr) // gossip reports an invalid one
	return net.JoinHostPort(host, strconv.Itoa(cmp.Or(m.cfg.AdvertiseRPCPort, m.cfg.RPCPort)))
}

// hostOf returns the host in an address, or "" if there is none.
func hostOf(address string) string {
	address, _ = config.Address(address, 0)
	host, _, _ := net.SplitHostPort(address)
	return host
}

func (m *clusterMember) openGossip(ctx context.Context) (err error) {
	m.executors = executor.Kinds(m.executorOptions(m.cfg))
	m.gossip, err = gossip.Open(ctx, m.gossipConfig())
	if err == nil {
		m.peers = mesh{m.gossip, m}
		m.onClose(m.gossip.Close)
	}
	return err
}

func (m *clusterMember) gossipConfig() gossip.Config {
	return gossip.Config{
		Name:          m.name,
		Incarnation:   m.incarnation,
		Server:        m.cfg.Server,
		Expect:        m.cfg.BootstrapExpect,
		Tags:          m.cfg.MemberTags(),
		Cluster:       m.file.get().Cluster,
		Datacenter:    m.cfg.Datacenter,
		Region:        m.cfg.Region,
		Executors:     m.executors,
		Slots:         m.capacity(),
		Version:       m.opts.Version,
		RPC:           m.advertisedRPC(),
		Bind:          net.JoinHostPort(m.bindHost, m.bindPort),
		Advertise:     m.cfg.AdvertiseAddr,
		Key:           m.key,
		Profile:       m.cfg.Profile,
		Join:          m.cfg.Join,
		RetryJoin:     m.cfg.RetryJoin,
		RetryInterval: m.cfg.RetryInterval,
		RetryMax:      m.cfg.RetryMax,
		Lost:          m.cfg.SerfReconnectTimeout,
		AwaitWrite:    m.disk.awaitWrite,
		Remember:      filepath.Join(m.cfg.DataDir, "members"),
		Network:       m.opts.Network,
		Deliver:       m.host.Post,
		Changed:       m.gossipChanged,
		Failed:        m.fail,
		Log:           m.logger("gossip"),
	}
}

func (m *clusterMember) openTransport(ctx context.Context) error {
	listener, err := m.opts.Network.Listen(ctx, net.JoinHostPort(m.bindHost, strconv.Itoa(m.cfg.RPCPort)))
	if err != nil {
		return fmt.Errorf("rpc-port: %w", err)
	}
	m.transport = transport.New(m.transportConfig(listener))
	m.onClose(m.transport.Close)
	return nil
}

func (m *clusterMember) transportConfig(listener net.Listener) transport.Config {
	return transport.Config{
		Self:        m.name,
		Incarnation: m.incarnation,
		Network:     m.opts.Network,
		Trust:       m.trust,
		Listener:    listener,
		Address:     m.address,
		AwaitName:   m.gossip.AwaitName,
		Cluster:     func() string { return m.file.get().Cluster },
		Unknown:     m.gossip.Introduce,
		Deliver:     m.receive,
		HTTP:        http.HandlerFunc(m.serveMember),
		Log:         m.logger("transport"),
	}
}

// address returns the address of another member according to gossip.
func (m *clusterMember) address(name string) (address string, incarnation uint64, ok bool) {
	info, ok := m.gossip.Member(name)
	return info.RPC, info.Incarnation, ok && info.RPC != ""
}

// receive handles a message from another member.
func (m *clusterMember) receive(to string, msg proto.Message, _ *orrerypb.Envelope) {
	switch msg := msg.(type) {
	case *orrerypb.LeaderKnown:
		m.onLeader(msg.GetTerm(), msg.GetLeader())
	case *orrerypb.Heartbeat:
		if !msg.GetServer() {
			break
		}
		if changed := m.versions.recordHeartbeat(msg); changed {
			wake(m.membersChanged)
		}
	case *orrerypb.ClientRequest:
		if m.refuseStaleRead(msg) {
			return
		}
	}
	m.host.Post(to, msg)
}
