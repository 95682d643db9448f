//go:build linux

package main

// newRepository makes the current directory a repository with one commit.
const newRepository = `git init -q -b main && echo 1 >lib.h && echo '*.o' >.gitignore && git add . && git commit -qm first && git tag v1`

// checkouts make a directory called work from the repository origin.
var checkouts = []string{
	`git clone -q origin work`,
	`git clone -q --depth 1 "file://$PWD/origin" work`,
	`git clone -q origin work && git -C work checkout -q --detach && git -C work gc -q`,
	`git -C origin worktree add -q ../work`,
}

// rareCheckouts are a list of their own, so that five seeds use all kinds.
var rareCheckouts = []string{
	`git clone -q --shared origin work`,
	`git clone -q --separate-git-dir origin/.git/store origin work && echo 'gitdir: ../origin/.git/store' >work/.git`,
	`git clone -q origin work && git -C work update-index --split-index`,
	`git clone -q origin work && git -C work sparse-checkout set --sparse-index none`,
	`git clone -q origin work && git -C work -c protocol.file.allow=always submodule -q add ../origin sub`,
}

func gitCheckout(d *dice) []step  { return inCheckout(d, checkouts) }
func rareCheckout(d *dice) []step { return inCheckout(d, rareCheckouts) }

func inCheckout(d *dice, kinds []string) []step {
	const inspect = "git describe --tags --dirty && git status --short && git log --oneline && git diff HEAD"

	return []step{
		local("mkdir origin && cd origin && " + newRepository),
		local(kinds[d.seed%uint64(len(kinds))]),
		submit("touch lib.o && echo 2 >>lib.h && " + inspect).after("cd work"),
		local(d.oneOf("git commit -qam second", "git add .", "git stash -q")).after("cd work"),
		submit(inspect).after("cd work"),
		local(inspect).after("cd work"),
	}
}

// clonedDependency builds as CMake's FetchContent does.
func clonedDependency(*dice) []step {
	const build = "test -d build/lib/.git || { rm -rf build && git clone -q lib.bundle build/lib; }; git -C build/lib describe --tags"

	return []step{
		local("mkdir lib && cd lib && " + newRepository + " && git bundle create -q ../lib.bundle --all && rm -rf ../lib"),
		submit(build),
		submit(build),
		local(build),
	}
}

// otherRepository has a repository beside the project's files, which tasks read, change, copy or remove.
func otherRepository(d *dice) []step {
	const inspect = `for dir in */; do git -C $dir log --format=%s && git -C $dir status --short; done`

	// The user's own settings of git do not travel.
	const commit = "git -C lib -c user.name=test -c user.email=test@example.com commit -qm second --allow-empty"

	return []step{
		local("mkdir lib && cd lib && " + newRepository),
		mapOver("touch lib/lib.h && git -C lib status --short >{}.txt", []string{"x", "y"}),
		submit(d.oneOf("git -C lib gc -q", commit, "git -C lib mv lib.h new.h", "cp -r lib copy", "mv lib moved")),
		submit(inspect),
		local(inspect),
	}
}
