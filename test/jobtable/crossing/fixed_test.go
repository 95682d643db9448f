//go:build integration && unix

package crossing

import (
	"testing"
	"time"

	"github.com/scagent/scagent/test/harness/suite"
)

// fixedScenarios are combinations that few seeds draw, and that each run plays.
var fixedScenarios = map[string]scenario{
	"attach outlasts a restart just after the last result": {
		Verb: mapList, Watcher: attached, Course: once, Keepers: 1, Options: []string{"-a list", "-out-temp frames{#}"},
		StdoutBytes: 196609, StderrBytes: 300, InputBytes: 35840, ResultBytes: 300, Disturbance: killedAgent, Moment: slowRunTime + 7*linkDelay/2,
	},
	"a reused job has the temporary files of all rounds": {
		Verb: mapList, Watcher: followed, Course: retried, Options: []string{"-reuse", "-out-temp frames{#}"}, StdoutBytes: 300, ResultBytes: 300,
	},
	"the result of a retry on a named worker is reused": {
		Verb: submit, Watcher: followed, Course: retried, Options: []string{"-on n3 -force", "-reuse"},
	},
	"a retry replaces what its failed attempt has left in the project": {
		Verb: mapList, Watcher: followed, Course: retried, Options: []string{"-project -always"}, ResultBytes: 300,
	},
	"the options of a file reach the tasks": {
		Verb: mapList, Watcher: followed, Course: once, Options: []string{"-options options.json", "-reuse"}, StdoutBytes: 300,
	},
	"a follower that returns to an earlier attempt gets all its output": {
		Verb: mapList, Watcher: followed, Course: after, Keepers: 1, Options: []string{"-json-stream", "-checkpoint state"},
		StdoutBytes: 2 * mib, Disturbance: shortOutage, Moment: slowRunTime + linkDelay/2, SecondStage: true,
	},
	"a task that continues from a checkpoint keeps its earlier output": {
		Verb: mapList, Watcher: followed, Course: once, Options: []string{"-checkpoint state"},
		StdoutBytes: 300, Disturbance: movedTask, Moment: midway,
	},
	"a task whose worker is cut off keeps the output up to its checkpoint": {
		Verb: submit, Watcher: attached, Course: once, Options: []string{"-checkpoint state -checkpoint-every 2s"},
		StdoutBytes: 2 * mib, StderrBytes: 300, Disturbance: longOutage, Moment: midway,
	},
	"a task whose worker is killed keeps the output up to its checkpoint": {
		Verb: mapList, Watcher: detachedWait, Course: once, Options: []string{"-checkpoint state -checkpoint-every 2s"},
		StdoutBytes: 300, Disturbance: killedWorker, Moment: midway,
	},
	"a task that continues from a checkpoint keeps its earlier files": {
		Verb: submit, Watcher: followed, Course: once, Options: []string{"-checkpoint state"},
		ResultBytes: 300, Disturbance: movedTask, Moment: midway,
	},
	"a corrected retry keeps the earlier files": {
		Verb: submit, Watcher: detachedWait, Course: retried, Corrects: true, Options: []string{"-checkpoint state"}, StdoutBytes: 300, ResultBytes: 300,
	},
	"a cancel at the end of a program does not part its state from its files": {
		Verb: mapList, Watcher: detachedWait, Course: once, Options: []string{"-checkpoint state"}, ResultBytes: 300,
		Disturbance: cancelAtEnd, Moment: inLastStep,
	},
	"attach gets the files of -pipe": {
		Verb: mapPipe, Watcher: followed, DetachesLater: true, Course: once, InputBytes: 300, ResultBytes: 100 * kib,
		Disturbance: longOutage, Moment: midway,
	},
	"attach gets the large values that a command has fetched before": {
		Verb: mapList, Watcher: followed, DetachesLater: true, Course: afterAny, Options: []string{"-py f.py:work -interpreter fake"},
		ResultBytes: 2 * mib, Disturbance: movedTask, Moment: 3500 * time.Millisecond,
	},
	"-in ID:DIR has empty directories": {
		Verb: submit, Watcher: followed, Course: after,
	},
	"temporary files of map go to -out-dir": {
		Verb: mapList, Watcher: detachedWait, Course: once, Options: []string{"-out-temp frames{#}", "-out-dir results"},
		ResultBytes: 300,
	},
	"a detached task with -attempts 1 outlasts an outage": {
		Verb: submit, Watcher: detachedWait, Course: once, Options: []string{"-attempts 1"},
		Disturbance: longOutage, Moment: midway,
	},
	"output outlasts a restart of the job's agent": {
		Verb: submit, Watcher: detachedWait, Course: once, StdoutBytes: mib, Disturbance: killedAgent, Moment: midway,
	},
	"the worker of a detached task keeps its output during an outage": {
		Verb: submit, Watcher: detachedLogs, Course: once, StdoutBytes: 2 * mib, Disturbance: submitterOutage, Moment: moments[0],
	},
	"stored output is whole": {
		Verb: submit, Watcher: detachedWait, Course: once, StdoutBytes: 2 * mib,
	},
	"a followed job outlasts a restart of its agent": {
		Verb: mapList, Watcher: followed, Course: once, Disturbance: killedAgent, Moment: midway,
	},
	"-resume repeats tasks whose output -k had not printed": {
		Verb: mapList, Watcher: followed, Course: once, Options: []string{"-k -joblog joblog -resume"},
		StdoutBytes: 300, Disturbance: killedCommand, Moment: midway,
	},
	"-resume prints the output of tasks that have changed the project": {
		Verb: mapList, Watcher: followed, Course: once, Options: []string{"-project", "-k -joblog joblog -resume"},
		StdoutBytes: 300, StderrBytes: 300, ResultBytes: 300, Disturbance: killedCommand, Moment: midway,
	},
	"-resume prints the blocks that have changed the project": {
		Verb: mapPipe, Watcher: followed, Course: once, Options: []string{"-project", "-k -joblog joblog -resume"},
		StdoutBytes: 2 * mib, InputBytes: 300, ResultBytes: 300, Disturbance: killedAgent, Moment: midway,
	},
	"temporary files of a project go to -out-dir": {
		Verb: mapList, Watcher: followed, Course: once, Options: []string{"-project", "-out-temp frames{#}", "-out-dir results"},
		ResultBytes: 300,
	},
	"the project of a task file comes back to -out-dir": {
		Verb: submit, Watcher: followed, Course: once, Options: []string{"-project", "-out-dir results", "-task task.json"},
		ResultBytes: 300,
	},
	"-renew is refused under its own name": {
		Verb: submit, Watcher: detachedWait, Course: once, Options: []string{"-all -no-prefix", "-renew"},
	},
	"retry knows the -out-dir of a followed submit": {
		Verb: submit, Watcher: followed, Course: retried, Options: []string{"-out-dir results"}, ResultBytes: 300,
	},
	"-tag marks the saved output that -resume prints": {
		Verb: mapList, Watcher: followed, Course: once, Options: []string{"-project", "-k -joblog joblog -resume", "-tag"},
		StdoutBytes: 2 * mib, InputBytes: 300, ResultBytes: 300, Disturbance: killedAgent, Moment: midway,
	},
	"attach prints in the stored order": {
		Verb: mapList, Watcher: attached, Course: once, Options: []string{"-k"}, StdoutBytes: 2 * mib, ResultBytes: 300,
		Disturbance: killedAgent, Moment: midway,
	},
	"a job that is detached later outlasts its command": {
		Verb: mapList, Watcher: followed, DetachesLater: true, Course: once, Options: []string{"-k"}, StdoutBytes: mib, ResultBytes: mib,
		Disturbance: killedCommand, Moment: midway,
	},
	"a rebuild outlasts a killed agent": {
		Verb: submit, Watcher: followed, Course: once, Options: []string{"-project -project-max 2GiB"}, ResultBytes: mib + 1,
		Disturbance: killedAgent, Moment: midway,
	},
	"a rebuild outlasts a killed worker": {
		Verb: submit, Watcher: followed, Course: once, Options: []string{"-project -project-max 2GiB"}, ResultBytes: mib + 1,
		Disturbance: killedWorker, Moment: midway,
	},
	"a build in a cache directory outlasts a killed agent": {
		Verb: submit, Watcher: followed, Course: once, Options: []string{"-project -cache-dir scratch"}, ResultBytes: mib + 1,
		Disturbance: killedAgent, Moment: midway,
	},
	"a build in a cache directory outlasts a killed worker": {
		Verb: submit, Watcher: followed, Course: once, Options: []string{"-project -cache-dir scratch"}, ResultBytes: mib + 1,
		Disturbance: killedWorker, Moment: midway,
	},
	"temporary files keep their empty directories": {
		Verb: submit, Watcher: followed, Course: afterTemp,
	},
	"map erases its bar before large output": {
		Verb: mapList, Watcher: followed, Course: once, Options: []string{"-bar"}, StderrBytes: mib,
	},
	"a task with metadata has a setup that takes files of a job": {
		Verb: mapPipe, Watcher: followed, Course: after, Options: []string{"-setup prepare", "-in data/own{#}:own"},
	},
	"submit -after for several workers notices missing results": {
		Verb: submit, Watcher: followed, Course: after, Options: []string{"-all"},
		ResultBytes: 300, Disturbance: killedAgent, Moment: midway, SecondStage: true,
	},
}

func TestFixedScenariosMatchLocalRun(t *testing.T) {
	suite.Thorough(t)
	for name, s := range fixedScenarios {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			check(t, s)
		})
	}
}
