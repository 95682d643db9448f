// Package rootfs unpacks container images on a worker, and caches them for later tasks.
//
// # The cache
//
// Each layer is an entry of a dircache.Cache. Its key covers the layer, the layers below it, and
// the user who owns the files. So images with the same lower layers share them, and any layer can
// be evicted and unpacked again on its own.
//
//	KEY-N/kept/root/  the changes of the layer, as the upper directory of an overlay records them
//	KEY-N/kept/usage  the bytes and files of the layers up to this one, as JSON
//	KEY-N/top         exists if the layer is the last one of an image
//
// # Layers
//
// A layer is a tar archive, plain or compressed with gzip or zstd, with whiteouts as in the OCI
// image specification. A helper process mounts an overlay on the layers below, and applies the
// layer after chroot(2), as the task's user and without capabilities. The kernel therefore resolves
// all names and links inside the image, and records the removals. An agent that isn't root uses a
// user namespace to get permission to mount and to call chroot.
//
// All files get one owner, who can read them and write to the directories. Devices, named pipes,
// set-id bits and extended attributes are left out. Extended attributes could otherwise control the
// overlay that is mounted on the image.
//
// # Snapshots
//
// A snapshot of the submitter's software (-image mine) is normally mounted by package lazyfs,
// without unpacking it. On a host without FUSE, each section of the snapshot is unpacked into a cache
// entry and used as a layer. A new entry hard-links unchanged files from the previous entry for the
// same path, whose files are listed in kept/versions.
//
// # Libraries
//
// This package uses archive/tar directly. Moby's unpacker has no hook for the rules above or for
// size limits, so a second pass would have to rewrite each archive. It would also add seven
// modules, including a logging library.
package rootfs
