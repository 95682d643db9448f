//go:build integration && unix

package scenarios

import (
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/test/harness/suite"
)

type byteCounter struct{ atomic.Int64 }

func (c *byteCounter) Write(p []byte) (int, error) {
	c.Add(int64(len(p)))
	return len(p), nil
}

// counting adds the bodies of all requests to c.
func (c *byteCounter) counting(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.Body = io.NopCloser(io.TeeReader(r.Body, c))
		next.ServeHTTP(w, r)
	})
}

func TestMapSendsSharedInputsOnce(t *testing.T) {
	const sharedBytes = 50_000

	withFileRecorders(t, func(t *testing.T, r *recorder) {
		var sent byteCounter
		r.api = sent.counting(r.api)

		r.writeProject("")
		cmdtest.WriteText(t, "table", strings.Repeat("t", sharedBytes))
		for i := range 100 {
			cmdtest.WriteText(t, fmt.Sprint("lib/", i, ".py"), strings.Repeat("p", sharedBytes/100))
		}

		for _, flags := range []string{"-in table", "-stdin table", "-in lib/*.py", "-in lib -in {}"} {
			sent.Store(0)
			got := r.tasksOf("map -detach " + flags + " work :::" + strings.Repeat(" a", 10))
			if n := sent.Load(); n > 2*sharedBytes {
				t.Errorf("map %s sends %d bytes, want about %d", flags, n, sharedBytes)
			}

			alone := strings.NewReplacer("{}", "a", "-stdin table", "").Replace(flags)
			if want := slices.Repeat(r.tasksOf("submit -detach "+alone+" work a"), 10); !slices.Equal(got, want) {
				t.Errorf("the tasks of map %s get other files than that of submit", flags)
			}
		}
	})
}

func TestLaterCommandDoesNotUploadUnchangedFile(t *testing.T) {
	const size = 1 << 20
	model := filepath.Join(suite.DirWithChangeTimes(t), "model")
	home := t.TempDir()
	tomorrow := time.Now().Add(24 * time.Hour)

	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(tomorrow)) // change times follow the real clock

		// A probe of memberlist that begins as its agent stops must time out within the bubble.
		t.Cleanup(func() { time.Sleep(time.Minute) })

		p := &savingPool{pool: &pool{t: t}, dir: t.TempDir(), started: make(chan *trainer, 1)}
		p.Cluster = agenttest.New(t, 3, p.configure, withSecret(t))

		var sent byteCounter
		p.api = sent.counting(p.Agent(submitter).APIHandler())

		wantUploads := func(when string, want int64) {
			sent.Store(0)
			c := cmdtest.NewConsole("")
			c.Vars = map[string]string{"HOME": home}
			c.FindAgent = func(string) (*client.Client, error) { return client.ForHandler(p.api), nil }

			status := openOn(c, "submit -in "+model+" train").status
			p.next("").exit <- 0
			if got := <-status; got != 0 || sent.Load()/size != want {
				t.Errorf("%s, submit ends with %d and sends %d bytes; want %d uploads", when, got, sent.Load(), want)
			}
			time.Sleep(11 * time.Minute)
		}

		cmdtest.WriteText(t, model, strings.Repeat("a", size))
		wantUploads("at first", 1)
		wantUploads("without a change", 0)

		p.run(0, "cache -clear -all")
		wantUploads("after cache -clear", 1)

		cmdtest.WriteText(t, model, strings.Repeat("b", size+1))
		wantUploads("after an edit", 1)
	})
}
