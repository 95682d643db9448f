//go:build integration && unix

package crossing

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"
)

// verb is the command that submits a job.
type verb string

const (
	submit  verb = "submit"
	mapList verb = "map"
	mapPipe verb = "map -pipe"
)

var verbs = []verb{submit, mapList, mapPipe}

// watcher is the command that waits for the job.
type watcher string

const (
	followed     watcher = "followed"
	detachedWait watcher = "detached, with wait"
	detachedLogs watcher = "detached, with logs -f"
	attached     watcher = "detached, with attach"
)

var watchers = []watcher{followed, followed, detachedWait, detachedLogs, attached}

// course is the sequence of runs. Each course but once has two stages.
type course string

const (
	once      course = "once"
	retried   course = "retried" // the first task fails until the user types retry
	after     course = "after a job"
	afterAny  course = "after any end of a job"
	afterTemp course = "after a job with temporary files"
	scheduled course = "scheduled" // the second run counts
)

var courses = []course{once, once, once, retried, retried, after, afterAny, afterTemp, scheduled}

// Keepers make a seed slower, so most pools have none.
var keeperCounts = []int{0, 0, 0, 0, 1, 3}

const (
	kib = 1 << 10
	mib = 1 << 20
)

var outputThresholds = []int{
	4 * kib,   // the master keeps less in memory
	32 * kib,  // a frame of a link
	64 * kib,  // the stored beginning
	192 * kib, // survives a restart of the master
	256 * kib, // the window of a link; a command spools more to a file
	mib,       // the stored beginning and end
	2 * mib,   // the stored output of earlier attempts
}

var fileThresholds = []int{
	32 * kib,  // files in the record of a result
	64 * kib,  // a content inside a task or a result
	128 * kib, // transfers by chunks, and between workers
	256 * kib, // all contents inside a task; uploads that keepers spread
	512 * kib, // the value of a function inside a result; a piece of an upload
	mib,       // a file that travels apart from its tree; the block of -pipe
	4 * mib,   // a verified part of a download
}

// moments are the times of a disturbance, from the start of the first task. At the last two, its result is on its way.
var moments = []time.Duration{
	slowStep / 6,
	slowStep * 7 / 6,
	midway,
	inLastStep,
	slowRunTime + linkDelay/2,
	slowRunTime + 7*linkDelay/2,
}

const (
	midway     = slowStep * 5 / 2
	inLastStep = slowStep * 7 / 2
)

// scenario is all that a seed decides.
type scenario struct {
	Verb          verb
	Watcher       watcher
	DetachesLater bool // change -detach comes while the job is followed
	Course        course
	Corrects      bool // a retry changes a variable of the task
	Keepers       int
	Options       []string // the flags of rows of options

	StdoutBytes int
	StderrBytes int
	InputBytes  int  // of input files, standard input and the checkpoint
	ResultBytes int  // of the result file and the value of a function; 0: the job returns no files
	Binary      bool // output is not UTF-8, and files cannot be compressed

	Disturbance disturbance
	Moment      time.Duration
	SecondStage bool // is disturbed, and not the first
}

// drawScenario returns the scenario of a seed. The first option goes round, so that few seeds reach each.
func drawScenario(seed int) scenario { return drawScenarioWith(seed, options[seed%len(options)]) }

func drawScenarioWith(seed int, first option) scenario {
	random := rand.New(rand.NewPCG(uint64(seed), 0))
	mayBeRefused := random.IntN(8) == 0

	for {
		s := scenario{
			Verb:    pick(random, first.verbs()),
			Watcher: pick(random, watchers),
			Course:  pick(random, courses),
			Keepers: pick(random, keeperCounts),

			DetachesLater: random.IntN(3) == 0,
			Corrects:      random.IntN(2) == 0,

			StdoutBytes: drawSize(random, outputThresholds),
			StderrBytes: pick(random, []int{300, drawSize(random, outputThresholds)}),
			InputBytes:  drawSize(random, fileThresholds),
			ResultBytes: drawSize(random, fileThresholds),
			Binary:      random.IntN(2) == 0,

			Disturbance: pick(random, disturbances),
			Moment:      pick(random, moments),
			SecondStage: random.IntN(2) == 0,
		}
		s.Options = drawOptions(random, s.Verb, first)
		s.SecondStage = s.SecondStage && s.Course != once

		// Few other disturbances give -resume something to do.
		if outline(s).canResume() && random.IntN(3) == 0 {
			s.Disturbance = killedCommand
		}

		// A retry gives a checkpoint the most to carry.
		if outline(s).program.savesState && s.Course == once && random.IntN(2) == 0 {
			s.Disturbance = cancelAtEnd
		}

		if s.Disturbance == cancelAtEnd {
			s.Moment = max(s.Moment, inLastStep)
		}

		if s.isPlayable() && (mayBeRefused || outline(s).refusal() == nil) {
			return s
		}
	}
}

func drawOptions(random *rand.Rand, v verb, first option) []string {
	chosen := []option{first}
	for count := 3 + random.IntN(2); len(chosen) < count; {
		from := options
		if len(chosen) == 1 {
			from = centralOptions
		}

		o := pick(random, from)
		if slices.Contains(o.verbs(), v) && !slices.ContainsFunc(chosen, o.competesWith) {
			chosen = append(chosen, o)
		}
	}

	var flags []string
	for _, o := range chosen {
		flags = append(flags, o.flags)
	}
	return flags
}

// drawSize returns a tiny size, or one near a threshold. Some thresholds include headers, hence the wider distances.
func drawSize(random *rand.Rand, thresholds []int) int {
	if random.IntN(4) == 0 {
		return pick(random, []int{0, 300, 300})
	}
	return pick(random, thresholds) + pick(random, []int{-3 * kib, 0, 1, 3 * kib})
}

func pick[T any](random *rand.Rand, list []T) T { return list[random.IntN(len(list))] }

// isPlayable reports whether the parts of a scenario have something to act on.
func (s scenario) isPlayable() bool {
	j := outline(s)
	switch {
	case s.Watcher == followed && j.hasAny("-every", "-at", "-keep"):
		return false
	case s.ResultBytes == 0 && j.hasAny("-out-dir", "-out-always", "-out-temp", "-image"):
		return false
	case j.hasAny("-image") && (j.hasSetup || j.inProject): // these need real mounts
		return false
	case s.Verb == mapPipe && s.Course == retried && !j.canResume(): // retry has no blocks
		return false
	case j.selectsWorkersWhileDisturbed(): // -all rightly omits a worker that is away
		return false
	case s.Disturbance == killedLeader:
		return j.isAtKeepers()
	case s.Disturbance == cancelAtEnd: // the user answers with retry
		return s.Course == once && s.Verb != mapPipe
	case s.Disturbance == movedTask:
		return s.Moment < slowRunTime
	case s.Disturbance == killedCommand && s.Course == scheduled:
		return s.SecondStage
	}
	return true
}

func (j *job) selectsWorkersWhileDisturbed() bool {
	startsLater := j.hasEarlierJob() || j.Course == scheduled
	return j.onEachWorker && startsLater && !j.SecondStage
}

func (s scenario) hasEarlierJob() bool {
	return s.Course == after || s.Course == afterAny || s.Course == afterTemp
}

const correctedRetry = "corrected retry"

// features names the parts of a scenario, for the count of those that took part.
func (s scenario) features() []string {
	ways := []string{string(s.Verb), string(s.Watcher), string(s.Course), fmt.Sprint(s.Keepers, " keepers"), string(s.Disturbance)}
	if s.Corrects && s.Course == retried {
		ways = append(ways, correctedRetry)
	}

	sizes := []string{
		sideOfThreshold("output", s.StdoutBytes, outputThresholds),
		sideOfThreshold("input", s.InputBytes, fileThresholds),
		sideOfThreshold("result", s.ResultBytes, fileThresholds),
	}
	return slices.Concat(ways, sizes, s.Options)
}

func sideOfThreshold(what string, size int, thresholds []int) string {
	for _, threshold := range thresholds {
		switch {
		case size < threshold-3*kib || size > threshold+3*kib:
		case size <= threshold:
			return fmt.Sprintf("%s up to %d KiB", what, threshold/kib)
		default:
			return fmt.Sprintf("%s above %d KiB", what, threshold/kib)
		}
	}
	return what + " tiny"
}
