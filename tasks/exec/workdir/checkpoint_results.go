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
	"github.com/scagent/scagent/tasks/internal/carried"
	"github.com/scagent/scagent/tasks/internal/wording"
	"github.com/scagent/scagent/tasks/store/tree"
)

// ResultSaver is a tasks.CheckpointSaver that also keeps tasks.CheckpointResults.
type ResultSaver interface {
	// SaveWithResults is Save. It calls results when it has read r, and only that function may call the next three.
	SaveWithResults(ctx context.Context, r io.Reader, size int64, ran time.Duration, last bool, results func() (*tasks.CheckpointResults, error)) error

	KeepPart(ctx context.Context, r io.Reader, size int64, last bool) (tasks.Content, error)
	HasPart(tasks.Content) bool // a part of an earlier copy may be used again
	KeepOutput(ctx context.Context, last bool) (tasks.Content, error)

	// AwaitOutput returns when the worker has all that the program had printed a lag before the call.
	AwaitOutput(ctx context.Context, lag time.Duration)

	// ReplayOutput prints the content of KeepOutput. PrintedAt returns the time of the last output since, or zero.
	ReplayOutput(context.Context, io.Reader) error
	PrintedAt() time.Time
}

// outputLag is how long after a save a line may arrive that belongs to the same step.
const outputLag = 100 * time.Millisecond

// maxNamedFiles bounds each list of names in tasks.CheckpointResults.
const maxNamedFiles = 20

// carrier carries the results of a task from one attempt to the next. The files of earlier attempts wait beside the work
// directory, and join the outputs at the end (checkpoint_earlierfiles.go). Copies have them in layers (checkpoint_layers.go).
type carrier struct {
	// constant while the program runs
	saver     ResultSaver
	saves     bool // the master keeps results
	work      string
	patterns  []string
	files     checkpointFiles
	inherited tasks.CheckpointResults
	earlier   earlierFiles
	given     madeFiles // the matches of the patterns before the program ran

	// These belong to the goroutine that copies.
	layers  layers
	unsaved error // why the last copy lacks files or output

	// These belong to the goroutine that runs the program.
	openAtSignal []string
	logsAtSignal []string
	final        ownFiles
}

// madeFiles has files by name.
type madeFiles map[string]madeFile

type madeFile struct {
	scannedFile
	from *checkpointFiles
}

// ownFiles has the outputs that this attempt has made or changed, outside the checkpoint.
type ownFiles struct {
	complete   madeFiles
	unfinished []string
	growing    []string // the logs in complete
	unmatched  []string // patterns
}

func (o *ownFiles) setUnfinished(name string) {
	delete(o.complete, name)
	o.unfinished = append(o.unfinished, name)
}

func newCarrier(a *tasks.Attempt) *carrier {
	c := &carrier{work: a.Task.Checkpoint.Work, patterns: a.Task.CollectedOutputs()}
	c.saver, _ = a.Checkpoints.(ResultSaver)
	c.saves = c.saver != nil && c.work != ""
	return c
}

// inheritable returns the results of a copy, or says that they are unknown.
func (c *carrier) inheritable(r *tasks.CheckpointResults) *tasks.CheckpointResults {
	if r != nil && c.saves {
		return r
	}
	return &tasks.CheckpointResults{LacksFiles: c.saver != nil}
}

// begin is called before the program starts.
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
	glob := tree.Glob{
		Stat: func(name string) (fs.FileInfo, error) { return c.root.Lstat(filepath.FromSlash(name)) },
		List: func(dir string) ([]fs.DirEntry, error) { return readDir(c.root, dir+"/.") },
		Found: func(name string, _ fs.FileMode) error {
			found = true
			return c.walk(ctx, name, visit)
		},
	}

	glob.Match(pattern) // an error: the collector reports it
	return found
}

// noteSignal is called just before the program gets a signal.
func (c *carrier) noteSignal() {
	own := c.scan(context.Background())
	c.openAtSignal = append(c.openAtSignal, own.unfinished...)
	c.logsAtSignal = append(c.logsAtSignal, own.growing...)
}

// end is called when the program has ended.
func (c *carrier) end(ctx context.Context, out *tasks.Outcome) {
	c.final = c.scan(ctx)

	const firstSignalStatus = 128 // of a shell whose child got a signal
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

// prepare notes which files are complete, and returns the function that stores them. stateTime is that of the checkpointer.
func (c *carrier) prepare(ctx context.Context, when occasion, stateTime time.Time) func() (*tasks.CheckpointResults, error) {
	var own ownFiles
	switch {
	case stateTime.IsZero(): // the next attempt repeats all that this one has done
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
		return r, context.Cause(ctx) // a cancelled scan lacks files
	}
}

// doubtful returns the files that may not belong to the saved state, and the inputs that the next attempt gets back.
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

// updateLayers leaves out the files that change while they are read. So outputs never delay a copy for long.
func (c *carrier) updateLayers(ctx context.Context, own *ownFiles, last bool) error {
	for {
		var busy *beingWrittenError
		err := c.layers.update(ctx, c.saver, c.allFiles(*own), last)
		if !errors.As(err, &busy) || own.complete[busy.name].from == nil {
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

	// The lines that belong to the state may still be on their way. A later line can only appear twice.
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

// describe returns the inherited results, with the names that the files of this attempt add.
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

// addOmission says in a success how its results differ from those of an undisturbed task.
func (c *carrier) addOmission(out *tasks.Outcome) {
	if out.Code == tasks.OK {
		wording.AddOmission(out, c.describe(ownFiles{complete: c.final.complete}))
	}
}
