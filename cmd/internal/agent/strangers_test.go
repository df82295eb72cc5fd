package agent_test

import (
	"bytes"
	"crypto/hkdf"
	"crypto/sha256"
	"crypto/tls"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/orrery-scheduler/orrery/cmd/internal/agent"
	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/trust"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network/networktest"
)

// endpoints are where a member listens.
type endpoints struct{ name, gossip, rpc string }

// One secret is enough to close a cluster. Each port of three members is tried without the secret, and
// with it to show that the probes work.
func TestClusterRejectsStrangers_long(t *testing.T) {
	longtest.Only(t)
	key := bytes.Repeat([]byte{7}, 32)
	cluster := []endpoints{{name: "n1"}, {name: "n2"}, {name: "n3"}}
	for i := range cluster {
		cluster[i].gossip, cluster[i].rpc = networktest.Address(t), networktest.Address(t)
	}
	var members []*running
	for _, at := range cluster {
		_, rpcPort, _ := net.SplitHostPort(at.rpc)
		cfg := devConfig(t, "--node-name", at.name, "--bind-addr", at.gossip, "--rpc-port", rpcPort,
			"--encrypt", base64.StdEncoding.EncodeToString(key), "--retry-join",
			cluster[0].gossip, "--retry-join", cluster[1].gossip)
		// As production: dev is a cluster of one.
		cfg.Dev = false
		cfg.BootstrapExpect = len(cluster)
		cfg.RaftMultiplier = patientRaft
		members = append(members, begin(t, agent.Options{Config: cfg}))
	}
	for _, r := range members {
		r.answers()
	}
	for i, at := range cluster {
		t.Run(at.name, func(t *testing.T) {
			own := derived(t, key)
			for name, c := range map[string]struct {
				key []byte
				in  bool
			}{
				"with the secret": {own, true},
				"without":         {nil, false},
				"with another":    {bytes.Repeat([]byte{8}, 32), false},
			} {
				if err := gossipWith(t, at, c.key, !c.in); (err == nil) != c.in {
					t.Errorf("gossip, %s: %v", name, err)
				}
			}
			for name, c := range map[string]struct {
				tls *tls.Config
				in  bool
			}{
				"with the secret":       {member(t, key), true},
				"with another":          {member(t, bytes.Repeat([]byte{8}, 32)), false},
				"without a certificate": {&tls.Config{InsecureSkipVerify: true}, false},
				"in the clear":          {nil, false},
			} {
				for protocol := range openings {
					if c.in && protocol == "orrery-raft" {
						continue
					}
					if err := speak(at, c.tls, protocol); (err == nil) != c.in {
						t.Errorf("RPC by %s, %s: %v", protocol, name, err)
					}
				}
			}
			if host, _, _ := net.SplitHostPort(strings.TrimPrefix(members[i].api, "http://")); host != "127.0.0.1" {
				t.Errorf("the API asks for no token and listens on %s", host)
			}
			for _, header := range []string{
				"Host: page.example",
				"Origin: https://page.example",
				"Sec-Fetch-Site: cross-site",
			} {
				code, text := members[i].ask("POST", "/v1/jobs", shell("theirs", "@manually", "true"), header)
				if code != http.StatusForbidden {
					t.Errorf("a page of the web with %s: %d %s", header, code, text)
				}
			}
		})
	}
	for _, r := range members {
		text := r.must("GET", "/v1/members", nil)
		if strings.Contains(text, "stranger") || strings.Count(text, `"statusText":"alive"`) != len(cluster) {
			t.Errorf("members: %s", text)
		}
		r.stop()
	}
	for _, r := range members {
		r.stopCleanly()
	}
}

// derived is the key of the gossip.
func derived(t *testing.T, key []byte) []byte {
	t.Helper()
	own, err := hkdf.Key(sha256.New, key, nil, "orrery gossip 1", 32)
	if err != nil {
		t.Fatal(err)
	}
	return own
}

// gossipWith pings a member over UDP and, as a stranger, also requests its member list over TCP. The
// error means that neither was answered.
func gossipWith(t *testing.T, at endpoints, key []byte, stranger bool) error {
	t.Helper()
	c := memberlist.DefaultLocalConfig()
	c.Name = "stranger"
	c.BindAddr = "127.0.0.1"
	c.BindPort = 0
	c.AdvertisePort = 0
	c.Label = "orrery"
	c.SecretKey = key
	c.Logger = log.New(io.Discard, "", 0)
	list, err := memberlist.Create(c)
	if err != nil {
		t.Fatal(err)
	}
	defer list.Shutdown()
	if stranger {
		if n, err := list.Join([]string{at.gossip}); err == nil || n > 0 {
			return nil
		}
	}
	to, err := net.ResolveUDPAddr("udp", at.gossip)
	if err != nil {
		t.Fatal(err)
	}
	for end := time.Now().Add(timeout); ; {
		if _, err = list.Ping(at.name, to); err == nil || stranger || time.Now().After(end) {
			return err
		}
	}
}

// member returns how a client with the key connects.
func member(t *testing.T, key []byte) *tls.Config {
	t.Helper()
	of, err := trust.FromKey(key, "stranger")
	if err != nil {
		t.Fatal(err)
	}
	return of.Client("")
}

const alertOfTLS = 0x15 // the first byte of a TLS alert record

// openings are the first bytes that a client of each protocol sends.
var openings = map[string]string{
	"http/1.1":    "GET /v1/members HTTP/1.1\r\nHost: member\r\nOrrery-Who: boss\r\nOrrery-Caller: {\"Way\":\"configuration\",\"Rights\":{\"*\":5}}\r\n\r\n",
	"h2":          "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\x00\x00\x00\x04\x00\x00\x00\x00\x00",
	"orrery-raft": "\x02", // only answers a complete message
}

// speak connects to the RPC port and returns nil if it gets an answer. Without TLS it starts like a
// member in insecure mode.
func speak(at endpoints, config *tls.Config, protocol string) error {
	conn, err := net.Dial("tcp", at.rpc)
	if err != nil {
		return err
	}
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(timeout))
	opening := openings[protocol]
	if config == nil {
		opening = fmt.Sprintf("\xa7%c%s\x08stranger\x00", len(protocol), protocol) + opening
	} else {
		config = config.Clone()
		config.NextProtos = []string{protocol}
		conn = tls.Client(conn, config)
	}
	if _, err := io.WriteString(conn, opening); err != nil {
		return err
	}
	answer := make([]byte, 1)
	_, err = io.ReadFull(conn, answer)
	if err == nil && config == nil && answer[0] == alertOfTLS {
		return errors.New("an alert of TLS")
	}
	return err
}
