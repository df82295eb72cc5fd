//go:build linux

// Command natsbox is the NATS server of .ci/drill, and its client. The server has one stream, for the subject
// orders.new.
//
//	natsbox HOST serve DIR       runs the server until it is killed
//	natsbox HOST publish BODY    stores a message
//	natsbox HOST positions       prints, for each consumer, the last messages that it has acknowledged and got
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	natsserver "github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

const subject = "orders.new"

// patience is generous, for a busy machine.
const patience = time.Minute

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "natsbox:", err)
		os.Exit(1)
	}
}

func run(args []string) error {
	switch {
	case len(args) == 3 && args[1] == "serve":
		return serve(args[0], args[2])
	case len(args) == 3 && args[1] == "publish":
		return withStream(args[0], func(ctx context.Context, js jetstream.JetStream, _ jetstream.Stream) error {
			_, err := js.Publish(ctx, subject, []byte(args[2]))
			return err
		})
	case len(args) == 2 && args[1] == "positions":
		return withStream(args[0], printPositions)
	}
	return errors.New("expected a host, and serve DIR, publish BODY or positions")
}

func serve(host, dir string) error {
	server, err := natsserver.NewServer(&natsserver.Options{Host: host, JetStream: true, StoreDir: dir, NoLog: true})
	if err != nil {
		return err
	}
	server.Start()
	server.WaitForShutdown()
	return nil
}

// withStream connects, and creates the stream if it is missing.
func withStream(host string, use func(context.Context, jetstream.JetStream, jetstream.Stream) error) error {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	conn, err := nats.Connect("nats://" + host)
	if err != nil {
		return err
	}
	defer conn.Close()
	js, err := jetstream.New(conn)
	if err != nil {
		return err
	}
	stream, err := js.CreateStream(ctx, jetstream.StreamConfig{Name: "shop", Subjects: []string{subject}})
	if err != nil {
		return err
	}
	return use(ctx, js, stream)
}

func printPositions(ctx context.Context, _ jetstream.JetStream, stream jetstream.Stream) error {
	list := stream.ListConsumers(ctx)
	for c := range list.Info() {
		fmt.Println(c.AckFloor.Stream, c.Delivered.Stream)
	}
	return list.Err()
}
