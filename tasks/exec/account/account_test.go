//go:build unix

package account

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
)

// directory adds programs to the PATH that find an account which is in no file.
func directory(t *testing.T) {
	t.Helper()
	dir := t.TempDir()
	for name, script := range map[string]string{
		"getent": `case "$1 $2" in
"passwd directory-user"|"passwd 1970000001") echo "directory-user:*:1970000001:1970000002:User:/home/directory-user:/bin/sh" ;;
"group directory-group") echo "directory-group:*:1970000002:directory-user" ;;
*) exit 2 ;;
esac`,
		"id": `test "$*" = "-G -- directory-user" && echo "1970000002 1970000003"`,
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte("#!/bin/sh\n"+script+"\n"), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
	was := nsswitch
	t.Cleanup(func() { nsswitch = was })
	nsswitch = filepath.Join(dir, "nsswitch.conf")
	if err := os.WriteFile(nsswitch, []byte("group: files sss\n"), 0o644); err != nil {
		t.Fatal(err)
	}
}

func TestDirectoryServiceAccountsAreFound(t *testing.T) {
	directory(t)
	for _, name := range []string{"directory-user", "1970000001"} {
		u, err := User(name)
		if err != nil || u.Username != "directory-user" || u.Uid != "1970000001" || u.Gid != "1970000002" || u.HomeDir != "/home/directory-user" {
			t.Fatalf("User(%s) = %+v, %v", name, u, err)
		}
		if ids, err := GroupIDs(u); err != nil || !slices.Contains(ids, 1970000002) || !slices.Contains(ids, 1970000003) {
			t.Errorf("the groups of directory-user are %v, %v; want 1970000002 and 1970000003", ids, err)
		}
	}
	if g, err := Group("directory-group"); err != nil || g.Gid != "1970000002" {
		t.Errorf("Group = %+v, %v", g, err)
	}
}

func TestUnknownAccountsAreErrors(t *testing.T) {
	directory(t)
	for _, name := range []string{"", "no-such-account", "-s", "a:b", "4294967296"} {
		if u, err := User(name); err == nil {
			t.Errorf("User(%q) = %+v; want an error", name, u)
		}
		if g, err := Group(name); err == nil {
			t.Errorf("Group(%q) = %+v; want an error", name, g)
		}
	}
	if u, err := User("root"); err != nil || u.Uid != "0" {
		t.Errorf("User(root) = %+v, %v", u, err)
	}
}
