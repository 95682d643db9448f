package main

import "testing"

func TestPromiseCoversEachImportablePackage(t *testing.T) {
	for name, c := range map[string]testCase{
		"new name": {
			before: files{"tasks/p/p.go": "package p; func F() {}"},
			after:  files{"tasks/p/p.go": "package p; func F() {}; func G() {}"},
		},
		"removed name": {
			before:  files{"tasks/p/p.go": "package p; func F() {}"},
			after:   files{"tasks/p/p.go": "package p"},
			failure: "BROKEN ./tasks/p.F: removed",
		},
		"changed signature": {
			before:  files{"tasks/p/p.go": "package p; func F() {}"},
			after:   files{"tasks/p/p.go": "package p; func F(int) {}"},
			failure: "BROKEN ./tasks/p.F: changed",
		},
		"removed package below test": {
			before:  files{"test/p/p.go": "package p; func F() {}"},
			failure: "test/p: removed",
		},
		"removed packages that offer no name": {
			before: files{
				"tasks/internal/p/p.go": "package p; func F() {}",
				"test/tool/main.go":     "package main; func F() {}; func main() {}",
				"test/p/p_test.go":      "package p; func F() {}",
				"test/q/doc.go":         "package q",
			},
		},
		"exposed internal type": {
			before: files{
				"tasks/p/p.go":          `package p; import "@/tasks/internal/q"; var V q.T`,
				"tasks/internal/q/q.go": "package q; type T struct{ A int }",
			},
			after: files{
				"tasks/p/p.go":          `package p; import "@/tasks/internal/q"; var V q.T`,
				"tasks/internal/q/q.go": "package q; type T struct{}",
			},
			failure: "BROKEN ./tasks/internal/q.T.A: removed",
		},
	} {
		t.Run(name, c.run)
	}
}

func TestOnlyTheValueOfAVersionConstantMayChange(t *testing.T) {
	for name, c := range map[string]testCase{
		"value": {
			before: files{"tasks/store/release/r.go": "package release; const Current = 8"},
			after:  files{"tasks/store/release/r.go": "package release; const Current = 9"},
		},
		"type": {
			before:  files{"tasks/store/release/r.go": "package release; const Current = 8"},
			after:   files{"tasks/store/release/r.go": "package release; const Current uint8 = 9"},
			failure: "release.Current: changed",
		},
		"name": {
			before:  files{"tasks/store/release/r.go": "package release; const Current = 8"},
			after:   files{"tasks/store/release/r.go": "package release; const Newest = 8"},
			failure: "release.Current: removed",
		},
		"another constant": {
			before:  files{"tasks/store/release/r.go": "package release; const Eight = 8"},
			after:   files{"tasks/store/release/r.go": "package release; const Eight = 9"},
			failure: "release.Eight: value changed",
		},
	} {
		t.Run(name, c.run)
	}
}

func TestOlderReleasesPromiseOnlyStablePackages(t *testing.T) {
	for name, c := range map[string]testCase{
		"renamed inner package": {
			before:     files{"tasks/p/p.go": "package p; func F() {}"},
			after:      files{"agent/p/p.go": "package p; func F() {}"},
			stableOnly: true,
		},
		"stable package": {
			before:     files{"tasks/t.go": "package tasks; func F() {}"},
			after:      files{"tasks/t.go": "package tasks"},
			stableOnly: true,
			failure:    "BROKEN ./tasks.F: removed",
		},
		"exposed type": {
			before: files{
				"tasks/t.go":   `package tasks; import "@/tasks/p"; var V p.T`,
				"tasks/p/p.go": "package p; type T struct{ A int }",
			},
			after: files{
				"tasks/t.go":   `package tasks; import "@/tasks/p"; var V p.T`,
				"tasks/p/p.go": "package p; type T struct{}",
			},
			stableOnly: true,
			failure:    "BROKEN ./tasks/p.T.A: removed",
		},
	} {
		t.Run(name, c.run)
	}
}
