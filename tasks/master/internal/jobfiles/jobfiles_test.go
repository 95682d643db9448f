package jobfiles

import (
	"slices"
	"strings"
	"testing"

	"github.com/scagent/scagent/tasks"
)

// filesOfJob returns the files of a job. Each is described as NAME or NAME=GIVEN. Their content is the text of content.
func filesOfJob(job byte, content string, described ...string) Set {
	j := Set{Job: tasks.ID{15: job}}
	for _, d := range slices.Sorted(slices.Values(described)) {
		name, given, _ := strings.Cut(d, "=")
		j.Files = append(j.Files, File{Input: tasks.Input{Name: name, Content: tasks.Content{Inline: []byte(content)}}, Given: given})
	}
	return j
}

// takeFiles gives a task the files of jobs that match patterns, and returns the names of its inputs or the error.
func takeFiles(t tasks.Task, jobs []Set, patterns ...string) string {
	for _, j := range jobs {
		for _, p := range patterns {
			t.JobInputs = append(t.JobInputs, tasks.JobInput{Job: j.Job, Pattern: p})
		}
	}
	if err := AddTo(&t, jobs); err != nil {
		return err.Error()
	}

	var names []string
	for _, in := range t.Inputs {
		names = append(names, in.Name)
	}
	slices.Sort(names)
	return strings.Join(names, " ")
}

func TestPatternMatchesNamesThatTasksGave(t *testing.T) {
	job := filesOfJob(1, "", "n1/report=report", "n2/report.failed=report", "n1/out/log=out/log", "n2/out.failed/log=out/log",
		"out/a", "sub/report", "notes.txt", "half.txt.failed=half.txt")
	for pattern, want := range map[string]string{
		"report":    "n1/report n2/report.failed",
		"out":       "n1/out/log n2/out.failed/log out/a",
		"*.txt":     "half.txt.failed notes.txt",
		"n*":        "notes.txt",
		"n1":        "n1/out/log n1/report",
		"n1/report": "n1/report",
		"*/report":  "n1/report sub/report",
		"**/report": "n1/report n2/report.failed sub/report",
		"*.failed":  "half.txt.failed",
	} {
		if got := takeFiles(tasks.Task{}, []Set{job}, pattern); got != want {
			t.Errorf("%s selects %q, want %q", pattern, got, want)
		}
	}
}

func TestFilesWithEqualNamesAreErrorThatNamesThem(t *testing.T) {
	north, south := filesOfJob(1, "north", "a", "b"), filesOfJob(2, "south", "a", "b")
	both := `"a" of ` + north.Job.Short() + ` and "a" of ` + south.Job.Short()
	local := `an uploaded file and "a" of ` + north.Job.Short() + ` would both be named "a"`
	for name, c := range map[string]struct {
		task    tasks.Task
		jobs    []Set
		pattern string
		want    string
	}{
		"two jobs":      {jobs: []Set{north, south}, pattern: "a", want: both + ` would both be named "a"`},
		"several names": {jobs: []Set{north, south}, pattern: "*", want: both + ` would have the same name; note: the conflicting names are "a", "b"`},
		"one job":       {jobs: []Set{{Files: slices.Concat(filesOfJob(1, "x", "1/a=a").Files, filesOfJob(1, "y", "1/a").Files)}}, pattern: "*", want: `would both be named "1/a"`},
		"local file":    {task: tasks.Task{Inputs: []tasks.Input{{Name: "./a"}}}, jobs: []Set{north}, pattern: "*", want: local},
		"script":        {task: tasks.Task{Kind: tasks.File, Name: "a"}, jobs: []Set{north}, pattern: "*", want: local},
	} {
		if got := takeFiles(c.task, c.jobs, c.pattern); !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, want %q in it", name, got, c.want)
		}
	}
}

func TestEqualFilesArriveOnce(t *testing.T) {
	jobs := []Set{filesOfJob(1, "same", "a"), filesOfJob(2, "same", "a", "b")}
	if got := takeFiles(tasks.Task{}, jobs, "a", "*"); got != "a b" {
		t.Errorf("the task gets %q, want a and b", got)
	}
}

func TestPatternWithoutFilesSaysWhatJobMade(t *testing.T) {
	for want, job := range map[string]Set{
		"produced no files,": filesOfJob(1, ""),
		`matches "x"; note: it produced "a", "b", "c", "d", "e" and 2 more`: filesOfJob(1, "", "a", "b", "c", "d", "e", "f", "g"),
	} {
		if got := takeFiles(tasks.Task{}, []Set{job}, "x"); !strings.Contains(got, want) {
			t.Errorf("got %q, want %q in it", got, want)
		}
	}
}

func TestRecordKeepsFilesOfEarlierJob(t *testing.T) {
	type released struct { // as 27af0c7 stores it
		Job   tasks.ID
		Files []tasks.Input
	}
	old := released{Files: []tasks.Input{{Name: "1/a", Content: tasks.Content{Blob: "hash", Size: 3}}}}
	now := filesOfJob(1, "", "1/a=a")
	for pattern, stored := range map[string]any{"*/a": &old, "a": &now} {
		var read Set
		packed, err := tasks.Pack(stored)
		if err != nil {
			t.Fatal(err)
		}
		if err := tasks.Unpack(packed, &read); err != nil {
			t.Fatal(err)
		}
		if got := takeFiles(tasks.Task{}, []Set{read}, pattern); got != "1/a" {
			t.Errorf("%s selects %q of %+v, want 1/a", pattern, got, read)
		}
		if stored == &old && read.Files[0].Blob != "hash" {
			t.Errorf("the file has lost its content: %+v", read)
		}
	}
}

func TestPatternWithNameSaysThatFilesCannotBeRenamed(t *testing.T) {
	got := takeFiles(tasks.Task{}, []Set{filesOfJob(1, "", "x")}, "x:one")
	if want := "a job's files can't be renamed"; !strings.Contains(got, want) {
		t.Errorf("got %q, want %q in it", got, want)
	}
}
