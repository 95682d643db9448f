package master

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
)

const withoutMount = "w1 is unable to mount /d (missing)"

// withMounts runs a test in which w1 lacks the directory, w2 has it, and w3 does not answer.
func withMounts(t *testing.T, test func(t *testing.T, b *cluster)) {
	withJournals(t, 3, new(starts).run, func(t *testing.T, b *cluster) {
		b.m.cfg.AskMounts = func(ctx context.Context, node string, _ []tasks.Mount) tasks.Mismatch {
			switch node {
			case b.workers["w1"].id:
				return tasks.Mismatch{Code: tasks.MismatchNoMount, Needs: "/d", Detail: "missing"}
			case b.workers["w3"].id:
				<-ctx.Done()
			}
			return tasks.Mismatch{}
		}

		for _, w := range b.workers {
			info := w.info()
			info.Images = "linux/amd64"
			b.m.Update(info)
		}
		test(t, b)
	})
}

func mounting(target tasks.Target) tasks.Submission {
	s := cmd("x", target)
	layers := []tasks.Content{{Blob: strings.Repeat("0", 64)}}
	s.Task.Image = &tasks.Image{Name: "app", Variants: []tasks.ImageVariant{{Platform: "linux/amd64", Layers: layers}}}
	s.Task.Mounts = []tasks.Mount{{Dir: "/d"}}
	return s
}

// wantWorkers waits for a run, and checks which workers got its tasks.
func (b *cluster) wantWorkers(r *Run, want ...string) {
	b.t.Helper()
	var got []string
	for _, result := range b.wait(r) {
		got = append(got, result.Worker)
	}

	slices.Sort(got)
	if !slices.Equal(got, want) {
		b.t.Errorf("the tasks went to %q, want %q", got, want)
	}
}

func TestWorkerWithoutMountIsLeftOutUnlessNamed(t *testing.T) {
	withMounts(t, func(t *testing.T, b *cluster) {
		for _, target := range []tasks.Target{{All: true}, {Where: "slots > 0"}, {N: 3}, {Percent: 99}} {
			r := b.submit(mounting(target))
			if got := r.LeftOut(); got != withoutMount {
				t.Errorf("LeftOut for %+v = %q, want %q", target, got, withoutMount)
			}
			b.wantWorkers(r, "w2", "w3")
		}

		b.wantWorkers(b.submit(mounting(tasks.On("w1", "w2"))), "w1", "w2")
	})
}

func TestPendingRunAsksForMountsAtItsStart(t *testing.T) {
	withMounts(t, func(t *testing.T, b *cluster) {
		s := mounting(tasks.All())
		s.Options.Start = &tasks.Start{At: time.Now().Add(time.Second)}
		r := b.submit(s)

		time.Sleep(time.Minute)
		b.wantWorkers(r, "w2", "w3")
		if got, err := r.LeftOutAtStart(); got != withoutMount {
			t.Errorf("LeftOutAtStart = %q, %v, want %q", got, err, withoutMount)
		}
	})
}

func TestSubmissionFailsIfNoWorkerHasTheMount(t *testing.T) {
	withMounts(t, func(t *testing.T, b *cluster) {
		s := mounting(tasks.Target{Where: `name == "w1"`})
		s.Options.Unmatched = true

		_, err := b.m.Submit(t.Context(), s)
		if !errors.Is(err, tasks.ErrNoMatch) || !strings.Contains(err.Error(), withoutMount) {
			t.Errorf("Submit = %v, want ErrNoMatch with %q", err, withoutMount)
		}

		if choices, _ := b.m.DryRun(t.Context(), s); choices[0].Takes {
			t.Errorf("DryRun selects w1: %s", choices[0].Why)
		}
	})
}
