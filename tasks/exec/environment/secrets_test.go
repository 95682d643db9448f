package environment_test

import (
	"testing"
	"testing/synctest"

	"github.com/scagent/scagent/tasks/execution"
)

// withToken gives an attempt a secret variable, as a worker does.
func withToken(a *execution.Attempt, token string) *execution.Attempt {
	a.Task.SecretEnv = map[string]string{"TOKEN": token}
	a.Task.Env = a.Task.SecretEnv
	return a
}

func TestNewSecretNeedsNoNewSetup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.mustRun(withToken(r.attempt("make"), "old"), 1)
		r.mustRun(withToken(r.attempt("make"), "new"), 1)
	})
}

func TestFailedSetupRunsAgainForAnotherSecret(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		first := r.start(t.Context(), withToken(r.attempt("fail"), "old"), 0)
		second := r.start(t.Context(), withToken(r.attempt("fail"), "new"), 0)

		<-first
		<-second
		r.wantSetups(2)
	})
}

func TestSetupWithSecretServesOnlyItsOwner(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		of := func(owner string) *execution.Attempt {
			a := r.attempt("make")
			a.Task.Owner = owner
			return a
		}

		r.mustRun(withToken(of("ann@a"), "hers"), 1)
		r.mustRun(withToken(of("bob@b"), "his"), 2)
		r.mustRun(of("ann@a"), 3)
		r.mustRun(of("bob@b"), 3) // a setup without secrets is shared

		otherName := of("ann@a")
		otherName.Task.SecretEnv = map[string]string{"KEY": "hers"}
		otherName.Task.Env = otherName.Task.SecretEnv
		r.mustRun(otherName, 4)
	})
}
