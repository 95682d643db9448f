package master

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/release"
)

// upgrade makes a worker current. The other workers of a cluster are as those of the oldest release.
func (b *cluster) upgrade(name string) {
	info := b.workers[name].info()
	info.Setups = true
	info.Checkpoints = true
	info.Resources = tasks.Resources{tasks.Memory: 1 << 30, tasks.Beside: 1}
	info.Facts = json.RawMessage(`{"distribution":"debian"}`)
	b.m.Update(info)
}

func needsMemory(o *tasks.Options) { o.Need = "memory=1048576" }

func TestWorkersThatAreTooOldAreNamed(t *testing.T) {
	const forResources = "w2 is too old for -need, -slots 0, -slots all and {%}"
	all := tasks.Target{All: true}
	saving := cmd("x", all)
	saving.Task.Checkpoint = &tasks.Checkpoint{Paths: []string{"state"}}

	for name, c := range map[string]struct {
		s    tasks.Submission
		want string
	}{
		"need":           {cmd("x", all, needsMemory), forResources},
		"no slot":        {cmd("x", all, func(o *tasks.Options) { o.Slots = tasks.NoSlot }), forResources},
		"all slots":      {cmd("x", all, func(o *tasks.Options) { o.Slots = tasks.AllSlots }), forResources},
		"setup":          {withSetup("make", all), "w2 is too old for -setup"},
		"checkpoint":     {saving, "w2 is too old for -checkpoint"},
		"keep failed":    {cmd("x", all, func(o *tasks.Options) { o.KeepFailed = time.Hour }), "w2 is too old for -keep-failed"},
		"query":          {cmd("x", tasks.Target{Where: "slots > 0"}, needsMemory), forResources},
		"later fact":     {cmd("x", tasks.Target{Where: `facts.distribution == "debian"`}), "w2 is too old for facts.distribution"},
		"plain task":     {cmd("x", all), ""},
		"excepted":       {cmd("x", tasks.Target{All: true, Except: []string{"w2"}}, needsMemory), ""},
		"false query":    {cmd("x", tasks.Target{Where: `name == "w1"`}, needsMemory), ""},
		"false anyway":   {cmd("x", tasks.Target{Where: `facts.distribution == "debian" and name == "w1"`}), ""},
		"missing data":   {cmd("x", tasks.Target{Where: `data.release == 1 or name == "w1"`}), ""},
		"any one worker": {cmd("x", tasks.Any(), needsMemory), ""},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, 2, new(starts).run, func(t *testing.T, b *cluster) {
				b.upgrade("w1")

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

func TestSnapshotLeavesOutOlderWorkersAndOtherArchitectures(t *testing.T) {
	inBubble(t, 3, new(starts).run, func(t *testing.T, b *cluster) {
		describe := func(name, platform string, number release.Number) {
			info := b.workers[name].info()
			info.Images = platform
			info.Release = uint8(number)
			b.m.Update(info)
		}
		describe("w1", "linux/amd64", release.Eight)
		describe("w2", "linux/amd64", release.Seven)
		describe("w3", "linux/arm64", release.Eight)

		layers := []tasks.Content{{Blob: strings.Repeat("a", 64), Size: 1}}
		s := cmd("x", tasks.Target{All: true})
		s.Task.Image = &tasks.Image{Name: "mine", Variants: []tasks.ImageVariant{{Platform: "linux/amd64", Layers: layers, Snapshot: true}}}
		got := b.submit(s).LeftOut()

		for _, want := range []string{"w2 is too old for -image mine", "on linux/arm64 (the image is for linux/amd64)"} {
			if !strings.Contains(got, want) {
				t.Errorf("LeftOut = %q, want %q in it", got, want)
			}
		}
	})
}

func TestWorkersLeftOutAtStartSurviveRestart(t *testing.T) {
	withJournals(t, 3, new(starts).run, func(t *testing.T, b *cluster) {
		b.upgrade("w1")
		later := starting(tasks.Start{At: time.Now().Add(time.Minute)})
		id := b.submit(withSetup("make", tasks.Target{All: true}, later)).ID()
		b.upgrade("w2")

		time.Sleep(2 * time.Minute)
		b.killMaster()
		b.restartMaster()

		const want = "w3 is too old for -setup"
		if got, err := b.runByID(id).LeftOutAtStart(); got != want {
			t.Errorf("LeftOutAtStart = %q, %v; want %q", got, err, want)
		}

		w3 := tasks.LeftOutWorker{ID: b.workers["w3"].info().ID, Name: "w3", Reason: tasks.Mismatch{Code: tasks.MismatchTooOld, Needs: "-setup"}}
		if got, err := b.runByID(id).LeftOutWorkersAtStart(); len(got) != 1 || got[0] != w3 {
			t.Errorf("LeftOutWorkersAtStart = %+v, %v; want %+v", got, err, w3)
		}
	})
}

func TestBatchWithCheckpointNamesOlderWorker(t *testing.T) {
	inBubble(t, 1, new(starts).run, func(t *testing.T, b *cluster) {
		batch, err := b.m.OpenBatch(tasks.Any(), tasks.DefaultOptions(), 0)
		if err != nil {
			t.Fatal(err)
		}

		saving := cmd("x", tasks.Any()).Task
		saving.Checkpoint = &tasks.Checkpoint{Paths: []string{"state"}}
		if _, err := batch.Add(t.Context(), &saving); err == nil || !strings.Contains(err.Error(), "too old for -checkpoint") {
			t.Errorf("Add = %v, want that the worker is too old", err)
		}
	})
}

func TestBatchesAvoidWorkersThatLackAnOption(t *testing.T) {
	image := &tasks.Image{Name: "app", Variants: []tasks.ImageVariant{{Platform: "linux/amd64", Layers: []tasks.Content{{Blob: strings.Repeat("0", 64)}}}}}

	inBubble(t, 1, new(starts).run, func(t *testing.T, b *cluster) {
		for option, task := range map[string]tasks.Task{
			"-out-temp":      {OutputsTemp: []string{"part"}},
			"-own-home":      {OwnHome: true},
			"-secret-env":    {SecretEnv: map[string]string{"TOKEN": "t"}},
			"-setup-timeout": {Setup: &tasks.Setup{Line: "make", Timeout: time.Hour}},
			"-setup-copy":    {Setup: &tasks.Setup{Line: "make", Copy: true}},
			"-entrypoint":    {Image: image, Entrypoint: true},
			"-mount":         {Image: image, Mounts: []tasks.Mount{{Dir: "/data"}}},
		} {
			task.Kind = tasks.Command
			task.Argv = []string{"x"}
			batch := &Batch{common: cmd("x", tasks.Any())}

			_, err := b.m.Submit(t.Context(), batch.submissionOf(&task, nil))
			if err == nil || !strings.Contains(err.Error(), "too old for "+option) {
				t.Errorf("Submit with %s = %v, want a worker that is too old", option, err)
			}
		}
	})
}
