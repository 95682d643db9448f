//go:build integration && unix

package crossing

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/scagent/scagent/tasks/exec/environment"
	"github.com/scagent/scagent/tasks/exec/process"
)

// The directories of the user's programs are below job.root.
const (
	systemDir   = "system"
	excludedDir = "system/manuals" // by -image-exclude
	addedDir    = "plugins"        // by -image-in
)

func sendsPrograms(j *job) { j.program.readsLibraries = true }

func sendsChosenPrograms(j *job) {
	sendsPrograms(j)
	j.choosesDirs = true
}

func (j *job) systemDirs() []string { return []string{filepath.Join(j.root, systemDir)} }

// librariesOf returns the files that a step reads. No other task reads them, so no worker fetches them ahead.
func librariesOf(task string, step int) []string {
	name := fmt.Sprint(task, "-", step)
	return []string{path.Join(systemDir, name), path.Join(excludedDir, name), path.Join(addedDir, name)}
}

// libraries returns all files of the user's programs.
func (j *job) libraries() tree {
	files := tree{}
	for _, t := range j.tasks() {
		for step := 1; step <= steps; step++ {
			for _, name := range librariesOf(t.name, step) {
				files[name] = file(j.library(name))
			}
		}
	}
	return files
}

// library returns the content of a file. Only the slow task has large ones.
func (j *job) library(name string) string {
	size := 300
	if strings.HasPrefix(name, systemDir+"/"+firstTask) {
		size += j.InputBytes
	}
	return content(name, size, j.Binary)
}

func (j *job) readLibraryLocally(name string) (string, error) {
	absent := addedDir
	if j.choosesDirs {
		absent = excludedDir
	}

	if path.Dir(name) == absent {
		return "", nil
	}
	return j.library(name), nil
}

// readFromSnapshot takes any failure for a missing file, as programs do. Only scagent can then keep the result right.
func (j *job) readFromSnapshot(ctx context.Context, spec *process.Spec, name string) (string, error) {
	data, err := environment.ViewOf(spec).ReadFile(ctx, filepath.Join(j.root, name))
	if err != nil && ctx.Err() != nil {
		return "", context.Cause(ctx)
	}
	return string(data), nil
}

// ReadsSnapshots makes the worker accept -image mine without mounts.
func (host) ReadsSnapshots() bool { return true }

// loadLibraries returns the digests of the files that a step has read, for its frame.
func (p program) loadLibraries(in invocation, step int) (digests string, err error) {
	if !p.readsLibraries {
		return "", nil
	}

	for _, name := range librariesOf(in.name, step) {
		data, err := in.readLibrary(name)
		if err != nil {
			return "", err
		}
		digests += fmt.Sprintf("%.4x ", sha256.Sum256([]byte(data)))
	}
	return digests, nil
}

// handOverFiles gives all files to the owner of the work directory. An agent of root runs an image as another user, and
// returns only that user's files.
func (p program) handOverFiles(workDir string) error {
	if !p.readsLibraries || os.Getuid() != 0 {
		return nil
	}

	info, err := os.Stat(workDir)
	if err != nil {
		return err
	}

	owner := info.Sys().(*syscall.Stat_t)
	return filepath.WalkDir(workDir, func(path string, _ fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		return os.Lchown(path, int(owner.Uid), int(owner.Gid))
	})
}
