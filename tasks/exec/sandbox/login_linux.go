package sandbox

import (
	"cmp"
	"fmt"
	"os"
	"strings"
)

// Field positions in a line of /etc/passwd. In /etc/group, the name and the id are in the same
// positions.
const (
	nameField  = 0
	idField    = 2
	groupField = 3
	homeField  = 5
	shellField = 6
)

// account is a line of /etc/passwd or /etc/group. Missing fields are empty.
type account [shellField + 1]string

// findAccount returns the first entry of a file with this name or id, or an empty one.
func findAccount(file, nameOrID string) account {
	for line := range strings.Lines(file) {
		var a account
		copy(a[:], strings.Split(strings.TrimSpace(line), ":"))

		matches := a[nameField] == nameOrID || a[idField] == nameOrID
		if matches && a[idField] != "" {
			return a
		}
	}
	return account{}
}

// isOrdinary reports whether the entry exists, and is not root's.
func (a account) isOrdinary() bool { return a[idField] != "" && a[idField] != "0" }

// logIn returns the image's passwd and group files, changed so that the task's uid and gid have the
// name and home of the user in Image.Login. It also sets the LoginVariables in this process.
//
// If that user is root, the task is called ownName instead. A script that believes it is root would
// try to switch users, and fail.
func (o *order) logIn(passwd, groups, ownName string) (newPasswd, newGroups string) {
	userPart, groupPart, _ := strings.Cut(o.Box.Image.Login, ":")
	user := findAccount(passwd, cmp.Or(userPart, "0"))
	group := findAccount(groups, cmp.Or(groupPart, user[groupField]))

	name := ownName
	if user.isOrdinary() {
		name = user[nameField]
	}
	groupName := ownName
	if group.isOrdinary() {
		groupName = group[nameField]
	}

	home := cmp.Or(user[homeField], "/")
	os.Setenv("HOME", home) // fails if the entry has a NUL byte, and HOME then stays unset
	os.Setenv("USER", name)
	os.Setenv("LOGNAME", name)

	uid, gid := o.ids()
	userLine := fmt.Sprintf("%s:x:%d:%d::%s:%s\n", name, uid, gid, home, cmp.Or(user[shellField], "/bin/sh"))
	groupLine := fmt.Sprintf("%s:x:%d:\n", groupName, gid)
	return withFirstLine(passwd, userLine), withFirstLine(groups, groupLine)
}

// withFirstLine puts an entry at the top of a passwd or group file, where it hides later entries
// with the same name or id. The later entries are kept, because tasks that use a setup look up the
// image's user in the file that the setup left behind.
func withFirstLine(file, line string) string { return line + strings.TrimPrefix(file, line) }

// makeOwnDirs creates Image.WorkDir and the home directory of Image.Login. It must run inside the
// image, with the task's privileges.
func (i *Image) makeOwnDirs() {
	for _, dir := range []string{os.Getenv("HOME"), i.WorkDir} {
		if dir != "" {
			os.MkdirAll(dir, 0o755) // if this fails, the program or its start reports the missing directory
		}
	}
}
