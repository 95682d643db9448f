package worker

import (
	"context"
	"errors"
	"io"
	"testing"
	"testing/synctest"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/blob"
	"github.com/scagent/scagent/tasks/wire"
)

func TestInputThatBreaksWithTheLinkIsNoFailureOfTheTask(t *testing.T) {
	for _, c := range []struct {
		name       string
		linkBreaks bool
		want       tasks.Code
	}{
		{"the link stays", false, tasks.Internal},
		{"the link breaks", true, tasks.Busy},
	} {
		t.Run(c.name, func(t *testing.T) {
			var giveUp chan struct{}
			configure := func(cfg *Config) {
				giveUp = make(chan struct{})
				cfg.Open = func(context.Context, string, *tasks.Content, blob.Kin) (io.ReadCloser, error) {
					<-giveUp
					return nil, errors.New("connection refused")
				}
			}

			inRig(t, 1, configure, func(t *testing.T, r *rig) {
				l, h := r.link("a")
				stdin := &tasks.Content{Blob: "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef", Size: 1 << 20}
				offer(l, "a", 1, func(o *wire.Offer) {
					o.Spec = wire.AppendTask(nil, &tasks.Task{Kind: tasks.Command, Argv: []string{"x"}, Stdin: stdin})
				})
				expect(t, h, "started 1")

				if c.linkBreaks {
					r.net.Reset(workerHost, "10.0.1.1")
					synctest.Wait()
					l, _ = r.link("a")
					l.SendReattach([]wire.Held{{Key: key("a", 1)}})
					h.take()
				}

				close(giveUp)
				expect(t, h, "result 1 "+c.want.String())
			})
		})
	}
}
