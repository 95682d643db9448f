//go:build integration && unix

package crossing

import (
	"crypto/sha256"
	"maps"
	"os"
	"path/filepath"
	"time"

	"github.com/scagent/scagent/agent/files/projectdir"
	"github.com/scagent/scagent/tasks/store/filetree"
)

// token is the variable TOKEN of the user.
const token = "a-secret-token"

func savesState(j *job) { j.program.savesState = true }

func runsOnEachWorker(j *job) { j.onEachWorker = true }

func runsOn(worker string) func(*job) {
	return func(j *job) { j.onlyWorker = worker }
}

func setsVariable(name, value string) func(*job) {
	return func(j *job) { j.variables[name] = value }
}

func setsVariableInFile(j *job) {
	j.home["options.json"] = file(`{"env": ["COLOUR=red"]}`)
	j.variables["COLOUR"] = "red"
}

func runsInProject(j *job) {
	j.inProject = true
	j.inputName = inputPath
}

func runsWithCacheDir(j *job) {
	runsInProject(j)
	j.cacheDir = "scratch"
}

// earlierResult is a large file that an earlier job has delivered. submit sends it as a loose file.
const earlierResult = "target/app"

func runsInBuiltProject(j *job) {
	runsInProject(j)
	j.home[earlierResult] = entry{executable, content("app", mib, j.Binary)}
}

// rememberEarlierResult records earlierResult as a delivery does, if the user has that file.
func (w *world) rememberEarlierResult() {
	result, exists := w.home[earlierResult]
	if !exists {
		return
	}

	top := value(filetree.RealPath(w.dir))
	path, built := filepath.Join(top, earlierResult), time.Unix(1e9, 0)
	must(os.Chtimes(path, built, built))

	results := projectdir.OpenResults(top)
	results.Remember(path, int64(len(result.content)), built, sha256.Sum256([]byte(result.content)))
	results.Save()
}

func setsUp(j *job) { j.hasSetup = true }

func setsUpFromRecipe(j *job) {
	setsUp(j)
	j.send("recipe", file("flour and water\n"))
}

func callsFunction(j *job) {
	j.program.returnsValue = true
	j.send("f.py", file("def work(*args): ...\n"))
}

func describesTaskInFile(j *job) {
	j.home["task.json"] = file(`{"kind": "command", "argv": ["work", "1", "a"]}`)
}

func streamsStdin(j *job) {
	j.stdin = j.input()
	j.taskStdin = j.stdin
}

func listInFile(list string, inputs ...string) func(*job) {
	return func(j *job) {
		j.home["list"] = file(list)
		j.inputs = inputs
		j.hasList = true
	}
}

func listOnStdin(list string, inputs ...string) func(*job) { return column("{}", list, inputs...) }

// column gives map a table, in which a replacement string selects the cells.
func column(replacement, table string, cells ...string) func(*job) {
	return func(j *job) {
		j.replacement = replacement
		j.stdin = table
		j.inputs = cells
		j.hasList = true
	}
}

func sendsProject(omitted ...string) func(*job) {
	return func(j *job) {
		project := tree{
			"project/.gitignore":  file("ignored\n"),
			"project/ignored":     file("git ignores this\n"),
			"project/main.o":      file("an object\n"),
			"project/deep/a b.db": file(content("project", j.InputBytes, j.Binary)),
			"project/run":         {executable, "#!/bin/sh\n"},
			"project/start":       {symlink, "run"},
			"project/void":        {kind: emptyDirectory},
		}
		maps.Copy(j.home, project)
		maps.Copy(j.sent, project)

		for _, name := range omitted {
			delete(j.sent, name)
		}
		j.omitted = omitted
	}
}

// outerLink points out of the directory of -in, but not out of the user's directory.
const outerLink = "project/outer"

func sendsProjectWithOuterLink(j *job) {
	sendsProject()(j)
	j.home[outerLink] = entry{symlink, "../" + inputPath}
	j.sent[outerLink] = file(j.input())
}
