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

// This file has what an agent inside a user's program says differently from the command scagent.

// programName returns the default of Config.Program.
func programName() string {
	path := ""
	if info, ok := debug.ReadBuildInfo(); ok {
		path = info.Path
	}

	file, _ := os.Executable() // after an error all such programs are one
	return programNameOf(path, file)
}

// programNameOf returns the import path of a main package. One that was built from single files has only its own file name.
func programNameOf(importPath, file string) string {
	if importPath != "" && importPath != "command-line-arguments" {
		return importPath
	}

	versionEnding := regexp.MustCompile(`([-_.]v?[0-9][0-9.]*)?(\.exe)?$`) // as in shop-v1.2.exe
	return versionEnding.ReplaceAllString(filepath.Base(file), "")
}

// owner returns the owner of the state directory. Copies of an agent with certificates would have one identity.
func (c *Config) owner() *home.Owner {
	o := &home.Owner{Cluster: c.Cluster, Name: c.Name, Program: home.Command}
	if c.StateDir == "" && c.PKI == nil {
		o.Program = cmp.Or(c.Program, home.Command)
	}
	return o
}

// ownFunctions returns the functions that the program has registered, without those of every agent.
func (a *Agent) ownFunctions() []string {
	return slices.DeleteFunc(a.functions.Names(), func(name string) bool { return !function.IsUsers(name) })
}

// fieldsForFlags rewrites the remedies of errors for a program, which has no such flags.
var fieldsForFlags = []string{
	"-state-dir", "Config.StateDir",
	"-cluster", "Config.Cluster",
	"-run-as", "Config.Policy.RunAs",
	"-retain-bytes", "Config.RetainBytes",
	"-retain-tasks", "Config.RetainTasks",
	"-retain", "Config.Retain",
	"-secret-file", "Config.SecretFile",
	"-role", "Config.Roles",
	"-key", "Key",
}

// reworded is an error with another text.
type reworded struct {
	text string
	err  error
}

func (e *reworded) Error() string { return e.text }
func (e *reworded) Unwrap() error { return e.err }

// withFields returns an error that names the fields of Config in place of flags.
func (c *Config) withFields(err error) error {
	if err == nil || c.Program == "" {
		return err
	}

	words := strings.SplitAfter(err.Error(), " ")
	for i, word := range words {
		if strings.HasPrefix(word, "-") { // a path may have such a text inside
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
	case errors.Is(err, ErrNotMaster), errors.Is(err, ErrWorkerToken): // a copy would no longer match
	case errors.As(err, &coded) && coded == err: // programs assert that type
		changed := *coded
		changed.Message = text
		return &changed
	}
	return &reworded{text, err}
}

// keepHereAdvice ends an error about the keepers. A job of Enqueue has no such option.
const keepHereAdvice = "; hint: to store the job on this host instead, add -keep here"
