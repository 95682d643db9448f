package local

import "golang.org/x/sys/unix"

// The extended attributes with the ACL of a file, and with that for the new files in a directory.
const (
	accessACL  = "system.posix_acl_access"
	defaultACL = "system.posix_acl_default"
)

// aclOf returns "" if there is none.
func aclOf(path, kind string) string {
	size, err := unix.Getxattr(path, kind, nil)
	if err != nil {
		return ""
	}

	acl := make([]byte, size)
	if size, err = unix.Getxattr(path, kind, acl); err != nil {
		return ""
	}
	return string(acl[:size])
}

// setACL removes the ACL of a file if acl is empty.
func setACL(path, acl string) error {
	if acl != "" {
		return unix.Setxattr(path, accessACL, []byte(acl), 0)
	}
	if aclOf(path, accessACL) == "" {
		return nil
	}
	return unix.Removexattr(path, accessACL)
}
