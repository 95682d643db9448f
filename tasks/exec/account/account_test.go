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
"passwd ann"|"passwd 70001") echo "ann:*:70001:70002:Ann:/home/ann:/bin/sh" ;;
"group lab") echo "lab:*:70002:ann" ;;
*) exit 2 ;;
esac`,
		"id": `test "$*" = "-G -- ann" && echo "70002 70003"`,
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
	for _, name := range []string{"ann", "70001"} {
		u, err := User(name)
		if err != nil || u.Username != "ann" || u.Uid != "70001" || u.Gid != "70002" || u.HomeDir != "/home/ann" {
			t.Fatalf("User(%s) = %+v, %v", name, u, err)
		}
		if ids, err := GroupIDs(u); err != nil || !slices.Contains(ids, 70002) || !slices.Contains(ids, 70003) {
			t.Errorf("the groups of ann are %v, %v; want 70002 and 70003", ids, err)
		}
	}
	if g, err := Group("lab"); err != nil || g.Gid != "70002" {
		t.Errorf("Group = %+v, %v", g, err)
	}
}

func TestUnknownAccountsAreErrors(t *testing.T) {
	directory(t)
	for _, name := range []string{"", "nobody-knows", "-s", "a:b", "4294967296"} {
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
