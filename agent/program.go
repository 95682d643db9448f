package agent

import (
	"cmp"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/home"
	"github.com/scagent/scagent/tasks/runner/function"
)

// This file contains the defaults and messages that differ between an agent embedded in a user's
// program and the scagent command.

// programName returns the default of Config.Program.
func programName() string {
	path := ""
	if info, ok := debug.ReadBuildInfo(); ok {
		path = info.Path
	}

	file, _ := os.Executable() // on an error, all affected programs get the same name
	return programNameOf(path, file)
}

// programNameOf returns the import path of the main package. A program built from a list of files
// has no import path, so it gets the name of its executable, without a version suffix.
func programNameOf(importPath, file string) string {
	if importPath != "" && importPath != "command-line-arguments" {
		return importPath
	}

	versionEnding := regexp.MustCompile(`([-_.]v?[0-9][0-9.]*)?(\.exe)?$`) // as in shop-v1.2.exe
	return versionEnding.ReplaceAllString(filepath.Base(file), "")
}

// owner returns the description by which this agent finds its state directory. Config.Program is
// ignored with StateDir, and also with PKI, because copies that use the same certificate would have
// the same identity.
func (c *Config) owner() *home.Owner {
	o := &home.Owner{Cluster: c.Cluster, Name: c.Name, Program: home.Command}
	if c.StateDir == "" && c.PKI == nil {
		o.Program = cmp.Or(c.Program, home.Command)
	}
	return o
}

// ownFunctions returns the names of the functions that the program has registered, leaving out the
// agent's built-in ones.
func (a *Agent) ownFunctions() []string {
	return slices.DeleteFunc(a.functions.Names(), func(name string) bool { return !function.IsUsers(name) })
}

// fieldsForFlags lists pairs of a command-line flag and the Go field to mention instead in error
// messages.
var fieldsForFlags = []string{
	"-state-dir", "Config.StateDir",
	"-cluster", "Config.Cluster",
	"-run-as", "Config.Policy.RunAs",
	"-retain-bytes", "Config.RetainBytes",
	"-retain-tasks", "Config.RetainTasks",
	"-retain", "Config.Retain",
	"-secret-file", "Config.SecretFile",
	"-open", "Config.Open",
	"-insecure", "Config.Insecure",
	"-role", "Config.Roles",
	"-key", "Key",
}

// reworded wraps an error, and replaces its message.
type reworded struct {
	text string
	err  error
}

func (e *reworded) Error() string { return e.text }
func (e *reworded) Unwrap() error { return e.err }

// withFields rewrites the message of err to mention Config fields instead of command-line flags,
// which an embedding program doesn't have. It changes nothing if c.Program is empty.
func (c *Config) withFields(err error) error {
	if err == nil || c.Program == "" {
		return err
	}

	words := strings.SplitAfter(err.Error(), " ")
	for i, word := range words {
		if strings.HasPrefix(word, "-") { // only whole words, because a path may contain a flag's name
			words[i] = strings.NewReplacer(fieldsForFlags...).Replace(word)
		}
	}

	text := strings.Join(words, "")
	if before, _, found := strings.Cut(text, keepHereAdvice); found {
		text = before
	}

	var coded *api.Error
	switch {
	case text == err.Error():
		return err
	case errors.Is(err, ErrNotMaster), errors.Is(err, ErrWorkerToken): // a copy would no longer match these with errors.Is
	case errors.As(err, &coded) && coded == err: // keep the type, because programs use a type assertion on it
		changed := *coded
		changed.Message = text
		return &changed
	}
	return &reworded{text, err}
}

// keepHereAdvice is a hint at the end of errors about the keepers. withFields removes it, because
// Enqueue has no such option.
const keepHereAdvice = "; hint: to store the job on this host instead, add -keep here"
