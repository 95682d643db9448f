//go:build integration && unix

package crossing

import (
	"io"
	"maps"
	"path"
	"slices"
	"strings"
	"testing"
)

// expectation is the outcome of an undisturbed local run. No code of scagent has a part in it.
type expectation struct {
	tasks  []string
	given  map[string]tree
	output output
	files  tree // of the user, at the end
}

func runLocally(t *testing.T, j *job) expectation {
	want := expectation{given: map[string]tree{}, output: output{}, files: j.userFiles()}

	for _, task := range j.tasks() {
		dir := t.TempDir()
		furnish(dir, j, task)

		var stdout, stderr strings.Builder
		in := localInvocation(task, dir)
		in.variables = j.variables
		in.directory = j.directory
		in.readLibrary = j.readLibraryLocally
		in.stdout = &stdout
		in.stderr = &stderr
		given := value(j.program.run(in))

		want.tasks = append(want.tasks, task.name)
		want.given[task.name] = given
		want.output.add(source{task.name, "stdout"}, stdout.String())
		want.output.add(source{task.name, "stderr"}, stderr.String())
		if j.program.returnsValue {
			want.output.add(source{task.name, "value"}, j.program.value(task.name)+"\n")
		}
		if j.ResultBytes > 0 || j.inProject {
			maps.Copy(want.files, newFiles(dir, given, task.outDir))
		}
	}
	return want
}

// furnish gives a directory all that the task starts with.
func furnish(dir string, j *job, t task) {
	if j.hasEarlierJob() {
		value(j.earlierProgram().run(localInvocation(task{name: earlierTask}, dir)))
	}
	if j.hasSetup {
		must(prepare(dir))
	}
	if j.cacheDir != "" {
		must(tree{j.cacheDir: {kind: emptyDirectory}}.write(dir))
	}
	files := t.files
	if j.inProject {
		files = j.userFiles()
		maps.DeleteFunc(files, func(name string, _ entry) bool { return slices.Contains(j.omitted, name) })
		maps.Copy(files, t.files)
	}
	must(files.write(dir))
}

func localInvocation(t task, dir string) invocation {
	return invocation{
		name:     t.name,
		args:     t.args,
		workDir:  dir,
		stdin:    strings.NewReader(t.stdin),
		stdout:   io.Discard,
		stderr:   io.Discard,
		passStep: func(_ int, read func() error) error { return read() },
	}
}

// newFiles returns the files that the program has made, with their paths below outDir.
func newFiles(dir string, given tree, outDir string) tree {
	made := tree{}
	for name, e := range value(readTree(dir)) {
		if _, isInput := given[name]; !isInput && name != stateFile {
			made[path.Join(outDir, name)] = e
		}
	}
	return made
}
