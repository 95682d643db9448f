// Package mine builds the image for -image mine, which is a snapshot of the user's programs on this
// host.
//
// Package survey finds the files. Package frozen "freezes" them: it keeps a compressed copy in the
// user's cache directory, in large files called packs. Package catalog defines the format. The
// agent hard-links the packs if it can, and otherwise receives copies. A pack never changes, so
// later changes on this host don't affect a submitted job.
//
// The snapshot covers the whole system, and workers download its files on demand (package lazyfs).
// Guessing the necessary files from libraries, packages or a traced run would miss those that the
// next input needs. Serving the live system instead of a frozen copy would turn an outage of this
// host into missing files.
package mine

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/files/mine/internal/frozen"
	"github.com/scagent/scagent/agent/files/mine/internal/survey"
	"github.com/scagent/scagent/agent/files/mine/missed"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/errno"
	"github.com/scagent/scagent/tasks/store/catalog"
	"github.com/scagent/scagent/tasks/store/taskerr"
)

// Name is the image name that selects the snapshot, as in -image mine.
const Name = "mine"

// Options choose the files of a snapshot. The zero value selects the programs of the current user.
// Paths may be relative.
type Options struct {
	Include, Exclude []string
	Programs         []string // the programs that tasks run by path
	Commands         []string // the commands that tasks run, by name or path; used only for Unsent
	Project          string   // the project directory, which is uploaded separately
	Private          []string // files that contain secrets, and are left out

	Getenv func(string) string // Default: os.Getenv
	System []string            // Default: the usual directories of Linux

	// Progress is called while files are copied into the cache, by one goroutine at a time. Waiting
	// is called if another command is already doing that, so that this one has to wait.
	Progress func(Progress)
	Waiting  func()
	// Found is called with the sizes of the snapshot's top-level directories (sections), and of its
	// largest directories.
	Found func(sections, largest []catalog.DirSize)
	// Withheld is called with the private files and directories that were left out of
	// installations, if there are any.
	Withheld func(paths []string)
	// Entered is called with the directories that are new to the snapshot, before they are copied.
	// It omits system directories and the ones in Include.
	Entered func(dirs []catalog.DirSize)
	// Unsettled is called with the files that were still changing during the last scan. The
	// snapshot may lack them, or mix their versions.
	Unsettled func(paths []string)
	// Unsent is called with the environment variables that Commands may read but that tasks won't
	// get, if there are any.
	Unsent func([]UnsentVariable)
}

// UnsentVariable is an environment variable that points into the user's home directory and isn't
// passed to tasks.
type UnsentVariable = survey.UnsentVariable

// CheckHost returns an error if this host cannot send its programs.
func CheckHost() error { return checkSystem(runtime.GOOS) }

func checkSystem(goos string) error {
	if goos != "linux" {
		return fmt.Errorf("this host runs %s, and only a Linux host can upload its programs; hint: use -setup or a container image", goos)
	}
	return nil
}

// Fetch takes a snapshot of the user's programs, passes its packs to the store, and returns the
// image. With a nil store it is a dry run that writes nothing, so the image's layers aren't
// available.
func Fetch(ctx context.Context, o Options, to api.LayerStore) (*tasks.Image, error) {
	if err := CheckHost(); err != nil {
		return nil, err
	}
	if o.Getenv == nil {
		o.Getenv = os.Getenv
	}

	dir := storeDir(o.Getenv)
	if dir == "" {
		return nil, errors.New("no cache directory for the snapshot; hint: set HOME or XDG_CACHE_HOME")
	}

	found, err := survey.Take(ctx, o.wish())
	if err != nil {
		return nil, err
	}
	o.report(found)

	if to == nil {
		return imageOf(cmp.Or(frozen.Find(dir, found), &frozen.Snapshot{Digest: unknownDigest}), found.Env), nil
	}

	image, err := o.freeze(ctx, dir, found, to)
	if errors.Is(err, errDamaged) {
		image, err = o.freeze(ctx, dir, found, to)
	}
	if errno.DiskFull(err) {
		return nil, fmt.Errorf("not enough free space for the snapshot in %s; hint: set XDG_CACHE_HOME to another disk; hint: or %s", dir, remedyFor(found))
	}
	if err != nil {
		return nil, err
	}

	missed.NoteExcluded(image.Digest, absolute(o.Exclude...))
	return image, nil
}

var errDamaged = errors.New("the cached snapshot is damaged; hint: remove it with: scagent cache -clear")

// unknownDigest is used in a dry run if the snapshot isn't cached. It matches no earlier job's
// digest.
var unknownDigest = "sha256:" + strings.Repeat("0", 64)

func (o *Options) wish() *survey.Wish {
	w := &survey.Wish{
		Env:      map[string]string{},
		System:   o.System,
		Programs: absolute(o.Programs...),
		Include:  absolute(o.Include...),
		Exclude:  absolute(o.Exclude...),
		Private:  absolute(o.Private...),
		Project:  strings.Join(absolute(o.Project), ""),
		WorkDir:  strings.Join(absolute("."), ""),
	}
	if w.System == nil {
		w.System = survey.SystemDirs
	}

	for _, entry := range append(os.Environ(), "HOME=", "PATH=") {
		name, _, _ := strings.Cut(entry, "=")
		w.Env[name] = o.Getenv(name)
	}
	return w
}

// absolute returns the absolute form of each path, skipping empty ones.
func absolute(paths ...string) (result []string) {
	for _, path := range paths {
		if abs, err := filepath.Abs(path); err == nil && path != "" {
			result = append(result, abs)
		}
	}
	return result
}

func (o *Options) report(found *survey.Survey) {
	const largestCount = 8

	var sections []catalog.DirSize
	var withheld []string
	for _, p := range found.Sections {
		sections = append(sections, catalog.DirSize{Path: p.Path, Bytes: p.Root.Bytes()})
		withheld = append(withheld, p.Withheld...)
	}

	if o.Found != nil {
		o.Found(sections, found.Largest(largestCount))
	}
	if o.Withheld != nil && len(withheld) > 0 {
		o.Withheld(withheld)
	}

	unsent := found.UnsentVariables(o.Commands)
	if o.Unsent != nil && len(unsent) > 0 {
		o.Unsent(unsent)
	}
}

func (o *Options) reportEntered(store *frozen.Store, found *survey.Survey) {
	var dirs []catalog.DirSize
	for _, p := range found.Sections {
		if !found.IsDiscovered(p) || store.HasFilesOf(p) {
			continue
		}
		if size := p.Root.Bytes(); size > 0 {
			dirs = append(dirs, catalog.DirSize{Path: p.Path, Bytes: size})
		}
	}

	if o.Entered != nil && len(dirs) > 0 {
		o.Entered(dirs)
	}
}

func remedyFor(found *survey.Survey) string {
	return catalog.Remedy(found.Largest(frozen.LargestCount))
}

// freeze updates the cached snapshot and passes it to the agent. It holds the cache's lock until
// the agent has the packs, because another command could replace them.
func (o *Options) freeze(ctx context.Context, dir string, found *survey.Survey, to api.LayerStore) (*tasks.Image, error) {
	store, err := frozen.Open(ctx, dir, o.Waiting)
	if err != nil && ctx.Err() == nil {
		return nil, fmt.Errorf("%w; hint: set XDG_CACHE_HOME to a directory that can store the snapshot", err)
	}
	if err != nil {
		return nil, err
	}
	defer store.Close()

	snap, found, err := o.freezeOneMoment(ctx, store, found)
	if err != nil {
		return nil, err
	}

	err = handOver(ctx, snap, to)
	if isFull(err) {
		return nil, fmt.Errorf("the agent doesn't have enough free space for the snapshot; hint: free some space in its state directory; hint: or %s", remedyFor(found))
	}
	return imageOf(snap, found.Env), err
}

// maxRescans limits how often the scan is repeated, because some files, such as logs, never stop
// changing.
const maxRescans = 2

// freezeOneMoment tries to take a consistent snapshot, by scanning again if files changed while
// they were being copied. It returns the snapshot and the survey that it is based on.
func (o *Options) freezeOneMoment(ctx context.Context, store *frozen.Store, found *survey.Survey) (*frozen.Snapshot, *survey.Survey, error) {
	for rescans := 0; ; rescans++ {
		if len(found.Sections) > catalog.MaxSections {
			return nil, nil, fmt.Errorf("the snapshot would contain %d installations, and the limit is %d; hint: shorten PATH", len(found.Sections), catalog.MaxSections)
		}
		o.reportEntered(store, found)

		snap, err := store.Freeze(ctx, found, &meter{report: o.Progress})
		if err != nil || len(snap.Changed) == 0 {
			return snap, found, err
		}

		if rescans == maxRescans {
			if o.Unsettled != nil {
				o.Unsettled(snap.Changed)
			}
			return snap, found, nil
		}

		if found, err = survey.Take(ctx, o.wish()); err != nil {
			return nil, nil, err
		}
	}
}

func imageOf(snap *frozen.Snapshot, env []string) *tasks.Image {
	encoded := snap.Listing.Encode()
	layers := []tasks.Content{{Blob: fmt.Sprintf("%x", sha256.Sum256(encoded)), Size: int64(len(encoded))}}

	variant := tasks.ImageVariant{Platform: tasks.Platform, Env: env, Layers: append(layers, snap.Listing.Packs()...), Snapshot: true}
	return &tasks.Image{Name: Name, Digest: snap.Digest, Variants: []tasks.ImageVariant{variant}}
}

// handOver passes the snapshot's packs and its listing to the store.
func handOver(ctx context.Context, snap *frozen.Snapshot, to api.LayerStore) error {
	for _, pack := range snap.Listing.Packs() {
		if err := handOverPack(ctx, pack, snap.Files[pack.Blob], to); err != nil {
			return err
		}
	}

	encoded := snap.Listing.Encode()
	_, err := to.PutLayer(ctx, bytes.NewReader(encoded), int64(len(encoded)))
	return err
}

func handOverPack(ctx context.Context, pack tasks.Content, path string, to api.LayerStore) error {
	has := to.HasLayer
	if sharing, ok := to.(api.PackStore); ok {
		has = func(ctx context.Context, hash string) (bool, error) { return sharing.KeepPack(ctx, hash, path) }
	}
	if isKept, err := has(ctx, pack.Blob); isKept || err != nil {
		return err
	}

	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()

	hash, err := to.PutLayer(ctx, f, pack.Size)
	if err == nil && hash != pack.Blob {
		os.Remove(path) // so that its files are copied again
		return errDamaged
	}
	return err
}

// isFull reports whether an agent lacks space.
func isFull(err error) bool {
	var refusal *api.Error
	return errors.Is(err, taskerr.ErrStoreFull) || errors.As(err, &refusal) && refusal.Status == http.StatusInsufficientStorage
}
