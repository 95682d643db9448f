//go:build unix && !linux

package local

// ACLs are supported only on Linux.
const accessACL, defaultACL = "", ""

func aclOf(path, kind string) string { return "" }

func setACL(path, acl string) error { return nil }
