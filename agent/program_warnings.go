package agent

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/scagent/scagent/agent/home"
	"github.com/scagent/scagent/agent/internal/service"
	"github.com/scagent/scagent/agent/internal/state"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// An embedded agent has no log by default. The warnings in this file then go to slog's default
// logger.

// warnOfTakeover warns if this agent takes over the jobs in dir from an agent with a different
// name.
func (a *Agent) warnOfTakeover(dir string, was home.Owner) {
	if was.Cluster != a.cfg.Cluster || was.Name == a.cfg.Name {
		return
	}

	before := was.Name
	if before == "" {
		before = "the copy without Config.Name"
	}
	warnAloud(a.cfg.Logger, fmt.Sprintf("agent: %s is taking over the jobs of %s in %s, because both are copies of %s "+
		"(if they are different services, give each its own Config.Program)", a.name, before, dir, a.cfg.Program))
}

// warnOfStrandedJobs warns about jobs in unused state directories that this program doesn't take
// over, but that may have been its own.
func (a *Agent) warnOfStrandedJobs() {
	if a.services == nil || a.checkMaster() != nil {
		return
	}

	isEmpty := len(a.master.Runs(1)) == 0
	related := a.home.ProgramDirs()

	for _, dir := range a.cfg.homeEnv().StateDirs() {
		isRelated := slices.ContainsFunc(related, func(d home.ProgramDir) bool { return d.Path == dir && !d.IsLegacy })
		if isRelated || (home.ProgramDir{Path: dir}).InUse() || !isHere(dir) {
			continue
		}

		if text := a.strandedIn(dir, isEmpty); text != "" {
			warnAloud(a.cfg.Logger, "agent: "+text)
		}
	}
}

// strandedIn returns a warning about the jobs in the unused state directory dir, or "" if none is
// needed. isEmpty says that this agent has no jobs of its own.
func (a *Agent) strandedIn(dir string, isEmpty bool) string {
	was, _ := home.ReadOwner(dir)
	useDir := fmt.Sprintf("set Config.StateDir to %s", dir)

	var reason, remedy string
	isInDoubt := false
	switch {
	case was.Program == "" && state.IsOfKeeper(dir):
		if a.home.Predecessor != (home.Owner{}) {
			return ""
		}
		return fmt.Sprintf("this program is starting without jobs, because %s belongs to a keeper (if this program was that keeper, %s)", dir, useDir)
	case was.Cluster != a.cfg.Cluster:
		reason = "belongs to the cluster " + was.Cluster
		remedy = "set Config.Cluster to " + was.Cluster
	case was.Program == home.Command:
		reason = "belongs to scagent agent"
		remedy = "start that agent, or " + useDir
	case was.Program != "" && was.Program != a.cfg.Program:
		reason = "belongs to the program " + was.Program
		remedy = "set Config.Program to " + was.Program
	default:
		relation := a.services.RelationTo(dir)
		if relation == service.Unknown {
			return a.strandedByRename(dir, was)
		}

		isInDoubt = relation == service.Copy
		reason = reasonsToStayApart[relation]
		remedy = useDir
	}

	if !isEmpty && !isInDoubt {
		return ""
	}

	functions := state.OpenFunctions(dir, a.ownFunctions())
	if len(functions) == 0 {
		return ""
	}
	return fmt.Sprintf("jobs of %s are waiting in %s, which %s (if they are for this program, %s)", strings.Join(functions, ", "), dir, reason, remedy)
}

// strandedByRename returns a warning about a directory that an older release has left under another
// agent name, or "" if none is needed. Ended jobs count too, because their keys keep the program
// from repeating their work.
func (a *Agent) strandedByRename(dir string, was home.Owner) string {
	stored := state.StoredFunctions(dir)

	// A program that only enqueues registers no functions, so any job of its executable may be its own.
	functions := a.ownFunctions()
	if len(functions) == 0 && was.Program == a.cfg.Program {
		functions = slices.Sorted(maps.Keys(stored))
	}

	functions = slices.DeleteFunc(functions, func(name string) bool {
		_, hasJobs := stored[name]
		return !hasJobs
	})

	var what string
	switch {
	case slices.ContainsFunc(functions, func(name string) bool { return stored[name] }):
		what = "jobs of " + strings.Join(functions, ", ") + " are waiting"
	case len(functions) > 0:
		what = "jobs of " + strings.Join(functions, ", ") + " are stored"
	case was.Program == a.cfg.Program && state.HasForgottenKeys(dir):
		what = "keys of removed jobs are stored"
	default:
		return ""
	}

	// Advise one start under the old name. That records the secret in the directory, which is then
	// found under any later name. Setting Config.StateDir instead would abandon the jobs and keys
	// that the program has stored since the upgrade.
	remedy := fmt.Sprintf("start it once with Config.Name = %q", was.Name)

	// Only the keys in the directory with the keys marker apply to all copies, and the newest
	// marker wins.
	for _, d := range a.home.ProgramDirs() {
		if d.HasKeys {
			remedy += fmt.Sprintf(" (if this host runs several copies, first stop them and remove %s)", d.KeysMarker())
		}
	}

	return fmt.Sprintf("%s in %s, which %s. This program doesn't know their keys, so it may repeat their work. "+
		"If they are for this program, %s. If no service needs them, remove %s",
		what, dir, reasonsToStayApart[service.Unknown], remedy, dir)
}

var reasonsToStayApart = [...]string{
	service.Copy:           "was left by an older release",
	service.OtherSecret:    "belongs to a service with another secret",
	service.OtherFunctions: "belongs to a service with another name and other functions",
	service.Unknown:        "was left by an older release under another name, with no record of its secret",
}

// warnOfWaitingJobs warns at Stop if stored jobs will have to wait until the program starts again.
// With several copies, the last one to stop warns for all.
func (a *Agent) warnOfWaitingJobs() {
	if a.cfg.Program == "" || a.running() != nil || a.journal == nil {
		return
	}

	open := 0
	for _, owner := range a.siblings.agentsOr(a) {
		open += owner.master.StoredOpenRuns() - a.schedulesWithHeirs(owner)
	}

	place := a.home.StateDir
	if a.siblings != nil {
		place = filepath.Dir(place)
		open = a.home.HandOver(open)
	}

	if open > 0 {
		warnAloud(a.cfg.Logger, fmt.Sprintf("agent: %d %s in %s until this program restarts on this host (use keepers to run jobs while it is stopped)",
			open, phrase.Plural(open, "job will wait", "jobs will wait"), place))
	}
}
