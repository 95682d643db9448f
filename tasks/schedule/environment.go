package schedule

import (
	"hash/maphash"
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks"
)

// This file matches tasks that have a setup or an image, and remembers which workers have prepared them.

// maxEnvironments is how many environments are remembered for each worker.
const maxEnvironments = 32

// environmentID identifies a combination of a setup and an image, and is 0 for a task with neither.
// It only guides a preference, so it is less exact than the key in a worker's cache.
type environmentID uint64

var environmentSeed = maphash.MakeSeed()

// environmentOf returns the id of t's setup and image. The task's own inputs do not count: they may differ from task
// to task, and each would then need a class.
func environmentOf(t *tasks.Task) environmentID {
	if t.Setup == nil && t.Image == nil {
		return 0
	}

	var h maphash.Hash
	h.SetSeed(environmentSeed)
	add := func(c *tasks.Content) {
		h.WriteString(c.Blob)
		h.Write(c.Inline)
	}

	if s := t.Setup; s != nil {
		h.WriteString(s.Line)
		h.WriteString(t.URL)
		for i := range s.Inputs {
			add(&s.Inputs[i].Content)
		}
		if s.Tree != nil {
			add(s.Tree)
		}
	}

	if t.Image != nil {
		for _, variant := range t.Image.Variants {
			for i := range variant.Layers {
				add(&variant.Layers[i])
			}
		}
	}
	return environmentID(h.Sum64() | 1)
}

// platformSeparator separates the platforms in key.platforms.
const platformSeparator = ", "

// platformsOf returns the platforms of an image, which may be nil, for key.platforms.
func platformsOf(image *tasks.Image) string {
	if image == nil {
		return ""
	}

	platforms := make([]string, len(image.Variants))
	for i, variant := range image.Variants {
		platforms[i] = variant.Platform
	}
	return strings.Join(platforms, platformSeparator)
}

// HasEnvironment reports whether the tasks of c have a setup or an image.
func (c *Class) HasEnvironment() bool { return c.key.setup || c.key.platforms != "" }

// runsPrograms reports whether the tasks of c start processes.
func (c *Class) runsPrograms() bool {
	k := &c.key
	return k.kind.RunsPrograms() || k.ship != ""
}

// environmentMismatch returns why w can't run c's tasks because of their setup or image, or because
// w accepts only tasks with an image. It returns the zero value if there is no such problem.
func (c *Class) environmentMismatch(w *Worker) tasks.Mismatch {
	k, info := &c.key, &w.Info
	hasImage := k.platforms != ""

	switch {
	case !info.Known:
		return tasks.Mismatch{}
	case hasImage && info.Images == "":
		return tasks.Mismatch{Code: tasks.MismatchNoImages, Detail: info.NoImages}
	case hasImage && !slices.Contains(strings.Split(k.platforms, platformSeparator), info.Images):
		return tasks.Mismatch{Code: tasks.MismatchImagePlatform, Needs: k.platforms, Has: info.Images}
	case k.setup && !info.Setups:
		return tasks.Mismatch{Code: tasks.MismatchNoSetups}
	case !hasImage && info.OnlyImages && c.runsPrograms():
		return tasks.Mismatch{Code: tasks.MismatchOnlyImages}
	}
	return tasks.Mismatch{}
}

// Prepared records that t's worker has t's setup and image ready.
func (s *Scheduler) Prepared(t *Task) { t.Worker.environments.add(t.Class.environment) }

// recentIDs lists the environments or processes that a worker has used recently, newest last.
type recentIDs []environmentID

// add makes id the latest, unless it is 0.
func (r *recentIDs) add(id environmentID) {
	if id == 0 {
		return
	}

	r.remove(id)
	if len(*r) == maxEnvironments {
		*r = slices.Delete(*r, 0, 1)
	}
	*r = append(*r, id)
}

func (r *recentIDs) remove(id environmentID) {
	*r = slices.DeleteFunc(*r, func(o environmentID) bool { return o == id })
}

// warmth says how much of a task's startup a worker can skip, because it already has the
// environment or a running process.
type warmth uint8

const (
	cold warmth = iota
	hasEnvironment
	hasProcess
)

// prefersWarm reports whether c's tasks start faster on a worker that already has their environment
// or process.
func (c *Class) prefersWarm() bool { return c.environment != 0 || c.process != 0 }

// warmthOf returns the warmth of w for a task of c. A worker without free slots counts as cold.
func (c *Class) warmthOf(w *Worker) warmth {
	isIdle := w.hasFreeSlots(c)
	switch {
	case isIdle && slices.Contains(w.processes, c.process):
		return hasProcess
	case isIdle && slices.Contains(w.environments, c.environment):
		return hasEnvironment
	}
	return cold
}
