package actors

import "github.com/orrery-scheduler/orrery/actors/internal/actor"

// Actor handles one message at a time.
type Actor interface{ Receive(msg any) }

// Env is an actor's interface to the world. All effects go through it, and only during Receive.
// Package envtest tests this contract.
//
// Messages within a member are delivered once, in the order of their sender, until the agent
// ends. Those between members may be lost, delayed, duplicated or reordered without notice to
// the sender; they must be protobuf messages of package orrerypb.
//
// [actor.Env] documents the methods.
type Env = actor.Env

// Address identifies an actor of a member. An empty Member means this member.
type Address = actor.Address

// The names of the actors. Gateway, Executor, Roster and Watcher run on every member, the others on servers.
const (
	GatewayName    = actor.GatewayName
	ProposerName   = actor.ProposerName
	StoreName      = actor.StoreName
	SchedulerName  = actor.SchedulerName
	DispatcherName = actor.DispatcherName
	ChainName      = actor.ChainName
	ExecutorName   = actor.ExecutorName
	RosterName     = actor.RosterName
	JanitorName    = actor.JanitorName
	WatcherName    = actor.WatcherName
	NotifierName   = actor.NotifierName
	ComparerName   = actor.ComparerName
	ArchiverName   = actor.ArchiverName
)

// Clock is the cluster's time, as a function of a machine's boot-time clock. All actors of the leader get the same
// Clock from the Store, so jumps of a wall clock do not affect them. The zero Clock means that the time is unknown.
type Clock = actor.Clock
