package git

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/internal/dircache"
)

// commit returns the id of the commit that ref names in the repository. It updates the mirror,
// unless ref is a full id that the mirror has, or another attempt has updated it meanwhile.
func (j *job) commit(m *mirror, ref string) (string, error) {
	if ref == "HEAD" {
		ref = ""
	}

	if id, err := j.withoutFetch(m, ref); id != "" || err != nil {
		return id, err
	}

	asked := time.Now()
	var id string
	fetch := func() (err error) {
		id, err = j.fetchCommit(m, ref, asked)
		return err
	}

	err := j.r.mirrors.WithRoom(j.ctx, func() error { return m.hold.Change(j.ctx, fetch) })
	return id, err
}

// fetchCommit updates the mirror and resolves ref in it. It runs within Hold.Change. It skips the
// update if another attempt began a successful one after the time asked.
func (j *job) fetchCommit(m *mirror, ref string, asked time.Time) (string, error) {
	if id, err := j.withoutFetch(m, ref); id != "" || err != nil { // another attempt has fetched it
		return id, err
	}
	if !m.updatedSince(asked) {
		if err := j.update(m); err != nil {
			return j.afterFailure(m, ref, err)
		}
		j.r.refs.forget(m.url)
	}

	id, err := j.resolve(m, ref)
	if id == "" && err == nil && fullID(ref) {
		id, err = j.fetchID(m, ref)
	}
	switch {
	case err != nil || id != "":
		return id, err
	case fullID(ref) && m.scheme == schemeFile:
		return "", &process.Error{
			Code:  tasks.BadInput,
			Fault: tasks.FaultStart, // a path refers to a different repository on each host, and this one may be behind
			Text:  fmt.Sprintf("repository %.200s has no branch, tag or commit %q", m.url, ref),
		}
	case ref == "":
		return "", process.BadInput("repository %.200s is empty or has no default branch; hint: choose a branch, tag or commit with -ref", m.url)
	}
	return "", process.BadInput("repository %.200s has no branch, tag or commit %q", m.url, ref)
}

// withoutFetch returns the commit if ref is a full id and the mirror has it, else "".
func (j *job) withoutFetch(m *mirror, ref string) (id string, err error) {
	if !fullID(ref) {
		return "", nil
	}
	return j.resolve(m, ref)
}

// fetchID fetches a commit that is on no branch or tag. It returns "" if the server does not have
// it, or does not serve commits by id.
func (j *job) fetchID(m *mirror, id string) (string, error) {
	err := j.fetch(m, m.dir, id)
	var failed *gitError
	switch {
	case err == nil:
		return j.resolve(m, id)
	case dircache.IsFull(err):
		return "", err
	case errors.As(err, &failed) && failed.unreachable():
		return "", failed.explain(m.url)
	case failed != nil:
		return "", nil
	}
	return "", err
}

// afterFailure is called after an update has failed with err. If the repository cannot be reached
// and ref is a tag that the mirror has, it returns the commit of the tag, because tags do not
// move. Otherwise it returns an explanation of err.
func (j *job) afterFailure(m *mirror, ref string, err error) (string, error) {
	var failed *gitError
	if !errors.As(err, &failed) || failed.isFull() {
		return "", err
	}

	explained := failed.explain(m.url)
	if explained == error(failed) && m.exists() {
		failed.hint = "; hint: if the worker's mirror is damaged, remove " + m.dir
	}

	tag := "refs/tags/" + strings.TrimPrefix(ref, "refs/tags/")
	if ref != "" && failed.unreachable() && m.exists() {
		if id, err := j.firstCommit(m, tag); err == nil && id != "" {
			warnOfEarlierFetch(j.a, "tag "+ref, explained.Error())
			return id, nil
		}
	}
	return "", explained
}

// resolve returns the commit that ref names in the mirror, or "".
func (j *job) resolve(m *mirror, ref string) (string, error) {
	switch {
	case !m.exists():
		return "", nil
	case ref == "":
		return j.firstCommit(m, headRef)
	case fullID(ref):
		return j.firstCommit(m, ref)
	}

	names := branchAndTagNames(ref)
	if MayBeID(ref) {
		names = append(names, ref)
	}
	return j.firstCommit(m, names...)
}

// firstCommit returns the commit of the first name that the mirror has, or "".
func (j *job) firstCommit(m *mirror, names ...string) (string, error) {
	queries := strings.Join(names, "^{commit}\n") + "^{commit}\n"
	out, err := j.git(schemeFile, queries, "-C", m.dir, "cat-file", "--batch-check")
	if err != nil {
		return "", err
	}

	// A line is "ID TYPE SIZE", "QUERY missing" or "QUERY ambiguous".
	for line := range strings.Lines(out) {
		fields := strings.Fields(line)
		if len(fields) < 2 {
			continue
		}

		subject, answer := fields[0], fields[1]
		switch {
		case len(fields) == 3 && answer == "commit" && fullID(subject):
			return subject, nil
		case len(fields) == 2 && answer == "ambiguous":
			return "", process.BadInput("repository %.200s: several commits start with %s; hint: use more digits of the commit ID", m.url, strings.TrimSuffix(subject, "^{commit}"))
		}
	}
	return "", nil
}
