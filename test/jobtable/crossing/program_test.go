//go:build integration && unix

package crossing

import (
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// The first task is slow, so the others overtake it, and -hedge gives it a rival.
const (
	steps       = 4
	slowStep    = 3 * time.Second
	fastStep    = 700 * time.Millisecond
	slowRunTime = steps * slowStep
)

const (
	earlierTask = "0"
	firstTask   = "1"
)

const (
	stateFile = "state"
	lineBytes = 251
)

// program is the command "work". Each step prints a part of the output and writes a frame, and the last one the result.
type program struct {
	stdoutBytes  int
	stderrBytes  int
	resultBytes  int
	stateBytes   int
	binary       bool
	savesState   bool
	writesReport bool
	returnsValue bool

	readsLibraries bool
}

// invocation is the surroundings of one run of the program, on a worker or locally.
type invocation struct {
	name      string
	args      []string
	variables map[string]string
	workDir   string
	directory string // the current one, unless that is workDir
	stdin     io.Reader
	stdout    io.Writer
	stderr    io.Writer

	// passStep lets time pass, and calls read meanwhile. An error ends the program.
	passStep func(step int, read func() error) error
	// readLibrary returns "" for a file that it cannot read, and an error only if the program is stopped meanwhile.
	readLibrary func(name string) (string, error)
}

// run returns all that the program was given: its files, and the rest under names in brackets.
func (p program) run(in invocation) (given tree, err error) {
	if given, err = in.inspect(); err != nil {
		return nil, err
	}

	stdout := p.lines(in.name, "out", p.stdoutBytes)
	stderr := p.lines(in.name, "err", p.stderrBytes)
	for step := p.savedSteps(in) + 1; step <= steps; step++ {
		var libraries string
		read := func() (err error) {
			libraries, err = p.loadLibraries(in, step)
			return err
		}
		if err := in.passStep(step, read); err != nil {
			return nil, err
		}

		// As for a process, output that cannot be written is dropped.
		io.WriteString(in.stdout, partOf(stdout, step))
		io.WriteString(in.stderr, partOf(stderr, step))

		if err := p.filesOf(in.name, step, libraries).write(in.workDir); err != nil {
			return nil, err
		}
		if err := p.save(in, step); err != nil {
			return nil, err
		}
		if err := p.handOverFiles(in.workDir); err != nil {
			return nil, err
		}
	}
	return given, nil
}

func (in invocation) inspect() (tree, error) {
	given, err := readTree(in.workDir)
	if err != nil {
		return nil, err
	}
	maps.DeleteFunc(given, func(name string, e entry) bool {
		isScratch := strings.HasPrefix(name, ".") && e.kind == emptyDirectory // HOME and TMPDIR
		return isScratch || name == stateFile
	})

	stdin, err := io.ReadAll(in.stdin)
	given["(stdin)"] = file(string(stdin))
	given["(arguments)"] = file(strings.Join(in.args, "|"))
	given["(directory)"] = file(in.directory)
	given["(COLOUR)"] = file(in.variables["COLOUR"])
	given["(TOKEN)"] = file(in.variables["TOKEN"])
	return given, err
}

// lines returns a stream of exactly that size. Each line names its task, and no buffer is a multiple of its length.
func (p program) lines(name, stream string, size int) (lines []string) {
	filler := "."
	if p.binary {
		filler = "\xe9"
	}

	usual := min(lineBytes, size/steps)
	for size > 0 {
		length := usual
		if size < 2*usual {
			length = size
		}

		head := fmt.Sprintf("<%s %s %d ", name, stream, len(lines))
		lines = append(lines, head+strings.Repeat(filler, length-len(head)-2)+">\n")
		size -= length
	}
	return lines
}

func partOf(lines []string, step int) string {
	return strings.Join(lines[len(lines)*(step-1)/steps:len(lines)*step/steps], "")
}

func frameName(task string, step int) string { return fmt.Sprintf("frames%s/%d", task, step) }

func (p program) filesOf(name string, step int, libraries string) tree {
	frame := frameName(name, step)
	files := tree{frame: file(libraries + content(frame, 50, p.binary))}
	if step < steps {
		return files
	}

	files["result"+name] = file(content("result"+name, p.resultBytes, p.binary))
	files["frames"+name+"/play all"] = entry{executable, "#!/bin/sh\n"}
	files["frames"+name+"/last"] = entry{symlink, fmt.Sprint(step)}
	files["frames"+name+"/empty"] = entry{kind: emptyDirectory}
	if p.writesReport {
		files["report"+name] = file("the report of " + name)
	}
	return files
}

// value returns the JSON that the program returns as a function.
func (p program) value(name string) string {
	return fmt.Sprintf(`"value %s %s"`, name, content(name, p.resultBytes, false))
}

func (p program) state(name string, step int) string {
	return fmt.Sprint(step, " ", name, " ") + content("state", p.stateBytes, p.binary)
}

func (p program) save(in invocation, step int) error {
	if !p.savesState || step == steps {
		return nil
	}

	path := filepath.Join(in.workDir, stateFile)
	if err := file(p.state(in.name, step)).write(path + ".new"); err != nil {
		return err
	}

	// The file system does not know the simulated time.
	if err := os.Chtimes(path+".new", time.Now(), time.Now()); err != nil {
		return err
	}
	return os.Rename(path+".new", path)
}

func (p program) savedSteps(in invocation) int {
	state, err := os.ReadFile(filepath.Join(in.workDir, stateFile))
	if err != nil {
		return 0
	}

	for step := range steps {
		if string(state) == p.state(in.name, step) {
			return step
		}
	}
	panic(fmt.Sprintf("task %s has a checkpoint that it never wrote: %v", in.name, file(string(state))))
}

// prepare is the setup.
func prepare(dir string) error {
	return tree{"installed/tool": {executable, "a tool\n"}}.write(dir)
}
