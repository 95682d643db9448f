package policy

import (
	"runtime"
	"slices"

	"github.com/scagent/scagent/tasks"
)

// Warnings returns a warning for each list of allowed values in p that is present but empty. An
// empty list allows everything, as a missing one does, although its author may have meant the
// opposite. Lists that other settings make irrelevant are skipped.
func Warnings(p *Policy) (lines []string) {
	if isEmpty(p.Kinds) {
		lines = append(lines, `"kinds" (or "allow") is an empty list, which allows all kinds of tasks; hint: to run none, start the agent with -role master`)
	}

	if isEmpty(p.Dirs) && p.Images != RequireImages {
		lines = append(lines, `"dirs" is an empty list, which allows every directory for -dir; hint: to allow none, write "dirs": ["`+noDirectory()+`"]`)
	}

	imagesAreOptional := p.Images != RequireImages && p.Images != RefuseImages
	if isEmpty(p.Mounts) && imagesAreOptional {
		lines = append(lines, `"mounts" is an empty list, which doesn't restrict -mount; hint: to allow none, write "mounts": ["`+noDirectory()+`"]`)
	}

	if isEmpty(p.Env.Allow) && !slices.Contains(p.Env.Refuse, "*") {
		lines = append(lines, `"allow" of "env" is an empty list, which allows all variables; hint: to allow none, write "refuse": ["*"]`)
	}

	const withoutGit = `; hint: to allow none, list the other kinds in "kinds", without "git"`
	if isEmpty(p.Git.Schemes) && p.Allows(tasks.Git) {
		lines = append(lines, `"schemes" of "git" is an empty list, which doesn't restrict repositories`+withoutGit)
	}
	if isEmpty(p.Git.Hosts) && p.Allows(tasks.Git) {
		lines = append(lines, `"hosts" of "git" is an empty list, which allows repositories on any host`+withoutGit)
	}
	return lines
}

func isEmpty[E any](list []E) bool { return list != nil && len(list) == 0 }

// noDirectory returns an absolute path that cannot be a directory.
func noDirectory() string {
	if runtime.GOOS == "windows" {
		return "C:/<none>"
	}
	return "/dev/null"
}
