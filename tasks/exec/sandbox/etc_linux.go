package sandbox

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// maxAccountsBytes is how much of an image's passwd and group files is kept.
const maxAccountsBytes = 4 << 20

// writeEtc gives the image copies of the host's resolver files, and entries for the task's user.
func (o *order) writeEtc(root string) error {
	etc, err := openInRoot(root, "/etc", unix.O_DIRECTORY)
	if err != nil {
		if err := o.makeDir(root + "/etc"); err != nil {
			return err
		}
		if etc, err = os.Open(root + "/etc"); err != nil {
			return err
		}
	}
	defer etc.Close()

	passwd, groups := o.accounts(root)
	resolver, _ := os.ReadFile("/etc/resolv.conf") // without the file, the defaults apply, as on the host
	hosts, _ := os.ReadFile("/etc/hosts")
	files := map[string]string{
		"resolv.conf": string(resolver),
		"hosts":       cmp.Or(string(hosts), "127.0.0.1 localhost\n::1 localhost\n"),
		"passwd":      passwd,
		"group":       groups,
	}

	for file, text := range files {
		if err := o.replaceFile(descriptorPath(int(etc.Fd()))+"/"+file, text); err != nil {
			return fmt.Errorf("write /etc/%s of the image: %w", file, err)
		}
	}
	return nil
}

// accounts returns the passwd and group files of the image, with entries for the task's user.
func (o *order) accounts(root string) (passwd, groups string) {
	passwd = readInRoot(root, "/etc/passwd")
	groups = readInRoot(root, "/etc/group")

	name := "task"
	if o.User != nil && isPlainField(o.User.Name) {
		name = o.User.Name
	}

	if o.Box.Image.Login != "" {
		return o.logIn(passwd, groups, name)
	}

	home := TaskDir
	if isPlainField(o.Home) {
		home = o.Home
	}

	uid, gid := o.ids()
	return withEntry(passwd, name, uid, fmt.Sprintf("%d::%s:/bin/sh", gid, home)), withEntry(groups, name, gid, "")
}

// isPlainField reports whether text can be a field of /etc/passwd.
func isPlainField(text string) bool { return text != "" && !strings.ContainsAny(text, ":\n") }

// withEntry appends an entry to the text of a passwd or group file, and removes any existing
// entries with the same name or id.
func withEntry(file, name string, id int, rest string) string {
	var b strings.Builder
	for line := range strings.Lines(file) {
		line = strings.TrimSuffix(line, "\n")
		fields := strings.Split(line, ":")
		conflicts := len(fields) > 2 && (fields[0] == name || fields[2] == strconv.Itoa(id))
		if !conflicts {
			b.WriteString(line + "\n")
		}
	}

	fmt.Fprintf(&b, "%s:x:%d:%s\n", name, id, rest)
	return b.String()
}

// replaceFile writes a new file. It does not follow a link at path.
func (o *order) replaceFile(path, text string) error {
	if err := os.RemoveAll(path); err != nil {
		return err
	}
	if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
		return err
	}
	return o.giveToUser(path)
}

// openInRoot opens a file for reading. Links are resolved as if root were the root directory.
func openInRoot(root, path string, flags uint64) (*os.File, error) {
	top, err := os.Open(root)
	if err != nil {
		return nil, err
	}
	defer top.Close()

	how := &unix.OpenHow{Flags: flags | unix.O_CLOEXEC, Resolve: unix.RESOLVE_IN_ROOT | unix.RESOLVE_NO_MAGICLINKS}
	for {
		fd, err := unix.Openat2(int(top.Fd()), path, how)
		if err == unix.EAGAIN || err == unix.EINTR { // EAGAIN: a rename or mount happened anywhere meanwhile
			continue
		}
		if err != nil {
			return nil, os.NewSyscallError("openat2", err)
		}
		return os.NewFile(uintptr(fd), path), nil
	}
}

// readInRoot returns the text of a file of the image; "" if it cannot be read.
func readInRoot(root, path string) string {
	f, err := openInRoot(root, path, unix.O_NONBLOCK) // it may be a named pipe
	if err != nil {
		return ""
	}
	defer f.Close()

	text, _ := io.ReadAll(io.LimitReader(f, maxAccountsBytes))
	return string(text)
}
