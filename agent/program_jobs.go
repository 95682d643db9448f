package agent

import (
	"context"
	"crypto/sha256"
	"fmt"
	"net/http"
	"slices"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/replicas"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/dispatch"
	"github.com/scagent/scagent/tasks/runner/function"
)

// The copies and replicas of a program can list and retry each other's jobs, through the routes that
// the keepers' node serves to everyone. Other members can only ask about a job whose ID they know.

// caretakerSuffix follows the program's digest in the document of a caretaker. Replicas on other
// hosts thus find its jobs, but don't take it for one of them.
const caretakerSuffix = "+jobs"

// announcedProgram returns the value for membership.Document.Program.
func (a *Agent) announcedProgram() string {
	if a.isCaretaker() {
		return digestOfProgram(a.host.cfg.Program) + caretakerSuffix
	}
	return a.programDigest()
}

// digestOfProgram returns the digest of a Config.Program, or "" if that is empty.
func digestOfProgram(program string) string {
	if program == "" {
		return ""
	}
	return fmt.Sprintf("%.6x", sha256.Sum256([]byte(program)))
}

// ownProgram returns the digest of the program whose jobs this agent stores. It returns "" for the
// keepers' node and for `scagent agent`.
func (a *Agent) ownProgram() string {
	if a.isCaretaker() {
		return a.host.document.Program
	}
	return a.document.Program
}

// replicaStores returns the present members that store the jobs of this program's other replicas.
// It implements jobs.Owners.Replicas.
func (a *Agent) replicaStores() (nodes []string) {
	program := a.document.Program
	if program == "" || !slices.ContainsFunc(a.document.Functions, function.IsUsers) {
		return nil
	}

	isOwnFunction := func(name string) bool {
		return function.IsUsers(name) && slices.Contains(a.document.Functions, name)
	}
	for m := range a.pool.Present() {
		isReplica := m.Document.Program == program && slices.ContainsFunc(m.Document.Functions, isOwnFunction)
		isCaretaker := m.Document.Program == program+caretakerSuffix
		if isOtherMaster(m) && (isReplica || isCaretaker) {
			nodes = append(nodes, m.ID)
		}
	}
	return nodes
}

// isOfProgram reports whether m is another copy or replica of the program whose jobs this agent stores.
func (a *Agent) isOfProgram(m *membership.Member) bool {
	if !m.Has(membership.RoleMaster) {
		return false
	}
	if program := a.ownProgram(); program != "" && m.Document.Program == program {
		return true
	}
	return a.siblingsOfHost != nil && a.siblingsOfHost.isSibling(m.ID)
}

// routeByProgram returns a handler that passes requests from the program's copies and replicas to
// ofProgram, and all other requests to ofOther.
func (a *Agent) routeByProgram(ofProgram, ofOther http.Handler) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if m, isMember := a.conns.Sender(r); isMember && a.isOfProgram(&m) {
			ofProgram.ServeHTTP(w, r)
		} else {
			ofOther.ServeHTTP(w, r)
		}
	}
}

// claimKeyOfRetry claims a job's key among the replicas if s retries that job. The job freed its key
// when it failed, so another replica may have done the same work since.
func (a *Agent) claimKeyOfRetry(ctx context.Context, s *tasks.Submission) (release func(), _ error) {
	isRetryOfCall := s.Options.Round != nil && s.Task.Kind == tasks.Function
	if !isRetryOfCall || s.Options.Key == "" || a.ownProgram() == "" {
		return func() {}, nil
	}

	program := a.programAgent()
	q := replicas.Question{Program: program.document.Program, Key: s.Options.Key, Line: s.Task.Line()}
	if own, _ := dispatch.OneWorker(tasks.On(program.name)); s.Target.Where == own.Where {
		q.Where = own.Where
	}

	found, release, err := program.claims.Claim(ctx, q, program.replicaNodes(ctx, s.Task.Name))
	other := replicas.OldestJob(found)
	if err != nil || other.IsZero() {
		return release, err
	}
	release()
	return nil, errKeyOfLaterJob(s.Options.Round.Job, other)
}

func errKeyOfLaterJob(job, later tasks.ID) error {
	text := fmt.Sprintf("can't retry %s, because the later job %s has the same key and hasn't failed", job.Short(), later.Short())
	return &api.Error{Code: api.CodeNotRepeatable, Message: text, Status: http.StatusConflict}
}
