package service

import (
	"testing"
	"time"
)

func TestRelationTo(t *testing.T) {
	secured := time.Date(2027, time.January, 1, 0, 0, 0, 0, time.UTC)
	before := secured.Add(-time.Hour)
	after := secured.Add(time.Hour)

	mail := []string{"mail"}
	production := Record{SecretFile: "/production", Secrets: []string{"p2", "p1"}, Functions: mail, Secured: secured}
	staging := Record{SecretFile: "/staging", Secrets: []string{"s1"}, Functions: mail}
	open := Record{Functions: mail}

	for _, c := range []struct {
		name  string
		own   Own
		other Other
		want  Relation
	}{
		{"a restart", Own{Record: production}, Other{Record: production}, Copy},
		{"staging and production", Own{Record: production}, Other{Record: staging}, OtherSecret},
		{"the secret was replaced in its file", Own{Record: production}, Other{Record: Record{SecretFile: "/production"}}, Copy},
		{"the secret was rotated and moved", Own{Record: production}, Other{Record: Record{SecretFile: "/old", Secrets: []string{"p1"}}}, Copy},

		{"a secret was added", Own{Record: production}, Other{Record: Record{Started: before}}, Copy},
		{"an open agent started after the secret was added", Own{Record: production}, Other{Record: Record{Started: after}}, OtherSecret},
		{"a secret was added, with a new name", Own{Record: production, Name: "b"}, Other{Record: open, Name: "a"}, OtherSecret},
		{"the secret was removed", Own{Record: open}, Other{Record: production}, OtherSecret},

		{"two names share a function", Own{Record: open, Name: "b"}, Other{Record: open, Name: "a"}, Copy},
		{"two names share no function", Own{Record: open, Name: "b"}, Other{Record: Record{Functions: []string{"bill"}}, Name: "a"}, OtherFunctions},
		{"one name with new functions", Own{Record: open}, Other{Record: Record{Functions: []string{"bill"}}}, Copy},
		{"two names share inherited keys", Own{Record: open, Name: "b"}, Other{Record: Record{Inherited: mail}, Name: "a"}, Copy},
		{"two names that only submit", Own{Name: "b"}, Other{Name: "a"}, Copy},
		{"a submitter and a worker", Own{Name: "b"}, Other{Record: open, Name: "a"}, OtherFunctions},
		{"a submitter and an old directory", Own{Name: "b"}, Other{Record: open, Name: "a", IsOld: true}, Copy},
		{"a worker and an old directory of another", Own{Record: open, Name: "b"}, Other{Record: Record{Functions: []string{"bill"}}, Name: "a", IsOld: true}, OtherFunctions},

		{"an unknown secret and one name", Own{Record: production}, Other{IsSecretUnknown: true}, Copy},
		{"an unknown secret and another name", Own{Record: production, Name: "b"}, Other{Record: open, IsSecretUnknown: true}, Unknown},
		{"an unknown secret in one pool", Own{Record: production, Name: "b"}, Other{Record: open, IsSecretUnknown: true, WasInPool: true}, Copy},
		{"an unknown file of a known secret", Own{Record: production, Name: "b"}, Other{Record: Record{Secrets: []string{"p1"}, Functions: mail}, IsSecretUnknown: true}, Copy},
		{"renamed in an open pool", Own{Record: open, Name: "b", MayBeRenamed: true}, Other{Record: open, IsSecretUnknown: true}, Copy},
		{"renamed, and the old one had a secret", Own{Record: open, Name: "b", MayBeRenamed: true}, Other{Record: open, IsSecretUnknown: true, HadSecret: true}, Unknown},
		{"renamed, and the new one has a secret", Own{Record: production, Name: "b", MayBeRenamed: true}, Other{Record: open, IsSecretUnknown: true}, Unknown},
	} {
		if got := c.own.RelationTo(&c.other); got != c.want {
			t.Errorf("%s: RelationTo = %d, want %d", c.name, got, c.want)
		}
	}
}
