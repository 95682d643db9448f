package workdir

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/outputs"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/internal/carried"
	"github.com/scagent/scagent/tasks/internal/wording"
	"github.com/scagent/scagent/tasks/store/filetree"
)

// ResultSaver is an execution.CheckpointSaver that also stores the task's results so far
// (tasks.CheckpointResults) with each copy.
type ResultSaver interface {
	// SaveWithResults saves a copy as Save does, and calls results after it has read r. Only
	// results may call KeepBlob, HasBlob and KeepOutput.
	SaveWithResults(ctx context.Context, r io.Reader, size int64, ran time.Duration, last bool, results func() (*tasks.CheckpointResults, error)) error

	KeepBlob(ctx context.Context, r io.Reader, size int64, last bool) (tasks.Content, error)
	HasBlob(tasks.Content) bool // reports whether a blob of an earlier copy can be reused
	KeepOutput(ctx context.Context, last bool) (tasks.Content, error)

	// AwaitOutput waits until the worker has received everything that the program printed up to lag
	// before the call.
	AwaitOutput(ctx context.Context, lag time.Duration)

	// ReplayOutput prints output that KeepOutput saved. PrintedAt returns the time of the last
	// output after that, or zero if there was none.
	ReplayOutput(context.Context, io.Reader) error
	PrintedAt() time.Time
}

// outputLag is how long after a program saves its state a printed line may arrive and still belong
// to that state.
const outputLag = 100 * time.Millisecond

// maxNamedFiles limits the length of the lists Unfinished and Remade in tasks.CheckpointResults.
const maxNamedFiles = 20

// carrier passes a task's results from one attempt to the next, along with its checkpoint. The
// output files of earlier attempts are kept next to the work directory, and added to the outputs at
// the end (checkpoint_earlierfiles.go). Each saved copy stores them in layers
// (checkpoint_layers.go).
type carrier struct {
	// constant while the program runs
	saver     ResultSaver
	saves     bool // the master keeps results
	work      string
	patterns  []string
	files     checkpointFiles
	inherited tasks.CheckpointResults
	earlier   earlierFiles
	given     madeFiles // the files that matched the patterns before the program ran

	// These belong to the goroutine that copies.
	layers  layers
	unsaved error // why the last copy lacks files or output

	// These belong to the goroutine that runs the program.
	openAtSignal []string
	logsAtSignal []string
	final        ownFiles
}

// madeFiles maps names to the output files that attempts have made.
type madeFiles map[string]madeFile

type madeFile struct {
	scannedFile
	from *checkpointFiles
}

// ownFiles lists the outputs that this attempt has created or changed, other than the checkpoint's
// files.
type ownFiles struct {
	complete   madeFiles
	unfinished []string
	growing    []string // the files in complete that are still being appended to
	unmatched  []string // the output patterns that matched nothing
}

func (o *ownFiles) setUnfinished(name string) {
	delete(o.complete, name)
	o.unfinished = append(o.unfinished, name)
}

func newCarrier(a *execution.Attempt) *carrier {
	c := &carrier{work: a.Task.Checkpoint.Work, patterns: outputs.Collected(a.Task)}
	c.saver, _ = a.Checkpoints.(ResultSaver)
	c.saves = c.saver != nil && c.work != ""
	return c
}

// inheritable returns the results r that were saved with a copy, if this attempt can use them.
// Otherwise it returns empty results, with LacksFiles set if the worker has a ResultSaver.
func (c *carrier) inheritable(r *tasks.CheckpointResults) *tasks.CheckpointResults {
	if r != nil && c.saves {
		return r
	}
	return &tasks.CheckpointResults{LacksFiles: c.saver != nil}
}

// begin records which files already match the output patterns. Call it before the program starts.
func (c *carrier) begin(ctx context.Context, files checkpointFiles) {
	c.files = files
	c.given = c.scan(ctx).complete
}

func (c *carrier) scan(ctx context.Context) ownFiles {
	own := ownFiles{complete: madeFiles{}}
	if !c.saves {
		return own
	}

	saved := c.files.tops()
	visit := func(f scannedFile, err error) error {
		given, wasGiven := c.given[f.name]
		isSaved := slices.ContainsFunc(saved, func(top string) bool { return strings.HasPrefix(f.name+"/", top+"/") })

		switch {
		case isSaved, errors.Is(err, fs.ErrNotExist):
		case err == nil && wasGiven && f.equal(given.scannedFile):
		case err != nil, f.isOpen:
			own.setUnfinished(f.name)
		default:
			own.complete[f.name] = madeFile{f, &c.files}
			if f.isLog {
				own.growing = append(own.growing, f.name)
			}
		}
		return nil
	}

	for _, pattern := range c.patterns {
		if found := c.files.walkMatches(ctx, pattern, visit); !found {
			own.unmatched = append(own.unmatched, pattern)
		}
	}
	return own
}

// tops returns the paths of the checkpoint, and the targets of those that are links.
func (c checkpointFiles) tops() []string {
	tops := slices.Clone(c.paths)
	for _, name := range c.paths {
		if end, _, err := c.resolve(name); err == nil {
			tops = append(tops, end)
		}
	}
	return tops
}

// walkMatches calls walk for each match of an output pattern, and reports whether there is one.
func (c checkpointFiles) walkMatches(ctx context.Context, pattern string, visit func(scannedFile, error) error) (found bool) {
	glob := filetree.Glob{
		Stat: func(name string) (fs.FileInfo, error) { return c.root.Lstat(filepath.FromSlash(name)) },
		List: func(dir string) ([]fs.DirEntry, error) { return readDir(c.root, dir+"/.") },
		Found: func(name string, _ fs.FileMode) error {
			found = true
			return c.walk(ctx, name, visit)
		},
	}

	glob.Match(pattern) // the collector reports any error
	return found
}

// noteSignal records which outputs are still being written. Call it just before the program gets a
// signal.
func (c *carrier) noteSignal() {
	own := c.scan(context.Background())
	c.openAtSignal = append(c.openAtSignal, own.unfinished...)
	c.logsAtSignal = append(c.logsAtSignal, own.growing...)
}

// end records the final state of the outputs. Call it when the program has ended.
func (c *carrier) end(ctx context.Context, out *tasks.Outcome) {
	c.final = c.scan(ctx)

	const firstSignalStatus = 128 // a shell exits with 128+N if its child got signal N
	if out.Signal != "" || out.Exit > firstSignalStatus {
		c.final.growing = c.logsAtSignal
		for _, name := range c.openAtSignal {
			c.final.setUnfinished(name)
		}
	}
}

// mayFailToCollect reports whether an output is missing or cannot be read, or whether that is unknown.
func (c *carrier) mayFailToCollect() bool {
	if !c.saves {
		return len(c.patterns) > 0
	}
	if len(c.final.unfinished) > 0 {
		return true
	}
	return slices.ContainsFunc(c.final.unmatched, func(pattern string) bool { return !c.earlier.hasMatch(pattern) })
}

// prepare notes which output files are complete, and returns a function that stores them with the
// copy. stateTime is the result of checkpointer.stateTime.
func (c *carrier) prepare(ctx context.Context, when occasion, stateTime time.Time) func() (*tasks.CheckpointResults, error) {
	var own ownFiles
	switch {
	case stateTime.IsZero(): // the next attempt will repeat all of this attempt's work
	case when == whileRunning:
		own = c.scan(ctx)
	default:
		own = c.final
	}

	return func() (*tasks.CheckpointResults, error) {
		c.unsaved = c.updateLayers(ctx, &own, when == afterEnd)

		r := c.describe(own)
		r.Unfinished = firstNames(slices.Concat(r.Unfinished, c.doubtful(own, stateTime)))
		c.layers.record(r, c.allFiles(own))
		r.Output = c.savedOutput(ctx, when, stateTime)
		return r, context.Cause(ctx) // a cancelled scan may have missed files
	}
}

// doubtful returns the outputs that may not match the saved state: growing logs, files written
// after stateTime, and inputs that the program deleted, which the next attempt will get again.
func (c *carrier) doubtful(own ownFiles, stateTime time.Time) []string {
	if stateTime.IsZero() {
		return nil
	}

	names := slices.Clone(own.growing)
	for name, f := range own.complete {
		if at := f.info.ModTime(); !f.Mode.IsDir() && at.After(stateTime) && !at.After(time.Now()) {
			names = append(names, name)
		}
	}

	for name := range c.given {
		if _, err := c.files.root.Lstat(filepath.FromSlash(name)); err != nil {
			names = append(names, name)
		}
	}
	return names
}

// allFiles returns the complete files of all attempts.
func (c *carrier) allFiles(own ownFiles) madeFiles {
	all := c.earlier.besides(own)
	maps.Copy(all, own.complete)
	return all
}

// updateLayers stores the complete files in the layers. Files that change while they are being read
// are marked as unfinished and left out, so outputs never delay a copy for long.
func (c *carrier) updateLayers(ctx context.Context, own *ownFiles, last bool) error {
	for {
		err := c.layers.update(ctx, c.saver, c.allFiles(*own), last)
		busy, ok := errors.AsType[*beingWrittenError](err)
		if !ok || own.complete[busy.name].from == nil {
			return err
		}

		own.setUnfinished(busy.name)
		for name, f := range own.complete {
			if c.files.hasChanged(f.scannedFile) {
				own.setUnfinished(name)
			}
		}
	}
}

func (c *carrier) savedOutput(ctx context.Context, when occasion, stateTime time.Time) tasks.SavedOutput {
	saved := c.inherited.Output
	if stateTime.IsZero() {
		return saved
	}

	// Lines that belong to the saved state may not have reached the worker yet, so wait for them.
	// Including a later line does no worse than make it appear twice.
	if when == whileRunning {
		sleep(ctx, min(outputLag, time.Until(stateTime.Add(outputLag))))
		c.saver.AwaitOutput(ctx, outputLag)
	}
	if c.saver.PrintedAt().IsZero() {
		return saved
	}

	content, err := c.saver.KeepOutput(ctx, when == afterEnd)
	if err != nil {
		c.unsaved = cmp.Or(c.unsaved, fmt.Errorf("its output: %w", err))
		return tasks.SavedOutput{HasGap: true}
	}

	saved.Bytes = &content
	saved.MayRepeat = saved.MayRepeat || c.saver.PrintedAt().After(stateTime.Add(outputLag))
	return saved
}

// describe returns the inherited results, with their lists of names updated for this attempt's
// files.
func (c *carrier) describe(own ownFiles) *tasks.CheckpointResults {
	r := c.inherited
	r.Work = c.work

	remade := slices.Clone(r.Remade)
	for name, f := range own.complete {
		_, wasLost := slices.BinarySearch(r.Lost.Names, name)
		wasMade := wasLost || c.earlier.made[name].from != nil || slices.Contains(r.Unfinished, name)
		if wasMade && !f.Mode.IsDir() {
			remade = append(remade, name)
		}
	}

	isComplete := func(name string) bool { return own.complete[name].from != nil }
	r.Unfinished = firstNames(slices.DeleteFunc(slices.Concat(r.Unfinished, own.unfinished), isComplete))
	r.Remade = firstNames(remade)
	r.Lost = carried.Except(r.Lost, isComplete)
	r.Outdated = carried.Except(r.Outdated, isComplete)
	return &r
}

func firstNames(names []string) []string {
	names = slices.Compact(slices.Sorted(slices.Values(names)))
	return names[:min(len(names), maxNamedFiles)]
}

// failIfFilesAreLost turns a success into a failure if a file of an earlier attempt is gone, and was not made again.
func (c *carrier) failIfFilesAreLost(out *tasks.Outcome) {
	carried.Fail(out, c.describe(c.final).Lost)
}

// addOmission adds a note to a successful outcome if its results may differ from what an
// uninterrupted task would have produced.
func (c *carrier) addOmission(out *tasks.Outcome) {
	if out.Code == tasks.OK {
		wording.AddOmission(out, c.describe(ownFiles{complete: c.final.complete}))
	}
}
