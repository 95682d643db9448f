package state

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/scagent/scagent/agent/home"
	"github.com/scagent/scagent/agent/internal/service"
	"github.com/scagent/scagent/agent/secret"
)

// maxFunctions limits the functions recorded in owner.json, to keep it below the size that its
// readers accept.
const maxFunctions = 128

// Services gathers the facts that package service needs to tell copies of this service from other
// services of the same program. It implements home.Services. Once the state directory has been
// claimed, it is safe for concurrent use.
type Services struct {
	env     *home.Env
	secrets *secret.Source
	own     service.Own // constant after the claim

	peers map[string]bool // old directories that exchanged jobs with this service; constant
	old   sync.Map        // an oldDir for each directory without a record, by path
}

// oldDir caches what this process has learned about the agent that last started in a directory
// without a service record.
type oldDir struct {
	service.Other
	start       string
	areJobsRead bool
	senders     map[string]bool // the nodes that its jobs came from
}

// NewServices describes an agent that is about to claim a state directory. secretFile is the file that
// secrets has given it, or "" in an open pool.
func NewServices(secrets *secret.Source, owner home.Owner, secretFile string, functions []string) (*Services, error) {
	env := secrets.Env
	s := &Services{env: env, secrets: secrets}
	s.own.Name = owner.Name
	s.own.Functions = functions[:min(len(functions), maxFunctions)]
	s.own.Started = time.Now().UTC()

	if !s.countsAsNone(secretFile) {
		chain, err := secret.Load(secretFile)
		if err != nil {
			return nil, err
		}
		if s.own.SecretFile, err = filepath.Abs(secretFile); err != nil {
			return nil, err
		}
		s.own.Secrets = idsOf(chain)
		s.own.Secured = s.own.Started
	}

	byName := map[string][]string{}
	for _, dir := range env.StateDirs() {
		was, _ := home.ReadOwner(dir)
		if was.Cluster == owner.Cluster && (was.Program == "" || was.Program == owner.Program) {
			byName[was.Name] = append(byName[was.Name], dir)
			s.learnPast(dir)
		}
	}

	if secrets.Named() == "" && secrets.NewFile == "" && s.continuesOpenService(slices.Concat(slices.Collect(maps.Values(byName))...)) {
		s.own.SecretFile = ""
		s.own.Secrets = nil
		s.own.Secured = time.Time{}
	}

	s.own.MayBeRenamed = len(byName) == 1 && byName[owner.Name] == nil
	s.peers = s.findPeers(byName[owner.Name])
	return s, nil
}

// countsAsNone reports whether a secret file tells no more about a service than having none. That is
// so for a default secret that scagent has made unasked, since a program gets it by an upgrade and
// loses it by SCAGENT_OPEN.
func (s *Services) countsAsNone(file string) bool {
	return file == "" || s.secrets.NewFile == "" && s.secrets.IsDefault(file) && secret.IsUnasked(file)
}

// continuesOpenService reports whether a program that names no secret, and has got the user's, is the
// service that ran without one in one of dirs. It isn't if that service has moved on to this secret.
// So a staging service without a secret stays apart from a production service that names the default.
func (s *Services) continuesOpenService(dirs []string) bool {
	var open []service.Other
	var secured []service.Own
	for _, dir := range dirs {
		switch other := s.describe(dir); {
		case other.SecretFile == "" && !other.HadSecret:
			open = append(open, other)
		case s.own.SharesSecret(&other.Record):
			secured = append(secured, service.Own{Record: other.Record, Name: other.Name})
		}
	}

	return slices.ContainsFunc(open, func(o service.Other) bool {
		return !slices.ContainsFunc(secured, func(successor service.Own) bool {
			hasBetterName := successor.Name == s.own.Name && o.Name != s.own.Name
			return hasBetterName || successor.RelationTo(&o) == service.Copy
		})
	})
}

// learnPast moves s.own.Secured back if dir shows that this service already had its secret at an
// earlier start.
func (s *Services) learnPast(dir string) {
	// This also reads the jobs of an old directory, before the claim locks it.
	other := s.describe(dir)
	if !other.IsOld && s.own.SharesSecret(&other.Record) && other.Secured.Before(s.own.Secured) {
		s.own.Secured = other.Secured
	}
}

// findPeers returns the old directories that have exchanged jobs with a directory of this service.
// named lists the directories that have this service's name.
func (s *Services) findPeers(named []string) map[string]bool {
	peers := map[string]bool{}
	for _, own := range named {
		if s.RelationTo(own) != service.Copy {
			continue
		}

		for _, other := range s.env.StateDirs() {
			if s.hasJobsFrom(other, own) || s.hasJobsFrom(own, other) {
				peers[other] = true
			}
		}
	}
	return peers
}

// hasJobsFrom reports whether the old directory dir contains a job that was handed over by the
// agent of the directory sender.
func (s *Services) hasJobsFrom(dir, sender string) bool {
	stored, isOld := s.old.Load(dir)
	if !isOld {
		return false
	}

	contact, _ := home.ProgramDir{Path: sender}.Contact()
	return stored.(oldDir).senders[contact.Node]
}

// RelationTo compares this agent with the last one in a directory of its program.
func (s *Services) RelationTo(dir string) service.Relation {
	other := s.describe(dir)
	return s.own.RelationTo(&other)
}

func (s *Services) describe(dir string) service.Other {
	was, record := home.ReadService(dir)

	other := service.Other{Name: was.Name}
	if record != nil {
		other.Record = *record
	} else {
		other = s.describeOld(dir, was.Name)
		other.WasInPool = s.peers[dir]
	}

	if !other.IsSecretUnknown && s.countsAsNone(other.SecretFile) {
		other.SecretFile = ""
	}

	// The agent may have learned a newer secret from its pool.
	if other.IsSecretUnknown || other.SecretFile != "" && other.SecretFile != s.own.SecretFile {
		other.Secrets = slices.Concat(other.Secrets, idsIn(filepath.Join(dir, "secret")))
	}
	return other
}

// describeOld describes the agent of a directory without a service record. Its secret can only be
// learned while it is running, and its functions only once it has stopped.
func (s *Services) describeOld(dir, name string) service.Other {
	stored, isKnown := s.old.Load(dir)
	known, _ := stored.(oldDir)
	if !isKnown || known.Name != name {
		known = oldDir{Other: service.Other{Name: name, IsOld: true, IsSecretUnknown: true}}
		known.HadSecret = hasAnyOf(dir, "secret", "removals.json", "keepers.json")
	}

	d := home.ProgramDir{Path: dir}
	switch start := d.LastStart(); {
	case d.InUse():
		s.learnSecret(dir, &known.Other)
	case !known.areJobsRead || known.start != start:
		uses := readUses(dir)
		known.Functions = slices.Sorted(maps.Keys(uses.Functions))
		known.senders = uses.Senders
		known.start = start
		known.areJobsRead = true
	}

	s.old.Store(dir, known)
	return known.Other
}

// learnSecret fills in other from the secret file that the agent running in dir has announced.
func (s *Services) learnSecret(dir string, other *service.Other) {
	if !other.IsSecretUnknown {
		return
	}

	for _, a := range s.env.Running() {
		if a.StateDir != dir {
			continue
		}

		file, isKnown := a.SecretPath()
		if isKnown {
			other.IsSecretUnknown = false
			other.SecretFile = file
			other.Secrets = idsIn(file)
			other.Started = a.StartedAt
		}
	}
}

// Claim returns the record to store in dir, which becomes this agent's own state directory. It
// implements home.Services.
func (s *Services) Claim(dir string) *service.Record {
	s.own.Inherited = nil

	was, before := home.ReadService(dir)
	isOfRelease8 := before == nil && was.Program != ""
	if isOfRelease8 || before != nil && len(before.Inherited) > 0 {
		for _, name := range slices.Sorted(maps.Keys(readUses(dir).Keyed)) {
			isInherited := isOfRelease8 || slices.Contains(before.Inherited, name)
			if isInherited && !slices.Contains(s.own.Functions, name) && len(s.own.Inherited) < maxFunctions {
				s.own.Inherited = append(s.own.Inherited, name)
			}
		}
	}
	return &s.own.Record
}

// Adopt returns the record to store in dir, a directory in which this agent has started a
// caretaker. It implements home.Services.
func (s *Services) Adopt(dir string) *service.Record {
	other := s.describe(dir)

	record := s.own.Record
	if other.IsOld {
		record.Inherited = other.Functions[:min(len(other.Functions), maxFunctions)]
	} else {
		record.Functions = other.Functions
		record.Inherited = other.Inherited
	}
	return &record
}

// idsIn returns the public ids of the secrets in a file, or none if it cannot be read.
func idsIn(file string) []string {
	chain, _ := secret.Load(file)
	return idsOf(chain)
}

func idsOf(chain secret.Chain) (ids []string) {
	for _, e := range chain {
		ids = append(ids, e.Secret.Cluster())
	}
	return ids
}

func hasAnyOf(dir string, names ...string) bool {
	return slices.ContainsFunc(names, func(name string) bool {
		_, err := os.Lstat(filepath.Join(dir, name))
		return err == nil
	})
}
