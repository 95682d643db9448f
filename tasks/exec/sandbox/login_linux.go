package sandbox

import (
	"cmp"
	"fmt"
	"os"
	"strings"
)

// The fields of a line of /etc/passwd. A line of /etc/group has the first two at the same places.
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

// logIn returns the passwd and group files of an image in which the task takes the place of Image.Login. It sets the
// LoginVariables in this process.
//
// The task keeps ownName in place of root's. A script that believes to be root tries to change its user, and fails.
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
	os.Setenv("HOME", home) // an error: the entry has a NUL byte, and the variable stays unset
	os.Setenv("USER", name)
	os.Setenv("LOGNAME", name)

	uid, gid := o.ids()
	userLine := fmt.Sprintf("%s:x:%d:%d::%s:%s\n", name, uid, gid, home, cmp.Or(user[shellField], "/bin/sh"))
	groupLine := fmt.Sprintf("%s:x:%d:\n", groupName, gid)
	return withFirstLine(passwd, userLine), withFirstLine(groups, groupLine)
}

// withFirstLine returns a file that begins with an entry, which hides others of that name or id. These stay, because
// the tasks of a setup look for the image's user in the file that the setup has left.
func withFirstLine(file, line string) string { return line + strings.TrimPrefix(file, line) }

// makeOwnDirs makes the home of Image.Login and Image.WorkDir. The process is in the image, with the rights of the task.
func (i *Image) makeOwnDirs() {
	for _, dir := range []string{os.Getenv("HOME"), i.WorkDir} {
		if dir != "" {
			os.MkdirAll(dir, 0o755) // an error: the program or its start reports the missing directory
		}
	}
}
