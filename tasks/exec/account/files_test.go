package account

import "testing"

func TestGroupsInFiles(t *testing.T) {
	for conf, want := range map[string]bool{
		"":                                  true,
		"passwd: sss\ngroup: files systemd": true,
		"group:\tfiles [SUCCESS=merge] systemd # sss\n": true,
		"group: files sss":                     false,
		"group: files\ninitgroups: files ldap": false,
		"group: compat":                        false,
	} {
		if got := groupsInFiles(conf); got != want {
			t.Errorf("groupsInFiles(%q) = %v, want %v", conf, got, want)
		}
	}
}
