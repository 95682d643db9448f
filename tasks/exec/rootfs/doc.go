// Package rootfs unpacks container images on a worker, and keeps them for later tasks. It is no part of the
// stable API.
//
// # The cache
//
// Each layer is an entry of a dircache.Cache. Its key covers the layer, those below it, and the user who owns the
// files. So images with the same lower layers share them, and any layer can be removed and unpacked again alone.
//
//	KEY-N/kept/root/  the changes of the layer, as the upper directory of an overlay records them
//	KEY-N/kept/usage  the bytes and files of the layers up to this one, as JSON
//	KEY-N/top         exists if the layer is the last one of an image
//
// # Layers
//
// A layer is a tar archive, plain or compressed with gzip or zstd, with whiteouts as in the OCI image
// specification. A helper process mounts an overlay on the layers below, and applies the layer after chroot(2), as the
// task's user and without capabilities. The kernel therefore resolves all names and links inside the image, and records
// the removals. An agent that is not root gets the rights to mount and to call chroot from a user namespace.
//
// All files get one owner, who can read them and write to the directories. Devices, named pipes, set-id bits
// and extended attributes are left out. The last could direct the overlay that is mounted on the image.
//
// # Snapshots
//
// Package lazyfs shows a snapshot without unpacking it. On a host without FUSE, each of its parts is an entry of the cache, and a
// layer. A new entry links the unchanged files of the previous one with its path, which kept/versions lists.
//
// # Libraries
//
// The unpacker of moby has no hook for these rules or for limits, so a second pass would have to rewrite each
// archive. It also adds seven modules, among them a logging library. This package uses archive/tar directly.
package rootfs
