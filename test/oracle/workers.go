//go:build linux

package main

import (
	"fmt"
	"slices"
)

// keptOnWorker has the situations in which a job meets what earlier ones have left on their worker.
var keptOnWorker = []situation{
	{name: "project/stored-path", steps: storedPath},
	{name: "project/overlapping-tasks", steps: overlappingTasks},
	{name: "project/own-programs", steps: ownPrograms},
	{name: "project/venv", steps: editedLibrary},
	{name: "project/cache-in-home", steps: cacheInHome},
}

// workerSituations returns keptOnWorker, and each situation of -project again for a worker without mounts.
func workerSituations() []situation {
	all := slices.Clone(keptOnWorker)

	for _, s := range slices.Concat(projectSituations, keptOnWorker) {
		s.name += "-without-mounts"
		isListed := slices.ContainsFunc(projectSituations, func(other situation) bool { return other.name == s.name })
		if s.worker == "" && !isListed {
			s.worker = withoutMounts
			all = append(all, s)
		}
	}
	return all
}

// storedPath builds as CMake does. The path is stored outside the project, whose files must be equal on all sides.
func storedPath(d *dice) (steps []step) {
	stored := fmt.Sprintf("~/.cache/path-%d", d.Uint64())
	build := fmt.Sprintf(`mkdir -p ~/.cache; test -e %[1]s || pwd >%[1]s; cksum <"$(cat %[1]s)/main.c" >app`, stored)

	for range 2 {
		steps = append(steps, local("echo more >>main.c"), submit(build))
	}
	return steps
}

// overlappingTasks runs several tests that follow a path stored in a build file. It must be a build file, because a worker
// without mounts waits for the stable path only for those. The file differs between the sides, so each step removes it.
func overlappingTasks(d *dice) (steps []step) {
	for range 2 {
		configure := submit(d.oneOf("pwd", "echo .") + " >CMakeCache.txt")
		test := ` && top=$(cat CMakeCache.txt) && cksum <"$top/main.c" >"$top"/{}.out`
		tests := mapOver("sleep "+d.oneOf("0.1", "0.5")+test, []string{"x", "y", "z"})

		const inTurn = "%s && (%s) && rm CMakeCache.txt"
		both := step{here: fmt.Sprintf(inTurn, configure.here, tests.here), pool: fmt.Sprintf(inTurn, configure.pool, tests.pool)}
		steps = append(steps, local("echo more >>main.c"), both)
	}
	return steps
}

func ownPrograms(d *dice) []step {
	name := d.oneOf("sort", "my-tool")
	const activate = `PATH="$PWD/bin:$PATH"`

	return []step{
		local(fmt.Sprintf(`mkdir bin && printf '#!/bin/sh\necho mine\n' >bin/%s && chmod +x bin/*`, name)),
		submitWords(name).after(activate),
		submit("cd / && " + name).after(activate),
	}
}

// editedLibrary changes a library, but neither its size nor its time.
func editedLibrary(d *dice) []step {
	const python = `-c 'import library; print(library.value)'`

	// No __pycache__ comes back, so the local run must write none.
	run := step{here: ".venv/bin/python -B " + python, pool: submitWords(".venv/bin/python " + python).pool}

	steps := []step{local("python3 -m venv --without-pip .venv")}
	for value := range 2 {
		edit := fmt.Sprintf("cd .venv/lib/*/site-packages && echo value = %d >library.py && touch -d 2020-01-01 library.py", value)
		steps = append(steps, local(edit))
		steps = append(steps, slices.Repeat([]step{run}, 1+d.IntN(3))...)
	}
	return steps
}

func cacheInHome(d *dice) []step {
	return []step{
		submit("mkdir -p ~/.cache/model && echo weights >~/.cache/model/file"),
		submit(d.oneOf("tar -c -C ~/.cache model | tar -x", "cp -r ~/.cache/model .")),
		submit("rm -rf ~/.cache && ! test -e ~/.cache"),
	}
}
