package local

import "golang.org/x/sys/unix"

// These extended attributes hold a file's ACL, and the ACL that a directory passes on to new files.
const (
	accessACL  = "system.posix_acl_access"
	defaultACL = "system.posix_acl_default"
)

// aclOf returns the raw ACL of the given kind, accessACL or defaultACL, or "" if the file has none.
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

// setACL sets a file's access ACL, or removes it if acl is empty.
func setACL(path, acl string) error {
	if acl != "" {
		return unix.Setxattr(path, accessACL, []byte(acl), 0)
	}
	if aclOf(path, accessACL) == "" {
		return nil
	}
	return unix.Removexattr(path, accessACL)
}
