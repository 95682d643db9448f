//go:build unix && !linux

package local

// Only the ACLs of Linux are known.
const accessACL, defaultACL = "", ""

func aclOf(path, kind string) string { return "" }

func setACL(path, acl string) error { return nil }
