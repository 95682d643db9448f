package master

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/dispatch"
)

// outdate makes a worker too old for the pool.
func (b *cluster) outdate(name string) {
	info := b.workers[name].info()
	info.TooOld = true
	b.m.Update(info)
}

// upgrade gives a worker setups, resources and facts.
func (b *cluster) upgrade(name string) {
	info := b.workers[name].info()
	info.Setups = true
	info.Resources = tasks.Resources{tasks.Memory: 1 << 30, dispatch.Beside: 1}
	info.Facts = json.RawMessage(`{"distribution":"debian"}`)
	b.m.Update(info)
}

func TestWorkersThatAreTooOldAreNamed(t *testing.T) {
	const tooOld = "w2 is too old for this pool"

	for name, c := range map[string]struct {
		s    tasks.Submission
		want string
	}{
		"all":            {cmd("x", tasks.Target{All: true}), tooOld},
		"query":          {cmd("x", tasks.Target{Where: "slots > 0"}), tooOld},
		"excepted":       {cmd("x", tasks.Target{All: true, Except: []string{"w2"}}), ""},
		"false query":    {cmd("x", tasks.Target{Where: `name == "w1"`}), ""},
		"any one worker": {cmd("x", tasks.Any()), ""},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, 2, new(starts).run, func(t *testing.T, b *cluster) {
				b.outdate("w2")

				if got := b.submit(c.s).LeftOut(); got != c.want {
					t.Errorf("LeftOut = %q, want %q", got, c.want)
				}

				c.s.Options.ExpectAll = true
				_, err := b.m.Submit(t.Context(), c.s)
				if c.want == "" && err != nil {
					t.Errorf("Submit with ExpectAll: %v", err)
				}
				namesWorker := errors.Is(err, tasks.ErrNoMatch) && strings.Contains(err.Error(), c.want)
				if c.want != "" && !namesWorker {
					t.Errorf("Submit with ExpectAll = %v, want ErrNoMatch with %q", err, c.want)
				}
			})
		})
	}
}

func TestSnapshotLeavesOutOtherArchitectures(t *testing.T) {
	inBubble(t, 3, new(starts).run, func(t *testing.T, b *cluster) {
		describe := func(name, platform string) {
			info := b.workers[name].info()
			info.Images = platform
			b.m.Update(info)
		}
		describe("w1", "linux/amd64")
		describe("w2", "linux/amd64")
		describe("w3", "linux/arm64")

		layers := []tasks.Content{{Blob: strings.Repeat("a", 64), Size: 1}}
		s := cmd("x", tasks.Target{All: true})
		s.Task.Image = &tasks.Image{Name: "mine", Variants: []tasks.ImageVariant{{Platform: "linux/amd64", Layers: layers, Snapshot: true}}}
		got := b.submit(s).LeftOut()

		if want := "on linux/arm64 (the image is for linux/amd64)"; !strings.Contains(got, want) {
			t.Errorf("LeftOut = %q, want %q in it", got, want)
		}
	})
}

func TestWorkersLeftOutAtStartSurviveRestart(t *testing.T) {
	withJournals(t, 3, new(starts).run, func(t *testing.T, b *cluster) {
		b.upgrade("w1")
		b.outdate("w3")
		later := starting(tasks.Start{At: time.Now().Add(time.Minute)})
		id := b.submit(withSetup("make", tasks.Target{All: true}, later)).ID()
		b.upgrade("w2")

		time.Sleep(2 * time.Minute)
		b.killMaster()
		b.restartMaster()

		const want = "w3 is too old for this pool"
		if got, err := b.runByID(id).LeftOutAtStart(); got != want {
			t.Errorf("LeftOutAtStart = %q, %v; want %q", got, err, want)
		}

		w3 := tasks.LeftOutWorker{ID: b.workers["w3"].info().ID, Name: "w3", Reason: tasks.Mismatch{Code: tasks.MismatchTooOld, Needs: "this pool"}}
		if got, err := b.runByID(id).LeftOutWorkersAtStart(); len(got) != 1 || got[0] != w3 {
			t.Errorf("LeftOutWorkersAtStart = %+v, %v; want %+v", got, err, w3)
		}
	})
}
