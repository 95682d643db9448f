package master

import (
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/dispatch"
)

// Lists have the reason at once. Followers get it once, after a while.
func TestWaitReason(t *testing.T) {
	inBubble(t, 2, succeedAfter(time.Minute), func(t *testing.T, b *cluster) {
		for range 4 {
			b.submit(cmd("long", tasks.Any()))
		}
		time.Sleep(time.Second)
		for _, c := range []struct {
			name, want string
			sub        tasks.Submission
		}{
			{"any", "all slots are busy on both matching workers", cmd("x", tasks.Any())},
			{"one", "all slots are busy on the only matching worker", cmd("x", tasks.Target{Except: []string{"w1"}})},
			{"several slots", "neither matching worker has 2 free slots", cmd("x", tasks.Any(), func(o *tasks.Options) { o.Slots = 2 })},
			{"named", `all slots are busy on worker "w2"`, cmd("x", tasks.On("w2"))},
		} {
			run, f, err := b.m.SubmitFollowed(t.Context(), c.sub)
			if err != nil {
				t.Fatal(err)
			}
			f.Notify()
			if got := run.Tasks()[0].Waits; got != c.want {
				t.Errorf("%s: it waits for %q, want %q", c.name, got, c.want)
			}
			if got := b.m.List(tasks.ID{}, []tasks.State{tasks.StateQueued}, 1)[0].Waits; got != c.want {
				t.Errorf("%s: in the list it waits for %q, want %q", c.name, got, c.want)
			}
			start := time.Now()
			if e, err := f.Next(t.Context()); err != nil || e.Type != EventNotice || e.Text != "waiting: "+c.want || time.Since(start) != explainAfter {
				t.Errorf("%s: after %v its follower is told %+v, %v; want what it waits for after %v", c.name, time.Since(start), e, err, explainAfter)
			}
			f.Close()
			run.Cancel(tasks.StopCancel)
		}
	})
}

// A name with another number is not suggested.
func TestSimilarNameIsSuggested(t *testing.T) {
	inBubble(t, 0, nil, func(t *testing.T, b *cluster) {
		for i, name := range []string{"big1", "node12"} {
			b.m.Update(dispatch.Worker{ID: nodeID(string("ab"[i])), Name: name, Slots: 1, Available: true, Known: true, Kinds: []tasks.Kind{tasks.Command}})
		}
		for name, want := range map[string]string{
			"bigg1": `no worker is named "bigg1"; hint: did you mean big1?`, "node13": `no worker is named "node13"; note: the workers are big1, node12`,
		} {
			_, err := b.m.Submit(t.Context(), cmd("x", tasks.On(name), func(o *tasks.Options) { o.WaitWorkers = 0 }))
			if err == nil || !strings.HasSuffix(err.Error(), want) {
				t.Errorf("-on %s: %v, want %s", name, err, want)
			}
		}
		_, err := b.m.Submit(t.Context(), cmd("x", tasks.On("big1"), func(o *tasks.Options) { o.WaitWorkers, o.Slots = 0, 2 }))
		if want := `worker "big1" has only 1 slot, but the task needs 2`; err == nil || !strings.HasSuffix(err.Error(), want) {
			t.Errorf("two slots on big1: %v, want %s", err, want)
		}
	})
}

func TestWaitHasCodeAndFields(t *testing.T) {
	withJournals(t, 1, succeedAfter(time.Minute), func(t *testing.T, b *cluster) {
		first := b.submit(cmd("long", tasks.Any(), func(o *tasks.Options) { o.Name = "first" }))
		b.submit(cmd("long", tasks.Any()))
		time.Sleep(time.Second)

		for _, c := range []struct {
			sub  tasks.Submission
			want tasks.Wait
		}{
			{cmd("x", tasks.Any()), tasks.Wait{Code: tasks.WaitSlots, Matching: 1}},
			{cmd("x", tasks.On("w1")), tasks.Wait{Code: tasks.WaitSlots, Worker: "w1", Bound: true}},
			{cmd("x", tasks.Any(), starting(tasks.Start{At: time.Now().Add(time.Hour)})), tasks.Wait{Code: tasks.WaitTime}},
			{cmd("x", tasks.Any(), starting(tasks.Start{Every: "1h"})),
				tasks.Wait{Code: tasks.WaitSchedule, Schedule: &tasks.ScheduleState{Every: "1h"}}},
			{cmd("x", tasks.Any(), starting(tasks.Start{After: []tasks.ID{first.ID()}})),
				tasks.Wait{Code: tasks.WaitJob, Job: first.ID(), JobName: "first"}},
		} {
			run := b.submit(c.sub)
			time.Sleep(time.Second)

			for _, got := range []tasks.Wait{*run.Tasks()[0].Wait, *run.summarize().Wait} {
				if got.At.After(time.Now()) != c.want.OnTime() {
					t.Errorf("the reason %s has the time %v", got.Code, got.At)
				}
				got.At = time.Time{}
				if !reflect.DeepEqual(got, c.want) {
					t.Errorf("the reason is %+v, want %+v", got, c.want)
				}
			}
			run.Cancel(tasks.StopCancel)
		}
	})
}
