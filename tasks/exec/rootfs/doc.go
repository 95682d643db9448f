// Package rootfs unpacks container images on a worker, and keeps them for later tasks. It is no part of the
// stable API.
//
// # The cache
//
// An image is named by a hash of its layers and of the user who owns its files. Attempts that ask for the same
// image share one unpacking, which stops when none of them waits for it. It writes into a directory whose name
// begins with "tmp-", syncs the file system, and then renames the directory:
//
//	KEY/root/   the files of the image
//	KEY/size    the bytes that they take, in decimal; the time of this file is that of the last use
//
// An image is removed in the opposite order. So a directory KEY is always complete, and a directory "tmp-…"
// that an earlier agent has left is garbage. Failures are not cached.
//
// # Layers
//
// A layer is a tar archive, plain or compressed with gzip or zstd, with whiteouts as in the OCI image
// specification. A helper process applies it after chroot(2), as the task's user and without capabilities.
// The kernel therefore resolves all names and symbolic links inside the image. An agent that is not root gets
// the right to call chroot from a user namespace.
//
// All files get one owner, who can read them and write to the directories. Devices, named pipes, set-id bits
// and extended attributes are left out. The last could direct the overlay that is mounted on the image.
//
// The unpacker of moby has no hook for these rules or for limits, so a second pass would have to rewrite each
// archive. It also adds seven modules, among them a logging library. This package uses archive/tar directly.
package rootfs
