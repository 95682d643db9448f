// Package account finds users and groups by name or numeric id.
//
// A static binary can read only /etc/passwd and /etc/group. For accounts from elsewhere, such as
// LDAP or SSSD, this package runs the programs getent and id.
package account

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"os/user"
	"slices"
	"strconv"
	"strings"
	"time"
)

// nsswitch is the file that lists the sources of accounts. Tests replace it.
var nsswitch = "/etc/nsswitch.conf"

// timeout bounds the wait for a directory service.
const timeout = 10 * time.Second

// Field positions in the output of getent. A user entry is name:password:uid:gid:about:home:shell,
// and a group entry is name:password:gid:members.
const (
	fieldName      = 0
	fieldID        = 2
	fieldUserGroup = 3
	fieldAbout     = 4
	fieldHome      = 5

	minUserFields  = 7
	minGroupFields = 3
)

// User looks up a user by name or numeric id.
func User(name string) (*user.User, error) {
	if u := find(name, user.Lookup, user.LookupId); u != nil {
		return u, nil
	}

	f := entry("passwd", name, minUserFields)
	if f == nil {
		return nil, fmt.Errorf("user %.64q doesn't exist on this host", name)
	}
	return &user.User{
		Username: f[fieldName],
		Uid:      f[fieldID],
		Gid:      f[fieldUserGroup],
		Name:     f[fieldAbout],
		HomeDir:  f[fieldHome],
	}, nil
}

// Group looks up a group by name or numeric id.
func Group(name string) (*user.Group, error) {
	if g := find(name, user.LookupGroup, user.LookupGroupId); g != nil {
		return g, nil
	}

	f := entry("group", name, minGroupFields)
	if f == nil {
		return nil, fmt.Errorf("group %.64q doesn't exist on this host", name)
	}
	return &user.Group{Name: f[fieldName], Gid: f[fieldID]}, nil
}

// find looks for an account by its name, and then by its numeric id.
func find[T any](name string, byName, byID func(string) (*T, error)) *T {
	account, err := byName(name)
	if err != nil && isNumber(name) {
		account, err = byID(name)
	}
	if err != nil {
		return nil
	}
	return account
}

// GroupIDs returns the ids of all groups of a user, including the primary group.
func GroupIDs(u *user.User) (gids []uint32, err error) {
	ids, err := u.GroupIds()

	conf, confErr := os.ReadFile(nsswitch)
	onlyFiles := errors.Is(confErr, fs.ErrNotExist) || confErr == nil && groupsInFiles(string(conf))
	complete := err == nil && onlyFiles
	if !complete {
		if out := run("id", "-G", "--", u.Username); out != "" {
			ids = append(ids, strings.Fields(out)...)
			err = nil
		}
	}

	for _, id := range ids {
		if n, e := strconv.ParseUint(id, 10, 32); e == nil && !slices.Contains(gids, uint32(n)) {
			gids = append(gids, uint32(n))
		}
	}
	return gids, err
}

// groupsInFiles reports whether conf, the text of nsswitch.conf, takes groups only from the files
// that a static binary can read. The source systemd is ignored, because it adds groups only to its
// own users.
func groupsInFiles(conf string) bool {
	for line := range strings.Lines(conf) {
		line, _, _ = strings.Cut(line, "#")
		name, sources, _ := strings.Cut(line, ":")
		if name = strings.TrimSpace(name); name != "group" && name != "initgroups" {
			continue
		}

		for s := range strings.FieldsSeq(sources) {
			if s != "files" && s != "systemd" && !strings.ContainsAny(s, "[]=") {
				return false
			}
		}
	}
	return true
}

func isNumber(s string) bool {
	_, err := strconv.ParseUint(s, 10, 32)
	return err == nil
}

// entry looks up key in a system database with getent, and returns the fields of the entry. It
// returns nil if there is no entry with at least n fields.
func entry(database, key string, n int) []string {
	if key == "" || strings.HasPrefix(key, "-") || strings.ContainsAny(key, ":\n") {
		return nil
	}

	line, _, _ := strings.Cut(run("getent", database, key), "\n")
	f := strings.Split(line, ":")
	if len(f) < n || !isNumber(f[fieldID]) {
		return nil
	}

	// getent truncates large numbers, and then finds another account.
	allDigits := strings.Trim(key, "0123456789") == ""
	if allDigits && f[fieldID] != key && f[fieldName] != key {
		return nil
	}
	return f
}

// run returns the output of a program, or "" if it fails or does not exist.
func run(program string, args ...string) string {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()

	out, err := exec.CommandContext(ctx, program, args...).Output()
	if err != nil {
		return ""
	}
	return strings.TrimSpace(string(out))
}
