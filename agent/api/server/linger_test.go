package server_test

import (
	"context"
	"net"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/api/server"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/test/harness/apitest"
)

// noticeTime is how long a client on a busy host needs to notice an answer.
const noticeTime = time.Second

type slowReader struct{ net.Conn }

func (c slowReader) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	time.Sleep(noticeTime)
	return n, err
}

// oneConnection is a listener that accepts one connection.
type oneConnection struct{ conn net.Conn }

func (l *oneConnection) Accept() (net.Conn, error) {
	conn := l.conn
	if conn == nil {
		return nil, net.ErrClosed
	}
	l.conn = nil
	return conn, nil
}

func (*oneConnection) Addr() net.Addr { return &net.UnixAddr{} }
func (*oneConnection) Close() error   { return nil }

// slowClientOf returns a client for one request to h, which reads slowly.
func slowClientOf(t *testing.T, h http.Handler) *client.Client {
	near, far := net.Pipe()
	go api.NewServer(h).Serve(&oneConnection{far})

	c := client.NewDial("pipe", func(context.Context) (net.Conn, error) { return slowReader{near}, nil })
	t.Cleanup(func() {
		c.Close()
		time.Sleep(2 * noticeTime) // the last read ends
	})
	return c
}

func TestRefusalReachesClientThatStillSends(t *testing.T) {
	for _, c := range []struct {
		name    string
		options api.OptionsSpec
		kind    tasks.Kind
		want    string
	}{
		{"an option", api.OptionsSpec{Halt: "nonsense"}, tasks.Command, "halt"},
		{"a task", api.OptionsSpec{}, "nonsense", "nonsense"},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cl := slowClientOf(t, server.NewHandler(apitest.NewDurable(t, failsTwice), server.Options{}))
				task := &api.BatchTask{TaskSpec: api.TaskSpec{Kind: c.kind, Argv: []string{strings.Repeat("x", 10_000)}}}

				// The list comes from a slow program that never ends.
				began := time.Now()
				_, err := cl.HandOver(t.Context(), api.BatchRequest{Options: c.options}, func(send func(any) error) (err error) {
					for ; err == nil; time.Sleep(10 * time.Millisecond) {
						err = send(task)
					}
					return err
				})

				if took := time.Since(began); err == nil || !strings.Contains(err.Error(), c.want) || took > 2*noticeTime {
					t.Errorf("HandOver returns %v after %v, want an error about %q at once", err, took, c.want)
				}
			})
		})
	}
}
