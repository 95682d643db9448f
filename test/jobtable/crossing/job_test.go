//go:build integration && unix

package crossing

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
)

const inputPath = "data/input"

// job is a scenario in detail: what the user has and types, and what the manual says that it means.
type job struct {
	scenario
	program program

	// What the user has and types
	home        tree
	stdin       string
	inputs      []string
	hasList     bool // the inputs are not arguments
	replacement string
	root        string // has the directories of the user's programs

	// What tasks get
	sent        tree
	inputName   string
	hasOwnFiles bool
	hasSetup    bool
	inProject   bool
	cacheDir    string
	omitted     []string // of the files of the user
	variables   map[string]string
	directory   string
	taskStdin   string
	blockBytes  int
	blockLines  int
	header      string
	choosesDirs bool // of the snapshot

	// Where tasks run, and where their files go
	onEachWorker bool
	onlyWorker   string
	failsOnce    bool
	leavesFrames bool
	outDir       string
}

// task is one run of the program.
type task struct {
	name   string
	args   []string
	stdin  string
	files  tree
	outDir string
}

// outline returns a job without contents, which is enough for questions about its flags.
func outline(s scenario) *job {
	s.InputBytes = 0
	return newJob(s)
}

func newJob(s scenario) *job {
	j := &job{
		scenario:    s,
		program:     program{stdoutBytes: s.StdoutBytes, stderrBytes: s.StderrBytes, resultBytes: s.ResultBytes, stateBytes: s.InputBytes, binary: s.Binary},
		home:        tree{},
		inputs:      []string{"a", "b c", "d", "e", "f"}, // one more than the pool has slots
		replacement: "{}",
		sent:        tree{},
		inputName:   path.Base(inputPath),
		variables:   map[string]string{},
	}
	for _, flags := range s.Options {
		if effect := optionOf(flags).effect; effect != nil {
			effect(j)
		}
	}

	if link, exists := j.home[outerLink]; exists && j.inProject { // its target is part of the project, so -links copy keeps it
		j.sent[outerLink] = link
	}

	j.home[inputPath] = file(j.input())
	j.sent[j.inputName] = j.home[inputPath]
	return j
}

func (j *job) input() string { return content("input", j.InputBytes, j.Binary) }

func (j *job) send(name string, e entry) {
	j.home[name] = e
	j.sent[name] = e
}

// earlierProgram is the program of the job that -after names. Its results are inputs.
func (j *job) earlierProgram() program {
	return program{resultBytes: j.InputBytes, binary: j.Binary}
}

// userFiles returns the user's directory before the first command.
func (j *job) userFiles() tree {
	files := maps.Clone(j.home)
	if j.hasOwnFiles {
		for _, t := range j.tasks() {
			files["data/own"+t.name] = t.files["own"]
		}
	}
	return files
}

func (j *job) userStdin() string {
	if j.Verb == mapPipe {
		return j.header + strings.Join(j.blocks(), "")
	}
	return j.stdin
}

// tasks returns the tasks in the order of their inputs.
func (j *job) tasks() (all []task) {
	switch {
	case j.Verb == mapPipe:
		for i, block := range j.blocks() {
			all = append(all, j.newTask(i+1, "a", j.header+block))
		}
	case j.Verb == mapList:
		for i, input := range j.inputs {
			all = append(all, j.newTask(i+1, input, j.taskStdin))
		}
	case j.onEachWorker:
		for _, worker := range workers {
			t := j.newTask(1, "a", j.taskStdin)
			t.name = nameOnWorker(worker)
			t.outDir = path.Join(j.outDir, worker)
			all = append(all, t)
		}
	default:
		all = append(all, j.newTask(1, "a", j.taskStdin))
	}
	return all
}

// nameOnWorker tells apart the tasks of a job for each worker, which have equal arguments.
func nameOnWorker(worker string) string { return fmt.Sprint(slices.Index(workers, worker) + 1) }

func (j *job) newTask(number int, input, stdin string) task {
	name := fmt.Sprint(number)
	t := task{name: name, args: []string{name, input}, stdin: stdin, files: maps.Clone(j.sent), outDir: j.outDir}
	if j.hasOwnFiles {
		t.files["own"] = file(content("own"+name, j.InputBytes, j.Binary))
	}
	return t
}

// blocks returns the stream of -pipe: two full blocks, and a short one.
func (j *job) blocks() (blocks []string) {
	full := mib / lineBytes
	switch {
	case j.blockLines > 0:
		full = j.blockLines
	case j.blockBytes > 0:
		full = j.blockBytes / lineBytes
	}

	for i, lines := range []int{full, full, 7} {
		var block strings.Builder
		for line := range lines {
			fmt.Fprintf(&block, "%d %*d\n", i, lineBytes-3, line)
		}
		blocks = append(blocks, block.String())
	}
	return blocks
}
