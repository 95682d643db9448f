// Package service decides whether two agents of one program are copies of one service, without I/O or a clock.
//
// One executable can run as several services on a host, such as staging and production. Only copies of one service share
// state directories, jobs and keys. Two agents stay apart if their secrets differ, or if their names differ and they share no function.
//
// Releases up to 8 have recorded neither secrets nor functions. Their directories go by the name, and by their jobs.
package service

import (
	"slices"
	"time"
)

// Record is what a state directory says about the service that has last used it. It is a part of owner.json.
type Record struct {
	SecretFile string   `json:"secret_file,omitempty"` // an absolute path; empty: no secret
	Secrets    []string `json:"secrets,omitempty"`     // the public ids of the secret, and of those that it has replaced

	Functions []string `json:"functions,omitempty"`
	// Inherited has the further functions whose jobs have keys here since release 8, in which all services of a program shared
	// their keys. These services stay together while such jobs exist, or each schedule would run twice.
	Inherited []string `json:"inherited,omitempty"`

	Started time.Time `json:"started,omitzero"`
	Secured time.Time `json:"secured,omitzero"` // the first start of the service with a secret
}

// SharesSecret reports whether both have no secret, or one secret that may have been rotated, or replaced in its file.
func (r *Record) SharesSecret(other *Record) bool {
	return r.SecretFile == other.SecretFile || overlap(r.Secrets, other.Secrets)
}

func (r *Record) functions() []string { return slices.Concat(r.Functions, r.Inherited) }

// Own describes the agent that asks.
type Own struct {
	Record
	Name string // as configured

	// MayBeRenamed says that all directories of the program had one name at the start, and not this one.
	MayBeRenamed bool
}

// Other describes the last agent in a directory.
type Other struct {
	Record
	Name string

	// IsOld says that it has left no Record. Functions are then those of its jobs.
	IsOld bool
	// IsSecretUnknown says that SecretFile is not known. Secrets may have some ids.
	IsSecretUnknown bool
	// HadSecret says that the directory has files which only an agent with a secret writes.
	HadSecret bool
	// WasInPool says that jobs have passed between it and a directory of the agent that asks. So both had one secret.
	WasInPool bool
}

// Relation says whether two agents are copies, or why not.
type Relation int

// The relations.
const (
	Copy Relation = iota
	OtherSecret
	OtherFunctions // and another name
	Unknown        // another name, and an unknown secret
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

	// An agent that has started without a secret after this service got one is not its predecessor.
	wasAdded := other.SecretFile == "" && own.Name == other.Name && !other.Started.After(own.Secured)
	if wasAdded || own.SharesSecret(&other.Record) {
		return Copy
	}
	return OtherSecret
}

// sharesWork also holds for two agents that only submit. The jobs of an old directory may be such submissions.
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
