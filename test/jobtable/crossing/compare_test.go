//go:build integration && unix

package crossing

import (
	"fmt"
	"maps"
	"slices"
)

type symptom string

const (
	failedCommand  symptom = "failed command"
	missingOutput  symptom = "missing output"
	repeatedOutput symptom = "repeated output"
	strayOutput    symptom = "stray output"
	wrongOrder     symptom = "wrong order"
	wrongInput     symptom = "wrong input"
	wrongFile      symptom = "wrong file"
	misplacedFile  symptom = "file outside of -out-dir"
	garbledBar     symptom = "garbled bar"
	wrongJoblog    symptom = "wrong joblog"
	needlessRun    symptom = "needless run"
	wrongWorker    symptom = "wrong worker"
)

// finding is one difference from the local run. Each gap and each file is its own, so that an exception hides no other.
type finding struct {
	symptom symptom
	command answer
	source
	detail string

	from, to int // the bytes of a stream that are missing or repeated, in whole lines
	size     int // of that stream

	path      string
	got, want entry
}

func (f finding) String() string {
	text := string(f.symptom)
	if f.task != "" {
		text += " of task " + f.task
	}
	if f.command.args != nil {
		text += " in " + f.command.args[0]
	}

	switch {
	case f.path != "":
		return fmt.Sprintf("%s: %s is %v, want %v", text, f.path, f.got, f.want)
	case f.to > 0:
		return fmt.Sprintf("%s: bytes %d to %d of %d of %s", text, f.from, f.to, f.size, f.stream)
	}
	return text + ": " + f.detail
}

// compareLines returns the jumps of got within want, and the lines that want does not have.
func compareLines(got, want []string) (jumps []finding, stray []string) {
	offsets := map[string]int{}
	size := 0
	for _, line := range want {
		offsets[line] = size
		size += len(line)
	}

	next := 0
	moveTo := func(offset int) {
		switch {
		case offset > next:
			jumps = append(jumps, finding{symptom: missingOutput, from: next, to: offset, size: size})
		case offset < next:
			jumps = append(jumps, finding{symptom: repeatedOutput, from: offset, to: next, size: size})
		}
	}

	for _, line := range got {
		offset, found := offsets[line]
		if !found {
			stray = append(stray, line)
			continue
		}
		moveTo(offset)
		next = offset + len(line)
	}
	moveTo(size)
	return jumps, stray
}

func compareTrees(s symptom, task string, got, want tree) (found []finding) {
	both := maps.Clone(got)
	maps.Copy(both, want)

	for _, path := range slices.Sorted(maps.Keys(both)) {
		if got[path] != want[path] {
			found = append(found, finding{symptom: s, source: source{task: task}, path: path, got: got[path], want: want[path]})
		}
	}
	return found
}
