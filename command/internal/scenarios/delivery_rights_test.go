//go:build integration && linux

package scenarios

import (
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/scagent/scagent/test/harness/suite"
)

// aclFor returns the stored form of an ACL that gives one more user all rights.
func aclFor(user uint32) []byte {
	const version, noID = 2, 1<<32 - 1
	const owner, namedUser, group, mask, others = 1, 2, 4, 16, 32

	acl := binary.LittleEndian.AppendUint32(nil, version)
	for _, e := range [][3]uint32{{owner, 6, noID}, {namedUser, 7, user}, {group, 4, noID}, {mask, 7, noID}, {others, 0, noID}} {
		acl = binary.LittleEndian.AppendUint32(acl, e[0]|e[1]<<16)
		acl = binary.LittleEndian.AppendUint32(acl, e[2])
	}
	return acl
}

func (p *projectPool) rightsOf(name string) string {
	info, err := os.Stat(name)
	p.must(err)

	acl := make([]byte, 200)
	n, _ := unix.Getxattr(name, "system.posix_acl_access", acl)
	return fmt.Sprintf("%v, group %d, ACL %x", info.Mode(), info.Sys().(*syscall.Stat_t).Gid, acl[:max(n, 0)])
}

func TestResultGetsTheRightsOfItsPlace(t *testing.T) {
	suite.Requires(t, suite.Owners)
	if err := unix.Setxattr(t.TempDir(), "system.posix_acl_default", aclFor(2002), 0); err != nil {
		t.Skip("SKIPPED: the disk has no ACLs:", err)
	}

	for _, flags := range []string{"-project", "-in notes -out notes -out lab/new -out team/new"} {
		inProjectPool(t, func(t *testing.T, p *projectPool) {
			p.edit("mkdir,lab mkdir,team write,notes,a")
			p.must(os.Chown("lab", -1, 2100))
			p.must(unix.Setxattr("team", "system.posix_acl_default", aclFor(2002), 0))
			p.must(os.Chmod("lab", 0o770|os.ModeSetgid))
			p.must(os.Chown("notes", -1, 2101))
			p.must(unix.Setxattr("notes", "system.posix_acl_access", aclFor(2003), 0))

			p.must(os.WriteFile("lab/here", nil, 0o644))
			p.must(os.WriteFile("team/here", nil, 0o666))
			want := map[string]string{"notes": p.rightsOf("notes"), "lab/new": p.rightsOf("lab/here"), "team/new": p.rightsOf("team/here")}

			p.run(0, "submit %s edit append,notes,b write,lab/new,c write,team/new,d", flags)
			for name, rights := range want {
				if got := p.rightsOf(name); got != rights {
					t.Errorf("with %s, %s has\n%s, want\n%s", flags, name, got, rights)
				}
			}
		})
	}
}

func TestVersionsOfConflictsArePrivate(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		p.run(125, "map -project edit write,list,{} ::: 1 2")

		dirs, _ := filepath.Glob(".scagent-conflicts/*")
		if len(dirs) != 1 {
			t.Fatalf("the conflicts are in %q, want one directory", dirs)
		}
		if info, err := os.Stat(dirs[0]); err != nil || info.Mode().Perm() != 0o700 {
			t.Errorf("%s has %v, %v; want the mode 700", dirs[0], info.Mode(), err)
		}
	})
}
