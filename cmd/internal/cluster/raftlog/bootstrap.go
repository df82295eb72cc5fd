package raftlog

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/raft"
)

// Bootstrapping. Gossip may be late or asymmetric, so servers can disagree about who is present,
// and two lists of servers could each bootstrap a cluster. These rules prevent that:
//
//   - The first server of a list by name, the founder, asks all others on it. If all agree, it
//     alone bootstraps raft with the list and replicates the log to them.
//   - A server refuses if it has a log, or knows a server that has one or that sorts earlier.
//   - A server agrees to one cluster at a time and votes in no other. It persists the agreement
//     before it replies, and is released only if the founder has abandoned that cluster or left.
//   - A founder that agrees to another cluster abandons its own. While asking, it agrees to none.
//
// So at most one of two overlapping lists is bootstrapped. If a founder is permanently lost after
// all have agreed but before any has its log, the others wait for a server with its name, which
// may be a new one.

// bootstrapRetry is the delay after a refusal. Usually gossip has just not reached everyone yet.
const bootstrapRetry = 100 * time.Millisecond

// askTimeout is how long a server may take to answer.
const askTimeout = 2 * time.Second

// bootstrapRequest is what a founder asks the servers on its list.
type bootstrapRequest struct {
	Cluster string            `json:"cluster"` // the id of the proposed cluster
	Founder string            `json:"founder"`
	Servers []bootstrapServer `json:"servers,omitempty"`
	Agrees  bool              `json:"agrees,omitempty"` // the reply is binding; otherwise this is a dry run

	// Instead, asks the founder whether it is still bootstrapping that cluster.
	Holds bool `json:"holds,omitempty"`

	// With Holds, a leader whose disk hangs asks whether a follower could take part in an election.
	CanVote bool `json:"can_vote,omitempty"`
}

// bootstrapServer is a server on a founder's list.
type bootstrapServer struct {
	Name    string `json:"name"`
	Address string `json:"address"`
}

// bootstrapReply holds the reason for a refusal, or "" if the server agrees.
type bootstrapReply struct {
	No string `json:"no,omitempty"`
}

// Bootstrapped reports whether this server's log belongs to a cluster: it has entries or a
// configuration. The caller must announce that through gossip.
func (l *Log) Bootstrapped() bool { return len(l.configuration().Servers) > 0 }

// bootstrap bootstraps a cluster if this server is the founder. It returns false if it must be retried.
func (l *Log) bootstrap() bool {
	if l.cfg.Expect == 0 || l.Bootstrapped() || l.raft.LastIndex() > 0 {
		return true
	}
	l.mu.Lock()
	first := founders(l.cfg.Expect, l.servers)
	l.mu.Unlock()
	if len(first) == 0 || string(first[0].ID) != l.cfg.Self {
		return true
	}
	l.bootstrapMu.Lock()
	err := l.bootstrapWith(first)
	l.bootstrapMu.Unlock()
	if err == nil || errors.Is(err, raft.ErrCantBootstrap) { // a leader was faster
		l.setBootstrapError(nil)
		return true
	}
	if l.ctx.Err() == nil {
		l.setBootstrapError(err)
	}
	return false
}

// bootstrapWith bootstraps raft with these servers if all of them agree.
func (l *Log) bootstrapWith(servers []raft.Server) error {
	q := bootstrapRequest{Cluster: newID(), Founder: l.cfg.Self}
	if is := l.id(); is.Founder == l.cfg.Self {
		q.Cluster = is.Cluster
	}
	for _, s := range servers {
		q.Servers = append(q.Servers, bootstrapServer{string(s.ID), string(s.Address)})
	}
	for _, q.Agrees = range []bool{false, true} { // a dry run first keeps the binding phase short
		if err := l.mayAgree(q); err != nil {
			return err
		}
		if q.Agrees {
			if err := l.agree(q); err != nil {
				return err
			}
		}
		if err := l.askAll(servers[1:], q); err != nil {
			return err
		}
	}
	err := l.undoBootstrap()
	if err == nil {
		err = l.do(l.ctx, func() error { return l.raft.BootstrapCluster(raft.Configuration{Servers: servers}).Error() })
	}
	if err == nil {
		l.log.Info("cluster bootstrapped", "cluster", q.Cluster, "servers", fmt.Sprint(servers))
		l.skipElectionTimeout()
	}
	return err
}

// askAll returns nil if all servers agree.
func (l *Log) askAll(servers []raft.Server, q bootstrapRequest) error {
	answers := make(chan error, len(servers))
	for _, s := range servers {
		go func() { answers <- l.ask(s.ID, s.Address, q) }()
	}
	var why []string
	for range servers {
		if err := <-answers; err != nil {
			why = append(why, err.Error())
		}
	}
	if len(why) == 0 {
		return nil
	}
	slices.Sort(why)
	return errors.New(strings.Join(why, "; "))
}

// refusal is a negative reply. All other errors of ask mean that no reply arrived.
type refusal struct{ server, why string }

func (r refusal) Error() string { return r.server + " refuses: " + r.why }

// ask returns nil if a server agrees. Requests share raft's connections: raft's RPCs never begin with a brace.
func (l *Log) ask(id raft.ServerID, address raft.ServerAddress, q bootstrapRequest) error {
	if l.cfg.Named {
		address = raft.ServerAddress(id) + "@" + address
	}
	within := askTimeout * time.Duration(max(1, l.cfg.Multiplier))
	conn, err := l.transport.streams.Dial(address, within)
	if err != nil {
		return fmt.Errorf("%s does not answer: %w", id, err)
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(within))
	var r bootstrapReply
	if err = json.NewEncoder(conn).Encode(q); err == nil {
		err = json.NewDecoder(io.LimitReader(conn, maxPeers)).Decode(&r)
	}
	switch {
	case err != nil:
		return fmt.Errorf("%s does not answer: %w", id, err)
	case r.No != "":
		return refusal{string(id), r.No}
	}
	return nil
}

// serveBootstrap answers one bootstrapRequest on a connection.
func (l *Log) serveBootstrap(from io.Reader, conn net.Conn) {
	_ = conn.SetDeadline(time.Now().Add(askTimeout))
	var q bootstrapRequest
	if json.NewDecoder(io.LimitReader(from, maxPeers)).Decode(&q) != nil {
		return
	}
	l.whileOpen(func() {
		var r bootstrapReply
		if err := l.handleBootstrap(q); err != nil {
			r.No = err.Error()
		}
		_ = conn.SetDeadline(time.Now().Add(askTimeout))
		_ = json.NewEncoder(conn).Encode(r)
	})
}

// handleBootstrap returns nil if this server agrees to a founder's request.
func (l *Log) handleBootstrap(q bootstrapRequest) error {
	if q.Holds {
		if is := l.id(); is.Cluster != q.Cluster {
			return errors.New("it has abandoned that cluster")
		}
		if q.CanVote {
			return l.checkCanVote()
		}
		return nil
	}
	if !l.bootstrapMu.TryLock() {
		return errors.New("it is bootstrapping a cluster itself")
	}
	defer l.bootstrapMu.Unlock()
	err := l.mayAgree(q)
	if err == nil && q.Agrees {
		err = l.agree(q)
	}
	if err != nil {
		l.setBootstrapError(fmt.Errorf("this server refuses to bootstrap with %s: %w", q.Founder, err))
	}
	return err
}

// mayAgree returns why this server cannot agree to the cluster in q, or nil. l.bootstrapMu must be held.
func (l *Log) mayAgree(q bootstrapRequest) error {
	l.mu.Lock()
	known := slices.Clone(l.servers)
	l.mu.Unlock()
	if len(known) == 0 {
		return errors.New("it has just started")
	}
	if l.Bootstrapped() {
		return errors.New("it already belongs to a cluster")
	}
	if l.cfg.Expect != len(q.Servers) {
		return fmt.Errorf("its bootstrap-expect is %d", l.cfg.Expect)
	}
	for _, s := range q.Servers {
		i := indexOf(known, s.Name)
		if i < 0 {
			i = len(known)
			known = append(known, Server{Name: s.Name})
		}
		known[i].Alive = true
		known[i].Left = false
		known[i].Expect = l.cfg.Expect
		known[i].Address = s.Address
	}
	if i := slices.IndexFunc(known, func(s Server) bool { return s.Bootstrapped && !s.Left }); i >= 0 {
		return fmt.Errorf("%s already belongs to a cluster", known[i].Name)
	}
	for i, s := range founders(l.cfg.Expect, known) {
		if string(s.ID) != q.Servers[i].Name {
			return fmt.Errorf("%s is also alive and sorts earlier by name", s.ID)
		}
	}
	return l.checkUnbound(q)
}

// checkUnbound returns nil unless this server has agreed to another cluster that may still be bootstrapped.
func (l *Log) checkUnbound(q bootstrapRequest) error {
	is := l.id()
	if is.Founder == "" || is.Founder == l.cfg.Self || is.Founder == q.Founder { // a founder bootstraps at most one
		return nil
	}
	l.mu.Lock()
	i := indexOf(l.servers, is.Founder)
	var founder Server
	if i >= 0 {
		founder = l.servers[i]
	}
	l.mu.Unlock()
	if founder.Left && !founder.Bootstrapped {
		return nil
	}
	err := errors.New("that server is unknown")
	if founder.Address != "" {
		err = l.ask(raft.ServerID(is.Founder), raft.ServerAddress(founder.Address), bootstrapRequest{
			Cluster: is.Cluster,
			Founder: is.Founder,
			Holds:   true,
		})
	}
	if errors.As(err, new(refusal)) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("it has already agreed to bootstrap with %s, and %w", is.Founder, err)
	}
	return fmt.Errorf("it has already agreed to bootstrap with %s", is.Founder)
}

// agree binds this server to the cluster in q.
func (l *Log) agree(q bootstrapRequest) error {
	err := l.updateIdentity(func(is *identity) error {
		if is.Committed {
			return errors.New("it already belongs to a cluster")
		}
		*is = identity{Cluster: q.Cluster, Founder: q.Founder}
		return nil
	})
	if err != nil {
		return err
	}
	return l.allowVoting() // a new cluster has no entries to lose
}

// setBootstrapError records why bootstrapping is blocked, and logs each new reason.
func (l *Log) setBootstrapError(err error) {
	l.mu.Lock()
	// It is retried repeatedly.
	changed := err != nil && (l.bootstrapErr == nil || l.bootstrapErr.Error() != err.Error())
	l.bootstrapErr = err
	l.mu.Unlock()
	if changed {
		l.log.Info("cannot bootstrap the cluster yet", "reason", err)
	}
}

// BootstrapError returns what blocked the latest attempt to bootstrap in which this server took part,
// or nil.
func (l *Log) BootstrapError() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.bootstrapErr
}

// undoBootstrap undoes a failed bootstrap. Raft stores the first term before the first entry;
// if that fails for lack of space, raft would later consider the log to be in use. No cluster
// has an election in its first term, so an empty log cannot have that term for another reason.
func (l *Log) undoBootstrap() error {
	if term, err := l.disk.GetUint64(termKey); err != nil || term != 1 {
		return nil // raft reports any error
	}
	return l.disk.SetUint64(termKey, 0)
}

// founders returns the servers that bootstrap a cluster, or nil if it is too early.
func founders(expect int, known []Server) []raft.Server {
	var first []raft.Server
	for _, s := range known {
		switch {
		case s.Bootstrapped && !s.Left:
			return nil
		case s.Alive && !s.Left && s.Expect == expect && s.Address != "":
			first = append(first, raft.Server{ID: raft.ServerID(s.Name), Address: raft.ServerAddress(s.Address)})
		}
	}
	if len(first) < expect {
		return nil
	}
	slices.SortFunc(first, func(a, b raft.Server) int { return strings.Compare(string(a.ID), string(b.ID)) })
	return first[:expect]
}
