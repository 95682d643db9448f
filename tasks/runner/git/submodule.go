package git

import (
	"errors"
	"fmt"
	"path"
	"path/filepath"
	"strings"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
)

// Limits on the submodules of one task.
const (
	maxSubmodules     = 1000
	maxSubmoduleDepth = 16
)

// submodule is a submodule of a work tree.
type submodule struct {
	section           string // its section in .gitmodules: submodule.NAME
	path, url, commit string
}

// submodules checks out the submodules of a work tree, and their submodules, each from a
// mirror of its own. It returns an error if the configuration does not allow one of the URLs.
func (j *job) submodules(url, tree string, depth int) error {
	subs, err := j.listSubmodules(tree)
	if err != nil {
		return err
	}

	for _, s := range subs {
		j.subs++
		if j.subs > maxSubmodules || depth > maxSubmoduleDepth {
			return process.BadInput("repository %.200s has more than %d submodules, or nests them more than %d deep; hint: skip submodules with -no-submodules", url, maxSubmodules, maxSubmoduleDepth)
		}
		if err := j.submodule(relativeURL(url, s.url), tree, &s, depth); err != nil {
			return submoduleError(s.path, err)
		}
	}
	return nil
}

func (j *job) submodule(url, tree string, s *submodule, depth int) error {
	if err := j.r.allowed(url); err != nil {
		return err
	}
	if err := j.checkout(url, s.commit, filepath.Join(tree, filepath.FromSlash(s.path)), depth+1); err != nil {
		return err
	}

	// The task's commands may call git submodule, which reads these settings.
	if _, err := j.gitIn(tree, "config", s.section+".active", "true"); err != nil {
		return err
	}
	_, err := j.gitIn(tree, "config", s.section+".url", url)
	return err
}

// submoduleError adds the submodule's path and a hint to err. It returns err unchanged if the
// attempt was cancelled or timed out.
func submoduleError(path string, err error) error {
	var o interface{ Outcome() tasks.Outcome }
	if !errors.As(err, &o) {
		return err
	}

	out := outcomeError(o.Outcome())
	if out.Code == tasks.Cancelled || out.Code == tasks.Timeout {
		return err
	}

	const remedy = "; hint: skip submodules with -no-submodules"
	out.Text = fmt.Sprintf("submodule %.100q: %s%s", path, strings.TrimSuffix(out.Text, remedy), remedy)
	return &out
}

// listSubmodules returns the submodules of the commit of a work tree, sorted by path as in the index.
func (j *job) listSubmodules(tree string) ([]submodule, error) {
	out, err := j.gitIn(tree, "ls-tree", "-z", "HEAD", "--", ".gitmodules")
	if err != nil || out == "" {
		return nil, err
	}
	if out, err = j.gitIn(tree, "config", "--blob", "HEAD:.gitmodules", "-z", "--list"); err != nil {
		return nil, err
	}

	settings := submoduleSettings{}
	for entry := range strings.SplitSeq(out, "\x00") {
		if key, value, _ := strings.Cut(entry, "\n"); strings.HasPrefix(key, "submodule.") {
			settings[key] = value
		}
	}

	if out, err = j.gitIn(tree, "ls-files", "-s", "-z"); err != nil {
		return nil, err
	}
	var subs []submodule
	for entry := range strings.SplitSeq(out, "\x00") {
		// An entry is "MODE ID STAGE\tPATH".
		object, at, _ := strings.Cut(entry, "\t")
		fields := strings.Fields(object)
		if len(fields) != 3 {
			continue
		}
		mode, commit := fields[0], fields[1]
		if mode != submoduleMode || tasks.CheckPath(at) != nil {
			continue
		}

		if section, ok := settings.sectionAt(at); ok {
			subs = append(subs, submodule{section: section, path: at, url: settings[section+".url"], commit: commit})
		}
	}
	return subs, nil
}

// submoduleMode is the mode of a submodule in the index.
const submoduleMode = "160000"

// submoduleSettings are the values in .gitmodules, by keys such as submodule.NAME.path.
type submoduleSettings map[string]string

// sectionAt returns the section of the submodule at a path. It reports false if no submodule is to be
// checked out there.
func (s submoduleSettings) sectionAt(at string) (string, bool) {
	for key, value := range s {
		section, isPath := strings.CutSuffix(key, ".path")
		if !isPath || section == "submodule" || path.Clean(value) != at {
			continue
		}
		if s[section+".url"] != "" && s[section+".update"] != "none" {
			return section, true
		}
	}
	return "", false
}

// relativeURL resolves the submodule URL s against base, the URL of its parent repository. Unless s
// starts with ./ or ../, it is returned unchanged.
func relativeURL(base, s string) string {
	if !strings.HasPrefix(s, "./") && !strings.HasPrefix(s, "../") {
		return s
	}

	base = strings.TrimRight(base, "/")
	separator := "/"
	for {
		if rest, ok := strings.CutPrefix(s, "./"); ok {
			s = rest
			continue
		}

		rest, ok := strings.CutPrefix(s, "../")
		if !ok {
			return base + separator + s
		}
		s = rest

		i := strings.LastIndexAny(base, "/:")
		if i < 0 {
			return s
		}
		separator = base[i : i+1]
		base = base[:i]
	}
}
