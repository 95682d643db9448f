// Package service decides whether two agents of the same program are copies of one service. It does
// no I/O, and reads no clock.
//
// One executable can run as several services on a host, such as staging and production. Only copies
// of the same service share state directories, jobs and keys. Two agents are kept apart if their
// secrets differ, or if their names differ and they have no function in common.
//
// A directory without a service record lists neither secrets nor functions, so it is judged by the
// agent's name and by its jobs.
package service

import (
	"slices"
	"time"
)

// Record is what a state directory says about the service that has last used it. It is a part of owner.json.
type Record struct {
	SecretFile string   `json:"secret_file,omitempty"` // an absolute path, or empty if the service has no secret of its own
	Secrets    []string `json:"secrets,omitempty"`     // public ids of the current secret and the ones it replaced

	Functions []string `json:"functions,omitempty"`
	// Inherited lists other functions whose jobs have keys in this directory that date from release
	// 8, in which all services of a program shared their keys. Those services are kept together
	// while such jobs exist, or each schedule would run twice.
	Inherited []string `json:"inherited,omitempty"`

	Started time.Time `json:"started,omitzero"`
	Secured time.Time `json:"secured,omitzero"` // the first start of the service with a secret
}

// SharesSecret reports whether r and other have the same secret, or both have none. A secret counts
// as the same after it has been rotated, or replaced in the same file.
func (r *Record) SharesSecret(other *Record) bool {
	return r.SecretFile == other.SecretFile || overlap(r.Secrets, other.Secrets)
}

func (r *Record) functions() []string { return slices.Concat(r.Functions, r.Inherited) }

// Own describes the current agent, which is looking for copies of itself.
type Own struct {
	Record
	Name string // as configured

	// MayBeRenamed means that, at startup, all of the program's directories had the same name, and
	// it differed from Name.
	MayBeRenamed bool
}

// Other describes the agent that last used a state directory.
type Other struct {
	Record
	Name string

	// IsOld means that the agent left no Record. Functions is then taken from its jobs.
	IsOld bool
	// IsSecretUnknown means that SecretFile isn't known. Secrets may still contain some ids.
	IsSecretUnknown bool
	// HadSecret says that the directory has files which only an agent with a secret writes.
	HadSecret bool
	// WasInPool means that this directory has exchanged jobs with one of the current agent's
	// directories, so both had the same secret.
	WasInPool bool
}

// Relation says whether two agents are copies, or why not.
type Relation int

// The relations.
const (
	Copy Relation = iota
	OtherSecret
	OtherFunctions // the names differ, and no function is shared
	Unknown        // the names differ, and the other agent's secret is unknown
)

// RelationTo compares two agents of one program and cluster.
func (own *Own) RelationTo(other *Other) Relation {
	if relation := own.compareSecrets(other); relation != Copy {
		return relation
	}
	if own.Name != other.Name && !own.sharesWork(other) {
		return OtherFunctions
	}
	return Copy
}

func (own *Own) compareSecrets(other *Other) Relation {
	if other.IsSecretUnknown {
		isRenamedInOpenPool := own.MayBeRenamed && own.SecretFile == "" && !other.HadSecret
		hadOneSecret := other.WasInPool || overlap(own.Secrets, other.Secrets)
		if own.Name == other.Name || hadOneSecret || isRenamedInOpenPool {
			return Copy
		}
		return Unknown
	}

	// A service that has gained a secret is still the same service, unless the other agent started
	// without one after that.
	wasAdded := other.SecretFile == "" && own.Name == other.Name && !other.Started.After(own.Secured)
	if wasAdded || own.SharesSecret(&other.Record) {
		return Copy
	}
	return OtherSecret
}

// sharesWork reports whether two agents have a function in common, or both only submit jobs. For an
// old directory, it is enough that either has no functions, because its jobs may have been mere
// submissions.
func (own *Own) sharesWork(other *Other) bool {
	if overlap(own.functions(), other.functions()) {
		return true
	}
	if other.IsOld {
		return len(own.Functions) == 0 || len(other.Functions) == 0
	}
	return len(own.Functions) == 0 && len(other.Functions) == 0
}

func overlap(a, b []string) bool {
	return slices.ContainsFunc(a, func(s string) bool { return slices.Contains(b, s) })
}
