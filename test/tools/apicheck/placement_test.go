package main

import "testing"

func TestNewPackageMustBeInternalIfItCan(t *testing.T) {
	const (
		added    = "package p; func F() {}"
		importer = `package a; import _ "@/tasks/p"`
	)

	for name, c := range map[string]testCase{
		"no importer": {
			after:   files{"tasks/p/p.go": added},
			failure: "tasks/p could be internal; move it to tasks/internal/p",
		},
		"importers in its own directory": {
			after: files{
				"tasks/p/p.go": added,
				"tasks/a.go":   importer,
				"tasks/a/a.go": importer,
			},
			failure: "move it to tasks/internal/p",
		},
		"importer in another directory, and its own test": {
			after: files{
				"tasks/p/p.go":      added,
				"tasks/p/p_test.go": `package p_test; import _ "@/tasks/p"`,
				"agent/a/a.go":      importer,
			},
			failure: "move it to agent/internal/p",
		},
		"below test": {
			after:   files{"test/harness/p/p.go": added},
			failure: "move it to test/internal/p",
		},
		"first exported name": {
			before:  files{"tasks/p/p.go": "package p"},
			after:   files{"tasks/p/p.go": added},
			failure: "move it to tasks/internal/p",
		},
		"test in a second directory": {
			after: files{
				"tasks/p/p.go":      added,
				"tasks/a/a.go":      importer,
				"agent/a/a_test.go": importer,
			},
		},
		"file for another system in a second directory": {
			after: files{
				"tasks/p/p.go":       added,
				"tasks/a/a.go":       importer,
				"agent/a/a_plan9.go": importer,
			},
		},
		"importer at the root": {
			after: files{
				"tasks/p/p.go": added,
				"root.go":      `package main; import _ "@/tasks/p"`,
			},
		},
		"no exported name": {
			after: files{"test/p/doc.go": "package p"},
		},
		"stable package": {
			after: files{"agent/images/p.go": added},
		},
		"needs an internal package that its importer cannot reach": {
			after: files{
				"tasks/p/p.go":          `package p; import "@/tasks/internal/q"; var V q.T`,
				"tasks/internal/q/q.go": "package q; type T int",
				"agent/a/a.go":          importer,
			},
		},
		"needs a deeper internal package": {
			after: files{
				"tasks/m/p/p.go":          `package p; import "@/tasks/m/internal/q"; var V q.T`,
				"tasks/m/internal/q/q.go": "package q; type T int",
			},
			failure: "move it to tasks/m/internal/p",
		},
	} {
		t.Run(name, c.run)
	}
}
