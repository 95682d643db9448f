//go:build integration && unix

package crossing

import (
	"slices"
	"strings"
)

// option is one use of a flag, with the further flags that it needs.
type option struct {
	flags  string     // for submit, {#} stands for the names of all tasks; ROOT stands for job.root
	only   []verb     // nil: all
	topic  string     // a scenario has one option of a topic; default: its first flag
	effect func(*job) // states the meaning for a local run; nil: the bytes stay the same
}

var (
	ofSubmit = []verb{submit}
	ofList   = []verb{mapList}
	ofPipe   = []verb{mapPipe}
	ofMap    = []verb{mapList, mapPipe}
)

// centralOptions change how results are stored or delivered. Each scenario has one of them.
var centralOptions = []option{
	{flags: "-checkpoint state", effect: savesState},
	{flags: "-checkpoint state -checkpoint-every 2s", effect: savesState},
	{flags: "-retry 2 -retry-wait 1s", effect: func(j *job) { j.failsOnce = true }},
	{flags: "-attempts 1"},
	{flags: "-reuse"},
	{flags: "-renew", topic: "-reuse"},
	{flags: "-hedge", only: ofMap},
	{flags: "-k", only: ofMap},
	{flags: "-k -joblog joblog -resume", only: ofMap, topic: "-joblog"},
	{flags: "-lb", only: ofMap, topic: "form"},
	{flags: "-group", only: ofSubmit, topic: "form"},
	{flags: "-all", only: ofSubmit, topic: "target", effect: runsOnEachWorker},
	{flags: "-out-temp frames{#}", effect: func(j *job) { j.leavesFrames = true }},
	{flags: "-out-dir results", effect: func(j *job) { j.outDir = "results" }},
	{flags: "-setup prepare", effect: setsUp},
	{flags: "-project", effect: runsInProject},
}

var options = slices.Concat(centralOptions, []option{
	// What to run
	{flags: "-shell", topic: "kind"},
	{flags: "-py f.py:work -interpreter fake", topic: "kind", effect: callsFunction},
	{flags: "-py f.py:work -interpreter fake -text", only: ofList, topic: "kind", effect: callsFunction},
	{flags: "-task task.json", only: ofSubmit, topic: "kind", effect: describesTaskInFile},

	// Inputs of map
	{flags: "-a list", only: ofList, topic: "inputs", effect: listInFile("a\nb c\nd\n", "a", "b c", "d")},
	{flags: "-0", only: ofList, topic: "inputs", effect: listOnStdin("a\x00b\nc\x00d\x00", "a", "b\nc", "d")},
	{flags: "-r", only: ofList, topic: "inputs", effect: listOnStdin("a\n\nb\nc\n", "a", "b", "c")},
	{flags: "-array 10-30:10", only: ofList, topic: "inputs", effect: listOnStdin("", "10", "20", "30")},
	{flags: "-N 2", only: ofList, topic: "inputs", effect: column("{2}", "a\nb\nc\nd\n", "b", "d")},
	{flags: "-colsep , -header", only: ofList, topic: "inputs", effect: column("{y}", "x,y\na,\"b,c\"\nd,e\n", "b,c", "e")},
	{flags: "-colsep , -no-quotes", only: ofList, topic: "inputs", effect: column("{2}", "a,\"b\nc,d\n", `"b`, "d")},
	{flags: "-I []", only: ofMap},
	{flags: "-tag", only: ofList},
	{flags: "-block 700K", only: ofPipe, topic: "inputs", effect: func(j *job) { j.blockBytes = 700 * kib }},
	{flags: "-N 700", only: ofPipe, topic: "inputs", effect: func(j *job) { j.blockLines = 700 }},
	{flags: "-header", only: ofPipe, effect: func(j *job) { j.header = "the header\n" }},

	// Where
	{flags: "-on n2", topic: "target", effect: runsOn("n2")},
	{flags: "-on n3 -force", topic: "target", effect: runsOn("n3")},
	{flags: "-except n2", topic: "target", effect: runsOn("n3")},
	{flags: `-where name=="n3"`, only: ofMap, topic: "target", effect: runsOn("n3")},
	{flags: `-where name!="n1" -one`, only: ofSubmit, topic: "target"},
	{flags: `-prefer name=="n3"`, topic: "target"},
	{flags: "-n 2 -expect 2", only: ofSubmit, topic: "target", effect: runsOnEachWorker},
	{flags: "-all -j 1 -pause 1s -halt soon,fail=9", only: ofSubmit, topic: "target", effect: runsOnEachWorker},
	{flags: "-all -no-prefix", only: ofSubmit, topic: "target", effect: runsOnEachWorker},
	{flags: "-all -fold", only: ofSubmit, topic: "target", effect: runsOnEachWorker},
	{flags: "-wait-workers 2m"},
	{flags: "-trusted"},

	// Files and environment
	{flags: "-in data/own{#}:own", only: ofMap, topic: "own file", effect: func(j *job) { j.hasOwnFiles = true }},
	{flags: "-in project", effect: sendsProject()},
	{flags: "-in project -exclude *.o", effect: sendsProject("project/main.o")},
	{flags: "-in project -gitignore", effect: sendsProject("project/ignored")},
	{flags: "-in project -links copy", effect: sendsProjectWithOuterLink},
	{flags: "-project-root . -project-max 1GiB -discard notes.tmp -inherit-env", topic: "-project", effect: runsInProject},
	{flags: "-project -project-max 2GiB", only: ofSubmit, topic: "-project", effect: runsInBuiltProject},
	{flags: "-project -always", topic: "-project", effect: runsInProject},
	{flags: "-project -cache-dir scratch", only: ofSubmit, topic: "-project", effect: runsWithCacheDir},
	{flags: "-relative", effect: func(j *job) { j.inputName = inputPath }},
	{flags: "-out-always report{#}", effect: func(j *job) { j.program.writesReport = true }},
	{flags: "-env COLOUR=red", effect: setsVariable("COLOUR", "red")},
	{flags: "-secret-env TOKEN", effect: setsVariable("TOKEN", token)},
	{flags: "-options options.json", effect: setsVariableInFile},
	{flags: "-dir /", effect: func(j *job) { j.directory = "/" }},
	{flags: "-own-home"},
	{flags: "-host-home"},
	{flags: "-image mine", effect: sendsPrograms},
	{flags: "-image mine -image-in ROOT/" + addedDir + " -image-exclude ROOT/" + excludedDir, effect: sendsChosenPrograms},
	{flags: "-setup prepare -setup-in recipe -setup-timeout 1m -setup-copy", effect: setsUpFromRecipe},
	{flags: "-stdin", only: ofSubmit, effect: streamsStdin},
	{flags: "-stdin " + inputPath, only: ofMap, effect: func(j *job) { j.taskStdin = j.input() }},

	// Limits and times
	{flags: "-timeout 5m"},
	{flags: "-grace 2s"},
	{flags: "-keep-failed 1m"},
	{flags: "-give-up 5m"},
	{flags: "-priority 3"},
	{flags: "-slots all"},
	{flags: "-slots 0"},
	{flags: "-need licence=1"},
	{flags: "-name crossed"},
	{flags: "-keep here"},
	{flags: "-j 2", only: ofMap},
	{flags: "-pause 1s", only: ofMap},
	{flags: "-halt now,fail=9", only: ofMap},
	{flags: "-at +5s"},
	{flags: "-key crossed"},
	{flags: "-limit crossed=2"},

	// Output
	{flags: "-json", topic: "form"},
	{flags: "-json-stream", topic: "form"},
	{flags: "-q"},
	{flags: "-bar", only: ofMap},
	{flags: "-joblog joblog", only: ofMap},
	{flags: "-joblog joblog -resume-failed", only: ofMap},
})

func optionOf(flags string) option {
	i := slices.IndexFunc(options, func(o option) bool { return o.flags == flags })
	if i < 0 {
		panic("no option has the flags " + flags)
	}
	return options[i]
}

func (o option) verbs() []verb {
	if o.only == nil {
		return verbs
	}
	return o.only
}

func (o option) competesWith(other option) bool { return o.topicOrFlag() == other.topicOrFlag() }

func (o option) topicOrFlag() string {
	if o.topic != "" {
		return o.topic
	}
	return strings.Fields(o.flags)[0]
}
